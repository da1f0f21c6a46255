"""Checkers for reliable, FIFO, causal and total-order broadcast.

Source: Hadzilacos, Toueg, "A Modular Approach to Fault-Tolerant Broadcasts and Related Problems",
Cornell TR 94-1425, 1994, section 3: validity, agreement, integrity (here: no creation, no
duplication), FIFO order, causal order and total order.

They work for any protocol that emits the observations ``Sent(number, content)`` and
``Delivered(sender, number, content)``. A node is correct if it is up when the run ends.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import combinations, pairwise
from typing import Any, NamedTuple

from splitbrain.sim.check.gossip import check_eventual_delivery
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated, build_violation
from splitbrain.sim.check.suspicion_timeline import Span

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""


class Message(NamedTuple):
    """A broadcast message, identified by its sender, sequence number and content."""

    sender: str
    number: int
    content: Any

    def __str__(self) -> str:
        return f"message {self.number} of {self.sender}"


class Step(NamedTuple):
    """A send or delivery of a broadcast message at one node."""

    at_us: int
    node: str
    sent: bool
    message: Message
    event: int

    def to_violation(self, why: str) -> Violated:
        """Return a violation located at this send or delivery."""
        return build_violation(f"{self.node} {why}", (self.node,), self.at_us, (self.event,))


def extract_sends_and_deliveries(observations: Iterable[ObservationRecord]) -> list[Step]:
    """Extract the broadcast sends and deliveries from a run's observations, in order."""
    found = []
    for at, node, observation, event in observations:
        one: Any = observation
        if type(observation).__name__ == "Sent":
            found.append(Step(at, node, True, Message(node, one.number, one.content), event))
        elif type(observation).__name__ == "Delivered":
            message = Message(one.sender, one.number, one.content)
            found.append(Step(at, node, False, message, event))
    return found


_NO_DELIVERIES = Unknown("no node delivered anything, so there is nothing to check")


def check_integrity(steps: Sequence[Step]) -> Result:
    """Check that every delivered message was sent, and that no node delivers it twice."""
    sent, delivered = set(), set()
    for step in steps:
        if step.sent:
            sent.add(step.message)
        elif step.message not in sent:
            return step.to_violation(
                f"delivers {step.message}, which was never sent with that content"
            )
        elif (step.node, step.message) in delivered:
            return step.to_violation(f"delivers {step.message} again")
        else:
            delivered.add((step.node, step.message))
    if not delivered:
        return _NO_DELIVERIES
    return Ok(
        "no message was fabricated or delivered twice",
        {"sent": len(sent), "delivered": len(delivered)},
    )


def check_all_correct_deliver(
    steps: Sequence[Step],
    nodes: Sequence[str],
    downs: Mapping[str, Sequence[Span]],
    *,
    stable_us: int,
    bound_us: int,
    end_us: int,
) -> Result:
    """Check that all correct nodes deliver each message that a correct node sends or delivers.

    This covers validity and agreement. A node's deadline is ``bound_us`` after the latest of the
    send, ``stable_us`` and its own last recovery. ``downs`` gives each node's downtimes.
    """
    correct = {node for node in nodes if not any(to > end_us for _, to in downs.get(node, ()))}
    sent_at: dict[Message, int] = {}
    deliveries: dict[Message, list[tuple[int, str]]] = {}
    required: set[Message] = set()
    for step in steps:
        deliveries.setdefault(step.message, [])
        if step.sent:
            sent_at.setdefault(step.message, step.at_us)
        elif step.node in nodes:
            deliveries[step.message].append((step.at_us, step.node))
        if step.node in correct:
            required.add(step.message)
    unknown: Unknown | None = None
    for message, times in deliveries.items():
        if message not in required:
            continue
        start_us = min(max(sent_at.get(message, 0), stable_us), end_us)
        result = check_eventual_delivery(
            times, nodes, start_us=start_us, bound_us=bound_us, end_us=end_us, downs=downs
        )
        if isinstance(result, Violated):
            at = result.counterexample
            return build_violation(f"{message}: {at.explanation}", at.nodes, at.time_us)
        if isinstance(result, Unknown):
            unknown = Unknown(f"{message}: {result.why}")
    if unknown is not None:
        return unknown
    if not required:
        return Unknown("no correct node sent or delivered anything, so there is nothing to check")
    return Ok(f"all correct nodes delivered {len(required)} messages", {"messages": len(required)})


def check_fifo_order(steps: Sequence[Step]) -> Result:
    """Check that each message is delivered after all earlier messages from the same sender."""
    return _check_delivery_order(steps, causal=False)


def check_causal_order(steps: Sequence[Step]) -> Result:
    """Check that each message is delivered after all messages that causally precede it.

    These are, transitively, the messages that its sender had sent or delivered before it.
    """
    return _check_delivery_order(steps, causal=True)


def _check_delivery_order(steps: Sequence[Step], *, causal: bool) -> Result:
    sent: dict[str, list[Message]] = {}
    # Vector clocks of each message (causes) and each node (known). A count per sender suffices: a
    # predecessor of a message also precedes its sender's later messages.
    causes: dict[Message, dict[str, int]] = {}
    known: dict[str, dict[str, int]] = {}
    delivered: dict[str, set[Message]] = {}
    checked: Counter[tuple[str, str]] = Counter()  # (node, sender) → length of delivered prefix
    for step in steps:
        message, now = step.message, known.setdefault(step.node, {})
        if step.sent:
            sent.setdefault(step.node, []).append(message)
            causes[message] = dict(now)
            now[step.node] = len(sent[step.node])
            continue
        here = delivered.setdefault(step.node, set())
        for sender, count in causes.get(message, {}).items():
            for cause in sent[sender][checked[step.node, sender] : count]:
                if cause not in here:
                    return step.to_violation(f"delivers {message} before {cause}")
                checked[step.node, sender] += 1
            if causal:
                now[sender] = max(count, now.get(sender, 0))
        here.add(message)
        if causal and message in causes:
            place = causes[message].get(message.sender, 0) + 1
            now[message.sender] = max(place, now.get(message.sender, 0))
    count = sum(map(len, delivered.values()))
    if not count:
        return _NO_DELIVERIES
    if not any(step.message in causes for step in steps if not step.sent):
        return Unknown(
            "no Delivered matches a Sent by sender, number and content, so the order is unknown"
        )
    predecessors = "its causal predecessors" if causal else "its sender's earlier messages"
    return Ok(
        f"each message was delivered after {predecessors} ({count} deliveries)",
        {"deliveries": count},
    )


def check_total_order(steps: Sequence[Step]) -> Result:
    """Check that any two nodes deliver any two messages in the same order."""
    orders: dict[str, dict[Message, Step]] = {}
    for step in steps:
        if not step.sent:
            orders.setdefault(step.node, {}).setdefault(step.message, step)
    pairs = 0
    for one, other in combinations(orders.values(), 2):
        places = {message: place for place, message in enumerate(other)}
        common = [step for message, step in one.items() if message in places]
        pairs += len(common) > 1
        for earlier, later in pairwise(common):
            if places[earlier.message] > places[later.message]:
                there = other[later.message].node
                return later.to_violation(
                    f"delivers {earlier.message} before {later.message}, but {there} delivers "
                    "them in the opposite order"
                )
    if not pairs:
        return Unknown(
            "no two nodes delivered the same two messages, so delivery orders cannot be compared"
        )
    count = sum(map(len, orders.values()))
    return Ok(
        f"{len(orders)} nodes delivered in the same order",
        {"nodes": len(orders), "deliveries": count},
    )
