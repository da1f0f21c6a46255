"""Finds the events that matter because of their part in a violation, whatever their score."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator

from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import Cell, EventFacts, Fact
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.report.explanation.relevance import is_relay
from splitbrain.sim.trace.validate import STEPS


def answering_steps(found: Candidates) -> Iterator[int]:
    """Yield the steps that produced the results of the last conflicting operations."""
    operations = found.witness.operations
    wrong_us = next((one.end_us for one in operations if one.offending), None)
    for one in operations:
        if wrong_us is not None and (one.end_us or 0) > wrong_us:
            continue  # its result came too late to matter
        if one.offending or one in operations[-2:]:
            yield from _answering_step(found, one)


def wrong_answer(found: Candidates) -> list[int]:
    """Return the step that produced the result of the offending operation."""
    wrong = (one for one in found.witness.operations if one.offending)
    return [number for one in wrong for number in _answering_step(found, one)]


def _answering_step(found: Candidates, operation: WitnessOperation) -> list[int]:
    pool = found.pool
    if operation.completed is None or operation.completed not in pool:
        return []
    step = pool[operation.completed]
    while is_relay(found, step) and "src" in step.event and step.event["cause"] in pool:
        step = pool[step.event["cause"]]
    if not is_relay(found, step):
        return [step.event["id"]]
    return [operation.completed] if operation.outcome == "ok" else []  # no other node answered


def direct_cause(found: Candidates) -> list[int]:
    """Return the step that sent the message on which the last witness event acted."""
    events = (found.pool[number].event for number in found.named[-1:])
    return [e["cause"] for e in events if e["kind"] == "message" and e["cause"] in found.pool]


def _other_writes(found: Candidates, number: int, cells: Iterable[Cell]) -> list[int]:
    """Return the other steps in which an event's node changed one of these parts of its state."""
    node, wanted = found.pool[number].event["node"], {*cells}
    own = ((n, one) for n, one in found.pool.items() if one.event["node"] == node and n != number)
    return [n for n, one in own if not wanted.isdisjoint(one.cells)]


def _overwrite(found: Candidates, number: int, spellings: set[Fact], last: int) -> list[int]:
    """Return the step that replaced a value where the step ``number`` had stored it."""
    one = found.pool[number]
    fields = {one.facts[fact] for fact in spellings & one.facts.keys()}
    cells = (cell for cell in one.cells if cell[0] in fields)
    return [n for n in _other_writes(found, number, cells) if number < n <= last][:1]


def last_changes(found: Candidates, answers: list[int], last: int) -> list[int]:
    """Return up to three steps, each the last in which its node changed the offending state.

    Only the suspects count, and the node that ran the last of the steps in ``answers``.
    """
    nodes = found.suspects | {found.pool[number].event["node"] for number in sorted(answers)[-1:]}
    latest = {
        one.event["node"]: number
        for number, one in found.pool.items()
        if number <= last and one.event["node"] in nodes and _changes_offending_state(found, one)
    }
    return sorted(latest.values())[-3:]


def _changes_offending_state(found: Candidates, one: EventFacts) -> bool:
    if found.witness.keys and not found.witness.fields:  # a history names no field
        return bool(found.subject_cells(one))
    return found.changes_field(one) and bool(found.subject_cells(one) or not found.witness.keys)


def last_sightings(found: Candidates, last: int, changes: list[int]) -> list[int]:
    """Follow a value that is missing at the event ``last`` to where it was last seen.

    Returns the last steps of up to two servers that had the value, and the steps and crashes that
    then erased it. A value is skipped if nothing erased it and a step in ``changes`` mentions it.
    """
    present = () if found.is_stalled or last not in found.pool else found.pool[last].facts
    for spellings in (one for one in found.values if one.isdisjoint(present)):
        latest = {
            one.event["node"]: number
            for number, one in found.pool.items()
            if one.event["kind"] in STEPS and not spellings.isdisjoint(one.facts)
            if one.event["node"] in found.servers and number < last and not found.is_bystander(one)
        }
        if holders := sorted(latest, key=latest.__getitem__)[-2:]:
            crashes = (e for e in found.events.of_kinds(("crash",), last) if e["id"] in found.pool)
            later = [e for e in crashes if e["node"] in holders and e["id"] > latest[e["node"]]]
            firsts = {crash["node"]: crash["id"] for crash in reversed(later)}
            ends = [n for node in holders for n in _overwrite(found, latest[node], spellings, last)]
            ends += firsts.values()
            if ends or all(spellings.isdisjoint(found.pool[n].facts) for n in changes):
                return [*(latest[node] for node in holders), *ends]
    return []


