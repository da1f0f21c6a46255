"""A lecture's folder resumes at its last tab, with the actions of every tab."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import from_bytes
from tests.compat.support import RELEASE_1_3, read_json, since
from tests.compat.tools.classroom import request, serve

pytestmark = [pytest.mark.slow, since("4e94e5e5", RELEASE_1_3), pytest.mark.usefixtures("stored")]


def test_lecture_resumes_with_its_tabs(workdir, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(workdir / "config"))
    record = read_json("lecture/lecture.json")
    assert (record["schema"], record["shown"]) == ("splitbrain.lecture/1", "two-phase-commit")
    with serve("--out", "lecture") as (address, token):
        last_shown = from_bytes(request(address, f"/scenario?token={token}"))
        request(address, "/show", {"playground": "detectors"}, token)
        other = from_bytes(request(address, f"/scenario?token={token}"))
    for tab, resumed in (("two-phase-commit", last_shown), ("detectors", other)):
        assert resumed.name == read_json(f"lecture/{tab}/branches.json")["scenario"]
        assert [fault.get("crash") for fault in resumed.raw["faults"]] == ["n2"]
    assert read_json("lecture/lecture.json")["id"] == record["id"]
