"""A playground's folder resumes, and the scenario that it saved repeats its run."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from splitbrain.scenarios.loader import from_bytes, load
from tests.compat.support import RELEASE_1_3, VERSIONS, cli_json, read_json, since
from tests.compat.tools.classroom import request, serve

pytestmark = [
    pytest.mark.moderate,
    since("75ed3dd2", RELEASE_1_3),
    pytest.mark.usefixtures("stored"),
    pytest.mark.parametrize(
        "name", ["heartbeat", "phi-accrual", "gossip", "raft", "two-phase-commit"]
    ),
]


@pytest.mark.slow
def test_playground_resumes_with_its_actions_and_parameters(name: str) -> None:
    folder = Path("playgrounds", name)
    branches = read_json(folder / "branches.json")["branches"]
    expected = {one["name"]: load(folder / one["file"]).raw for one in branches if one["file"]}
    assert expected
    protocol = "2pc" if name == "two-phase-commit" else name
    with serve(protocol, "--out", str(folder)) as (address, token):
        saved = read_json(f"runs/saved-{name}/result.json")
        reply = request(address, "/do", {"do": "save", "us": saved["simulated_us"]}, token)
        current = from_bytes(json.loads(reply)["text"].encode())
        # A file of 0.5 or 0.6 names no release, and a folder of 0.5 is taken for one of 0.6.
        stored_file = from_bytes(Path(f"playgrounds/{name}.yaml").read_bytes(), version="0.6")
        assert current.raw == stored_file.raw
        for branch, raw in expected.items():
            request(address, "/do", {"do": "switch", "branch": branch}, token)
            resumed = from_bytes(request(address, f"/scenario?token={token}")).raw
            for key in ("parameters", "faults", "workload", "traffic"):
                assert resumed.get(key) == raw.get(key), (branch, key)


def test_saved_scenario_repeats_its_events(release: str, name: str) -> None:
    file = Path(f"playgrounds/{name}.yaml")
    if "release:" not in file.read_text():  # up to 0.6, the user must add it
        file.write_text(f"{file.read_text()}release: '{VERSIONS[release]}'\n")
    cli_json(f"run {file} --out new")
    assert cli_json("trace new")["events"] == cli_json(f"trace runs/saved-{name}")["events"]
