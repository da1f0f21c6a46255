"""Repeating patterns in causal chains are collapsed."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.trace.fold_repeats import Repetition, collapse_chain_repeats


def chain(*kinds: str) -> list[dict[str, Any]]:
    return [
        {"id": 99 - n, "t": 1000 * (99 - n), "node": "n1", "kind": "timer", "value": {"$": kind}}
        for n, kind in enumerate(kinds)
    ]


def shown(*kinds: str) -> list[str]:
    return [
        str(one) if isinstance(one, Repetition) else one["value"]["$"]
        for one in collapse_chain_repeats(chain(*kinds))
    ]


def test_few_repetitions_stay() -> None:
    assert shown("a", "b", "b", "b", "c") == ["a", "b", "b", "b", "c"]


def test_one_timer_is_folded() -> None:
    assert shown("a", *"b" * 40, "c") == [
        "a",
        "b",
        "the same 39 times before, back to #59 at 59ms",
        "c",
    ]


def test_a_pattern_is_folded() -> None:
    events = ["x", *("a", "b") * 5, "y"]
    assert shown(*events) == [
        "x",
        "a",
        "b",
        "these 2 events 4 times before, back to #89 at 89ms",
        "y",
    ]


def test_empty_chain_stays_empty() -> None:
    assert shown() == []
