"""Repeatable read, the strong-session levels and the default check, against brute force."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.linearizable import check
from splitbrain.sim.history import History, Operation
from tests.sim.check.linearizable.histories import consistency_of
from tests.sim.check.transactions.histories import ORACLES, drawn, txns

SEEDS = 200


def with_session_tokens(operations: list[Operation]) -> list[Operation]:
    """Encode session order as data: each transaction reads a key that its predecessor wrote."""
    last: dict[str, int] = {}
    encoded = []
    for o in operations:
        steps = [(":w", o.id, 1), *([(":r", last[o.client], 1)] if o.client in last else [])]
        encoded.append(replace(o, result=(*o.result, *steps)) if o.kind == "ok" else o)
        if o.kind == "ok":
            last[o.client] = o.id
    return encoded


@pytest.mark.slow
@pytest.mark.parametrize("lists", [True, False])
@pytest.mark.parametrize("level", ["read-committed", "snapshot-isolation", "serializable"])
def test_session_levels_agree_with_brute_force(level: str, lists: bool) -> None:
    name, only_sessions = f"strong-session-{level}", 0
    for seed in range(SEEDS):
        rng = Random(seed)
        operations = [
            replace(o, client=rng.choice("aab"), start=2 * n, end=2 * n + 1)
            if o.kind != "info"
            else o
            for n, o in enumerate(drawn(rng, 4, lists))
        ]
        if all(o.kind != "ok" for o in operations):
            continue
        holds, base = ORACLES[level](with_session_tokens(operations)), ORACLES[level](operations)
        assert consistency_of(check_consistency(operations, "txn", [name])[name]) == (
            "ok" if holds else "violated"
        ), seed
        if level == "serializable":
            found = sb.check_history(operations, consistency="repeatable-read").verdict
            assert (consistency_of(found) == "ok") == base, seed
        only_sessions += base and not holds
    assert only_sessions


@pytest.mark.parametrize(
    ("texts", "level", "why"),
    [
        (["ax1", "ax2", "rx21"], "read-uncommitted", "G0-process"),
        (["rx1", "ax1"], "serializable", "G1c-process"),
        (["rx1", "?ax1"], "read-committed", "G1c-process"),
        (["ax1", "!ay1", "rx"], "snapshot-isolation", "G-single-process"),
        (["?ax1", "rx", "rx1"], "serializable", "no anomaly"),
    ],
)
def test_one_session(texts: list[str], level: str, why: str) -> None:
    history = txns(*texts, clients="a" * len(texts), apart=True)
    history = History.of(replace(o, end=o.start + 1) for o in history)
    assert sb.check_history(history, consistency=level).passed
    assert why in sb.check_history(history, consistency=f"strong-session-{level}").verdict.why


def unrestricted(rng: Random, write: str) -> History:
    """Draw transactions that may repeat keys and values, and read any earlier state."""
    states: dict[str, list[Any]] = {"x": [None], "y": [None]}
    operations, free = [], [0, 0, 0]
    for n in range(rng.randint(2, 5)):
        steps = []
        for index in range(rng.randint(1, 4)):
            key, value = rng.choice("xy"), rng.choice([10 * n + index] * 9 + [0])
            held = states[key][-1] if rng.random() < 0.85 else rng.choice(states[key])
            if rng.random() < 0.5:
                steps.append((":r", key, held))
            else:
                steps.append((write, key, value))
                states[key].append(value if write == ":w" else (*(held or ()), value))
        client = rng.randrange(3)
        start = max(free[client], n - rng.randrange(3))
        free[client] = end = start + rng.randrange(3)
        kind: Any = rng.choice(["ok"] * 7 + ["info", "info", "fail"])
        call = "txn", None, tuple(steps), tuple(steps) if kind == "ok" else None
        operations.append(Operation(n, f"c{client}", start, end, kind, *call))
    return History.of(operations)


@pytest.mark.slow
@pytest.mark.parametrize("write", [":w", ":append"])
def test_default_check_agrees_with_exhaustive_search(write: str) -> None:
    verdicts: Counter[str] = Counter()
    for seed in range(SEEDS):
        history = unrestricted(Random(seed), write)
        expected = check(history).verdict
        assert sb.check_history(history).verdict.verdict == expected, seed
        verdicts[expected] += 1
    assert min(verdicts["ok"], verdicts["violated"]) > SEEDS // 10


def test_indeterminate_transactions_cause_no_search() -> None:
    keys = "bcdefghijklmnopq"
    indeterminate_appends = [f"?a{key}1" for key in keys]
    read_of_every_other_key = " ".join(f"r{key}1" for key in keys[::2])
    history = txns(*indeterminate_appends, read_of_every_other_key, apart=True)
    assert sb.check_history(history, budget=50).passed


@pytest.mark.parametrize("texts", [["wx1", "wx1", "rx1"], ["rx", "ax1", "rx1", "ax1"]])
def test_a_linearizable_history_with_repeated_values_passes_every_level(texts: list[str]) -> None:
    for name in check_consistency(txns(*texts)):
        assert sb.check_history(txns(*texts), consistency=name).passed
