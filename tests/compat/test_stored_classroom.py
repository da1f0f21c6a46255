"""Classroom folders, lab drafts, and shared files and links open."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from splitbrain.scenarios.loader import from_bytes, load
from tests.compat.support import (
    cli_json,
    read_json,
    since,
)
from tests.compat.tools.classroom import request, serve
from tests.compat.tools.lab_page import open_lab

pytestmark = [pytest.mark.moderate, since("4b29ed2"), pytest.mark.usefixtures("stored")]
needs_node = pytest.mark.skipif(shutil.which("node") is None, reason="needs Node.js")


def test_branch_files_run() -> None:
    branches = read_json("classroom/cut/branches.json")["branches"]
    files = [branch["file"] for branch in branches if branch["file"]]
    assert len(files) == 2
    for file in files:
        result = cli_json(f"run classroom/cut/{file} --no-trace")
        assert len(result["faults"]) == 2  # the scenario's partition and the teacher's crash


@pytest.mark.slow
@pytest.mark.parametrize("name", ["cut", "ping-ack"])
def test_class_resumes_with_all_branches(name: str) -> None:
    folder = Path("classroom", name)
    branches = read_json(folder / "branches.json")["branches"]
    faults = {b["name"]: load(folder / b["file"]).raw["faults"] for b in branches if b["file"]}
    assert len(faults) == 2
    Path("original.yaml").write_text(json.dumps(read_json(folder / "class.json")["scenario"]))
    # The bundled scenario has been reworded since the class was stored.
    with serve(name if name == "ping-ack" else "original.yaml", "--out", str(folder)) as (
        address,
        token,
    ):
        for branch, expected in faults.items():
            request(address, "/do", {"do": "switch", "branch": branch}, token)
            scenario = from_bytes(request(address, f"/scenario?token={token}"))
            assert scenario.raw["faults"] == expected


@pytest.mark.parametrize("form", ["file", "link"])
def test_shared_run_executes_the_embedded_protocol(form: str) -> None:
    Path("highest.py").unlink()
    source = "lab/highest.lab.json" if form == "file" else Path("lab/link.txt").read_text()
    result, expected = cli_json(f"run {source} --trust"), read_json("runs/highest/result.json")
    for key in ("scenario", "seed", "verdict"):
        assert result[key] == expected[key]
    assert result["messages"]["sent"] == expected["messages"]["sent"]


def user_texts() -> dict[str, str]:
    return {
        "scenario": Path("highest.yaml").read_text(),
        "protocol": Path("highest.py").read_text(),
    }


@pytest.mark.slow
@pytest.mark.every_release
@needs_node
def test_lab_restores_a_draft() -> None:
    assert open_lab(storage=read_json("lab/local-storage.json"))["editors"] == user_texts()


@pytest.mark.slow
@pytest.mark.every_release
@needs_node
def test_lab_opens_a_shared_link() -> None:
    assert open_lab(link=Path("lab/link.txt").read_text())["editors"] == user_texts()
