"""The rules that find overwritten entries and members that are far behind."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import stored_timeline
from splitbrain.report.run_timeline.record import record_run, untraced_of
from splitbrain.report.run_timeline.states import read_log_terms
from splitbrain.sim.check.watched_logs import LogRecord, Reading
from tests.report.rules.scripts import (
    Configuration,
    ConfigurationChanged,
    Ping,
    Send,
    Server,
    at,
    lines,
    on,
    page,
    play,
)
from tests.report.rules.traces import event, record_of, trace_of

pytestmark = pytest.mark.moderate


def log(*terms, first=1):
    """Return a log whose entries have these terms."""
    return sb.Log([(term, "command") for term in terms], first=first)


def overwrites(*steps, **scenario):
    return lines(play(*steps, protocol=Server, **scenario), "overwrite")


HOLDS = at(10, "n1", term=1, log=log(1, 1))


@pytest.mark.parametrize(
    ("new_log", "removed"),
    [
        (log(1, 2), "entry 2 of term 1"),
        (log(1), "entry 2 of term 1"),
        (log(2, 2, 2), "entries 1–2 of term 1"),
        (log(1, 1, 2), None),
        (log(1, first=2), None),
        (log(first=9), None),
    ],
    ids=["replaced", "truncated", "all replaced", "appended", "compacted", "snapshot"],
)
def test_entry_is_overwritten_if_a_message_removes_it_other_than_by_compaction(new_log, removed):
    expected = [f"20 n2 overwrites {removed} at n1 (uncommitted)"] if removed else []
    assert overwrites(HOLDS, at(20, "n1", src="n2", term=2, log=new_log)) == expected


def test_entry_that_a_timer_removes_is_not_overwritten():
    assert overwrites(HOLDS, at(20, "n1", log=log(1))) == []


def test_overwrite_that_a_crash_undoes_is_not_listed():
    step = at(100, "n1", src="n2", term=2, log=log(1, 2))
    faults = [{"at": "110ms", "crash": "n1"}]
    assert overwrites(HOLDS, step, disk={"sync": "20ms"}, faults=faults) == []


@pytest.mark.parametrize(
    ("n3_fields", "note"),
    [
        ({"term": 1, "log": log(1, 1), "commit_index": 2}, " (committed)"),
        ({"term": 1, "log": log(1), "commit_index": 1}, " (some committed)"),
        ({"term": 2, "log": log(2, 2), "commit_index": 2}, " (uncommitted)"),
        ({"term": 1, "log": log(1, 1)}, " (uncommitted, but on 2 of 3 nodes)"),
        ({"term": 3, "log": log(1, 1, 3), "commit_index": 3}, ""),
        ({"term": 1, "log": log(first=3), "commit_index": 2}, ""),
    ],
    ids=["both", "the first", "other entries", "majority", "deposed leader", "unknown entries"],
)
def test_overwritten_entries_are_called_committed_only_if_the_trace_shows_it(n3_fields, note):
    steps = [HOLDS, at(15, "n3", **n3_fields), at(20, "n1", src="n2", term=2, log=log(2, 2))]
    assert overwrites(*steps) == [f"20 n2 overwrites entries 1–2 of term 1 at n1{note}"]


def test_half_of_the_nodes_is_no_majority_of_copies():
    steps = [HOLDS, at(15, "n3", log=log(1, 1)), at(20, "n1", src="n2", term=2, log=log(1, 2))]
    assert overwrites(*steps, nodes=4) == ["20 n2 overwrites entry 2 of term 1 at n1 (uncommitted)"]


def test_copies_and_commits_of_another_group_do_not_count():
    groups = {"protocol": {"a": Server, "b": Server}, "nodes": {"a": 2, "b": 3}}
    others = [at(15, node, log=log(1, 1), commit_index=2) for node in ("n3", "n4", "n5")]
    run = play(HOLDS, *others, at(20, "n1", src="n2", term=2, log=log(1, 2)), **groups)
    assert lines(run) == ["20 n2 overwrites entry 2 of term 1 at n1 (uncommitted)"]


@pytest.mark.parametrize(("second", "who"), [("n2", "n2 overwrites"), ("n3", "n2, n3 overwrite")])
def test_different_overwrites_on_one_line_are_counted(second, who):
    steps = [at(20, "n1", src="n2", log=log(1, 2)), at(30, "n1", src=second, log=log(3))]
    run = play(HOLDS, *steps, protocol=Server)
    assert lines(run, max_lines=1) == [f"20–30 {who} 3 entries at n1 (uncommitted)"]


@pytest.mark.parametrize(
    ("nodes", "copier_term", "commit_index", "is_listed"),
    [(3, 3, 0, True), (3, 1, 0, False), (4, 3, 0, False), (3, 3, 1, False)],
    ids=["figure 8", "own term", "no majority", "committed"],
)
def test_late_copy_is_listed_if_it_puts_an_old_entry_on_a_majority_in_vain(
    nodes, copier_term, commit_index, is_listed
):
    found = overwrites(
        at(10, "n1", term=copier_term, log=log(1)),
        at(20, "n2", src="n1", term=copier_term, log=log(1), commit_index=commit_index),
        at(30, "n2", src="n3", term=4, log=log(2)),
        nodes=nodes,
    )
    late_copy = "20 n1 copies entry 1 to a majority, but in term 3 cannot commit an entry of term 1"
    assert found[:-1] == ([late_copy] if is_listed else [])


def test_late_copy_is_the_step_that_completes_the_majority():
    found = overwrites(
        at(10, "n1", term=3, log=log(1)),
        at(20, "n2", src="n1", term=3, log=log(1)),
        at(25, "n3", src="n1", term=3, log=log(1)),
        at(30, "n2", src="n3", term=4, log=log(2)),
    )
    assert found[0].startswith("20 n1 copies entry 1")


def list_overwrites(before, after, carried):
    """Return the overwrites of a log that is a tuple, on a message that carries an entry."""
    steps = [at(10, "n1", log=before), at(19, "n2", Send("n1", Ping(carried)))]
    return overwrites(*steps, on("n1", Ping(carried), log=after))


OLD, NEW = (1, "a"), (2, "b")


@pytest.mark.parametrize(
    ("before", "after", "index"),
    [
        ((OLD,), (NEW,), 1),
        ((None, OLD), (None, NEW), 1),
        (((0, ""), OLD), ((0, ""), NEW), 1),
        ((OLD, OLD), (OLD, NEW), 2),
    ],
    ids=["plain", "sentinel None", "sentinel of term 0", "second"],
)
def test_tuple_is_overwritten_only_if_the_message_carries_the_new_entry(before, after, index):
    assert list_overwrites(before, after, carried=NEW) == [
        f"20 n2 overwrites entry {index} of term 1 at n1 (uncommitted)"
    ]
    assert list_overwrites(before, after, carried=None) == []


def test_tuple_that_was_sliced_has_no_known_indexes_but_one_that_grew_has():
    def overwrites_after(middle):
        steps = [at(10, "n1", log=(OLD, OLD)), at(15, "n1", src="n2", log=middle)]
        steps += [at(19, "n2", Send("n1", Ping(NEW))), on("n1", Ping(NEW), log=(NEW,))]
        return overwrites(*steps)

    assert overwrites_after((OLD,)) == []
    assert overwrites_after((OLD, OLD, OLD)) == [
        "20 n2 overwrites entries 1–3 of term 1 at n1 (uncommitted)"
    ]


@pytest.mark.parametrize("entry", [("1", "a"), (1, "a", "b"), "ab", 5])
def test_entry_without_a_term_is_never_overwritten(entry):
    steps = [at(10, "n1", log=sb.Log([entry])), at(20, "n1", src="n2", log=log(2))]
    assert overwrites(*steps) == []


def texts(record):
    return [entry.text for entry in stored_timeline(record, None).entries]


def patch(start, *terms, first=1):
    """Return a trace's change of a log, which has entries of these terms from ``start`` on."""
    return {"~first": first, "~from": start, "~entries": [{"term": term} for term in terms]}


