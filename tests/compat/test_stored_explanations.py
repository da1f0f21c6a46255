"""Every failing run that a release stored opens, and gets an explanation."""

from __future__ import annotations

import sys
from pathlib import Path

from tests.compat.support import cli, cli_json, read_json


def test_every_failing_run_is_explained_without_its_code(stored: Path) -> None:
    results = {path.parent: read_json(path) for path in sorted(Path().rglob("result.json"))}
    failing = {run: result for run, result in results.items() if result["verdict"] == "violated"}
    assert failing
    for run, result in failing.items():
        why = cli_json(f"explain {run}")["explanation"]
        violated = [one for one in result["checks"] if one["verdict"] == "violated"]
        assert why["time_us"] == min(one["counterexample"]["time_us"] for one in violated), run
        assert why["property"] and why["happened"] and why["steps"], run
        assert cli(f"explain {run} --mermaid").stdout.startswith("```mermaid\nsequenceDiagram\n")
    assert not {path.stem for path in stored.glob("*.py")} & sys.modules.keys()
    for run in results.keys() - failing.keys():
        cli(f"explain {run}", codes=(2,))
