"""The lab's scenarios give the same results in Pyodide (under Node.js) as in CPython.

The full set takes minutes, so only a subset runs unless ``SPLITBRAIN_LIBRARY=all`` is set.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from splitbrain.classroom.site.bundling import build_bundle
from splitbrain.classroom.site.pyodide_runtime import MissingRuntime, load_runtime
from splitbrain.scenarios.loader import library, load
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.slow


PARTS = 8
TESTED = range(PARTS) if os.environ.get("SPLITBRAIN_LIBRARY") == "all" else (0,)


@pytest.fixture(scope="module")
def python(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder that contains the lab's Pyodide bundle."""
    missing = "" if shutil.which("node") else "there is no node on the path"
    try:
        contents = build_bundle(load_runtime())
    except MissingRuntime as error:
        missing = str(error)
    if missing and os.environ.get("SPLITBRAIN_BROWSER") == "required":
        pytest.fail(missing)
    if missing:
        pytest.skip(missing)
    folder = tmp_path_factory.mktemp("python")
    for name, data in contents.items():
        (folder / {"lock": "pyodide-lock.json"}.get(name, name)).write_bytes(data)
    return folder


@pytest.mark.long
@pytest.mark.parametrize("part", TESTED)
def test_pyodide_digests_and_verdicts_match_cpython(python: Path, part: int) -> None:
    names = library()[part::PARTS]
    script = Path(__file__).with_name("run.mjs")
    command = ["node", str(script), str(python), *names]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-2000:]
    there = dict(zip(names, map(json.loads, done.stdout.splitlines()), strict=True))
    here = {name: judged(name) for name in names}
    assert there == here


def judged(name: str) -> list[str | None]:
    """Return the scenario's trace digest and verdict on CPython."""
    scenario = load(name)
    run = run_scenario(replace(scenario, metrics=()), scenario.seeds[0])
    return [run.digest, run.verdict.verdict, run.verdict.why]
