"""Tests for ``splitbrain explain``."""

from __future__ import annotations

import json

import pytest

from splitbrain.report.explanation.mermaid import to_mermaid
from splitbrain.report.explanation.model import Explanation

BUG = ("two-phase-participant-crash", "--mistake", "vote-not-forced")


@pytest.fixture
def failing(splitbrain, folder):
    assert splitbrain("run", *BUG, "--out", "failing").exit_code == 1
    return folder / "failing"


def rewrite_result(run, **changes):
    result = json.loads((run / "result.json").read_bytes())
    kept = {key: value for key, value in (result | changes).items() if value is not None}
    (run / "result.json").write_text(json.dumps(kept))


def test_each_format_renders_the_stored_explanation(splitbrain, failing):
    stored = json.loads((failing / "result.json").read_bytes())["explanation"]
    why = Explanation.from_json(stored)
    assert splitbrain("explain", "failing/trace.jsonl.gz").stdout == f"{why}\n"
    (failing / "trace.jsonl.gz").unlink()  # it is not needed
    assert splitbrain("explain", "failing").stdout == f"{why}\n"
    diagram = splitbrain("explain", "failing", "--mermaid")
    assert (diagram.exit_code, diagram.stdout) == (0, f"```mermaid\n{to_mermaid(why)}\n```\n")
    data = json.loads(splitbrain("explain", "failing", "--json").stdout)
    assert data == {"schema": "splitbrain.explain/1", "explanation": stored}
    assert splitbrain("explain", "failing", "--json", "--mermaid").exit_code == 2


def test_a_run_without_a_stored_explanation_is_explained_from_what_it_has(splitbrain, failing):
    def steps():
        return json.loads(splitbrain("explain", "failing", "--json").stdout)["explanation"]["steps"]

    rewrite_result(failing, explanation=None)
    assert steps()
    (failing / "trace.jsonl.gz").unlink()
    assert steps() == []


def test_the_output_of_shrink_is_explained(splitbrain, failing):
    splitbrain("shrink", "failing", "--runs", "3", "--out", "small")
    story = (failing.parent / "small" / "story.txt").read_text(encoding="utf-8")
    assert splitbrain("explain", "small").stdout == story
    (failing.parent / "small" / "explanation.json").unlink()
    refused = splitbrain("explain", "small")
    assert refused.exit_code == 2 and "splitbrain run small" in refused.stderr


def test_a_run_that_did_not_fail_has_nothing_to_explain(splitbrain, tiny):
    splitbrain("run", "tiny.yaml", "--out", "passing")
    refused = splitbrain("explain", "passing")
    assert (refused.exit_code, refused.stdout) == (2, "")
    assert "nothing to explain" in refused.stderr


@pytest.mark.parametrize(
    ("files", "hint"),
    [
        ({}, "contains no trace"),
        ({"campaign.json": "{}"}, "splitbrain shrink given"),
        ({"result.json": "{"}, "missing or invalid"),
        ({"result.json": '{"verdict": "violated"}'}, "no valid counterexample"),
        ({"result.json": '{"verdict": "violated", "checks": [3]}'}, "no valid counterexample"),
    ],
)
def test_a_folder_that_is_no_run_is_a_usage_error(splitbrain, folder, files, hint):
    (folder / "given").mkdir()
    for name, text in files.items():
        (folder / "given" / name).write_text(text)
    refused = splitbrain("explain", "given")
    assert refused.exit_code == 2 and hint in refused.stderr
