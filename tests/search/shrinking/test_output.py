"""The regression test that shrinking generates."""

from __future__ import annotations

import ast
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import load
from splitbrain.search.shrinking.candidates import CandidateRunner
from splitbrain.search.shrinking.output import write_minimal
from splitbrain.search.shrinking.shrink import Shrinker
from tests.search.shrinking.conftest import NEVER_TRUSTS_AGAIN, first_failure

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_the_generated_test_fails_until_the_bug_is_fixed(tmp_path: Path) -> None:
    case, kind = first_failure(load(NEVER_TRUSTS_AGAIN))
    best = Shrinker(case, CandidateRunner(kind)).run()
    write_minimal(best, kind, tmp_path)
    file = tmp_path / "test_minimal.py"
    assert _pytest(file) == 1
    right = "heartbeat"
    file.write_text(
        file.read_text().replace(
            '"splitbrain.protocols.seeded_bugs.detectors:NeverTrustsAgain"', right
        )
    )
    assert _pytest(file) == 0


def never(nodes):
    assert not nodes["n1"].peers, (
        'say """hi""" \\N{x} \x00 \x1b[2J <b>\nSEED = 3 ' + "long " * 40 + "end\\"
    )


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("minimal")


@pytest.fixture(scope="module")
def minimal(folder):
    """Shrink, into ``folder``, a failure whose message has quotes, escapes and markup."""
    scenario = {"protocol": "heartbeat", "nodes": 2, "duration": "1s"}
    run = sb.run({**scenario, "checks": [{"always": {"that": never}}]})
    return sb.shrink(run, runs=1, out=folder)


@pytest.mark.slow
def test_the_generated_files_keep_a_users_text_as_text(minimal, folder):
    assert minimal.story == str(minimal.explanation) and '"""hi"""' in minimal.story
    assert minimal.story in (ast.get_docstring(ast.parse(minimal.test_source), clean=False) or "")
    assert '"""hi"""' in load(folder / "minimal.yaml").raw["text"]


def test_a_notebook_shows_a_users_markup_as_text(minimal):
    assert "&lt;b&gt;" in minimal._repr_html_() and "<b>" not in minimal._repr_html_()


@pytest.mark.usefixtures("minimal")
def test_the_generated_test_passes_the_linter(folder):
    pytest.importorskip("ruff")
    ruff = [sys.executable, "-m", "ruff", "check", "--isolated", "--select", "E,F,W,PLE,RUF100"]
    linted = subprocess.run([*ruff, folder], capture_output=True, text=True, cwd=folder)
    assert linted.returncode == 0, linted.stdout


def _pytest(file: Path) -> int:
    words = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", str(file)]
    return subprocess.run(words, capture_output=True, cwd=file.parent, check=False).returncode
