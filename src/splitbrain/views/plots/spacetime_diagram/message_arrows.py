"""Extracts message deliveries, drops and node steps from a trace for space-time diagrams."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.report.run_timeline.operations import format_call
from splitbrain.report.run_timeline.values import revive
from splitbrain.sim.cluster.twins import SUFFIX
from splitbrain.sim.reasons import decode_drop_reason
from splitbrain.sim.trace.query import value_type_name
from splitbrain.views.diagram_labels import LOSS_WORDS, message_detail, message_variant
from splitbrain.views.plots.observation_labels import observation_labels
from splitbrain.views.plots.single_run_results import Span
from splitbrain.views.trace_observations import event_observations

if TYPE_CHECKING:
    from splitbrain.sim.trace.validate import Event


class MessageArrow(NamedTuple):
    """A message from send to delivery or drop. ``lost`` is the drop reason, or "" if delivered."""

    kind: str
    src: str
    sent_us: int
    dst: str
    end_us: int
    lost: str = ""
    detail: str = ""
    variant: str = ""

    @property
    def label(self) -> str:
        """The type and what the message says, such as ``Vote(yes)``."""
        return f"{self.kind}({self.detail})" if self.detail else self.kind


class StepMarker(NamedTuple):
    """A node's step at time ``t`` (µs), marked in the space-time diagram.

    ``step`` is the event kind, and ``text`` names the observations that the step emitted.
    ``labels`` are longer forms of that, such as ``Decided(attack)``, of which the longest is first.
    An invocation that emitted nothing has its request as a label. ``trigger`` is the request of
    an invocation, or the type of a timer.
    """

    t: int
    node: str
    step: str
    text: str
    labels: tuple[str, ...] = ()
    trigger: str = ""
    sends: bool = False  # a message that is drawn
    kinds: tuple[str, ...] = ()  # those that ``text`` names


def arrows_by_event(
    events: Sequence[Event], span: Span, shown: Callable[[Event], bool] = lambda event: True
) -> dict[int, MessageArrow]:
    """Return an arrow for each message in flight during ``span``, by its delivery's or drop's id.

    The predicate ``shown`` filters the messages by that event. The send time is the time of the
    sending step. Messages still in flight at the end of the run have no such event and are omitted.
    """
    return {
        number: one
        for number, event in enumerate(events)
        if event["kind"] in ("message", "drop") and event["t"] >= span[0] and shown(event)
        if (one := _message_arrow(event, events)).sent_us <= span[1]
    }


def median_latency_us(arrows: Iterable[MessageArrow]) -> int:
    """Return the median latency of the delivered messages."""
    taken = [one.end_us - one.sent_us for one in arrows if not one.lost]
    return max(1, round(median(taken))) if taken else 1000


def _message_arrow(event: Event, events: Sequence[Event]) -> MessageArrow:
    cause = event["cause"]
    sent, src = event["t"], event["src"]
    if cause is not None:
        sent, by = events[cause]["t"], events[cause]["node"]
        src = by if by == src + SUFFIX else src  # a twin sends under the name of its node
    lost = decode_drop_reason(event.get("reason", "lost")).kind if event["kind"] == "drop" else ""
    if lost == "message":  # the fault of that name
        lost = LOSS_WORDS[lost]
    kind, detail = value_type_name(event["value"]) or "", message_detail(event["value"])
    variant = message_variant(event["value"])
    return MessageArrow(kind, src, sent, event["node"], event["t"], lost, detail, variant)


def step_markers(
    events: Iterable[Event], span: Span, senders: Container[int | None] = ()
) -> Iterator[StepMarker]:
    """Yield a diagram marker for each event that a node handles in the interval ``span``.

    A message delivery gets a marker only if its handler emitted an observation. ``senders`` are
    the positions in ``events`` of the steps whose messages are drawn.
    """
    for number, event in enumerate(events):
        is_step = event["kind"] in ("start", "timer", "operation", "message")
        if not is_step or not span[0] <= event["t"] <= span[1]:
            continue
        observed = list(event_observations(event))
        if not observed and event["kind"] == "message":
            continue
        kinds = tuple(seen.kind for seen in observed)
        text = ", ".join(kinds)
        labels: tuple[str, ...] = ()
        trigger = ""
        if event["kind"] == "operation":
            _, trigger = format_call(revive(event.get("value")))
        elif event["kind"] == "timer":
            trigger = value_type_name(event.get("value")) or ""
        if len(observed) == 1:
            labels = observation_labels(text, observed[0].fields)[:-1]
        elif not observed and event["kind"] == "operation":
            labels = (trigger,)
        sends = number in senders
        yield StepMarker(
            event["t"], event["node"], event["kind"], text, labels, trigger, sends, kinds
        )
