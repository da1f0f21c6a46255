"""The short form of an explanation."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

import splitbrain as sb
from splitbrain.report.explanation import explain
from splitbrain.report.explanation.facts import kind_of_event
from splitbrain.report.explanation.model import Effect, Explanation, Location, Step
from splitbrain.report.explanation.values import Phrase
from splitbrain.sim.trace.validate import STEPS

pytestmark = pytest.mark.moderate


def vote(number, sender, yes=True, node="n1", **more):
    label = f"Vote(tx=[n1, 1], yes={yes})"
    action = f"receives {label} from {sender}"
    return Step(
        event=number,
        time_us=1000 * number,
        kind="message",
        nodes=(node,),
        action=action,
        label=label,
        sender=sender,
        action_parts=("receives ", " from ", ""),
        short_labels=("Vote", f"Vote(yes={yes})"),
        **more,
    )


def brief(*steps, **more):
    found = Explanation(check="c", kind="c", property="p", happened="h", time_us=9000, steps=steps)
    return [*replace(found, **more).brief_lines()]


def test_the_failing_step_is_marked_and_keeps_its_decision():
    found = explain(sb.run("two-phase-partition", mistake="aborts-in-doubt"))
    lines = [*found.brief_lines()]
    (marked,) = (line for line in lines if line.startswith(">"))
    assert "n3" in marked
    assert "Decided(commit=False)" in lines[lines.index(marked) + 1]
    assert marked.endswith(f"commit.py:{found.steps[-1].location.line}")
    assert max(map(len, lines)) == 100
    without = [*found.brief_lines(faults=False)]
    assert [line for line in lines if line not in without] == [f"  Fault: {found.faults[0]}"]


def test_equal_messages_are_merged_but_a_different_one_is_not():
    _, both, other = brief(vote(1, "n2"), vote(2, "n3"), vote(3, "n4", yes=False))
    assert "yes=True) from n2, n3" in both
    assert "yes=False) from n4" in other


def test_senders_are_merged_whatever_their_names_are():
    _, both = brief(vote(1, "from"), vote(2, "o"))
    assert both.endswith("yes=True) from from, o")


def test_nodes_are_merged_only_if_they_did_the_same():
    did = [{"effects": (f"emits Decided(commit={commit})",)} for commit in (True, True, False)]
    _, both, other = brief(*(vote(n, "n1", node=f"n{n + 2}", **did[n]) for n in range(3)))
    assert "(also n3)" in both
    assert "commit=False" in other


def test_fields_stay_if_they_fit_and_collections_go_first():
    assert "Vote(tx=[n1, 1], yes=True)" in brief(vote(1, "n2"))[1]
    full = f"sends Decide(log=[{'entry, ' * 20}], commit=True) to n2"
    forms = "sends Decide", "sends Decide to n2", "sends Decide(commit=True) to n2", full
    long = vote(1, "n2", effects=(full,), short_effects=(Effect("sends", forms),))
    assert "sends Decide(commit=True) to n2" in brief(long)[1]


def test_no_step_is_marked_if_the_check_names_none():
    assert not any(line.startswith(">") for line in brief(vote(1, "n2")))


def test_long_or_unprintable_text_stays_within_a_line():
    text = 'Odd(a=[("\x1b[2J\n' + "x" * 300
    where = Location(f"{text}.py", 7, "handle")
    step = replace(vote(9, "n2", node=text), action=text, label=text, effects=(text,))
    notes = (text, "Last output:" + f"\n  {text}" * 9)
    lines = brief(replace(step, location=where), happened=text, frames=(where,), notes=notes)
    assert all(len(line) <= 100 and line.isprintable() for line in lines)
    assert sum(line.startswith(">") for line in lines) == 1


def test_stored_explanations_have_a_short_form():
    paths = sorted((Path(__file__).parents[2] / "compat").glob("*/stored/runs/*/result.json"))
    stored = [one for path in paths if (one := json.loads(path.read_bytes()).get("explanation"))]
    assert stored
    for found in map(Explanation.from_json, stored):
        lines = [*found.brief_lines()]
        assert found.happened.split()[0] in lines[0]
        assert max(map(len, lines)) <= 100


def test_failing_step_takes_a_second_line_for_the_fields_of_its_message():
    label = "Append(term=8, prev_index=74, prev_term=3, entries=[Entry(term=4)], commit=140)"
    step = replace(vote(9, "n3", witness=True), action=f"receives {label} from n3", label=label)
    step = replace(
        step, short_labels=("Append", "Append(term=8, prev_index=74, prev_term=3, commit=140)")
    )
    step = replace(step, effects=("commit_index 0 → 127, last_applied 0 → 127, … (machine)",))
    _, first, second = brief(step)
    assert "Append(term=8, prev_index=74, prev_term=3, " in first
    assert "commit=140)" in first
    assert second.strip() == step.effects[0]


def test_shorter_forms_come_from_the_value_whatever_its_strings_contain():
    value = {"$": "Put", "key": "a(b=[", "at": {"$": "Now"}, "log": [{"$": "Entry", "term": 1}]}
    bare, flat, full = Phrase.of(value, 84, {})
    assert bare == "Put"
    assert "a(b=[" in flat and "at=Now" in flat and "log" not in flat
    assert "log=[Entry(term=1)]" in full


@pytest.mark.parametrize(
    ("scenario", "changes"),
    [
        ("demo-two-phase-commit", {"checks": [{"atomic-commit": {"bound": "1ms"}}]}),
        (
            "demo-heartbeat",
            {
                "checks": [{"eventual-strong-accuracy": {"bound": "100ms"}}],
                "faults": [{"at": "1s", "for": "4s", "partition": [["n4"]]}],
                "duration": "6s",
            },
        ),
    ],
)
def test_a_liveness_explanation_prefers_the_steps_of_the_nodes_that_the_violation_names(
    scenario, changes
):
    run = sb.run(scenario, **changes)
    found = explain(run)
    events = [one for one in run.cluster.recorder.events() if one["t"] <= found.time_us]
    timers = [step for step in found.steps if step.kind == "timer"]
    assert any(step.nodes[0] in found.nodes for step in found.steps if step.kind in STEPS)
    for step in (one for one in timers if one.nodes[0] not in found.nodes):
        kind = kind_of_event(events[step.event], ())
        assert all(kind_of_event(one, ()) != kind for one in events if one["node"] in found.nodes)
