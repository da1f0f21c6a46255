"""Chooses the steps that a story shows, and what it says of each.

How much a reader needs depends on what else is known:

* If the bundled class itself was late, the cause is in the settings, and the timeline suffices.
* If a replay has found the steps that the violation needs, any of them may be the faulty one. So
  the story tells them with all their effects, except for the bookkeeping of a bundled protocol.
* Otherwise, a proven departure is the cause. The story adds the changes of the fields that the
  violated rule or the changed statement reads: in the steps that the check names, in a crash, and
  in the last step that removed from them, as a snapshot does from a log.
* Otherwise the chain is the evidence. Of a bundled protocol the story has only its links.
* Of a user's protocol or program, nobody knows which fields and steps are bookkeeping. So the story
  keeps whatever may concern the violation. Of a subclass, that holds only within its feature.

A row has room for few effects, so a gist begins with `Step.main`, whose line of code the row shows.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence

from msgspec.structs import replace

from splitbrain.report.explanation.field_values.values import Detail
from splitbrain.report.explanation.parts import Departure, Effect, Step
from splitbrain.report.explanation.step_selection.candidates import Candidates
from splitbrain.report.explanation.step_selection.chain import Chain
from splitbrain.report.explanation.wording.effects import EffectWriter, output_kind
from splitbrain.report.explanation.wording.steps import StepWriter
from splitbrain.sim.trace.validate import STEPS, WIRE

_MAX_EFFECTS = 2
_MAX_NEEDED_EFFECTS = 4  # any needed step, or any of a script, may be the faulty one
_SHORT_LABEL = 48  # a message of this length is worth its fields in any step
_LINK_LABEL = 64  # and one of this length in the chain, which may turn on a ballot in it
_SHORT_EFFECT = 72  # an effect of this length leaves room for another one


def with_gists(
    steps: Sequence[Step],
    writer: StepWriter,
    candidates: Candidates,
    chain: Chain,
    departure: Departure | None,
    needed: Collection[int],
) -> tuple[Step, ...]:
    """Give each of an explanation's steps its gist, or mark it as an aside.

    ``needed`` has the events to tell, if a replay has decided that.
    """
    shown: Iterable[Step]
    if candidates.witness.is_plain_miss:
        shown = ()
    elif departure is not None and departure.is_cause and not (needed or candidates.script_length):
        shown = _around_cause(steps, writer, candidates, departure)
    else:
        shown = _as_evidence(steps, writer, candidates, chain, departure, needed)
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
    needed: Collection[int],
) -> Iterator[Step]:
    witness = candidates.witness
    links = {*candidates.named, *chain.answers, *chain.steps}
    has_feature = departure is not None and bool(departure.feature)
    for step in steps:
        is_near_bug = departure is not None and step.event == departure.event
        is_near_bug |= candidates.is_of_feature(candidates.facts(step.event))
        is_bundled = _is_bundled(candidates) or (has_feature and not is_near_bug)
        if needed and step.event >= candidates.script_length:
            if step.event not in needed:
                continue
        elif not (is_near_bug or _matters(step, step.event in links, candidates, is_bundled)):
            continue
        if needed and step.kind in STEPS and not witness.extends_bundled:
            yield writer.whole_step(step)
            continue
        effects = writer.effect_writer(step.event)
        label = ""
        if step.kind == "crash" and has_feature:
            gist = effects.changes_of([*witness.fields, *candidates.feature_fields])
        elif step.kind == "crash":
            gist = [*_losses(step)]
        elif is_bundled:
            changes = effects.changes_of(witness.fields) or effects.main_changes()[:1]
            changes = changes or _removals(step)
            outputs = _outputs(step, is_terse=True)
            gist = [
                *_main(step, effects, candidates, "flat"),
                *(text for effect, text in outputs.items() if effect.essential),
                *changes,
            ]
            if step.witness or not has_feature:
                gist += outputs.values()
            bare_label, flat_label = step.short_labels
            if not (step.witness or needed) and len(flat_label) > _SHORT_LABEL:
                label = bare_label
            elif has_feature and len(step.label) <= _SHORT_LABEL:
                label = step.label  # with the id that links it to the feature's steps
        else:
            detail: Detail = "full" if step.witness else "flat"
            changes = effects.main_changes(detail)
            if step.kind == "start":  # what it did to the stored state may be the bug
                changes = [effect.flat for effect in step.short_effects if effect.kind == "state"]
            outputs = _outputs(step, is_terse=False)
            main = _main(step, effects, candidates, detail)
            is_removal = main and main == effects.removals_from([str(step.main)])
            gist = [
                *main,
                *effects.changes_of(witness.fields, detail),
                *(text for effect, text in outputs.items() if effect.kind == "sends"),
                *changes,
                *([] if is_removal else _removals(step)),
                *outputs.values(),
            ]
            trigger = candidates.facts(step.event).trigger
            is_inherited = has_feature and trigger not in candidates.feature_types
            is_received_link = step.kind == "message" and step.event in links and not is_inherited
            room = _LINK_LABEL if is_received_link else _SHORT_LABEL
            if (step.witness and not is_inherited) or len(step.label) <= room:
                label = step.label
        if step.kind in STEPS and (witness.liveness or not gist) and not effects.main_changes():
            # Of a step without changes, an effect on the state is one on its timers.
            timers = [effect for effect in step.short_effects if effect.kind == "state"]
            gist += [timer.forms[2] for timer in timers if timer.flat not in gist]
        is_in_timeline = step.kind not in (*STEPS, *WIRE) and witness.record is not None
        gist = [*dict.fromkeys(gist)]
        if step.kind in STEPS and step.nodes[0] not in candidates.hidden:
            # A client's timers are routine. A program's packets and files are too hard to rank.
            limit = _MAX_NEEDED_EFFECTS if needed or candidates.script_length else _MAX_EFFECTS
            gist = gist[: limit if step.nodes[0] in candidates.servers else 1]
        if gist or not is_in_timeline:
            yield replace(step, gist=tuple(gist), gist_label=label)


def _main(step: Step, effects: EffectWriter, candidates: Candidates, detail: Detail) -> list[str]:
    """Describe the effect that a step's line of code made, or else an error that it logged."""
    if candidates.facts(step.event).errors:
        return [effect.flat for effect in step.short_effects if effect.kind == "text"][:1]
    if step.main is None or step.nodes[0] in candidates.hidden:
        return []  # the line of a program is not that of one effect
    if isinstance(step.main, str):
        return [effects.change_of(step.main, detail)]
    kind = output_kind(candidates.events[step.event], step.main)
    outputs = _outputs(step, is_terse=False) | _outputs(step, is_terse=detail == "flat")
    return [text for effect, text in outputs.items() if effect.kind == kind][:1]


