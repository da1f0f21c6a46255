"""Fault plans: parsing, validation errors, round trips and editing."""

from __future__ import annotations

import io
import pickle
import re
from pathlib import Path

import pytest
from hypothesis import given
from ruamel.yaml import YAML

from splitbrain.sim.faults.faults import (
    FAULTS,
    NAMES,
    Crash,
    Disk,
    Fault,
    Link,
    Partition,
    Pause,
    Recover,
    Release,
    Target,
)
from splitbrain.sim.faults.nemesis_spec import EXCLUDED_FROM_LIVENESS, parse_nemesis
from splitbrain.sim.faults.plan import Plan, describe, parse_plan, serialize_plan
from splitbrain.sim.validation import FieldErrors
from tests.sim.faults.sample_plans import (
    FORMS,
    N1,
    N2,
    SETTING,
    S,
    load,
    mistakes,
    plans,
    read,
)

# -- every form -----------------------------------------------------------------------------------


@pytest.mark.parametrize(("line", "fault"), FORMS)
def test_each_fault_syntax_parses_and_round_trips(line: str, fault: Fault) -> None:
    assert read(line) == fault
    assert parse_plan(serialize_plan(Plan((fault,))), **SETTING) == Plan((fault,))


def test_examples_cover_every_fault_keyword() -> None:
    assert {NAMES[type(fault)] for _, fault in FORMS} == set(FAULTS)


def test_missing_list_gives_an_empty_plan() -> None:
    assert parse_plan(None, **SETTING) == parse_plan([], **SETTING) == Plan()
    with pytest.raises(FieldErrors, match="a list of faults"):
        parse_plan({"at": "5s", "crash": "n1"}, **SETTING)


