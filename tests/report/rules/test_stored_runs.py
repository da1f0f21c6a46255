"""The rules that recover from a stored run what a run in memory knows directly."""

from dataclasses import replace

import pytest

from splitbrain import __version__
from splitbrain.report.run_timeline import current_timeline, stored_timeline
from splitbrain.report.run_timeline.record import record_run, untraced_of
from splitbrain.sim import reasons
from tests.report.generated_runs import assert_stored_like_live
from tests.report.rules.scripts import (
    Actor,
    BecameLeader,
    Began,
    Decided,
    Ping,
    Put,
    Send,
    Server,
    at,
    call,
    lines,
    on,
    play,
)
from tests.report.rules.traces import event, record_of

pytestmark = pytest.mark.moderate


def texts(record, result=None):
    return [entry.text for entry in stored_timeline(record, result).entries]


def test_result_without_a_timeline_gives_its_earliest_violation():
    checks = [
        {"check": "holds"},
        {"check": "late", "counterexample": {"time_us": 9}},
        {"check": "early", "counterexample": {"time_us": 5}},
    ]
    assert texts(record_of(), {"checks": checks}) == ["early is violated"]


@pytest.mark.parametrize(("version", "expected"), [(__version__, ["stored"]), ("0.1", [])])
def test_stored_timeline_is_trusted_only_if_this_version_wrote_it(version, expected):
    stored = [{"from_us": 0, "to_us": 0, "kind": "fault", "text": "stored"}]
    timeline = current_timeline(record_of(), {"version": version, "timeline": stored})
    assert [entry.text for entry in timeline.entries] == expected
    assert current_timeline(record_of(), None).entries == ()


@pytest.mark.parametrize("members", [{"a": 1, "b": 2}, {"a": ["n1"], "b": ["n2", "n3"]}])
def test_groups_come_from_the_scenario_if_the_result_has_none(members):
    record = record_of(scenario={"protocol": {"a": "raft", "b": "user:Node"}, "nodes": members})
    assert record.group_of == {"n1": 0, "n2": 1, "n3": 1}
    assert not record.is_bundled
    assert record_of(scenario={"protocol": "raft", "nodes": members}).is_bundled


def test_stop_of_a_node_that_only_visited_is_no_fault():
    joins = [event(10, "a1", "join"), event(10, "n1", "join")]
    record = record_of(*joins, event(20, "a1", "leave"), event(30, "n1", "leave"))
    assert texts(record) == ["n1 leaves"]


@pytest.mark.parametrize("twin", ["n1", ["n1"]])
def test_node_with_a_twin_is_byzantine(twin):
    assert record_of(plan=[{"twin": twin}]).byzantine == {"n1", "n1.twin"}


def note(ms, text, stream="simulator"):
    return event(ms, "n1", effects=[{"observe": {"$": "Output", "stream": stream, "text": text}}])


EXIT = note(20, f"{reasons.EXITED}0")


@pytest.mark.parametrize(
    ("notes", "expected"),
    [
        ([EXIT], ["n1 exits with status 0"]),
        ([note(20, f"{reasons.EXITED}0", stream="stdout")], ["n1 crashes"]),
        ([note(10, reasons.SIGTERM), EXIT], ["n1 stops cleanly"]),
        ([note(10, reasons.SIGTERM), event(15, "n1", "start"), EXIT], ["n1 exits with status 0"]),
        ([note(20, reasons.START_DELAY)], []),
    ],
    ids=["exit", "printed by the program", "SIGTERM", "SIGTERM before the boot", "delayed start"],
)
def test_notes_of_the_simulator_tell_a_programs_exit_from_a_crash(notes, expected):
    assert texts(record_of(*notes, event(20, "n1", "crash"))) == expected


@pytest.mark.parametrize(
    ("lost_writes", "plan", "expected"),
    [
        (0, [], set()),
        (1, [], {3, 4}),
        (2, [], {1, 3, 4}),
        (3, [], set()),
        (1, [{"fault": "slow"}, {"fault": "lose-unsynced"}], set()),
    ],
)
def test_crash_undoes_the_steps_since_its_first_lost_write(lost_writes, plan, expected):
    record = record_of(
        event(5, "n1", delta={"role": "candidate"}),
        event(10, "n1", delta={"term": 1}),
        event(11, "n2", delta={"term": 1}, value={"node": "n1"}),
        event(12, "n1", delta={"term": 2}),
        event(13, "n1", delta={"role": "leader"}),
        event(14, "n1", "crash", lost_writes=lost_writes),
        initial={"n1": {"fields": {}, "durable": ["term"]}},
        plan=plan,
    )
    assert record.undone_steps() == expected


def test_disk_that_lies_leaves_the_undone_steps_of_a_live_run_unknown():
    def counts_lost_writes(kind):
        faults = [{"at": "5ms", "disk": "n1", "fault": kind}, {"at": "9ms", "crash": "n2"}]
        return record_run(play(protocol=Server, faults=faults)).counts_lost_writes

    assert counts_lost_writes("torn")
    assert not counts_lost_writes("lose-unsynced")


@pytest.mark.parametrize(
    ("scenario", "untraced_ids"),
    [
        ({"faults": [{"at": "50ms", "for": "100ms", "crash": "n1"}]}, [0]),
        ({"faults": [{"at": "50ms", "for": "100ms", "pause": "n1"}]}, [0]),
        ({"disk": {"sync": "20ms"}}, [0]),
        ({}, []),
    ],
    ids=["down", "paused", "fsync", "undisturbed"],
)
def test_result_stores_only_the_operations_that_the_trace_omits_or_misdates(scenario, untraced_ids):
    workload = [call(100, "n1"), call(200, "n1", "Get"), call(995, "n1", "Get", takes=None)]
    run = play(on("n1", Put, term=1), protocol=Server, workload=workload, **scenario)
    assert [row[0] for row in untraced_of(run).operations] == untraced_ids
    assert_stored_like_live(run)


def test_commit_of_a_paused_node_is_not_dated_at_its_resumption():
    steps = [
        at(10, "n1", Began("T", ())),
        at(100, "n1", Decided("T", True), Send("n2", Ping()), term=1),
    ]
    faults = [{"at": "110ms", "for": "300ms", "pause": "n1"}]
    run = play(*steps, protocol=Server, disk={"sync": "20ms"}, faults=faults)
    assert lines(run, "transaction") == ["100 T commits"]


def test_groups_are_stored_only_if_there_are_several():
    assert untraced_of(play()).groups == []
    run = play(protocol={"a": Actor, "b": Server}, nodes={"a": 1, "b": 2})
    assert [nodes for _, nodes in untraced_of(run).groups] == [("n1",), ("n2", "n3")]


@pytest.mark.parametrize(
    ("end_us", "is_cut_short", "extended_us"),
    [(999_999, True, None), (1_000_000, False, None), (1_000_001, False, 1_000_000)],
)
def test_run_is_cut_short_or_extended_if_it_does_not_end_as_planned(
    end_us, is_cut_short, extended_us
):
    untraced = untraced_of(replace(play(), end_us=end_us, known={}))
    assert (untraced.is_cut_short, untraced.extended_us) == (is_cut_short, extended_us)


def test_records_of_a_run_share_a_cache_but_not_with_a_copy_that_has_other_data():
    run = play(at(10, "n1", BecameLeader(1)))
    assert record_run(run).states is record_run(run).states
    assert record_run(run).convergence is record_run(run).convergence
    assert record_run(run).known is not record_run(replace(run, usage=[])).known
