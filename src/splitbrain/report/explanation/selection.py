"""Chooses the steps of an explanation: relevant, unusual, and different from each other."""

from __future__ import annotations

import math
from collections import Counter

from splitbrain.report.explanation.candidates import DISRUPTIONS, Candidates
from splitbrain.report.explanation.facts import EventFacts, own_type
from splitbrain.report.explanation.leads import (
    answering_steps,
    context,
    fault_effects,
    last_changes,
    last_sightings,
)
from splitbrain.report.explanation.model import MAX_STEPS
from splitbrain.report.explanation.relevance import is_relay, score_events
from splitbrain.sim.trace.validate import STEPS, Event

_NEW_FAULT = 1.6  # the bonus of the first step that shows the effect of a fault
_CONTEXT = 0.6  # the minimum score of a step that the reader needs as context
_MIN_WORTH = 0.17
_MAX_PARTITIONS = 2


def select_steps(found: Candidates) -> list[int]:
    """Return the ids of at most `MAX_STEPS` events in ascending order, among them the witness's."""
    if found.backlog:  # no single step is wrong, so the ranking would only add unrelated ones
        return sorted({*found.attempts, found.backlog.first["id"], found.backlog.last["id"]})
    pool, answers, effects = found.pool, [*answering_steps(found)], fault_effects(found)
    senders = pool.keys() & (pool[number].event["cause"] for number in effects)
    worth = dict.fromkeys((*effects, *senders), 0.0) | _worth(found)
    worth |= {n: max(worth.get(n, 0), _CONTEXT) for n in context(found, answers)}
    worth |= _worth_of_losses(found, worth)
    # Nothing after the wrong result caused it.
    last = found.end + 1 if found.is_stalled else max((*found.named, *answers), default=found.end)
    worth = {number: value for number, value in worth.items() if number <= last}
    required = _required(found, answers, last)
    faults = {n: fault for n in (*worth, *required) if (fault := found.fault_behind(pool[n].event))}
    # If a run has only a few faults, as after shrinking, each one probably matters. A wrong result
    # is different: its keys and values lead to the faults that matter, so a guess is a last resort.
    has_result = bool(found.witness.operations) and not found.is_stalled
    few, many = (0.3, 0) if has_result else (0.7, 0.3)
    of_effect = few if len(found.faults.began) <= 3 else many

    chosen: list[int] = []
    blamed: set[int] = set()
    partitions: list[int] = []

    def value(number: int) -> tuple[float, int]:
        if number not in faults or faults[number]["id"] in blamed:
            return worth[number], number
        is_due = number in effects and not (blamed and has_result)
        return max(worth[number] * _NEW_FAULT, of_effect * is_due), number

    while len(chosen) + len(partitions) < MAX_STEPS and (required or worth):
        if required:
            best = required.pop()
        elif value(best := max(worth, key=value))[0] < _MIN_WORTH:
            break
        chosen.append(best)
        worth.pop(best, None)
        worth = {
            number: old * _novelty(found, pool[number], pool[best])
            for number, old in worth.items()
            if old >= _MIN_WORTH or number in faults or number in senders
        }
        if (fault := faults.get(best)) and fault["id"] not in blamed:
            blamed.add(fault["id"])
            if best in effects and (sender := pool[best].event["cause"]) in worth:
                worth[sender] = max(worth[sender], _CONTEXT)
            room = len(chosen) + len(required) + len(partitions) < MAX_STEPS
            if fault.get("cut") and room and len(partitions) < _MAX_PARTITIONS:
                partitions.append(fault["id"])
    return sorted(chosen + partitions)


def _required(found: Candidates, answers: list[int], last: int) -> list[int]:
    """Return the events that are shown whatever their worth, the most important last."""
    witnesses = [*dict.fromkeys((*found.named, *answers))]
    witnesses = witnesses[:1] + witnesses[1:][1 - MAX_STEPS :]
    leads = (*last_sightings(found, last), *last_changes(found), *found.attempts)
    return [*(number for number in dict.fromkeys(leads) if number not in witnesses), *witnesses]