# -- validation errors ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("line", "path", "says"),
    [
        ("{at: 5s, crahs: n1}", ("crahs",), "did you mean 'crash'?"),
        ("{at: 5s, kill: n1}", ("kill",), "did you mean 'crash'?"),
        ("{at: 5s, heal: all}", ("heal",), "give it an 'until' time"),
        ("{at: 5s, zzz: n1}", ("zzz",), "a fault: crash, recover, crash_loop, restart"),
        ("{at: 5s, crash: n1, pause: n2}", (), "one fault per entry"),
        ("{at: 5s, loss: 3%}", (), "loss is an option of link"),
        ("{at: 5s, by: 3s}", (), "by is an option of clock_offset or clock_step"),
        ("{at: 5s}", (), "an entry with a fault"),
        ("crash", (), "a mapping such as"),
        ("{crash: n1}", ("at",), "add this key"),
        ("{at: 5, crash: n1}", ("at",), 'add a unit: "5s"'),
        ("{at: -5s, crash: n1}", ("at",), "must not be negative"),
        ("{at: 61s, crash: n1}", ("at",), "at most the duration of the run, 1m"),
        ("{at: 5s, until: 9s, for: 4s, crash: n1}", ("for",), "'for' or 'until', not both"),
        ("{at: 5s, until: 5s, crash: n1}", ("until",), "a time after 'at' (5s)"),
        ("{at: 5s, until: 3s, crash: n1}", ("until",), "a time after 'at' (5s)"),
        ("{at: 5s, for: 0s, crash: n1}", ("for",), "above 0"),
        ("{at: 5s, for: -1s, crash: n1}", ("for",), "must not be negative"),
        ("{at: 5s, until: 9s, recover: n1}", ("until",), "recover is instantaneous"),
        ("{at: 5s, for: 9s, clock_step: n1, by: 1s}", ("for",), "is instantaneous"),
        ("{at: 5s, crash: n1, factor: 2}", ("factor",), "the keys of crash: at, until, for, "),
        ("{at: 5s, crash: n9}", ("crash",), "a node, a role or all: n1, n2, n3, n4, n5, leader"),
        ("{at: 5s, crash: n1.twin}", ("crash",), "a twin cannot be targeted separately"),
        ("{at: 5s, crash: leadr}", ("crash",), "did you mean 'leader'?"),
        ("{at: 5s, crash: {role: king}}", ("crash", "role"), "a role: leader, follower"),
        ("{at: 5s, crash: {rack: r9}}", ("crash", "rack"), "a rack of the topology: r1, r2"),
        ("{at: 5s, crash: {zone: z9}}", ("crash", "zone"), "a zone of the topology: z1"),
        ("{at: 5s, crash: {zone: Oslo/z1}}", ("crash", "zone"), "a zone of the topology"),
        ("{at: 5s, crash: {region: Oslo}}", ("crash", "region"), "topology: Dallas"),
        ("{at: 5s, crash: {rakc: r1}}", ("crash",), "did you mean 'rack'?"),
        ("{at: 5s, crash: {rack: r1, zone: z1}}", ("crash",), "exactly one of"),
        ("{at: 5s, crash: {rack: [r1]}}", ("crash", "rack"), "the name of a rack"),
        ("{at: 5s, crash: {random: 6}}", ("crash", "random"), "at least 0 and at most 5"),
        ("{at: 5s, crash: {random: two}}", ("crash", "random"), "a whole number"),
        ("{at: 5s, crash: []}", ("crash",), "at least one target"),
        ("{at: 5s, crash: [n1, n1]}", ("crash", 1), "each target once"),
        ("{at: 5s, crash: [n1, n9]}", ("crash", 1), "given 'n9'"),
        ("{at: 5s, crash: 7}", ("crash",), "given 7"),
        ("{at: 5s, crash: n1, escape: -1}", ("escape",), "at least 0"),
        ("{at: 5s, crash: n1, escape: true}", ("escape",), "a whole number"),
        ("{at: 5s, crash_loop: n1, up: 2s}", ("down",), "add this key"),
        ("{at: 5s, crash_loop: n1, up: 2s, down: 0s}", ("down",), "above 0"),
        ("{at: 5s, restart: n1, parameters: 3}", ("parameters",), "a mapping of parameters"),
        ("{at: 5s, slow: n1}", ("factor",), "add this key"),
        ("{at: 5s, for: 1s, fire: n1}", ("for",), "fire is instantaneous"),
        ("{at: 5s, fire: n1, type: 7}", ("type",), "a timer class name such as ElectionTimeout"),
        (
            "{at: 5s, for: 1s, message: n1, does: drop, in_flight: true}",
            ("for",),
            "'in_flight: true' is instantaneous",
        ),
        ("{at: 5s, message: n1, does: deliver}", ("in_flight",), "only to messages in flight"),
        ("{at: 5s, slow: n1, factor: 2.5}", ("factor",), "a whole number, at least 1"),
        ("{at: 5s, clock_offset: n1}", ("by",), "add this key"),
        ("{at: 5s, clock_drift: n1, ppm: -1000000}", ("ppm",), "at least -999999"),
        ("{at: 5s, partition: [n1, n2]}", ("partition",), "each group is a list"),
        ("{at: 5s, partition: []}", ("partition",), "groups such as"),
        ("{at: 5s, partition: [[n1], []]}", ("partition", 1), "at least one target"),
        ("{at: 5s, partition: [[n1, n2], [n2]]}", ("partition", 1), "in one group only"),
        ("{at: 5s, partition: isolate}", ("partition",), "write {isolate: n1}"),
        ("{at: 5s, partition: star}", ("partition",), "one of ring, halves, bridge"),
        ("{at: 5s, partition: {star: n1}}", ("partition",), "a partition shape"),
        ("{at: 5s, partition: {from: n1}}", ("partition", "to"), "add this key"),
        ("{at: 5s, partition: {majority: [n1, n2]}}", ("partition", "majority"), "one node"),
        ("{at: 5s, partition: {minority: all}}", ("partition", "minority"), "one node"),
        ("{at: 5s, partition: {bridge: {random: 2}}}", ("partition", "bridge"), "one node"),
        ("{at: 5s, partition: ring, keep_in_flight: 1}", ("keep_in_flight",), "true or false"),
        ("{at: 5s, link: n1}", (), "at least one of loss, delay, jitter"),
        ("{at: 5s, link: n1, loss: 120%}", ("loss",), "a probability from 0 to 1"),
        ("{at: 5s, link: n1, loss: -0.1}", ("loss",), "a probability from 0 to 1"),
        ("{at: 5s, link: n1, delay: 5}", ("delay",), "add a unit"),
        ("{at: 5s, link: n1, loss: 1%, corrupt_mode: drop}", ("corrupt_mode",), "only with"),
        ("{at: 5s, link: n1, corrupt: 1%, corrupt_mode: x}", ("corrupt_mode",), "drop, deliver"),
        ("{at: 5s, link: n1, loss: 1%, reorder_by: 1ms}", ("reorder_by",), "or duplicate"),
        ("{at: 5s, link: {to: n1}, loss: 1%}", ("link", "from"), "add this key"),
        ("{at: 5s, hold: {from: n1, to: n9}}", ("hold", "to"), "given 'n9'"),
        ("{at: 5s, release: n1}", ("release",), "allowed: all"),
        ("{at: 5s, disk: n1}", ("fault",), "one of lose-unsynced, torn"),
        ("{at: 5s, disk: n1, fault: slw}", ("fault",), "did you mean 'slow'?"),
        ("{at: 5s, disk: n1, fault: slow}", ("delay",), "add this key"),
        ("{at: 5s, disk: n1, fault: full, delay: 1s}", ("delay",), "only with fault: slow"),
        ("{at: 5s, disk: n1, fault: wipe, detected: true}", ("detected",), "fault: corrupt"),
        ("{at: 5s, for: 3s, disk: n1, fault: wipe}", ("for",), "is instantaneous"),
        ("{at: 5s, for: 3s, disk: n1, fault: corrupt, detected: false}", ("for",), "is permanent"),
        ("{at: 5s, twin: n1}", (), "talk to the second copy, such as talks_to: n2"),
        ("{at: 5s, twin: n1}", (), "twin fault with at least one of talks_to, both_talk_to"),
        ("{at: 5s, twin: leader, talks_to: n2}", ("twin",), "nodes by name: n1 or [n1, n2]"),
        ("{at: 5s, twin: n1, talks_to: [n1, n2]}", ("talks_to",), "already listed in twin"),
        ("{at: 5s, twin: n1, talks_to: n2, both_talk_to: n2}", ("both_talk_to",), "in talks_to"),
        ("{at: 5s, twin: n1, talks_to: n9}", ("talks_to",), "given 'n9'"),
    ],
)
def test_validation_error_names_the_path_and_allowed_values(
    line: str, path: tuple[str | int, ...], says: str
) -> None:
    found = mistakes(line)
    assert list(found) == [(0, *path)]
    assert says in found[0, *path]


