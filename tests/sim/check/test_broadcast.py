"""The broadcast checkers on synthetic sends and deliveries."""

from __future__ import annotations

from splitbrain.protocols.broadcast.observations import Delivered, Sent
from splitbrain.sim.check.broadcast import (
    check_all_correct_deliver,
    check_causal_order,
    check_fifo_order,
    check_integrity,
    check_total_order,
    extract_sends_and_deliveries,
)


def broadcast_steps(*lines):
    """Build steps 1 µs apart: ``a+1`` means a sends message 1, ``b:a1`` that b delivers it."""
    emitted = []
    for at, line in enumerate(lines):
        if "+" in line:
            node, _, number = line.partition("+")
            emitted.append((at, node, Sent(int(number), f"{node}{number}"), at))
        else:
            node, _, message = line.partition(":")
            seen = Delivered(message[0], int(message[1:]), message)
            emitted.append((at, node, seen, at))
    return extract_sends_and_deliveries(emitted)


def wrong(result):
    assert result.verdict == "violated"
    return result.why


def test_integrity_rejects_creation_and_duplication() -> None:
    assert check_integrity(broadcast_steps("a+1", "b:a1", "a:a1")).facts() == {
        "sent": 1,
        "delivered": 2,
    }
    assert (
        wrong(check_integrity(broadcast_steps("b:a1")))
        == "b delivers message 1 of a, which was never sent with that content"
    )
    assert (
        wrong(check_integrity(broadcast_steps("a+1", "b:a1", "b:a1")))
        == "b delivers message 1 of a again"
    )
    assert check_integrity(broadcast_steps("a+1")).verdict == "unknown"


def test_fifo_order_rejects_reordering_and_gaps() -> None:
    assert check_fifo_order(broadcast_steps("a+1", "a+2", "b:a1", "b:a2")).verdict == "ok"
    late = check_fifo_order(broadcast_steps("a+1", "a+2", "b:a2", "b:a1"))
    assert wrong(late) == "b delivers message 2 of a before message 1 of a"
    assert late.counterexample.event_ids == (0, 2)  # the overtaken send, and the delivery
    unrelated = ("a+1", "b:a1", "b+1", "c:b1", "c:a1")
    assert check_fifo_order(broadcast_steps(*unrelated)).verdict == "unknown"
    assert check_fifo_order(broadcast_steps(*unrelated, "a+2", "c:a2")).verdict == "ok"


def test_causal_order_is_transitive() -> None:
    chain = ("a+1", "b:a1", "b+1", "c:a1", "c:b1", "c+1")
    assert check_causal_order(broadcast_steps(*chain, "d:a1", "d:b1", "d:c1")).verdict == "ok"
    assert "before message 1 of a" in wrong(
        check_causal_order(broadcast_steps("a+1", "b:a1", "b+1", "d:b1"))
    )
    # c delivered b1 only after sending c1, so c1 does not depend on it
    assert (
        check_causal_order(
            broadcast_steps("a+1", "b:a1", "b+1", "c+1", "d:c1", "d:a1", "d:b1")
        ).verdict
        == "ok"
    )


def test_total_order_rejects_different_orders() -> None:
    both = ("a+1", "b+1", "a:a1", "a:b1")
    assert check_total_order(broadcast_steps(*both, "b:a1", "b:b1")).verdict == "ok"
    assert "1 of a before message 1 of b, but b" in wrong(
        check_total_order(broadcast_steps(*both, "b:b1", "b:a1"))
    )
    assert check_total_order(broadcast_steps(*both, "b:b1")).verdict == "unknown"


def test_all_correct_nodes_must_deliver_by_the_deadline() -> None:
    def verdict(*lines, bound_us=10, end_us=100, downs=None):
        nodes = ("a", "b", "c")
        times = {"stable_us": 0, "bound_us": bound_us, "end_us": end_us}
        return check_all_correct_deliver(broadcast_steps(*lines), nodes, downs or {}, **times)

    gone = {"a": [(5, 101)]}
    assert verdict("a+1", "a:a1", "b:a1", "c:a1").verdict == "ok"
    assert "c should have had" in wrong(verdict("a+1", "a:a1", "b:a1"))
    assert "c should have had" in wrong(verdict("a+1", "a:a1", "b:a1", downs=gone))
    assert verdict("a+1", "a:a1", "b+1", "b:b1", "c:b1", downs=gone).facts() == {"messages": 1}
    assert verdict("a+1", "a:a1", "b:a1", end_us=5).verdict == "unknown"
    assert verdict("a+1", "a:a1", downs=gone).verdict == "unknown"