def _worth(found: Candidates) -> dict[int, float]:
    """Weigh each event's relevance by how unusual and informative it is, and by its topic."""
    pool, central, start = found.pool, found.central, _start_of_story(found)
    frequency = Counter(one.signature for one in pool.values())
    # A check may notice a wrong step only at a later one. The steps in between did not cause it.
    aftermath = range(found.named[-1] + 1, max(found.named)) if found.named else ()
    worth = {}
    for number, score in score_events(found).items():
        one = pool[number]
        rarity = 1.2 - 0.8 * math.log(frequency[one.signature], len(pool) + 30)
        worth[number] = score * rarity * _interest(found, one)
        if number < start or (number in aftermath and one.event["kind"] in STEPS):
            worth[number] *= 0.3
        if central and central.isdisjoint(one.facts):
            worth[number] *= 0.3 if found.is_off_topic(one) else 0.85
    return worth


def _worth_of_losses(found: Candidates, worth: dict[int, float]) -> dict[int, float]:
    """Rank the crashes that discarded writes above all other crashes, and the latest highest.

    Such a crash may long precede the witness: a counter that lost an increment stays too low.
    """
    crashes = (value for n, value in worth.items() if found.pool[n].event["kind"] == "crash")
    floor = max((_CONTEXT, *crashes))
    return {number: floor * (1 + rank / 100) for rank, number in enumerate(found.losses, 1)}


def _start_of_story(found: Candidates) -> int:
    """Return the event before which, as far as the witness shows, nothing had gone wrong."""
    conflicting = [one.invoked for one in found.witness.operations[-2:] if one.invoked is not None]
    if len(conflicting) > 1:
        return min(conflicting)
    subject = found.central - found.servers
    signs = [
        number
        for number, one in found.pool.items()
        if (not subject.isdisjoint(one.facts) if subject else found.changes_field(one))
    ]
    signs += (fault["id"] for fault in found.faults.began)
    return min((*signs, *found.named, *found.operation_ends)) if signs else 0


def _interest(found: Candidates, one: EventFacts) -> float:
    """Estimate how informative an event is for a reader."""
    event = one.event
    kind = event["kind"]
    if kind in DISRUPTIONS:
        return (event["t"], event["node"]) not in found.witness.details.delayed_starts
    if found.is_undelivered(event):
        carries_value = any(found.subject.get(fact, 0) > 0.8 for fact in one.facts)
        return 1.6 if carries_value else 0.85 if one.trigger else 0.2
    if kind not in STEPS or is_shutdown(one):  # the crash that follows shows its effects
        return 0
    if found.is_routine(one):
        return 0.1
    if any(other["kind"] == "message" for other in found.earlier_fates(event)) and one.cells:
        return 1.6  # a duplicate that changes something
    if is_relay(found, one):  # the list of operations shows how they begin and end
        return 0.12 if one.trigger and event["id"] not in found.operation_ends else 0
    if kind == "start" and event["cause"] is None:
        return 0.4 if one.cells or one.observed else 0
    if one.observed or one.errors or found.subject_cells(one):
        return 1.2
    if found.changes_field(one) and not found.central:
        return 1.2
    if one.cells or one.logged:
        return 0.85
    if one.sent:
        return 0.15 if all(map(_is_redirect, one.sent)) else 0.8
    return {"message": 0.75, "start": 0.6}.get(kind, 0)


def _is_redirect(message: object) -> bool:
    match own_type(message), message:
        case "Response", {"outcome": {"kind": "fail"}}:
            return True
    return False


def is_shutdown(one: EventFacts) -> bool:
    """Return whether a step is the one in which a program's host prepares for a crash."""
    return own_type(one.event.get("value")) == "Shutdown"


def _novelty(found: Candidates, one: EventFacts, chosen: EventFacts) -> float:
    """Return the share of an event's worth that remains once another one is chosen."""
    if is_same_drop(one.event, chosen.event):
        return 0
    if one.event["kind"] in DISRUPTIONS:
        return 0.6 if one.signature == chosen.signature else 1
    elsewhere = one.event["node"] != chosen.event["node"]
    if elsewhere and found.subject_cells(one) and _stored(found, one) == _stored(found, chosen):
        return 0.4  # another replica stores the same
    if one.signature == chosen.signature:
        return 0.85 - 0.55 * one.overlap(chosen)
    if one.event["kind"] == chosen.event["kind"] == "drop":
        return 0.7
    return 1 - 0.25 * one.overlap(chosen)


def _stored(found: Candidates, one: EventFacts) -> object:
    return found.subject_cells(one), found.central & one.facts.keys(), bool(one.observed)


def is_same_drop(one: Event, other: Event) -> bool:
    """Return whether two events drop copies of one broadcast, which a single step can show."""
    return one["kind"] == other["kind"] == "drop" and all(
        one[key] == other[key] for key in ("cause", "value", "reason")
    )