def test_entry_is_not_called_uncommitted_without_a_commit_index():
    record = record_of(
        event(10, "n1", delta={"log": patch(1, 1)}),
        event(20, "n1", "message", src="n2", delta={"log": patch(1, 2)}),
    )
    assert texts(record) == ["n2 overwrites entry 1 of term 1 at n1"]


def test_commit_index_that_starts_at_minus_one_counts_from_zero():
    initial = {"n1": {"fields": {"commit_index": -1}, "durable": []}}
    record = record_of(
        event(10, "n1", delta={"log": patch(1, 1, 1), "commit_index": 0}),
        event(20, "n1", "message", src="n2", delta={"log": patch(2, 2)}),
        event(30, "n1", "message", src="n2", delta={"log": patch(1, 3, 2)}),
        initial=initial,
    )
    assert texts(record) == [
        "n2 overwrites entry 2 of term 1 at n1 (uncommitted)",
        "n2 overwrites entry 1 of term 1 at n1 (committed)",
    ]


@pytest.mark.parametrize(
    ("fields", "term"),
    [
        ({"ballot": [3, "n1"]}, " term 3"),
        ({"ballot": [], "view": 4}, " term 4"),
        ({"term": "x"}, ""),
    ],
)
def test_term_is_the_first_documented_field_that_holds_a_number(fields, term):
    assert texts(record_of(event(10, "n1", delta={"role": "LEADER", **fields}))) == [
        f"n1 leads{term}"
    ]


