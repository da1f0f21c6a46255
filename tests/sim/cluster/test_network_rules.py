"""Network rules accumulate in order, and apply at both send and delivery time."""

from __future__ import annotations

from splitbrain.protocols.api import MS
from splitbrain.sim.cluster.network_rules import (
    PASS,
    CallableRule,
    Deliver,
    Drop,
    Duplicate,
    Envelope,
    Stage,
    Verdict,
)
from tests.sim.cluster.sinks import Item, got, pair, send


def test_rules_accumulate_and_apply_at_send_and_delivery() -> None:
    asked: list[Stage] = []

    def later(envelope: Envelope, stage: Stage) -> Verdict:
        asked.append(stage)
        return Deliver(5 * MS) if stage == "sent" else PASS

    cluster = pair()
    cluster.network.rules += [
        CallableRule(later),
        CallableRule(lambda e, s: Deliver(MS, Item(77)) if s == "sent" else PASS),
        CallableRule(lambda e, s: Duplicate(2 * MS) if s == "sent" else PASS),
    ]
    send(cluster, 1)
    assert got(cluster) == [(16 * MS, 77), (18 * MS, 77)]
    assert asked == ["sent", "due", "due"]
    late = CallableRule(lambda e, s: Drop("late cut") if s == "due" else PASS)
    cluster.network.rules[:] = [late]
    send(cluster, 1)
    assert len(got(cluster)) == 2
    assert late.touched == 1
