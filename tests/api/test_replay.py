"""``sb.replay`` returns what ``splitbrain replay`` prints."""

from __future__ import annotations

import importlib
import json
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.classroom.site.sharing import SCHEMA
from splitbrain.cli.new import skeleton

pytestmark = pytest.mark.moderate


def test_an_unchanged_run_is_reproduced_without_output(lock, capfd):
    recorded = sb.run(lock.SCENARIO, 1, out="run")
    again = sb.replay("run")
    assert again.reproduced and (again.outcome, again.divergence) == ("identical", None)
    assert again.digest == (recorded.digest, recorded.digest)
    assert again.verdict.verdict == again.recorded_verdict == recorded.verdict.verdict
    assert capfd.readouterr() == ("", "")
    with pytest.raises(TypeError, match=r"use \.reproduced"):
        bool(again)


def edit(lock, old: str, new: str) -> None:
    file = Path(lock.__file__)
    file.write_text(file.read_text().replace(old, new))
    importlib.reload(lock)


def test_an_edit_gives_the_first_event_that_differs(lock):
    sb.run(lock.SCENARIO, 1, out="run")
    edit(lock, "(0, 100 * sb.MS)", "(0, 1000 * sb.MS)")
    again = sb.replay("run")
    assert not again.reproduced and again.outcome == "different-code"
    assert not again.code.is_same and again.divergence.at is not None


def test_a_new_exception_is_raised(lock):
    sb.run(lock.SCENARIO, 1, out="run")
    edit(lock, "if not self.taken:", "if {}['missing']:")
    with pytest.raises(sb.RunError, match="missing"):
        sb.replay("run")


def test_shared_code_runs_only_with_trust():
    files = skeleton("shared_with_api")
    shared = {"schema": SCHEMA, "name": "mine", "seed": 1, "digest": "0" * 32}
    shared |= {"scenario": files["shared_with_api.yaml"], "protocol": files["shared_with_api.py"]}
    Path("mine.lab.json").write_text(json.dumps({**shared, "version": sb.__version__}))
    with pytest.raises(sb.ArgumentError, match="trust=True"):
        sb.replay("mine.lab.json")
    assert not Path("runs").exists()
    assert sb.replay("mine.lab.json", trust=True).outcome == "different"