WATCHED_FIELDS = {"role": "follower", "term": 0, "commit_index": 0, "raft_log": None}
WATCHED = {node: {"fields": WATCHED_FIELDS, "durable": []} for node in ("n1", "n2", "n3")}


def watched_overwrites(*events, committed=0, untraced=None):
    """Return the overwrites in watched logs. n2 leads term 2, and n1 has two entries of term 1."""
    record = record_of(
        event(10, "n1", delta={"term": 1, "raft_log": patch(1, 1, 1), "commit_index": committed}),
        event(15, "n2", delta={"role": "leader", "term": 2}),
        *events,
        initial=WATCHED,
        result={"untraced": untraced or {}},
    )
    return [
        entry.text for entry in stored_timeline(record, None).entries if entry.kind == "overwrite"
    ]


def reading(change, ms=20, kind="timer", src=None, **fields):
    return event(ms, "n1", kind, src=src, delta={"raft_log": change, **fields})


BY_LEADER = "n2 overwrites entry 2 of term 1 at n1 (uncommitted)"
RESTART = [event(16, "n1", "crash"), event(17, "n1", "start")]


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([reading(patch(2, 2), term=2)], [BY_LEADER]),
        ([reading(patch(2, 2), kind="message", src="n3", term=2)], [BY_LEADER]),
        ([reading(patch(2), term=2)], [BY_LEADER]),
        ([reading(patch(2, 2))], []),
        ([reading(patch(1), term=2)], []),
        ([reading(patch(2, first=2), term=2)], []),
        (
            [reading(patch(1), kind="message", src="n2", term=2)],
            ["n2 overwrites entries 1–2 of term 1 at n1 (uncommitted)"],
        ),
        ([*RESTART, reading(patch(2), term=2)], []),
        ([*RESTART, event(18, "n1", delta={"term": 2}), reading(patch(2))], []),
        (
            [*RESTART, event(18, "n1", delta={"commit_index": 1}), reading(patch(2), term=2)],
            [BY_LEADER],
        ),
        ([*RESTART, reading(patch(3, 1), ms=18), reading(patch(2, 2, 1), term=2)], [BY_LEADER]),
        ([RESTART[0], reading(patch(2, 2), kind="start", term=2)], []),
    ],
    ids=[
        "new entries",
        "on a third node's message",
        "truncated",
        "no leader of its term",
        "emptied",
        "snapshot",
        "emptied on the leader's message",
        "first reading after a boot",
        "a term is no sign of a reading",
        "a commit index is one",
        "second reading after a boot",
        "at a boot",
    ],
)
def test_change_of_a_watched_log_is_put_down_to_the_leader_of_its_term(events, expected):
    assert watched_overwrites(*events) == expected


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([reading(patch(2))], ["n1 removes entry 2 of term 1 from its own log (committed)"]),
        ([reading(patch(1))], []),
        ([reading(patch(2, first=2))], []),
        ([*RESTART, reading(patch(2))], []),
        ([reading(patch(2, 2), term=2)], ["n2 overwrites entry 2 of term 1 at n1 (committed)"]),
        ([*RESTART, reading(patch(2, 2), term=2)], ["n2 overwrites entry 2 of term 1 at n1"]),
    ],
    ids=["own", "emptied", "snapshot", "lost in a crash", "by the leader", "unread"],
)
def test_watched_node_loses_a_committed_entry_only_if_nothing_else_explains_it(events, expected):
    assert watched_overwrites(*events, committed=2) == expected


