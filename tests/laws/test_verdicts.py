"""Laws on how a fault's effect and end decide the deadlines and the verdict."""

from itertools import product

import pytest

from splitbrain.scenarios.checks.inputs.deadlines import stable_from
from splitbrain.scenarios.loader import parse_scenario_plan
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.setup_advice.ignored_settings import ignored_settings
from splitbrain.sim.faults.plan import serialize_plan
from splitbrain.sim.faults.syntax import FAULT_SYNTAX
from tests.laws.entries import (
    Breaches,
    entries,
    exceptions_of,
    for_each_fault,
    variant,
)
from tests.laws.runs import BASES, BUSY_NODE, COMMIT, DEAD_NODE, run
from tests.laws.spellings import endings_of, other_spellings

_SHIFTS_DRAWS = "a message that is dropped on its way to a dead node draws no latency"
IDLE_EXCEPTIONS = {
    "partition changes events, but had no effect": _SHIFTS_DRAWS,
    "link changes events, but had no effect": _SHIFTS_DRAWS,
    "twin changes events, but had no effect": "a twin that nobody talks to only boots",
    "clock_drift changes no event, but moves a deadline": (
        "it changes the timers of a running node, even if all are cancelled before they fire"
    ),
}


@pytest.mark.moderate
@for_each_fault
def test_a_fault_that_changes_no_event_changes_no_verdict(keyword):
    breaches = Breaches()
    for base, node in product(BASES, (BUSY_NODE, DEAD_NODE)):
        plain = base.run()
        missed = base.run(checks=base.missed_checks)
        assert (plain.verdict, missed.verdict) == ("ok", "violated")
        for written in entries(base, keyword, node, with_options=base is COMMIT):
            entry = {**written, "optional": True}
            name, example = variant(keyword, entry), base.show(entry)
            faulty = base.run(entry)
            is_said_to_be_idle = bool(faulty.result.unused or ignored_settings(faulty.result))
            if faulty.behaviour != plain.behaviour:
                if faulty.result.unused:
                    advice = "count each effect in `usage.touched`"
                    breaches.add(
                        f"{name} changes events, but had no effect", f"{advice}; {example}"
                    )
            elif faulty.judgement != plain.judgement:
                breaches.add(f"{name} changes no event, but moves a deadline", example)
            elif base.run(entry, checks=base.missed_checks).verdict != "violated":
                breaches.add(f"{name} changes no event, but hides a violation", example)
            elif not is_said_to_be_idle:
                breaches.add(f"{name} changes no event, but counts as tested", example)
    breaches.assert_only(exceptions_of(keyword, IDLE_EXCEPTIONS))


@pytest.mark.moderate
def test_the_laws_find_which_faults_end_a_pause():
    assert endings_of("pause") == ["restart", "resume"]


SPELLING_EXCEPTIONS = {
    "message drop differs if `times`": (
        "a fault that is used up ends at once, and a period ends as written; otherwise a deadline "
        "could pass before a partition heals"
    ),
    "message replay differs if `times`": "as for a drop, a fault that is used up ends at once",
}


@pytest.mark.moderate
@for_each_fault
def test_spellings_with_the_same_events_have_the_same_verdict(keyword):
    breaches = Breaches()
    for base in BASES:
        for entry in entries(base, keyword, with_options=base is COMMIT):
            first_by_behaviour = {base.run().behaviour: None}  # the previous law covers that one
            others = other_spellings(base, keyword, entry, with_endings=base is COMMIT)
            for name, faults in [("plain", [entry]), *others]:
                current = base.run(*faults)
                if current is None or current.result.unused:
                    continue
                first = first_by_behaviour.setdefault(current.behaviour, (faults, current))
                if first is None:
                    continue
                first_faults, first_run = first
                if first_run.judgement != current.judgement:
                    breaches.add(
                        f"{variant(keyword, entry)} differs if `{name}`",
                        f"see `stops`, `ended_by` and `without_end`; {first_run.judgement} for "
                        f"{base.show(*first_faults)}; {current.judgement} for {base.show(*faults)}",
                    )
    breaches.assert_only(exceptions_of(keyword, SPELLING_EXCEPTIONS))


