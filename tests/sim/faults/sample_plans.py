"""Every form of a fault, strategies for plans, and ways to read a plan."""

from __future__ import annotations

from typing import Any, get_args

import pytest
from hypothesis import strategies as st
from ruamel.yaml import YAML

from splitbrain.protocols.values import Map
from splitbrain.sim.faults.faults import (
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
from splitbrain.sim.faults.plan import Plan, parse_plan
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
