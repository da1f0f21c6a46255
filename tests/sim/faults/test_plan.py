"""Fault plans: parsing, validation errors, round trips and editing."""

from __future__ import annotations

import io
import pickle
import re
from pathlib import Path
from typing import Any, get_args

import pytest
from hypothesis import given
from hypothesis import strategies as st
from ruamel.yaml import YAML

from splitbrain.protocols.values import Map
from splitbrain.sim.faults.faults import (
    FAULTS,
    NAMES,
    ClockDrift,
    ClockOffset,
    ClockStep,
    Crash,
    CrashLoop,
    Disk,
    DiskKind,
    Fault,
    Fire,
    Hold,
    Link,
    OneMessage,
    Partition,
    Pause,
    Recover,
    Release,
    Reset,
    Restart,
    Resume,
    Slow,
    Target,
    Twin,
)
from splitbrain.sim.faults.nemesis_spec import EXCLUDED_FROM_LIVENESS, parse_nemesis
from splitbrain.sim.faults.plan import Plan, describe, parse_plan, serialize_plan
from splitbrain.sim.validation import FieldErrors

S = 1_000_000
MS = 1_000
NODES = ("n1", "n2", "n3", "n4", "n5")
SETTING: dict[str, Any] = {
    "nodes": NODES,
    "roles": ("leader", "follower"),
    "racks": ("r1", "r2"),
    "zones": ("z1",),
    "regions": ("Dallas",),
    "duration_us": 60 * S,
}
N1 = (Target("node", "n1"),)
N2 = (Target("node", "n2"),)
ALL = (Target("all"),)
LEADER = (Target("role", "leader"),)


def load(text: str) -> Any:
    return YAML(typ="safe").load(text)


def read(line: str, **setting: Any) -> Fault:
    (fault,) = parse_plan([load(line)], **SETTING | setting)
    return fault


def mistakes(*lines: str, **setting: Any) -> dict[tuple[str | int, ...], str]:
    with pytest.raises(FieldErrors) as raised:
        parse_plan([load(line) for line in lines], **SETTING | setting)
    return {error.path: str(error) for error in raised.value.errors}


# -- every form -----------------------------------------------------------------------------------

