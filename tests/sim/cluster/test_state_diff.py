"""Deltas reconstruct the new value, at a cost proportional to the change."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any, ClassVar

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.values import Log, Map
from splitbrain.sim.cluster.state_diff import apply_delta, compute_delta, has_changed
from tests.sim.cluster.state_values import VALUES


def as_json(value: object) -> Any:
    return json.loads(msgspec.json.encode(to_json_data(value)))


@pytest.mark.slow
@given(VALUES, VALUES)
def test_a_delta_leads_from_old_to_new(old: object, new: object) -> None:
    change = json.loads(msgspec.json.encode(compute_delta(old, new)))
    assert apply_delta(as_json(old), change) == as_json(new)


@pytest.mark.slow
@given(
    st.lists(st.integers(), max_size=80), st.integers(0, 80), st.integers(0, 80), st.integers(0, 40)
)
def test_log_deltas_after_truncation_compaction_and_appends(
    entries: list[int], cut: int, drop: int, more: int
) -> None:
    old: Log[int] = Log(entries)
    new = old.truncate(min(cut, len(entries)) + 1)
    new = new.discard(min(drop, new.last_index)).extend(range(more))
    assert apply_delta(
        as_json(old), json.loads(msgspec.json.encode(compute_delta(old, new)))
    ) == as_json(new)


def test_a_log_delta_holds_the_new_entries_only() -> None:
    old: Log[int] = Log(range(10_000))
    assert compute_delta(old, old.append(7)) == {"~first": 1, "~from": 10_001, "~entries": [7]}


def test_a_map_delta_holds_the_changed_keys_only() -> None:
    old = Map({f"k{i}": i for i in range(1000)})
    change = compute_delta(old, old.set("k5", -1).delete("k7"))
    assert change == {"~set": {"k5": {"~": -1}}, "~del": ["k7"]}


def test_changed_compares_type_and_ignores_identity() -> None:
    assert has_changed(1, True)
    assert has_changed(1, 1.0)
    assert not has_changed(10**9 + 1, int("1000000001"))


@dataclass(frozen=True, slots=True, eq=False)
class Counted:
    """A value that counts how often values like it are compared."""

    number: int
    compared: ClassVar[list[int]] = [0]

    def __eq__(self, other: object) -> bool:
        self.compared[0] += 1
        return isinstance(other, Counted) and self.number == other.number

    def __hash__(self) -> int:
        return self.number


@pytest.mark.moderate
def test_delta_cost_is_proportional_to_the_change() -> None:
    """Uses a map and a log of 20,000 entries, whose size must not affect the cost."""
    old = Map({key: Counted(key) for key in range(20_000)})
    new = old.set(5, Counted(6)).delete(7).set(30_000, Counted(1))
    log = Log(Counted(number) for number in range(20_000))
    Counted.compared[0] = 0
    assert compute_delta(old, new) == {
        "~set": {
            "5": {"~": {"~fields": {"number": 6}}},
            "30000": {"=": {"$": "Counted", "number": 1}},
        },
        "~del": ["7"],
    }
    assert has_changed(old, new)
    assert has_changed(log, log.append(Counted(1)))
    assert compute_delta(log, log.append(Counted(1)))["~from"] == 20_001
    assert log.append(Counted(1)) == log.append(Counted(1))
    assert 0 < Counted.compared[0] <= 20


def test_delta_is_the_same_for_related_and_unrelated_maps() -> None:
    """A Map's internal change tracking must not affect the trace."""
    old = Map({"a": 1, "b": 2, "c": 3})
    for new in (old.set("a", 1), old.set("a", 9).set("a", 1), old.delete("b").set("d", 4)):
        assert compute_delta(old, new) == compute_delta(Map(dict(old)), Map(dict(new)))
