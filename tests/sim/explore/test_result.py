"""Text and JSON output of the model checker."""

from __future__ import annotations

from splitbrain.protocols.values import Log, Map
from splitbrain.sim.explore import explore
from splitbrain.sim.explore.result import format_value
from tests.sim.explore.models.small import Note
from tests.sim.explore.models.two_phase import Rm, two_phase


def test_value_formatting_is_independent_of_the_hash_seed() -> None:
    assert format_value(frozenset({"b", "a", "c"})) == "{'a', 'b', 'c'}"
    assert format_value((Rm.ABORTED,)) == "(aborted,)"
    assert format_value(Note(3)) == "Note(number=3)"
    assert format_value(Map({"x": Log([1, 2])})) == "{'x': [1, 2]}"


def test_exploration_converts_to_json() -> None:
    import json

    found = explore(two_phase(2))
    reported = json.loads(json.dumps(found.to_json()))
    assert reported["schema"] == "splitbrain.exploration/1"
    assert (reported["unique"], reported["verdict"], reported["exhausted"]) == (56, "ok", True)
    path = next(p for p in reported["properties"] if p["property"] == "all commit")["path"]
    assert len(path) == 7
    assert path[0]["changes"] == [
        {"node": "rm1", "field": "state", "old": "working", "new": "prepared"}
    ]
    assert [e["effect"] for e in path[0]["effects"]] == ["CancelTimer", "CancelTimer", "Send"]
