"""Tests for ``splitbrain explain``."""

from __future__ import annotations

import json

import pytest

import splitbrain as sb
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.narrative.mermaid import to_mermaid

pytestmark = pytest.mark.moderate


BUG = ("two-phase-participant-crash", "--mistake", "vote-not-forced")


@pytest.fixture
def failing(splitbrain, folder):
    assert splitbrain("run", *BUG, "--out", "failing").exit_code == 1
    return folder / "failing"


def rewrite_result(run, **changes):
    result = json.loads((run / "result.json").read_bytes())
    kept = {key: value for key, value in (result | changes).items() if value is not None}
    (run / "result.json").write_text(json.dumps(kept))


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_run_without_a_stored_explanation_is_explained_from_what_it_has(splitbrain, failing):
    def steps():
        return json.loads(splitbrain("explain", "failing", "--json").stdout)["explanation"]["steps"]

    rewrite_result(failing, explanation=None)
    assert steps()
    (failing / "trace.jsonl.gz").unlink()
    assert steps() == []


@pytest.mark.slow
def test_the_output_of_shrink_is_explained(splitbrain, failing):
    splitbrain("shrink", "failing", "--runs", "3", "--out", "small")
    story = (failing.parent / "small" / "story.txt").read_text(encoding="utf-8")
    assert splitbrain("explain", "small").stdout == story
    (failing.parent / "small" / "explanation.json").unlink()
    refused = splitbrain("explain", "small")
    assert refused.exit_code == 2 and "splitbrain run small" in refused.stderr


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_campaign_is_explained_by_kind_and_in_its_shrunk_form(splitbrain, folder):
    result = sb.campaign("mistake-keeps-own-on-tie", seeds=2, workers=1, out="found")
    [(kind, of_seed)] = result.explanations.items()
    seed = result.failures[kind][0]
    assert splitbrain("explain", "found").stdout == f"{kind}, seed {seed}:\n\n{of_seed}\n"
    assert sb.explain(result) == sb.explain("found", kind) == of_seed
    with pytest.raises(ValueError, match="expected one of"):
        sb.explain(result, "other")

    shrunk = sb.shrink("found", each_kind=True, runs=10, out="found/minimal")[kind]
    assert sb.explain(shrunk) == shrunk.explanation != of_seed
    for path in ("found", "found/minimal"):
        assert sb.explain(path) == shrunk.explanation
        assert splitbrain("explain", path).stdout.endswith(f":\n\n{shrunk.story}\n")
        diagram = splitbrain("explain", path, "--mermaid").stdout
        assert diagram == f"```mermaid\n{shrunk.explanation.to_mermaid()}\n```\n"
        data = json.loads(splitbrain("explain", path, "--json").stdout)
        [only] = data["failures"]
        assert data["explanation"] == only["explanation"] == shrunk.explanation.to_json()
    refused = splitbrain("view", only["folder"])
    assert refused.exit_code == 2 and "minimal.yaml` records one" in refused.stderr


@pytest.mark.slow
def test_a_kind_without_an_explanation_is_named_and_the_others_are_shown(splitbrain, failing):
    stored = json.loads((failing / "result.json").read_bytes())["explanation"]
    kinds = [{"kind": "hung", "seeds": [4]}, {"kind": "b", "seeds": [5], "explanation": stored}]
    (campaign := failing.parent / "found").mkdir()
    (campaign / "campaign.json").write_text("{}")
    (campaign / "summary.json").write_text(json.dumps({"failures": kinds}))
    done = splitbrain("explain", "found")
    assert done.stdout.startswith("b, seed 5:") and "not explained: hung, seed 4" in done.stderr
    with pytest.raises(ValueError, match="has no explanation"):
        sb.explain(campaign, "hung")
    (campaign / "summary.json").write_text('{"failures": []}')
    assert sb.explain(campaign) is None
    assert "nothing to explain" in splitbrain("explain", "found").stderr


def unencodable(state):
    return "broken \ud800"


def test_a_lone_surrogate_in_a_message_is_stored_as_an_escape(folder):
    checks = [{"always": {"that": unencodable}}]
    sb.run("two-phase-participant-crash", checks=checks, out="odd")
    assert r"broken \ud800" in (folder / "odd" / "view.html").read_text(encoding="utf-8")
    assert r"broken \ud800" in str(sb.explain("odd"))
