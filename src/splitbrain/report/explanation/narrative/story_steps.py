"""Chooses the steps that a story shows, and what it says of each.

How much a reader needs depends on what else is known:

* A proven departure is the cause. The story adds the changes of the fields that the violated rule
  or the changed statement reads: in the steps that the check names, in a crash, and in the last
  step that removed from them, as a snapshot does from a log.
* Otherwise the chain is the evidence. Of a bundled protocol the story has only its links.
* Of a user's protocol or program, nobody knows which fields and steps are bookkeeping. So the story
  keeps whatever may concern the violation.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from splitbrain.report.explanation.field_values.values import Detail
from splitbrain.report.explanation.model import Departure, Step
from splitbrain.report.explanation.step_selection.candidates import Candidates
from splitbrain.report.explanation.step_selection.chain import Chain
from splitbrain.report.explanation.wording.steps import StepWriter
from splitbrain.sim.trace.validate import STEPS, WIRE

_SHORT_LABEL = 48  # a message of this length is worth its fields in any step


def with_gists(
    steps: Sequence[Step],
    writer: StepWriter,
    candidates: Candidates,
    chain: Chain,
    departure: Departure | None,
) -> tuple[Step, ...]:
    """Give each of an explanation's steps its gist, or mark it as an aside."""
    if departure is not None and departure.is_cause:
        shown = _around_cause(steps, writer, candidates, departure)
    else:
        shown = _as_evidence(steps, writer, candidates, chain, departure)
    by_event = {step.event: step for step in shown}
    return tuple(by_event.get(step.event) or replace(step, is_aside=True) for step in steps)


def _around_cause(
    steps: Sequence[Step], writer: StepWriter, candidates: Candidates, departure: Departure
) -> Iterator[Step]:
    checked = candidates.witness.fields
    in_statement = re.findall(r"\.(\w+)", departure.statement)
    involved = (departure.node, candidates.events[departure.event].get("src"))
    removals = []
    for step in steps:
        effects = writer.effect_writer(step.event)
        bare_label, _ = step.short_labels
        emitted = [effect.flat for effect in step.short_effects if effect.kind == "emits"]
        removed = effects.removals_from(checked)
        if step.event == departure.event:  # the departure's own lines have its other effects
            changes = effects.changes_of(checked) if step.witness else []
            gist = tuple(change for change in changes if change not in departure.did)
            # A user's own message may have its point in a collection, such as a ballot.
            label = step.label if departure.parent_class else ""
            yield replace(step, gist=gist, gist_label=label)
        elif step.kind == "crash":
            if step.nodes[0] in involved and (lost := effects.changes_of(in_statement)):
                yield replace(step, gist=tuple(lost))
        elif step.witness and (changes := effects.changes_of(checked)):
            # An observation tells a snapshot from an overwrite.
            gist = (*changes, *emitted) if removed else tuple(changes)
            yield replace(step, gist=gist, gist_label=bare_label)
        elif step.event < departure.event and removed:
            removals.append(replace(step, gist=(*removed, *emitted), gist_label=bare_label))
    on_same_node = [step for step in removals if step.nodes[0] == departure.node]
    yield from (on_same_node or removals)[-1:]


def _as_evidence(
    steps: Sequence[Step],
    writer: StepWriter,
    candidates: Candidates,
    chain: Chain,
    departure: Departure | None,
) -> Iterator[Step]:
    witness = candidates.witness
    links = {*candidates.named, *chain.answers, *chain.steps}
    for step in steps:
        is_near_bug = departure and (step.event == departure.event or departure.feature)
        if not (is_near_bug or _matters(step, step.event in links, candidates)):
            continue
        effects = writer.effect_writer(step.event)
        label = ""
        if step.kind == "crash":
            gist = [*_losses(step)]
        elif _is_bundled(candidates):
            changes = effects.changes_of(witness.fields) or effects.main_changes()[:1]
            changes = changes or _removals(step)
            gist = [*changes, *_outputs(step, is_terse=True)]
            bare_label, flat_label = step.short_labels
            if not step.witness and len(flat_label) > _SHORT_LABEL:
                label = bare_label
        else:
            detail: Detail = "full" if step.witness else "flat"
            changes = [*effects.changes_of(witness.fields, detail), *effects.main_changes(detail)]
            if step.kind == "start":  # what it did to the stored state may be the bug
                changes = [effect.flat for effect in step.short_effects if effect.kind == "state"]
            gist = [*dict.fromkeys([*_removals(step), *changes]), *_outputs(step, is_terse=False)]
            if step.witness or len(step.label) <= _SHORT_LABEL:
                label = step.label
        if step.kind in STEPS and (witness.liveness or not gist) and not effects.main_changes():
            # Of a step without changes, an effect on the state is one on its timers.
            timers = [effect for effect in step.short_effects if effect.kind == "state"]
            gist += [timer.forms[2] for timer in timers if timer.flat not in gist]
        is_in_timeline = step.kind not in (*STEPS, *WIRE) and witness.record is not None
        if gist or not is_in_timeline:
            yield replace(step, gist=tuple(gist), gist_label=label)


def _matters(step: Step, is_link: bool, candidates: Candidates) -> bool:
    """Return whether to show a step, which is a link of the chain or else the last of its kind."""
    witness = candidates.witness
    facts = candidates.facts(step.event)
    is_client = facts.node not in candidates.servers and facts.node not in candidates.hidden
    if is_client and step.event in candidates.operation_ends:
        return False  # the operation has a row
    if step.witness or witness.liveness or witness.is_exception or facts.errors:
        return True  # a stall lies in the routine steps
    is_about_subject = candidates.mentions_subject(facts)
    if _is_bundled(candidates):
        is_bystander = step.kind in STEPS and facts.node not in witness.nodes
        leads_on = any(effect.kind == "sends" and effect.essential for effect in step.short_effects)
        if is_bystander and not leads_on and not witness.operations:
            return is_link and candidates.changes_field(facts)
        return is_link or (is_about_subject and candidates.changes_field(facts))
    if is_link or candidates.changes_field(facts) or candidates.subject_cells(facts):
        return True
    callers = {op.client for op in witness.operations}
    if callers and step.sender and step.sender not in (*callers, *candidates.servers):
        return False  # the request of a client that has no part in the violation
    has_subject = bool(candidates.central - candidates.servers)
    return is_about_subject or not has_subject


def _is_bundled(candidates: Candidates) -> bool:
    record = candidates.witness.record
    return record is not None and record.is_bundled


def _removals(step: Step) -> list[str]:
    return [effect.flat for effect in step.short_effects if effect.kind == "removal"]


def _losses(crash: Step) -> Iterator[str]:
    """Yield the state that a crash erased, and its main damage to the disk."""
    yield from (effect.forms[2] for effect in crash.short_effects if effect.kind == "state")
    yield from (effect.flat for effect in crash.short_effects if effect.kind == "loss")


def _outputs(step: Step, *, is_terse: bool) -> Iterator[str]:
    """Yield a step's effects on anything but its state. ``is_terse`` omits the routine ones."""
    for effect in step.short_effects:
        is_routine = effect.kind in ("sends", "list") and not effect.essential
        if effect.kind in ("state", "removal") or (is_routine and is_terse):
            continue
        if not is_terse and (step.witness or effect.essential):
            yield effect.forms[-1]
        elif is_terse and effect.kind == "sends" and len(effect.flat) > 2 * _SHORT_LABEL:
            yield effect.forms[1]  # without the fields, which the delivery shows
        else:
            yield effect.flat
