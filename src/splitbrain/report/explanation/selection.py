"""Chooses the steps of an explanation: relevant, unusual, and different from each other.

The check's witness events are always shown. So are the links of the `Chain`, the steps that
produced the conflicting results, and the last changes of the offending state. Some
violations are an absence, which leaves no event. The steps then follow what is missing:

* For a lost value or a job that never ran: the last steps of up to two servers that had it, and the
  steps or crashes that erased it.
* For an operation that failed or timed out: its first and last attempts, and where the last one's
  messages ended.
* For an overloaded server: when its backlog began, how long a message waited, and how many messages
  were retries.

A check that compares a measurement with a threshold blames no event, so its cause is reported as
not known. In a long run, events far from the witness are skipped unless they mention its keys.
"""

from __future__ import annotations

import math
from collections import Counter
from itertools import islice
from typing import Any

from splitbrain.report.explanation.candidates import DISRUPTIONS, Candidates
from splitbrain.report.explanation.chain import Chain
from splitbrain.report.explanation.facts import EventFacts, own_type
from splitbrain.report.explanation.leads import (
    context,
    direct_cause,
    fault_effects,
    last_changes,
    last_sightings,
    missed_chances,
)
from splitbrain.report.explanation.model import MAX_STEPS
from splitbrain.report.explanation.relevance import STRONG, WEAK, is_relay, score_events
from splitbrain.sim.trace.validate import STEPS, Event

_TELLING, _ORDINARY, _ROUTINE = 1.2, 0.8, 0.1  # how informative a kind of step is
_CONTEXT = 0.6  # the minimum score of a step that the reader needs as context
_MIN_WORTH = 0.25
_MAX_PARTITIONS, _MAX_REPLACED = 2, 4


def select_steps(found: Candidates, chain: Chain) -> list[int]:
    """Return the ids of at most `MAX_STEPS` events in ascending order, among them the witness's.

    The required events come first. The rest are chosen greedily by their *worth*, and each choice
    lowers the worth of the events that resemble it.
    """
    if found.backlog:  # no single step is wrong, so the ranking would only add unrelated ones
        return sorted({*found.attempts, found.backlog.first["id"], found.backlog.last["id"]})
    pool, answers, effects = found.pool, chain.answers, fault_effects(found)
    # `effects` are the messages that faults stopped or delayed. They and the steps that sent them
    # stay candidates even without any worth, because the loop below may raise it.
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
    has_few_faults = len(found.faults.began) <= 3
    if has_result:
        min_effect_worth = _MIN_WORTH if has_few_faults else 0
    else:
        min_effect_worth = STRONG if has_few_faults else _MIN_WORTH

    irreplaceable = {*required, *chain.steps}
    chosen: list[int] = []
    blamed: set[int] = set()  # the faults behind the chosen steps
    partitions: list[int] = []  # those of them that are shown as steps of their own

    def current_worth(number: int) -> float:
        """Return an event's worth, raised if it is the effect of a fault that no step shows yet."""
        if number not in faults or faults[number]["id"] in blamed:
            return worth[number]
        # For a wrong result, guess at a fault only while no chosen step shows one.
        may_guess = not (has_result and blamed)
        return max(worth[number], min_effect_worth if number in effects and may_guess else 0.0)

    while len(chosen) + len(partitions) < MAX_STEPS and (required or worth):
        if required:
            best = required.pop()
        else:
            best = max(worth, key=lambda n: (current_worth(n), n))  # the latest wins a tie
            if current_worth(best) < _MIN_WORTH:
                break
        chosen.append(best)
        worth.pop(best, None)
        worth = {
            number: old * _novelty(found, pool[number], pool[best])
            for number, old in worth.items()
            if old >= _MIN_WORTH or number in faults or number in senders
        }
        if (fault := faults.get(best)) and fault["id"] not in blamed:
            # This step is the first to show the fault, so the reader needs its context: who sent
            # the message, which crash or pause held the node up, and which partition was in force.
            blamed.add(fault["id"])
            if best in effects and (sender := pool[best].event["cause"]) in worth:
                worth[sender] = max(worth[sender], _CONTEXT)
            outage = found.faults.outage_before(pool[best].event)
            if outage and outage["id"] in worth:
                worth[outage["id"]] = max(worth[outage["id"]], _CONTEXT)
            has_room = len(chosen) + len(required) + len(partitions) < MAX_STEPS
            if fault.get("cut") and has_room and len(partitions) < _MAX_PARTITIONS:
                partitions.append(fault["id"])
    # The missing links of the chain replace the steps that were chosen last.
    shown = chosen + partitions
    spare = [number for number in chosen if number not in irreplaceable]
    # Steps are replaced from the end of `spare`. So the first step that shows each fault moves to
    # the front, followed by the steps that changed some state.
    firsts = {faults[number]["id"]: number for number in reversed(chosen) if number in faults}
    spare.sort(key=lambda n: (n not in firsts.values(), not pool[n].cells))
    spare = spare[-_MAX_REPLACED:]
    for link in (number for number in chain.steps if number not in shown):
        if len(shown) >= MAX_STEPS and spare:
            shown.remove(spare.pop())
        if len(shown) < MAX_STEPS:
            shown.append(link)
    return sorted(shown)