@pytest.mark.parametrize(("term", "note"), [(1, " (committed)"), (2, "")])
def test_entries_that_a_reading_commits_and_compacts_are_known_in_their_own_term(term, note):
    found = watched_overwrites(
        event(16, "n3", delta={"term": term, "raft_log": patch(1, 1, 1)}),
        event(17, "n3", delta={"commit_index": 2, "raft_log": patch(3, first=3)}),
        reading(patch(2, 2), term=2),
    )
    assert found == [f"n2 overwrites entry 2 of term 1 at n1{note}"]


@pytest.mark.parametrize(
    ("earlier_term", "early_removals", "note"),
    [(4, [], " (committed)"), (1, [], ""), (4, [(20_000, "n1", 1)], "")],
)
def test_watched_node_may_have_obeyed_a_deposed_leader_between_two_readings(
    earlier_term, early_removals, note
):
    found = watched_overwrites(
        event(16, "n3", delta={"role": "leader", "term": 4, "raft_log": patch(1, 1, 1, 4)}),
        event(17, "n3", delta={"commit_index": 3}),
        event(18, "n1", delta={"term": earlier_term}),
        reading(patch(2), term=4),
        untraced={"early_removals": early_removals},
    )
    assert found == [f"n3 overwrites entry 2 of term 1 at n1{note}"]


@pytest.mark.parametrize(
    ("field", "before_crash"), [("log", {1: 1}), ("raft_log", {1: 1, 2: 2, 3: 2})]
)
def test_logs_at_some_times_leave_out_undone_steps_unless_they_are_watched(field, before_crash):
    trace = trace_of(
        event(10, "n1", delta={field: patch(0, 0, 1, first=0)}),
        event(15, None, "fault"),
        event(20, "n1", delta={field: patch(2, 2, first=0)}),
        event(21, "n1", delta={field: patch(3, 2, first=0)}),
        event(30, "n1", "recover", delta={field: patch(2, 3, first=0)}),
    )
    initial = {"n1": {"fields": {field: None}, "durable": [field]}}
    logs = read_log_terms(trace, ["n1"], initial, [9_999, 10_000, 25_000, 30_000], {2, 3})
    assert [one["n1"] for one in logs] == [{}, {1: 1}, before_crash, {1: 1, 2: 3}]


MEMBERS = [at(5, node, term=1) for node in ("n1", "n2", "n3")]


def lags(*steps, members=MEMBERS, **scenario):
    return lines(play(*members, *steps, protocol=Server, **scenario), "lag")


def commit(index, first_ms=100):
    """Let n1 commit up to an index, and n2 10 ms later, which is then the usual delay."""
    return [at(first_ms, "n1", commit_index=index), at(first_ms + 10, "n2", commit_index=index)]


