"""Chooses the steps of an explanation: the chain to the violation, the faults, and the last steps.

The `Chain` has the steps that the trace links to the violation. But a trace records no reads, and a
step that should have happened leaves no event. So the last step of each kind is added, which shows
what the nodes were doing and what they had stopped doing. For a missed deadline, such steps get all
the remaining room.

If an ``eventually-always`` predicate stays false, the failing step is the one with which its
reported message began. If that message keeps changing after the deadline, as one that quotes a
counter does, it is the step that made the predicate false.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from typing import NamedTuple

from splitbrain.report.explanation.events.facts import (
    EventFacts,
    is_idle,
    is_shutdown,
    own_type,
    root_field,
    type_name,
)
from splitbrain.report.explanation.parts import MAX_STEPS
from splitbrain.report.explanation.step_selection.candidates import Candidates
from splitbrain.report.explanation.step_selection.chain import Chain
from splitbrain.sim.trace.validate import STEPS, Event

_LAST_STEPS = 4  # the room that the chain leaves, unless the check itself names more events
_DEPARTURE_LINES = 5  # at most, in the short form
_MIN_OTHER_STEPS = 3
_FEATURE_STEPS = 3
_MAX_SCANNED = 20_000  # events before the violation


class _Example(NamedTuple):
    """A step that may stand for its kind. The greatest one does."""

    mentions_subject: bool
    is_on_involved_node: bool
    is_from_named_peer: bool
    event_id: int


def select_steps(
    candidates: Candidates, chain: Chain, departure: int | None = None, feature: Sequence[int] = ()
) -> list[int]:
    """Return the ids of at most `MAX_STEPS` events, in ascending order.

    The step ``departure`` shows what the subclass left out. It takes the place of the steps without
    effect, which only hint at that, and of as many of the least important steps as it has lines.
    If it is a part of a feature, the steps ``feature`` are shown too, since the bug may be there.
    """
    ranked = _rank_steps(candidates, chain)
    if departure is None:
        return sorted(ranked)
    named = {*candidates.named, *chain.answers}
    others = [
        event_id
        for event_id in ranked
        if event_id in named or not is_idle(candidates.events[event_id])
    ]
    room = max(len(ranked) - _DEPARTURE_LINES, len(named), _MIN_OTHER_STEPS)
    return sorted({departure, *feature, *others[: min(room, MAX_STEPS - 1 - len(feature))]})


def steps_of_feature(
    candidates: Candidates, departure: int, fields: Collection[str], types: Collection[str]
) -> list[int]:
    """Return the last steps that led to a departure by a feature's fields, messages or timers.

    ``types`` has the names of those messages and timers. Each kind of step is returned only once.
    """
    events = candidates.events
    nodes = {events[departure]["node"], events[departure].get("src")}
    steps: dict[Hashable, int] = {}
    for event_id in reversed(range(max(0, departure - _MAX_SCANNED), departure)):
        event = events[event_id]
        if event["kind"] not in STEPS or event["node"] not in nodes:
            continue
        values = [event.get("value"), *(effect.get("value") for effect in event.get("effects", ()))]
        is_own_event = any(type_name(value) in types for value in values)
        if is_own_event or any(root_field(path) in fields for path in event.get("delta", ())):
            steps.setdefault((event["kind"], type_name(event.get("value"))), event_id)
        if len(steps) == _FEATURE_STEPS:
            break
    return [*steps.values()]


def _rank_steps(candidates: Candidates, chain: Chain) -> list[int]:
    """Return the ids of the events to show, the most important first."""
    if backlog := candidates.backlog:  # no single step is wrong, so any others would be unrelated
        return sorted({*candidates.attempts, backlog.first["id"], backlog.last["id"]})
    witnesses = _distinct([*candidates.named, *chain.answers])
    if len(witnesses) > MAX_STEPS:  # keep the first, and as many of the last as fit
        witnesses = [witnesses[0], *witnesses[-(MAX_STEPS - 1) :]]
    chain_steps = [
        event_id
        for event_id in chain.steps
        if not _is_unrelated(candidates, candidates.events[event_id])
    ]
    # `links` are the steps that are tied to the violation, most important first.
    links = _distinct([*witnesses, *chain_steps])
    room_for_links = max(len(witnesses), MAX_STEPS - _LAST_STEPS)
    first_links = links[:room_for_links]
    last_steps = _last_of_each_kind(candidates, chain.last, first_links)
    # A wrong step has a chain, and most other kinds are unrelated.
    if not candidates.witness.liveness:
        last_steps = last_steps[:_LAST_STEPS]
    by_importance = _distinct([*first_links, *last_steps, *links])
    return by_importance[:MAX_STEPS]


def _distinct(event_ids: list[int]) -> list[int]:
    return list(dict.fromkeys(event_ids))


def _last_of_each_kind(candidates: Candidates, last: int, shown: list[int]) -> list[int]:
    """Return a step of each kind that ``shown`` lacks, up to the event ``last``.

    The result has the most important kinds first.
    """
    examples = _best_examples(candidates, last)
    for event_id in shown:
        examples.pop(candidates.kind_of(candidates.events[event_id]), None)
    # The sorts are stable, so among equals the kinds that occurred most recently stay in front.
    steps = [candidates.facts(example.event_id) for example in examples.values()]
    steps.sort(key=lambda step: not _is_about_violation(candidates, step))
    # A stall lies in the routine steps, and a wrong result does not.
    if not candidates.witness.liveness:
        steps.sort(key=lambda step: not _emits(step))
    return [step.id for step in steps if not _is_housekeeping(candidates, step)]


def _best_examples(candidates: Candidates, last: int) -> dict[Hashable, _Example]:
    """Choose a step for each kind up to the event ``last``. The most recent kinds come first.

    It is the last one that mentions the violation's keys or values, or else the last one on a node
    that is involved, or else simply the last.
    """
    named_steps = [candidates.facts(event_id) for event_id in candidates.named]
    involved = {step.node for step in named_steps} or candidates.suspects
    named_peers = {fact for step in named_steps for fact in step.facts} & candidates.servers
    examples: dict[Hashable, _Example] = {}
    first = max(0, last - _MAX_SCANNED + 1)
    for event_id in reversed(range(first, last + 1)):
        # Most of these events are not in the pool, and finding their facts would take too long.
        facts = candidates.pool.get(event_id)
        event = facts.event if facts else candidates.events[event_id]
        if not _may_be_shown(candidates, event):
            continue
        example = _Example(
            mentions_subject=facts is not None and _is_about_violation(candidates, facts),
            is_on_involved_node=event["node"] in involved,
            is_from_named_peer=event.get("src") in named_peers,
            event_id=event_id,
        )
        kind = candidates.kind_of(event)
        if kind not in examples or example > examples[kind]:
            examples[kind] = example
    return examples


def _is_about_violation(candidates: Candidates, step: EventFacts) -> bool:
    if candidates.is_unanswered or candidates.changes_only_other_keys(step):
        return False
    return candidates.mentions_subject(step)


def _emits(step: EventFacts) -> bool:
    """Return whether a step emits an observation of the protocol, and not only of its host."""
    return any(not own_type(seen) for seen in step.observed)


def _may_be_shown(candidates: Candidates, event: Event) -> bool:
    """Return whether an event is a server's own step, or a drop that may have mattered."""
    if event["kind"] == "drop":
        return not candidates.is_needless(event)
    if event["kind"] not in STEPS or event["node"] not in candidates.servers:
        return False
    if event["kind"] == "start" and event["cause"] is None:
        # A first boot that only sets timers is routine, unless a missing timer may explain a stall.
        effects = event.get("effects", ())
        if candidates.witness.liveness:
            return bool(effects)
        return any("send" in effect for effect in effects)
    if event.get("kernel") or is_shutdown(event):
        return False
    return not _is_unrelated(candidates, event)


def _is_unrelated(candidates: Candidates, event: Event) -> bool:
    """Return whether a step is the boot after a needless crash, or another detector's timer."""
    if event["kind"] == "timer":
        return candidates.is_of_other_detector(event.get("value"))
    return event["kind"] == "start" and candidates.is_needless(event)


def _is_housekeeping(candidates: Candidates, step: EventFacts) -> bool:
    """Return whether an event of a program shows only its host at work, as a TCP ack does."""
    if step.node not in candidates.hidden:
        return False
    has_payload = "src" in step.event and bool(step.trigger)
    has_effect = bool(step.cells or step.observed or step.logged or step.sent)
    return not (has_payload or has_effect) or candidates.is_routine(step)