def _required(found: Candidates, answers: list[int], last: int) -> list[int]:
    """Return the events that are shown whatever their worth, the most important last."""
    witnesses = [*dict.fromkeys((*found.named, *answers))]
    if len(witnesses) > MAX_STEPS:  # keep the first, and as many of the last as fit
        witnesses = [witnesses[0], *witnesses[-(MAX_STEPS - 1) :]]
    changes = last_changes(found, answers, last)
    leads = [*islice(missed_chances(found), 1), *last_sightings(found, last, changes), *changes]
    leads += [*found.attempts, *direct_cause(found)]
    return [*(number for number in dict.fromkeys(leads) if number not in witnesses), *witnesses]


def _worth(found: Candidates) -> dict[int, float]:
    """Weigh each event's relevance by how unusual and informative it is, and by its topic."""
    pool, start = found.pool, _start_of_story(found)
    frequency = Counter(one.signature for one in pool.values())
    worth = {}
    for number, score in score_events(found).items():
        one = pool[number]
        rarity = 1 - math.log(frequency[one.signature], len(pool) + 30) / 2
        # A message about the subject that never arrived can matter long afterwards.
        is_missed = found.is_undelivered(one.event) and found.mentions_subject(one)
        is_aside = (number < start and not is_missed) or found.is_off_topic(one)
        is_aside |= found.is_bystander(one)
        worth[number] = score * rarity * _interest(found, one) * (WEAK**2 if is_aside else 1)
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
        is_delayed_start = (event["t"], event["node"]) in found.witness.details.delayed_starts
        return 0 if is_delayed_start else 1
    if found.is_undelivered(event):
        if found.mentions_subject(one):
            return _TELLING
        return _ORDINARY if one.trigger else _ROUTINE
    if kind not in STEPS or is_shutdown(one):  # the crash that follows shows its effects
        return 0
    if is_relay(found, one) and (not one.trigger or event["id"] in found.operation_ends):
        return 0  # the list of operations shows how they begin and end
    if found.is_routine(one) or is_relay(found, one):
        return _ROUTINE
    if kind == "start" and event["cause"] is None:
        return _ORDINARY * WEAK if one.cells or one.observed else 0
    is_duplicate = any(other["kind"] == "message" for other in found.earlier_fates(event))
    if one.observed or one.errors or found.subject_cells(one) or (is_duplicate and one.cells):
        return _TELLING
    if one.sent and not one.cells and all(map(_is_redirect, one.sent)):
        return _ROUTINE
    if kind == "timer" and not (one.cells or one.logged):  # its message's fate says more
        return _ORDINARY * WEAK if one.sent else 0
    return _ORDINARY


def _is_redirect(message: Any) -> bool:
    return own_type(message) == "Response" and message["outcome"]["kind"] == "fail"


def is_shutdown(one: EventFacts) -> bool:
    """Return whether a step is the one in which a program's host prepares for a crash."""
    return own_type(one.event.get("value")) == "Shutdown"


def _novelty(found: Candidates, one: EventFacts, chosen: EventFacts) -> float:
    """Return the share of an event's worth that remains once another one is chosen."""
    if is_same_drop(one.event, chosen.event):
        return 0
    elsewhere = one.event["node"] != chosen.event["node"]
    if elsewhere and found.subject_cells(one) and _stored(found, one) == _stored(found, chosen):
        return WEAK  # another replica stores the same
    if one.signature == chosen.signature:  # the more values the two share, the less this one adds
        return STRONG - WEAK * one.overlap(chosen)
    return STRONG if one.event["kind"] == chosen.event["kind"] else 1


def _stored(found: Candidates, one: EventFacts) -> object:
    return found.subject_cells(one), found.central & one.facts.keys(), bool(one.observed)


def is_same_drop(one: Event, other: Event) -> bool:
    """Return whether two events drop copies of one broadcast, which a single step can show."""
    return one["kind"] == other["kind"] == "drop" and all(
        one[key] == other[key] for key in ("cause", "value", "reason")
    )