WINDOW: dict[str, Any] = {"at_us": 5 * S, "until_us": 15 * S}
FORMS: list[tuple[str, Fault]] = [
    (
        "{at: 5s, until: 15s, partition: [[n1], [n2, leader]]}",
        Partition(**WINDOW, groups=(N1, N2 + LEADER)),
    ),
    (
        "{at: 5s, for: 10s, partition: {from: n1, to: [n2, n3]}}",
        Partition(**WINDOW, shape="one_way", groups=(N1, (*N2, Target("node", "n3")))),
    ),
    (
        "{at: 5s, for: 10s, partition: {isolate: leader}, keep_in_flight: true}",
        Partition(**WINDOW, shape="isolate", groups=(LEADER,), keep_in_flight=True),
    ),
    (
        "{at: 5s, for: 10s, partition: {majority: n1}}",
        Partition(**WINDOW, shape="majority", groups=(N1,)),
    ),
    (
        "{at: 5s, for: 10s, partition: {minority: leader}}",
        Partition(**WINDOW, shape="minority", groups=(LEADER,)),
    ),
    (
        "{at: 5s, for: 10s, partition: {bridge: n1}}",
        Partition(**WINDOW, shape="bridge", groups=(N1,)),
    ),
    ("{at: 5s, for: 10s, partition: ring}", Partition(**WINDOW, shape="ring")),
    ("{at: 5s, for: 10s, partition: halves}", Partition(**WINDOW, shape="halves")),
    ("{at: 5s, for: 10s, partition: bridge}", Partition(**WINDOW, shape="bridge")),
    ("{at: 5s, crash: n1}", Crash(at_us=5 * S, targets=N1)),
    ("{at: 5s, for: 10s, crash: leader}", Crash(**WINDOW, targets=LEADER)),
    ("{at: 0, crash: n1, escape: 0}", Crash(at_us=0, targets=N1, escape=0)),
    ("{at: 9s, recover: [n1, n2]}", Recover(at_us=9 * S, targets=N1 + N2)),
    (
        "{at: 5s, for: 10s, crash_loop: n1, up: 2s, down: 1s}",
        CrashLoop(**WINDOW, targets=N1, up_us=2 * S, down_us=S),
    ),
    (
        "{at: 5s, for: 10s, restart: n1, parameters: {a: [1, {b: null}], c: 5ms}}",
        Restart(**WINDOW, targets=N1, parameters=Map({"a": (1, Map({"b": None})), "c": "5ms"})),
    ),
    ("{at: 5s, restart: all, parameters: {}}", Restart(at_us=5 * S, targets=ALL, parameters=Map())),
    ("{at: 5s, for: 10s, pause: n1}", Pause(**WINDOW, targets=N1)),
    ("{at: 8s, resume: all}", Resume(at_us=8 * S, targets=ALL)),
    ("{at: 5s, fire: leader}", Fire(at_us=5 * S, targets=LEADER)),
    ("{at: 5s, fire: n1, type: Due, skip: 2}", Fire(at_us=5 * S, targets=N1, type="Due", skip=2)),
    ("{at: 5s, for: 10s, slow: n2, factor: 20}", Slow(**WINDOW, targets=N2, factor=20)),
    (
        "{at: 5s, clock_offset: n1, by: -100ms}",
        ClockOffset(at_us=5 * S, targets=N1, by_us=-100 * MS),
    ),
    (
        "{at: 5s, for: 10s, clock_drift: n1, ppm: -200}",
        ClockDrift(**WINDOW, targets=N1, ppm=-200),
    ),
    ("{at: 5s, clock_step: n1, by: 1s}", ClockStep(at_us=5 * S, targets=N1, by_us=S)),
    (
        "{at: 5s, for: 10s, link: {from: n1, to: n2}, loss: 10%, delay: 50ms, jitter: 5ms, "
        "duplicate: 5%, corrupt: 1%, corrupt_mode: deliver, reorder: 0.1, reorder_by: 20ms, "
        "both: false}",
        Link(
            **WINDOW,
            src=N1,
            dst=N2,
            both=False,
            loss=0.1,
            delay_us=50 * MS,
            jitter_us=5 * MS,
            duplicate=0.05,
            corrupt=0.01,
            corrupt_mode="deliver",
            reorder=0.1,
            reorder_us=20 * MS,
        ),
    ),
    ("{at: 5s, link: all, loss: 1%}", Link(at_us=5 * S, src=ALL, dst=ALL, loss=0.01)),
    ("{at: 5s, link: n1, delay: 1ms}", Link(at_us=5 * S, src=N1, dst=ALL, delay_us=MS)),
    ("{at: 5s, for: 10s, hold: {from: n1, to: n2}}", Hold(**WINDOW, src=N1, dst=N2)),
    ("{at: 8s, release: all}", Release(at_us=8 * S)),
    (
        "{at: 5s, reset: {from: n1, to: n2}}",
        Reset(at_us=5_000_000, src=(Target("node", "n1"),), dst=(Target("node", "n2"),)),
    ),
    (
        "{at: 5s, message: {from: n1, to: n2}, does: drop}",
        OneMessage(at_us=5 * S, src=N1, dst=N2, does="drop"),
    ),
    (
        "{at: 5s, for: 10s, message: {from: n1, to: n2}, does: delay, by: 0s, type: Ping}",
        OneMessage(**WINDOW, src=N1, dst=N2, does="delay", type="Ping"),
    ),
    (
        "{at: 5s, message: n1, does: duplicate, by: 20ms, skip: 3, times: 2}",
        OneMessage(at_us=5 * S, src=N1, dst=ALL, does="duplicate", by_us=20 * MS, skip=3, times=2),
    ),
    (
        "{at: 5s, message: {from: n1, to: n2}, does: drop, in_flight: true}",
        OneMessage(at_us=5 * S, src=N1, dst=N2, does="drop", in_flight=True),
    ),
    (
        "{at: 5s, message: {from: n1, to: n2}, does: deliver, in_flight: true}",
        OneMessage(at_us=5 * S, src=N1, dst=N2, does="deliver", in_flight=True),
    ),
    (
        "{at: 5s, for: 10s, disk: n1, fault: lose-unsynced}",
        Disk(**WINDOW, targets=N1, kind="lose-unsynced"),
    ),
    (
        "{at: 5s, for: 10s, disk: n1, fault: slow, delay: 20ms}",
        Disk(**WINDOW, targets=N1, kind="slow", delay_us=20 * MS),
    ),
    (
        "{at: 5s, disk: n1, fault: corrupt, detected: false}",
        Disk(at_us=5 * S, targets=N1, kind="corrupt", detected=False),
    ),
    ("{at: 5s, for: 10s, disk: n1, fault: corrupt}", Disk(**WINDOW, targets=N1, kind="corrupt")),
    (
        "{at: 5s, link: n1, duplicate: 1%, reorder_by: 1ms}",
        Link(at_us=5 * S, src=N1, dst=ALL, duplicate=0.01, reorder_us=MS),
    ),
    ("{at: 5s, for: 10s, twin: n1, talks_to: n2}", Twin(**WINDOW, targets=N1, talks_to=N2)),
    (
        "{at: 0, twin: [n1, n2], both_talk_to: leader}",
        Twin(at_us=0, targets=N1 + N2, both_talk_to=LEADER),
    ),
]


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
        ("{at: 5s, crash: {random: 6}}", ("crash", "random"), "at least 1 and at most 5"),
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