def test_errors_of_all_entries_are_collected() -> None:
    found = mistakes(
        "{crahs: n1, until: x}",
        "{at: 5s, crash: n1}",
        "{at: 70s, until: 3s, link: {from: n8, to: [n1, n9]}, los: 1%, reorder: 200%}",
        "{at: 5s, until: 9s, recover: n7, speed: 3}",
        "{}",
    )
    assert set(found) == {
        *((0, "crahs"), (0, "at"), (0, "until")),
        *((2, "at"), (2, "until"), (2, "los"), (2, "reorder")),
        *((2, "link", "from"), (2, "link", "to", 1)),
        *((3, "until"), (3, "recover"), (3, "speed")),
        *((4,), (4, "at")),
    }


def test_validation_errors_survive_pickling() -> None:
    with pytest.raises(FieldErrors) as raised:
        parse_plan([{"at": "5s", "crahs": "n1"}], **SETTING)
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)


def test_a_wrong_plan_made_in_code_is_found_by_validate() -> None:
    Plan((Crash(at_us=5, targets=N1),)).validate(**SETTING)
    wrong: list[tuple[Fault, str]] = [
        (Crash(at_us=5, until_us=4, targets=N1), "a time after 'at'"),
        (Crash(at_us=5, targets=()), "at least one target"),
        (Crash(at_us=5, targets=(Target("node", "n9"),)), "given 'n9'"),
        (Crash(at_us=5, targets=(Target("role", "n2"),)), "it parses as"),
        (Recover(at_us=5, until_us=9, targets=N1), "no end"),
        (Release(at_us=5, until_us=9), "no end"),
        (Link(at_us=5, src=N1, dst=N2, loss=1.5), "a probability"),
        (Link(at_us=5, src=N1, dst=N2, loss=float("nan")), "a probability"),
        (Partition(at_us=5, shape="majority"), "one of ring, halves, bridge"),
        (Partition(at_us=5, shape="ring", groups=(N1,)), "a partition shape"),
        (Disk(at_us=5, targets=N1, kind="wipe", delay_us=3), "only with fault: slow"),
    ]
    for fault, says in wrong:
        with pytest.raises(FieldErrors, match=says):
            Plan((fault,)).validate(**SETTING)


