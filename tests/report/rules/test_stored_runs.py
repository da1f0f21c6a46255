"""The rules that recover from a stored run what a run in memory knows directly."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain import __version__
from splitbrain.report.run_timeline import current_timeline, read_facts, stored_timeline
from splitbrain.report.run_timeline.record import (
    is_cut_short,
    record_run,
    record_trace,
    untraced_of,
)
from splitbrain.sim import reasons
from splitbrain.sim.check.result import Counterexample, Obligation, Violated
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
    assert current_timeline(record_of(), {"version": version, "timeline": 5}).entries == ()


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
    ("end_us", "is_short", "extended_us"),
    [(999_999, True, None), (1_000_000, False, None), (1_000_001, False, 1_000_000)],
)
def test_run_is_cut_short_or_extended_if_it_does_not_end_as_planned(end_us, is_short, extended_us):
    untraced = untraced_of(replace(play(), end_us=end_us, known={}))
    assert (untraced.is_cut_short, untraced.extended_us) == (is_short, extended_us)


def test_records_of_a_run_share_a_cache_but_not_with_a_copy_that_has_other_data():
    run = play(at(10, "n1", BecameLeader(1)))
    assert record_run(run).states is record_run(run).states
    assert record_run(run).convergence is record_run(run).convergence
    assert record_run(run).known is not record_run(replace(run, usage=[])).known


@pytest.mark.parametrize(("elections", "count"), [(12, 12), (13, 1)])
def test_stored_timeline_has_at_most_twelve_lines(elections, count):
    run = play(*(at(term, "n1", BecameLeader(term)) for term in range(1, elections + 1)))
    assert len(texts(record_run(run))) == count


def test_stored_violation_ends_a_rebuilt_timeline():
    stored = [
        {"from_us": 0, "to_us": 0, "kind": "fault", "text": "outdated"},
        {"from_us": 15_000, "to_us": 15_000, "kind": "violation", "text": "c is violated"},
    ]
    record = record_of(event(10, "n1", "crash"), event(20, "n2", "crash"))
    assert texts(record, {"timeline": stored}) == ["n1 crashes", "c is violated"]


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (None, "second is violated"),
        (Obligation("r", "u", kind="lost jobs", anomaly=True), "second is violated: lost jobs"),
        (Obligation("r", "u", anomaly=True), "second is violated"),
        (Obligation("r", "u", kind="order"), "second (order) is violated"),
    ],
)
def test_violation_names_its_anomaly_after_its_check(rule, expected):
    late, early = (Violated("why", Counterexample((), at_us), obligation=rule) for at_us in (9, 5))
    run = replace(play(), checks=[("first", late), ("second", early)])
    assert lines(run) == [f"0.005 {expected}"]


@pytest.mark.parametrize(
    ("result", "plan", "expected"),
    [
        ({}, [], ["n1 crashes"]),
        ({}, [{"fault": "lose-unsynced"}], ["n1 reports Stored", "n1 crashes"]),
        ({"untraced": {"lost_steps": []}}, [], ["n1 reports Stored", "n1 crashes"]),
        ({"untraced": {"lost_steps": [2]}}, [{"fault": "lose-unsynced"}], ["n1 crashes"]),
    ],
    ids=["counted", "lying disk", "result says none", "result says which"],
)
def test_observation_is_undone_if_the_result_or_else_the_crash_says_so(result, plan, expected):
    record = record_of(
        event(1, "n2", "pause"),
        event(5, "n1", effects=[{"observe": {"$": "Ready"}}]),
        event(10, "n1", delta={"term": 1}, effects=[{"observe": {"$": "Stored"}}]),
        event(14, "n1", "crash", lost_writes=1),
        initial={"n1": {"fields": {}, "durable": ["term"]}},
        plan=plan,
        result=result,
    )
    assert [fact.describe([fact]) for fact in read_facts(record)] == [
        "n2 pauses",
        "n1 reports Ready",
        *expected,
    ]


def test_crash_of_a_client_is_a_fault():
    assert texts(record_of(event(0, "c1", "start"), event(20, "c1", "crash"))) == ["c1 crashes"]


def test_groups_in_a_result_take_precedence():
    result = {"untraced": {"groups": [["raft", ["n1"]], ["raft", ["n2", "n3"]]]}}
    assert record_of(result=result).group_of == {"n1": 0, "n2": 1, "n3": 1}


def test_observation_is_a_note_only_if_it_is_a_programs_output():
    seen = [7, {"$": "Note", "stream": "simulator", "text": reasons.START_DELAY}]
    record = record_of(event(20, "n1", effects=[{"observe": one} for one in seen]))
    assert not record.programs.delayed_starts


def test_stored_run_has_the_faults_and_the_open_operations_of_the_live_one():
    faults = [{"at": "50ms", "for": "100ms", "partition": [["n1"]]}]
    faults += [{"at": "300ms", "pause": "n3"}, {"at": "1s", "clock_step": "n2", "by": "1ms"}]
    steps = [at(100, "n1", Send("n2", Ping()))]
    run = play(*steps, workload=[call(400, "n3"), call(400, "n2", takes=None)], faults=faults)
    assert [row[0] for row in untraced_of(run).operations] == [0]
    assert lines(run)[-1] == "1000 the clock of n2 jumps 1ms ahead"
    assert_stored_like_live(run)


def test_crash_undoes_steps_although_another_node_has_only_paused():
    record = record_of(
        event(5, "n2", "pause"),
        event(10, "n1", delta={"term": 1}),
        event(14, "n1", "crash", lost_writes=1),
        initial={"n1": {"fields": {}, "durable": ["term"]}},
    )
    assert record.undone_steps() == {1}


def test_only_a_commit_whose_fsync_has_completed_has_a_commit_point():
    decisions = [
        at(100, "n1", Decided("A", False), Send("n2", Ping()), term=1),
        at(200, "n1", Decided("B", True)),
    ]
    begin = at(10, "n1", Began("A", ()), Began("B", ()))
    run = play(begin, *decisions, protocol=Server, disk={"sync": "20ms"})
    assert untraced_of(run).commit_points == []


def test_open_operation_of_a_stored_run_has_no_outcome():
    record = record_of(event(10, "n1", "operation", operation=0, value={"$": "Put"}))
    assert record.history[0].outcome is None


def test_run_that_an_exception_stops_says_so_in_its_last_line():
    with pytest.raises(sb.RunError) as stopped:
        play(at(10, "n1", Send("nobody", Ping())))
    failure = ("ProtocolError", Violated("why", Counterexample((), 5)))
    run = replace(play(), error=stopped.value, checks=[failure])
    assert lines(run) == ["0.005 the run stops with ProtocolError"]


def test_untraced_run_with_a_disk_has_no_lost_steps_to_count():
    record = record_run(play(protocol=Server, disk={"sync": "1ms"}, trace=False))
    assert record.untraced.lost_steps is None
    assert not record.counts_lost_writes


def test_real_run_that_ends_early_was_not_cut_short(monkeypatch):
    run = replace(play(), end_us=5)
    monkeypatch.setattr(type(run), "on", "grpc")
    assert not is_cut_short(run)


def test_stored_run_knows_which_full_disk_failed_a_write():
    run = play(
        at(20, "n1", term=1), protocol=Server, faults=[{"at": "9ms", "disk": "n1", "fault": "full"}]
    )
    run = replace(run, usage=[replace(run.usage[0], has_failed_write=True)], known={})
    result = {"untraced": {"failed_writes": untraced_of(run).failed_writes}}
    stored = record_trace(list(run.cluster.recorder.lines()), run.end_us, result)
    assert stored.usage[0].has_failed_write


def test_run_without_a_disk_stores_no_list_of_lost_steps():
    assert untraced_of(play()).lost_steps is None
    assert untraced_of(play(protocol=Server, disk={"sync": "1ms"})).lost_steps == []


@pytest.mark.parametrize(("is_complete", "expected"), [(True, ["0 a1 runs `init`"]), (False, [])])
def test_commands_are_not_listed_if_start_up_never_ended(is_complete, expected):
    run = replace(play(), known={})
    run.cluster.admin_nodes["a1"] = 0, "init"
    run.cluster.startup.is_complete = is_complete
    assert lines(run) == expected


def test_stored_run_has_the_end_of_a_triggered_fault():
    cut = {"at": "0s", "after": {"observes": "BecameLeader"}, "for": "50ms", "partition": [["n1"]]}
    steps = [at(100, "n1", BecameLeader(1)), at(110, "n1", Send("n2", Ping()))]
    run = play(*steps, faults=[cut])
    assert lines(run, "repair") == ["150 the partition heals"]
    assert_stored_like_live(run)


def without_routine_events(record):
    """Return the record of a growing page whose ``lines`` keep none of the events."""
    return replace(record, lines=tuple, all_lines=record.lines, known={})


def test_growing_page_finds_lost_writes_among_the_routine_events():
    record = record_of(
        event(10, "n1", delta={"count": 1}),
        event(14, "n1", "crash", lost_writes=1),
        initial={"n1": {"fields": {}, "durable": ["count"]}},
    )
    assert without_routine_events(record).undone_steps() == {0}


def replicas_of_which_one_gets_a_key(**keys):
    boots = [event(0, node, "start") for node in ("n1", "n2")]
    write = event(10, "n1", delta={"data": {"~set": {"x": {"=": 1}}}})
    initial = {node: {"fields": {"data": {}}, "durable": []} for node in ("n1", "n2")}
    return record_of(*boots, write, initial=initial, **keys)


def test_growing_page_compares_the_replicas_in_the_routine_events():
    record = replicas_of_which_one_gets_a_key(scenario={"checks": ["converged"]})
    (period,) = without_routine_events(record).convergence.disagreements
    assert period.from_us == 10_000


@pytest.mark.parametrize(("checks", "periods"), [([], 0), (["converged"], 1)])
def test_key_belongs_on_all_replicas_of_a_sharded_store_if_a_check_compares_them(checks, periods):
    result = {"untraced": {"sharded_field": "data"}}
    record = replicas_of_which_one_gets_a_key(scenario={"checks": checks}, result=result)
    assert len(record.convergence.disagreements) == periods
