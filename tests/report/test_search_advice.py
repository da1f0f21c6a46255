"""The report of a run says what to do about an exhausted search budget."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.report.run_summary import report

pytestmark = pytest.mark.moderate


SCENARIO = {
    "name": "hard",
    "title": "A history to search",
    "protocol": "dynamo",
    "nodes": 3,
    "traffic": {"clients": 3, "think": "1ms", "machine": "kv", "keys": 1},
    "duration": "100ms",
}


@pytest.mark.parametrize(
    ("parameters", "is_exhausted"), [({"steps": 1}, True), ({"model": "queue"}, False), ({}, False)]
)
def test_only_an_exhausted_search_gets_advice(parameters, is_exhausted):
    run = sb.run({**SCENARIO, "checks": [{"linearizable": parameters}]})
    text = " ".join(line.strip() for line in report(run, "folder"))
    assert ("search budget of 1 steps exhausted" in text) == is_exhausted
    assert ("raise the parameter `steps`" in text) == is_exhausted
    if is_exhausted:
        assert "undecided: linearizable" in text and "not exercised" not in text