# -- round trips ----------------------------------------------------------------------------------


ENDLESS = SETTING | {"duration_us": None}


@pytest.mark.slow
@given(plans)
def test_reading_what_was_written_gives_the_same_plan(plan: Plan) -> None:
    assert parse_plan(serialize_plan(plan), **ENDLESS) == plan
    plan.validate(**ENDLESS)


@pytest.mark.slow
@given(plans)
def test_a_plan_survives_a_yaml_file(plan: Plan) -> None:
    yaml, file = YAML(typ="safe"), io.StringIO()
    yaml.dump(serialize_plan(plan), file)
    assert parse_plan(yaml.load(file.getvalue()), **ENDLESS) == plan


# -- editing a plan -------------------------------------------------------------------------------

A = Crash(at_us=5 * S, until_us=8 * S, targets=N1)
B = Pause(at_us=2 * S, targets=N2)
C = Recover(at_us=5 * S, targets=N2)


def test_editing_gives_a_new_plan() -> None:
    plan = Plan((A, B, C))
    assert plan.without(1) == Plan((A, C))
    assert plan.replace(0, C) == Plan((C, B, C))
    assert plan.sorted() == Plan((B, A, C))
    assert Plan((C, B, A)).sorted() == Plan((B, C, A))
    assert plan.last_end_us() == 8 * S
    assert Plan((B,)).last_end_us() == 2 * S
    assert Plan().last_end_us() == 0
    assert list(plan) == [A, B, C]
    assert len(plan) == 3
    assert plan == Plan((A, B, C))


def test_shifting_moves_beginnings_and_ends_but_not_before_zero() -> None:
    later = Plan((A, B)).shifted(S)
    assert [(fault.at_us, fault.until_us) for fault in later] == [(6 * S, 9 * S), (3 * S, None)]
    assert later.shifted(-S) == Plan((A, B))
    with pytest.raises(ValueError, match=r"by -3s moves the first fault, at 2s, before 0; .* -2s"):
        Plan((A, B)).shifted(-3 * S)
    assert Plan().shifted(-5) == Plan()


@pytest.mark.parametrize("index", [-1, 2])
def test_an_index_outside_the_plan_is_refused(index: int) -> None:
    plan = Plan((A, B))
    with pytest.raises(IndexError, match=f"index {index} is out of range for a plan of 2"):
        plan.without(index)
    with pytest.raises(IndexError, match=f"index {index} is out of range for a plan of 2"):
        plan.replace(index, C)


# -- the reference page ---------------------------------------------------------------------------

PAGE = (Path(__file__).parents[3] / "docs" / "faults.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"^```yaml\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
EXAMPLES = [
    (line, said)
    for block in BLOCKS
    for said, line in re.findall(r"^# (.*)\n- (.*)$", block, re.MULTILINE)
]


@pytest.mark.parametrize(("line", "said"), EXAMPLES)
def test_documented_examples_match_their_descriptions(line: str, said: str) -> None:
    assert describe(read(line)) == said


def test_every_line_of_every_example_has_its_description() -> None:
    assert len(EXAMPLES) == sum(block.count("- {") for block in BLOCKS) > len(FAULTS)


@pytest.mark.moderate
def test_the_page_has_a_row_a_section_and_an_example_for_every_fault() -> None:
    rows = re.findall(r"^\| \[`(\w+)`\].* \| (?:yes|no) \|$", PAGE, re.MULTILINE)
    sections = re.findall(r"^### ([a-z_]+)$", PAGE, re.MULTILINE)
    assert rows == sections == list(FAULTS)
    assert {NAMES[type(read(line))] for line, _ in EXAMPLES} == set(FAULTS)


def test_docs_list_the_kinds_excluded_from_liveness_mode() -> None:
    table = PAGE[PAGE.index("| left out |") :].split("\n\n")[0]
    rows = re.findall(r"^\| `([\w:-]+)` \| (.*) \|$", table, re.MULTILINE)
    assert dict(rows) == dict(EXCLUDED_FROM_LIVENESS)


def test_documented_nemesis_parses() -> None:
    (block,) = re.findall(r"^```yaml nemesis\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
    assert parse_nemesis(load(block)).latest_fault_end_us == 25 * S