@for_each_fault
def test_an_entry_has_acted_if_one_repetition_has(keyword):
    breaches = Breaches()
    for entry in entries(COMMIT, keyword):
        if COMMIT.run(entry).result.unused:
            continue
        # The second repetition comes after the last transaction.
        data = COMMIT.with_faults({**entry, "every": "5s", "repeat": 2})
        result = run(data).result
        name, example = variant(keyword, entry), COMMIT.show(*data["faults"])
        if result.verdict.rule == "faults-take-effect":
            breaches.add(f"{name} acted once, but the run is inconclusive", example)
        plan = parse_scenario_plan(result.cluster.recorder.header["plan"], result.scenario)
        replay = run_scenario(result.scenario, result.seed, plan=plan, raises=False)
        written_out = run({**data, "faults": serialize_plan(result.plan_to_write)})
        if not result.verdict.verdict == replay.verdict.verdict == written_out.verdict:
            breaches.add(f"{name} has another verdict once it is written out", example)
    breaches.assert_only(())


def leftovers(finished):
    """Return what is out of order at the end of a run."""
    cluster = finished.result.cluster
    state = {"a network rule": cluster.network.rules, "a twin": cluster.twins.copies}
    for name, node in cluster.nodes.items():
        state |= {f"{name} down": not node.up, f"{name} paused": node.paused}
        for counter in ("lying", "torn", "full", "damaged", "extra_us"):
            state[f"{name}'s disk {counter}"] = node.disk and getattr(node.disk, counter)
    return {text for text, is_present in state.items() if is_present}


END_EXCEPTIONS = {
    "disk full leaves n2 down": "existing scenarios restart such a node themselves",
}


@pytest.mark.moderate
@for_each_fault
def test_nothing_is_left_of_a_fault_that_has_ended(keyword):
    breaches = Breaches()
    usual = leftovers(COMMIT.run())
    clean = [
        (variant(other, entry), entry)
        for other in FAULT_SYNTAX
        for entry in entries(COMMIT, other)
        if "for" in entry and leftovers(COMMIT.run(entry)) == usual
    ]
    for entry in entries(COMMIT, keyword, with_options=True):
        if "for" not in entry:
            continue
        name = variant(keyword, entry)
        if left := leftovers(COMMIT.run(entry)) - usual:
            advice = "the method that starts it must return a function that ends it"
            breaches.add(f"{name} leaves {min(left)}", f"{advice}; {COMMIT.show(entry)}")
        elif entry in entries(COMMIT, keyword):
            for (other_name, other), length in product(clean, (0.25, 1.0)):
                overlapping = {**other, **COMMIT.window(start=0.5, length=length)}
                if left := leftovers(COMMIT.run(entry, overlapping)) - usual:
                    example = COMMIT.show(entry, overlapping)
                    breaches.add(f"{name} with {other_name} leaves {min(left)}", example)
    breaches.assert_only(exceptions_of(keyword, END_EXCEPTIONS))


@for_each_fault
def test_no_delayed_message_arrives_after_the_deadlines_have_started(keyword):
    breaches = Breaches()
    latency_us = COMMIT.max_latency_ms * 1000
    for entry in entries(COMMIT, keyword, with_options=True):
        for faults in ([entry], [entry, entry]):  # the delays of two faults add up
            faulty = COMMIT.run(*faults)
            stable_us = stable_from(faulty.result)
            for event in faulty.events:
                if event["kind"] == "message" and event["t"] > stable_us + latency_us:
                    sent_us = faulty.events[event["cause"]]["t"]
                    if event["t"] - sent_us > latency_us:
                        name = f"{variant(keyword, entry)} delays a message beyond `over_us`"
                        breaches.add(name, COMMIT.show(*faults))
    breaches.assert_only(())


@for_each_fault
def test_a_fault_declares_its_longest_delay_and_records_its_nodes(keyword):
    breaches = Breaches()
    for entry in entries(COMMIT, keyword, with_options=True):
        faulty, name = COMMIT.run(entry), variant(keyword, entry)
        _, usage = faulty.result.usage
        delays_us = [e.get("by", 0) for e in faulty.events if e["kind"] in ("delay", "duplicate")]
        if max(delays_us, default=0) > usage.fault.longest_delay_us:
            breaches.add(f"{name} exceeds its `longest_delay_us`", COMMIT.show(entry))
        if hasattr(usage.fault, "targets") and usage.touched and usage.targets != (BUSY_NODE,):
            breaches.add(f"{name} does not set `usage.targets`", COMMIT.show(entry))
    breaches.assert_only(())
