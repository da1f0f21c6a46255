"""Conformance of every runtime to the step semantics in docs/architecture.md."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

pytest.importorskip("msgspec")

from splitbrain.protocols.api import MS
from splitbrain.protocols.client import ok
from tests.contract_processes import Burst, Pick, Saw, Subject, Tell
from tests.runtimes import LATENCY_US, Runtime, runtime  # noqa: F401 (a fixture)

pytestmark = pytest.mark.moderate


Make = Callable[..., Runtime]


def pair() -> dict[str, Any]:
    return {n: Subject(me=n) for n in ("n1", "n2")}


def times(made: Runtime, node: str, what: str) -> list[int]:
    return [t for t, n, o in made.told if n == node and o.what == what]


def test_a_node_starts_before_anything_else_and_timers_are_values(runtime: Make) -> None:  # noqa: F811
    """An equal timer replaces the old one, a cancelled one never fires, and ranges are sampled."""
    made = runtime(pair())
    made.run_until(300 * MS)
    assert made.observations("n1")[0] == Saw("start", 1)
    assert times(made, "n1", "replaced") == [200 * MS]
    assert times(made, "n1", "cancelled") == []
    (drawn,) = times(made, "n1", "drawn")
    assert 20 * MS <= drawn <= 40 * MS


def test_messages_leave_in_the_order_of_the_calls_and_a_reply_reaches_its_caller(
    runtime: Make,  # noqa: F811
) -> None:
    made = runtime(pair())
    answers: list[Any] = []
    made.at(50 * MS, lambda: answers.append(made.invoke("n1", Burst("n2", 20))))
    made.run_until(100 * MS)
    assert [o.number for o in made.observations("n2") if o.what == "n1"] == list(range(1, 21))
    assert times(made, "n2", "n1") == [50 * MS + LATENCY_US] * 20
    outcome = answers[0]()
    assert outcome.kind == "ok"
    assert outcome.value >= 50 * MS  # the local clock


def test_choose_gives_one_of_the_options(runtime: Make) -> None:  # noqa: F811
    made = runtime(pair())
    asked: list[Any] = []
    made.at(50 * MS, lambda: asked.extend(made.invoke("n1", Pick()) for _ in range(40)))
    made.run_until(100 * MS)
    assert {answer().value for answer in asked} == {10, 20, 30}


@pytest.mark.parametrize("sync_us", [0, 30 * MS])
def test_messages_and_replies_wait_for_the_disk_and_timers_do_not(
    runtime: Make,  # noqa: F811
    sync_us: int,
) -> None:
    """Rules 3 and 4. The timer set by the step is due 1 ms after the handler ran."""
    made = runtime(pair(), sync_us=sync_us)
    asked: list[Any] = []
    made.at(100 * MS, lambda: asked.append(made.invoke("n1", Tell("n2", 7))))
    made.run_until(102 * MS)
    assert times(made, "n1", "told 7") == [101 * MS]
    assert (asked[0]() is None) == bool(sync_us)
    made.run_until(300 * MS)
    assert times(made, "n2", "n1") == [100 * MS + sync_us + LATENCY_US]
    assert asked[0]() == ok(1)


def test_steps_share_a_sync_and_keep_their_order(runtime: Make) -> None:  # noqa: F811
    """Rule 3, group commit: two steps that run during the first fsync share the second.

    An fsync takes 30 ms: 100 → 130 for the first step, 130 → 160 for the other two. A step without
    durable changes waits too, because its message must not overtake unsynced writes.
    """
    made = runtime(pair(), sync_us=30 * MS)
    for at, operation in ((100, Tell("n2", 1)), (105, Tell("n2", 2)), (110, Tell("n2", 3))):
        made.at(at * MS, lambda operation=operation: made.invoke("n1", operation))
    made.at(112 * MS, lambda: made.invoke("n1", Burst("n2", 4)))
    made.run_until(400 * MS)
    arrived = [(t, o.number) for t, n, o in made.told if n == "n2" and o.what == "n1"]
    first, second = 130 * MS + LATENCY_US, 160 * MS + LATENCY_US
    assert arrived == [(first, 1), (second, 2), (second, 3), *((second, n) for n in range(1, 5))]


def test_a_crash_before_the_sync_loses_the_step_and_its_messages(runtime: Make) -> None:  # noqa: F811
    """Rules 5 and 6: the recovered process has no trace of the unsynced step."""
    made = runtime(pair(), sync_us=30 * MS)
    asked: list[Any] = []
    made.at(100 * MS, lambda: asked.append(made.invoke("n1", Tell("n2", 7))))
    made.at(120 * MS, lambda: made.crash("n1"))
    made.at(500 * MS, lambda: made.recover("n1"))
    made.run_until(600 * MS)
    assert times(made, "n2", "n1") == []
    assert list(made.process("n1").kept) == []
    outcome = asked[0]()
    assert outcome is None or outcome.kind == "info"


def test_recovery_keeps_durable_fields_drops_volatile_ones_and_timers_and_starts_anew(
    runtime: Make,  # noqa: F811
) -> None:
    """Rule 6 of the step semantics: only durable fields survive a crash."""
    made = runtime(pair())
    for number in range(1, 41):
        made.at((50 + number) * MS, lambda number=number: made.invoke("n1", Tell("n2", number)))
    made.at(150 * MS, lambda: made.crash("n1"))  # its timer of 200 ms is set
    made.at(300 * MS, lambda: made.recover("n1"))
    made.run_until(450 * MS)
    process = made.process("n1")
    assert list(process.kept) == list(range(1, 41))
    assert process.boots == 2
    assert process.heard == 0
    assert [o for o in made.observations("n1") if o.what == "start"][-1] == Saw("start", 2)
    assert times(made, "n1", "replaced") == []
    made.run_until(600 * MS)
    assert times(made, "n1", "replaced") == [500 * MS]


def test_a_message_to_a_crashed_node_is_lost(runtime: Make) -> None:  # noqa: F811
    made = runtime(pair())
    made.at(100 * MS, lambda: made.crash("n2"))
    made.at(110 * MS, lambda: made.invoke("n1", Tell("n2", 1)))
    made.at(150 * MS, lambda: made.recover("n2"))
    made.at(160 * MS, lambda: made.invoke("n1", Tell("n2", 2)))
    made.run_until(300 * MS)
    assert [o.number for o in made.observations("n2") if o.what == "n1"] == [2]
