"""Follows a wrong result back to the step that produced it, and a lost value to its last trace."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import Cell, EventFacts, Fact
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.sim.trace.validate import STEPS

_LINK_LOSS = "loss"  # the drop reason of a lossy link; a loss caused by a fault adds its index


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
    while _is_relay(found, step) and "src" in step.event and step.event["cause"] in pool:
        step = pool[step.event["cause"]]
    if not _is_relay(found, step):
        return [step.event["id"]]
    return [operation.completed] if operation.outcome == "ok" else []  # no other node answered


def _is_relay(found: Candidates, one: EventFacts) -> bool:
    """Return whether a step only passes something on: a client's, or one of a TCP handshake."""
    event = one.event
    if event["kind"] not in STEPS or one.observed:
        return False
    if event["id"] in found.operation_ends and not one.cells and len(one.sent) < 2:
        return True
    is_handshake = event["kind"] == "message" and not one.trigger and not one.logged
    return is_handshake or event["node"] not in found.servers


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
            if one.event["node"] in found.servers and number < last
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


def last_loss_on_link(found: Candidates, last: int) -> list[int]:
    """Return the last drop that mattered, among those that a lossy link and no fault caused."""
    for number, one in reversed(found.pool.items()):
        if number <= last and one.event.get("reason") == _LINK_LOSS and _was_missed(found, one):
            return [number]
    return []


def _was_missed(found: Candidates, drop: EventFacts) -> bool:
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