BEHIND = "1000 n3 is up, but ends far behind, with 0 of 10 entries committed"


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        (commit(9), []),
        (commit(10), [BEHIND]),
        (commit(10, first_ms=899), [BEHIND]),
        (commit(10, first_ms=900), []),
        ([*commit(9), *commit(10, first_ms=900)], []),
        ([*commit(10), *commit(11, first_ms=900)], [BEHIND.replace("of 10", "of 11")]),
        ([at(999.999, "n1", commit_index=10), at(999.999, "n2", commit_index=10)], [BEHIND]),
        ([*commit(20), at(200, "n3", commit_index=-1)], []),
    ],
)
def test_member_is_far_behind_by_ten_entries_for_ten_usual_delays(steps, expected):
    assert lags(*steps) == expected


@pytest.mark.parametrize(("restart_ms", "expected"), [(899, [BEHIND]), (900, []), (2000, [])])
def test_member_is_given_time_to_catch_up_after_its_restart(restart_ms, expected):
    faults = [{"at": "50ms", "until": f"{restart_ms}ms", "crash": "n3"}]
    assert lags(*commit(10), faults=faults) == expected


@pytest.mark.parametrize(
    ("n3_step", "expected"),
    [
        (at(5, "n3"), []),
        (at(5, "n3", role="precandidate"), [BEHIND]),
        (at(5, "n1", ConfigurationChanged(1, Configuration(("n1", "n2"), (), ("n3",)))), [BEHIND]),
    ],
    ids=["spare", "stands for election", "learner"],
)
def test_only_a_member_can_be_behind(n3_step, expected):
    assert lags(*commit(10), n3_step, members=MEMBERS[:2]) == expected


def test_members_that_are_behind_share_a_line_with_the_best_of_them():
    steps = [at(100, "n1", commit_index=1), at(101, "n2", commit_index=1)]
    assert lags(*steps, at(200, "n1", commit_index=30)) == [
        "1000 n2, n3 are up, but end far behind, with at most 1 of 30 entries committed"
    ]


def test_run_that_is_not_over_has_no_lines_about_its_end():
    run = play(*MEMBERS, *commit(10), protocol=Server)
    assert page(run) == [BEHIND]
    assert page(run, is_over=False) == []


def test_member_does_not_end_behind_in_a_run_that_was_cut_short():
    record = record_run(play(*MEMBERS, *commit(10), protocol=Server))
    record.untraced.is_cut_short = True
    assert texts(record) == ["n3 is up, but far behind, with 0 of 10 entries committed"]


NEEDS = "1000 n3 needs a snapshot: the others have compacted the entries that it lacks"
INSTALLED = "1000 n3 installed a snapshot, but the others have compacted past it since"


@pytest.mark.parametrize(
    ("n2_first", "n3_steps", "expected"),
    [
        (6, [at(20, "n3", log=log(1, 1, 1, 1))], [NEEDS]),
        (5, [at(20, "n3", log=log(1, 1, 1, 1))], []),
        (6, [], []),
        (6, [at(20, "n3", log=log(1)), at(30, "n3", src="n1", log=log(first=3))], [INSTALLED]),
        (6, [at(20, "n3", log=log(1)), at(30, "n3", src="n1", log=log(first=2))], [NEEDS]),
        (6, [at(20, "n3", log=log(1)), at(30, "n3", log=log(first=3))], [NEEDS]),
    ],
    ids=["compacted", "n2 has the entry", "unknown log", "installed", "own compaction", "timer"],
)
def test_member_needs_a_snapshot_if_no_other_log_has_its_next_entry(n2_first, n3_steps, expected):
    logs = [at(50, "n1", log=log(1, first=10)), at(50, "n2", log=log(1, first=n2_first))]
    assert lags(*commit(10), *logs, *n3_steps) == [BEHIND, *expected]


