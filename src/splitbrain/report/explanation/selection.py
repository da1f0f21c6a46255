"""Chooses the steps of an explanation: the chain to the violation, the faults, and the last steps.

The `Chain` has the steps that the trace links to the violation. But a trace records no reads, and a
step that should have happened leaves no event. So the last step of each kind is added, which shows
what the nodes were doing and what they had stopped doing. For a missed deadline, such steps get all
the remaining room.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import NamedTuple

from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.chain import Chain
from splitbrain.report.explanation.facts import EventFacts, is_shutdown, own_type
from splitbrain.report.explanation.model import MAX_STEPS
from splitbrain.sim.trace.validate import STEPS, Event

_LAST_STEPS = 4  # the room that the chain leaves, unless the check itself names more events
_MAX_SCANNED = 20_000  # events before the violation


class _Example(NamedTuple):
    """A step that may stand for its kind. The greatest one does."""

    mentions_subject: bool
    is_on_involved_node: bool
    is_from_named_peer: bool
    event_id: int


def select_steps(found: Candidates, chain: Chain) -> list[int]:
    """Return the ids of at most `MAX_STEPS` events, in ascending order."""
    if found.backlog:  # no single step is wrong, so any others would be unrelated
        return sorted({*found.attempts, found.backlog.first["id"], found.backlog.last["id"]})
    witnesses = [*dict.fromkeys((*found.named, *chain.answers))]
    if len(witnesses) > MAX_STEPS:  # keep the first, and as many of the last as fit
        witnesses = [witnesses[0], *witnesses[-(MAX_STEPS - 1) :]]
    linked = (n for n in chain.steps if not _is_needless_restart(found, found.events[n]))
    links = [*dict.fromkeys((*witnesses, *linked))]
    chosen = links[: max(len(witnesses), MAX_STEPS - _LAST_STEPS)]
    last_steps = _last_of_each_kind(found, chain.last, chosen)
    if not found.witness.liveness:  # a wrong step has a chain, and most other kinds are unrelated
        last_steps = last_steps[:_LAST_STEPS]
    return sorted([*dict.fromkeys((*chosen, *last_steps, *links))][:MAX_STEPS])


def _last_of_each_kind(found: Candidates, last: int, shown: list[int]) -> list[int]:
    """Return a step of each kind that ``shown`` lacks, up to the event ``last``.

    It is the last one that mentions the violation's keys or values, or else the last one on a node
    that is involved, or else simply the last. The result has the most important kinds first.
    """
    involved = {found.events[number]["node"] for number in found.named} or found.suspects
    peers = {fact for number in found.named for fact in found.facts(number).facts} & found.servers
    examples: dict[Hashable, _Example] = {}
    for number in range(last, max(-1, last - _MAX_SCANNED), -1):
        facts = found.pool.get(number)
        event = facts.event if facts else found.events[number]
        if _may_be_shown(found, event):
            is_about = facts is not None and _is_about_violation(found, facts)
            example = _Example(
                is_about, event["node"] in involved, event.get("src") in peers, number
            )
            kind = found.kind_of(event)
            examples[kind] = max(examples.get(kind, example), example)
    for number in shown:
        examples.pop(found.kind_of(found.events[number]), None)
    # The sorts are stable, so among equals the kinds that occurred most recently stay in front.
    steps = [found.facts(example.event_id) for example in examples.values()]
    steps.sort(key=lambda one: not _is_about_violation(found, one))
    if not found.witness.liveness:  # a stall lies in the routine steps, and a wrong result does not
        steps.sort(key=lambda one: not _emits(one))
    return [one.event["id"] for one in steps if not _is_housekeeping(found, one)]


def _is_about_violation(found: Candidates, one: EventFacts) -> bool:
    return not found.is_unanswered and found.mentions_subject(one)


def _emits(one: EventFacts) -> bool:
    """Return whether a step emits an observation of the protocol, and not only of its host."""
    return any(not own_type(seen) for seen in one.observed)


def _may_be_shown(found: Candidates, event: Event) -> bool:
    """Return whether an event is a server's own step, or a drop that may have mattered."""
    if event["kind"] == "drop":
        return not found.is_needless(event)
    if event["kind"] not in STEPS or event["node"] not in found.servers:
        return False
    if event["kind"] == "start" and event["cause"] is None:
        # A first boot that only sets timers is routine, unless a missing timer may explain a stall.
        effects = event.get("effects", ())
        return any(found.witness.liveness or "send" in effect for effect in effects)
    return not (event.get("kernel") or is_shutdown(event) or _is_needless_restart(found, event))


def _is_needless_restart(found: Candidates, event: Event) -> bool:
    """Return whether a step is the boot after a needless crash, which is not shown either."""
    return event["kind"] == "start" and found.is_needless(event)


def _is_housekeeping(found: Candidates, one: EventFacts) -> bool:
    """Return whether an event of a program shows only its host at work, as a TCP ack does."""
    if one.event["node"] not in found.hidden:
        return False
    has_payload = "src" in one.event and bool(one.trigger)
    has_effect = bool(one.cells or one.observed or one.logged or one.sent)
    return not (has_payload or has_effect) or found.is_routine(one)
