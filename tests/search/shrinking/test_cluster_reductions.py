"""Shrinking steps that remove nodes and simplify the network."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import from_value
from splitbrain.search.shrinking.cluster_reductions import (
    cluster_simplifications,
    fewer_nodes,
    renumber_nodes,
)

pytestmark = pytest.mark.moderate


RAW = {
    "name": "small",
    "title": "Three nodes",
    "protocol": "anti-entropy",
    "nodes": 3,
    "link": {"latency": "1ms..5ms", "loss": "1%"},
    "faults": [{"at": "1s", "crash": "n1"}, {"at": "2s", "crash": ["n1", "n2"]}],
    "workload": [
        {"at": "1s", "node": "n1", "invoke": "Put", "with": {"key": "a", "value": "b"}},
        {"at": "1s", "node": "n3", "invoke": "Put", "with": {"key": "a", "value": "c"}},
    ],
    "duration": "9s",
}


def test_removing_a_node_removes_its_faults_and_settings() -> None:
    (smaller,) = fewer_nodes(RAW, "n1")
    assert smaller["nodes"] == ["n2", "n3"]
    assert [fault.at_us for fault in from_value(smaller).faults] == [2_000_000]
    assert [line["node"] for line in smaller["workload"]] == ["n3"]
    again = renumber_nodes(smaller)
    assert again["nodes"] == 2
    assert [line["node"] for line in again["workload"]] == ["n2"]


def test_the_last_node_is_never_removed() -> None:
    assert [*fewer_nodes({**RAW, "nodes": ["n1"], "faults": [], "workload": []}, "n1")] == []


def test_link_settings_are_simplified() -> None:
    changes = [{"link": {"latency": "1ms..5ms"}}]
    changes += [{"link": {"latency": end}} for end in ("1ms", "5ms")]
    assert [*cluster_simplifications(RAW)] == changes