names = st.sampled_from(
    [
        *(Target("node", node) for node in NODES),
        *(Target("role", role) for role in SETTING["roles"]),
        *(Target("random", count=count) for count in range(1, 6)),
        *(Target("rack", "r1"), Target("zone", "z1"), Target("zone", "Dallas/z1")),
        *(Target("region", "Dallas"), Target("all")),
    ]
)
targets = st.lists(names, min_size=1, max_size=3, unique=True).map(tuple)
singles = names.filter(lambda t: t.kind in ("node", "role", "random") and t.count == 1)
times = st.integers(0, 10**13)
lengths = st.integers(1, 10**13)
signed = st.integers(-(10**13), 10**13)
shares = st.floats(0, 1) | st.integers(0, 100).map(lambda percent: percent / 100)
flags = st.booleans()


@st.composite
def faults_of(draw: st.DrawFn, /, made: type[Fault], ends: bool = True, **fields: Any) -> Fault:
    at_us = draw(times)
    until_us = draw(st.none() | lengths.map(lambda length: at_us + length)) if ends else None
    found = {name: draw(strategy) for name, strategy in fields.items()}
    return made(at_us=at_us, until_us=until_us, **found)


def partitions(shape: str, groups: Any) -> st.SearchStrategy[Fault]:
    return faults_of(Partition, shape=st.just(shape), groups=groups, keep_in_flight=flags)


apart = st.lists(names, min_size=1, max_size=6, unique=True).flatmap(
    lambda all_: st.integers(1, len(all_)).map(
        lambda cut: tuple(part for part in (tuple(all_[:cut]), tuple(all_[cut:])) if part)
    )
)
kinds, counts = st.sampled_from(["", "Ping"]), st.integers(0, 9)
late = st.sampled_from(["delay", "duplicate"])
ends = {"src": targets, "dst": targets, "type": kinds, "skip": counts, "times": st.integers(1, 9)}
lasting_disk = [kind for kind in get_args(DiskKind) if kind not in ("corrupt", "wipe", "slow")]
nodes = st.permutations([Target("node", name) for name in NODES])
twins = nodes.flatmap(
    lambda all_: faults_of(
        Twin,
        targets=st.just(tuple(all_[:1])),
        talks_to=st.just(tuple(all_[1:3])),
        both_talk_to=st.sampled_from([(), tuple(all_[3:])]),
    )
)
any_fault = st.one_of(
    twins,
    faults_of(Crash, targets=targets, escape=st.none() | st.integers(0, 9)),
    faults_of(Recover, ends=False, targets=targets),
    faults_of(CrashLoop, targets=targets, up_us=lengths, down_us=lengths),
    faults_of(Pause, targets=targets),
    faults_of(Resume, ends=False, targets=targets),
    faults_of(Slow, targets=targets, factor=st.integers(1, 10**6)),
    faults_of(ClockOffset, targets=targets, by_us=signed),
    faults_of(ClockDrift, targets=targets, ppm=st.integers(-999_999, 10**7)),
    faults_of(ClockStep, ends=False, targets=targets, by_us=signed),
    partitions("groups", apart),
    partitions("one_way", st.tuples(targets, targets)),
    partitions("isolate", st.tuples(targets)),
    partitions("majority", st.tuples(st.tuples(singles))),
    partitions("minority", st.tuples(st.tuples(singles))),
    partitions("bridge", st.just(()) | st.tuples(st.tuples(singles))),
    partitions("ring", st.just(())),
    partitions("halves", st.just(())),
    faults_of(
        Link,
        src=targets,
        dst=targets | st.just(ALL),
        both=flags,
        loss=shares,
        delay_us=times,
        jitter_us=times,
        duplicate=shares,
        corrupt=shares,
        corrupt_mode=st.sampled_from(["drop", "deliver"]),
        reorder=shares,
        reorder_us=times,
    ),
    faults_of(Link, src=targets, dst=targets),
    faults_of(Link, src=targets, dst=targets, duplicate=shares, reorder_us=times),
    faults_of(Hold, src=targets, dst=targets | st.just(ALL), both=flags),
    faults_of(Release, ends=False),
    faults_of(Fire, ends=False, targets=targets, type=kinds, skip=counts),
    faults_of(OneMessage, **ends, does=st.just("drop"), in_flight=st.just(False)),
    faults_of(OneMessage, **ends, does=late, by_us=times, in_flight=st.just(False)),
    faults_of(OneMessage, ends=False, **ends, does=late, by_us=times, in_flight=st.just(True)),
    faults_of(OneMessage, ends=False, **ends, does=st.just("deliver"), in_flight=st.just(True)),
    faults_of(Disk, targets=targets, kind=st.sampled_from(lasting_disk)),
    faults_of(Disk, targets=targets, kind=st.just("slow"), delay_us=times),
    faults_of(Disk, ends=False, targets=targets, kind=st.just("wipe")),
    faults_of(Disk, ends=False, targets=targets, kind=st.just("corrupt"), detected=flags),
    faults_of(Disk, targets=targets, kind=st.just("corrupt")),
)
plans = st.lists(any_fault, max_size=5).map(lambda faults: Plan(tuple(faults)))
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
