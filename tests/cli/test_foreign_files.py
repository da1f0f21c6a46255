"""Commands keep files that they did not write, and refuse malformed shared runs."""

import json

import pytest

from splitbrain.search.root_cause.outcome_cache import check_outcome_cache
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


SCENARIO = "{name: x, title: X, protocol: swim, nodes: 2, duration: 1s}"
SHARED = {"schema": "splitbrain.lab/1", "name": "x", "scenario": SCENARIO}


def test_new_keeps_a_dangling_link(splitbrain, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "voting.py").symlink_to("unmounted/voting.py")
    assert "--force" in splitbrain("new", "protocol", "voting").output
    assert (tmp_path / "voting.py").is_symlink()


@pytest.mark.parametrize("content", [b"\nnotes\n", b'{\n"a": 1\n}\n'])
def test_foreign_file_is_not_taken_for_an_outcome_cache(tmp_path, content):
    (tmp_path / "answers.jsonl").write_bytes(content)
    with pytest.raises(FieldError):
        check_outcome_cache(tmp_path / "answers.jsonl")


@pytest.mark.parametrize(
    "text", ['{"a":' * 100_000, json.dumps({**SHARED, "seed": -7})], ids=["nested", "seed"]
)
def test_malformed_shared_run_is_a_usage_error(splitbrain, tmp_path, text):
    (tmp_path / "x.lab.json").write_text(text)
    assert splitbrain("run", tmp_path / "x.lab.json").exit_code == 2