def test_commit_index_covers_no_later_entry_and_its_first_committer_counts():
    steps = [
        HOLDS,
        at(12, "n3", term=1, log=log(1, 2), commit_index=1),
        at(13, "n2", term=1, log=log(1, 1), commit_index=2),
        at(14, "n3", commit_index=2),
        at(20, "n1", src="n2", term=2, log=log(1)),
    ]
    assert overwrites(*steps) == ["20 n2 overwrites entry 2 of term 1 at n1 (committed)"]


def test_log_that_is_not_watched_cannot_hide_a_snapshot():
    steps = [at(10, "n1", term=1, log=log(1, 1), commit_index=2), at(20, "n1", src="n2", log=log())]
    assert overwrites(*steps) == ["20 n2 overwrites entries 1–2 of term 1 at n1 (committed)"]


def test_watched_log_with_new_entries_was_not_emptied_by_a_snapshot():
    assert watched_overwrites(reading(patch(1, 2), term=2), committed=2) == [
        "n2 overwrites entries 1–2 of term 1 at n1 (committed)"
    ]


@pytest.mark.parametrize("end", [{}, {"until": "150ms"}], ids=["still down", "restarted"])
def test_copy_that_a_crash_undoes_is_neither_listed_nor_counted(end):
    found = overwrites(
        at(10, "n1", term=3, log=log(1)),
        at(100, "n2", src="n1", term=3, log=log(1)),
        at(200, "n1", src="n3", term=4, log=log(2)),
        disk={"sync": "20ms"},
        faults=[{"at": "110ms", "crash": "n2", **end}],
    )
    assert found == ["200 n3 overwrites entry 1 of term 1 at n1 (uncommitted)"]


def test_copy_that_a_node_stores_again_after_its_restart_counts():
    found = overwrites(
        at(10, "n1", term=3, log=log(1)),
        at(100, "n2", src="n1", term=3, log=log(1)),
        at(160, "n2", src="n1", term=3, log=log(1)),
        at(200, "n1", src="n3", term=4, log=log(2)),
        disk={"sync": "20ms"},
        faults=[{"at": "110ms", "until": "150ms", "crash": "n2"}],
    )
    assert found == [
        "160 n1 copies entry 1 to a majority, but in term 3 cannot commit an entry of term 1",
        "200 n3 overwrites entry 1 of term 1 at n1 (uncommitted, but on 2 of 3 nodes)",
    ]


def test_copy_that_a_crash_undoes_completes_no_later_majority():
    found = overwrites(
        at(10, "n1", term=3, log=log(1)),
        at(100, "n2", src="n1", term=3, log=log(1)),
        at(150, "n3", src="n1", term=3, log=log(1)),
        at(200, "n1", src="n4", term=4, log=log(2)),
        nodes=5,
        disk={"sync": "20ms"},
        faults=[{"at": "110ms", "crash": "n2"}],
    )
    assert found == ["200 n4 overwrites entry 1 of term 1 at n1 (uncommitted)"]


def test_sliced_tuple_does_not_count_as_a_copy():
    steps = [
        at(5, "n3", log=(NEW, OLD)),
        at(6, "n3", src="n2", log=(OLD,)),
        at(10, "n1", log=(OLD,)),
    ]
    steps += [at(19, "n2", Send("n1", Ping(NEW))), on("n1", Ping(NEW), log=(NEW,))]
    run = play(*steps, protocol=Server)
    assert lines(run) == ["20 n2 overwrites entry 1 of term 1 at n1 (uncommitted)"]
    assert record_run(run).states.has_sliced_logs


@pytest.mark.parametrize(
    ("new_log", "expected"),
    [
        ({"first": 1, "entries": [{"term": 1}, {"term": 2}, {"term": 2}]}, []),
        (
            {"first": 2, "entries": [{"term": 1}, {"term": 2}]},
            ["n2 overwrites entry 2 of term 2 at n1"],
        ),
    ],
)
def test_log_that_a_delta_gives_in_full_is_compared_by_index(new_log, expected):
    steps = [event(10, "n1", delta={"log": patch(1, 1, 2)})]
    assert (
        texts(record_of(*steps, event(20, "n1", "message", src="n2", delta={"log": new_log})))
        == expected
    )