def was_missed(found: Candidates, drop: EventFacts) -> bool:
    """Return whether a dropped message mattered to the violation, and no copy of it arrived.

    On a lossy link, many messages about a key are lost without harm, and most are sent again.
    """
    node, facts = drop.event["node"], drop.facts
    is_needed = node in found.suspects and found.mentions_subject(drop)
    if found.witness.operations and (answers := [*answering_steps(found)]):
        has_value = any(not spellings.isdisjoint(facts) for spellings in found.values)
        is_needed |= has_value and node == found.pool[max(answers)].event["node"]
    return is_needed and not any(
        one.event["kind"] == "message"
        and all(one.event[key] == drop.event[key] for key in ("node", "src", "value"))
        for one in found.pool.values()
    )


def fault_effects(found: Candidates) -> list[int]:
    """Return the last message that each of the latest faults stopped or delayed.

    If the check named suspects, only messages to them count. A message with a payload is preferred
    to a segment of TCP's handshake.
    """
    best: dict[int, tuple[bool, int]] = {}
    is_general = not found.suspects or not (found.named or found.operation_ends)
    for number, one in found.pool.items():
        event = one.event
        is_message = event["kind"] == "message" or found.is_undelivered(event)
        to_suspect = is_general or event["node"] in found.suspects
        if (
            is_message
            and to_suspect
            and not (found.is_off_topic(one) or found.is_bystander(one))
            and (fault := found.fault_behind(event))
        ):
            best[fault["id"]] = max(best.get(fault["id"], (False, 0)), (bool(one.trigger), number))
    return sorted(number for _, number in best.values())[-2:]


def context(found: Candidates, answers: list[int]) -> Iterator[int]:
    """Yield the steps needed to understand the witness events, even if they are routine."""
    for number in found.named[-2:]:
        event = found.pool[number].event
        if event["kind"] == "message" and event["cause"] in found.pool:
            yield event["cause"]
    for sender in direct_cause(found):  # add the previous write to the state that it changed
        writes = _other_writes(found, sender, found.pool[sender].cells)
        yield from [number for number in writes if number < sender][-1:]
    if found.named:
        node = found.pool[found.named[-1]].event["node"]
        own = [(n, one) for n, one in found.pool.items() if one.event["node"] == node]
        yield from [n for n, one in own if _changes_offending_state(found, one)][-4:]
        # A program's state is hidden, so assume that it reacted to one of its last messages.
        if node in found.hidden:
            inputs = [n for n, one in own if one.event["kind"] == "message" and one.trigger]
            yield from (n for n in inputs[-2:] if not found.is_routine(found.pool[n]))
    errors = (
        n for n, one in found.pool.items() if one.errors and one.event["node"] in found.suspects
    )
    yield from [*errors][-1:]
    yield from missed_chances(found)
    yield from _new_leaders(found)
    yield from _inputs_of_programs(found, answers)


def _new_leaders(found: Candidates) -> list[int]:
    """Return the last steps in which a traced server took over after a fault."""
    if not (found.has_traced and found.faults.began):
        return []
    since = found.faults.began[0]["id"]
    later = (one.event for number, one in found.pool.items() if number > since)
    return [event["id"] for event in later if event.get("delta", {}).get("role") == "leader"][-2:]


def missed_chances(found: Candidates) -> Iterator[int]:
    """Yield, for each suspect and message type, a delivery that could have ended a stall.

    This is the first delivery after the stall began or, if there is none, the last one before.
    """
    firsts: dict[Hashable, int] = {}
    for number, one in found.pool.items():
        event = one.event
        arrived = event["kind"] == "message" and event["node"] in found.suspects
        is_about = not (found.central or found.suspects).isdisjoint(one.facts)
        sort = event["node"], one.trigger
        is_wanted = found.is_stalled and firsts.get(sort, 0) <= found.stalled_since
        if is_wanted and arrived and is_about and one.trigger:
            firsts[sort] = number
    yield from firsts.values()


def _inputs_of_programs(found: Candidates, answers: list[int]) -> Iterator[int]:
    """Yield the first and last message of each sort that servers sent to an answering program.

    A program's state is not in the trace, so no change of state leads to these messages.
    """
    answering = {found.pool[number].event["node"] for number in answers} & found.hidden.keys()
    since = min((*found.operation_ends, found.end))
    received: dict[Hashable, list[int]] = {}
    for number, one in found.pool.items():
        event = one.event
        is_input = event["kind"] == "message" and one.trigger and event["src"] in found.servers
        if is_input and event["node"] in answering and number > since and not found.is_routine(one):
            received.setdefault((event["node"], one.signature), []).append(number)
    for numbers in received.values():
        yield from (numbers[0], numbers[-1])