def _matters(step: Step, is_link: bool, candidates: Candidates, is_bundled: bool) -> bool:
    """Return whether to show a step, which is a link of the chain or else the last of its kind."""
    if step.event < candidates.script_length:
        return True
    witness = candidates.witness
    facts = candidates.facts(step.event)
    is_client = facts.node not in candidates.servers and facts.node not in candidates.hidden
    if is_client and step.event in candidates.operation_ends:
        return False  # the operation has a row
    if step.witness or witness.liveness or witness.is_exception or facts.errors:
        return True  # a stall lies in the routine steps
    is_about_subject = candidates.mentions_subject(facts)
    if is_bundled:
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


def _outputs(step: Step, *, is_terse: bool) -> dict[Effect, str]:
    """Word a step's effects on anything but its state. ``is_terse`` omits the routine ones."""
    texts = {}
    for effect in sorted(step.short_effects, key=lambda effect: not effect.essential):
        is_routine = effect.kind in ("sends", "list") and not effect.essential
        if effect.kind in ("state", "removal") or (is_routine and is_terse):
            continue
        is_link = effect.essential or (step.witness and not is_terse)
        if is_link and effect.kind != "emits" and len(effect.forms[-1]) <= _SHORT_EFFECT:
            texts[effect] = effect.forms[-1]
        elif is_terse and effect.kind == "sends" and len(effect.flat) > _SHORT_EFFECT:
            texts[effect] = effect.forms[1]  # without the fields, which the delivery shows
        else:
            texts[effect] = effect.flat
    return texts