@pytest.mark.parametrize("other", [{"k": 1}, "text", 7, []])
def test_field_log_of_another_shape_has_no_entries(other):
    steps = [event(ms, "n1", "message", src="n2", delta={"log": other}) for ms in (10, 20)]
    assert texts(record_of(*steps)) == []


def test_fields_of_a_client_are_not_followed():
    assert texts(record_of(event(10, "c1", delta={"role": "leader", "commit_index": 1}))) == []


def test_entries_of_several_terms_have_the_range_of_their_terms():
    assert overwrites(at(10, "n1", log=log(1, 2, 3)), at(20, "n1", src="n2", log=log(4))) == [
        "20 n2 overwrites entries 1–3 of terms 1–3 at n1 (uncommitted)"
    ]


def test_member_is_not_behind_the_commits_of_another_group():
    groups = {"protocol": {"a": Server, "b": Server}, "nodes": {"a": 2, "b": 1}}
    assert lines(play(*MEMBERS, *commit(10), **groups)) == []


def test_late_copy_is_left_out_for_lack_of_room():
    steps = [at(10, "n1", term=3, log=log(1)), at(20, "n2", src="n1", term=3, log=log(1))]
    run = play(*steps, at(30, "n2", src="n3", term=4, log=log(2)), protocol=Server)
    assert [line[:2] for line in lines(run, max_lines=1)] == ["30"]


def test_tuple_that_only_gets_shorter_may_have_been_sliced():
    assert list_overwrites((OLD, OLD), (OLD,), carried=None) == []


def test_watched_log_is_overwritten_even_in_a_step_that_a_crash_undoes():
    step = reading(patch(2, 2), term=2) | {"effects": [{"observe": {"$": "Appended"}}]}
    found = watched_overwrites(step, event(30, "n1", "crash"), untraced={"lost_steps": [2]})
    assert found == [BY_LEADER]


def test_watched_log_that_a_delta_gives_in_full_is_no_truncation():
    assert watched_overwrites(reading({"first": 1, "entries": [{"term": 1}]}, term=2)) == []


def test_usual_delay_counts_each_commit_once():
    idle = [at(ms, "n2", term=ms) for ms in (400, 500, 600)]
    assert lags(*commit(10), *idle) == [BEHIND]


def test_commit_index_is_noted_only_when_it_changes():
    steps = [at(10, "n1", term=1), at(20, "n1", commit_index=3), at(30, "n1", term=2)]
    assert record_run(play(*steps, protocol=Server)).states.commits == [(20_000, "n1", 3)]


def test_empty_tuple_that_a_message_fills_was_not_sliced():
    steps = [at(10, "n1", log=()), at(15, "n1", src="n2", log=(OLD,))]
    steps += [at(19, "n2", Send("n1", Ping(NEW))), on("n1", Ping(NEW), log=(NEW,))]
    assert overwrites(*steps) == ["20 n2 overwrites entry 1 of term 1 at n1 (uncommitted)"]


def test_node_that_is_not_watched_has_obeyed_no_deposed_leader_within_one_step():
    found = overwrites(
        HOLDS,
        at(15, "n3", term=4, log=log(1, 1, 4), commit_index=3),
        at(20, "n1", src="n3", term=4, log=log(1)),
    )
    assert found == ["20 n3 overwrites entry 2 of term 1 at n1 (committed)"]


def test_result_stores_the_removals_that_may_have_preceded_a_change_of_term(monkeypatch):
    run = replace(play(), known={})
    monkeypatch.setattr(type(run.scenario.kinds), "watched", {"log"})
    run.cluster.get_or_create_shared_state(LogRecord).readings = [
        Reading(10, "n1", event=0, log=log(1, 1), commit_index=0, term=1, leads=False),
        Reading(20, "n1", event=1, log=log(1), commit_index=0, term=4, leads=False),
    ]
    assert untraced_of(run).early_removals == [(20, "n1", 1)]
