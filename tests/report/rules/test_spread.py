"""The rules that follow rumors, writes and replicas, and that list users' own observations."""

from types import SimpleNamespace
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import Heartbeat
from splitbrain.report.run_timeline import read_facts, stored_timeline, summarize
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.observations import observation_facts
from splitbrain.report.run_timeline.record import _read_convergence, record_run
from splitbrain.report.run_timeline.stalls import WriteStall, find_stalls
from splitbrain.sim.check.convergence import CatchUp, Disagreement
from splitbrain.sim.cluster.early_messages import EarlySends, Stall
from tests.report.rules.scripts import (
    Actor,
    Began,
    Learned,
    Ping,
    Server,
    Voted,
    at,
    lines,
    page,
    play,
)
from tests.report.rules.traces import event, record_of

pytestmark = pytest.mark.moderate


@sb.observation
class Removed:
    rumor: Any


@sb.observation
class Note:
    value: Any = None


@sb.observation
class Delivered:
    pass


def texts(record, *kinds):
    entries = stored_timeline(record, None).entries
    return [entry.text for entry in entries if not kinds or entry.kind in kinds]


START = at(100, "n1", Learned("a"))
SECOND = at(200, "n2", Learned("a"))


@pytest.mark.parametrize(
    ("faults", "share"),
    [
        ([], "2 of 3 nodes"),
        ([{"at": "150ms", "crash": "n3"}], "all 2 live nodes"),
        ([{"at": "150ms", "crash": "n1"}], "1 of 2 live nodes"),
        ([{"at": "150ms", "for": "10ms", "crash": "n3"}], "2 of 3 nodes"),
    ],
)
def test_rumor_is_counted_among_the_live_nodes(faults, share):
    assert lines(play(START, SECOND, faults=faults), "spread") == [
        "100 the rumor “a” starts at n1",
        f"200 the rumor “a” reaches {share}",
    ]


def test_rumor_is_counted_only_among_the_nodes_of_protocols_that_spread_any():
    groups = {"protocol": {"a": Actor, "b": Actor, "c": Server}, "nodes": {"a": 1, "b": 2, "c": 1}}
    run = play(
        START, SECOND, at(150, "n4", Note()), faults=[{"at": "160ms", "crash": "n4"}], **groups
    )
    assert lines(run, "spread")[1].endswith("2 of 3 nodes")


@pytest.mark.parametrize(
    ("partitions", "note"),
    [([[["n1"]]], ", on the partition's side with 1 node"), ([[["n1"]], [["n2"]]], "")],
)
def test_start_of_a_rumor_has_its_side_if_there_is_one_partition(partitions, note):
    faults = [{"at": "50ms", "partition": sides} for sides in partitions]
    run = play(at(100, "n1", Learned(7)), faults=faults)
    assert lines(run, "spread") == [f"100 the rumor 7 starts at n1{note}"]


def deaths(*steps, faults=()):
    return [line for line in lines(play(*steps, faults=list(faults))) if "dies out" in line]


def test_rumor_dies_out_when_its_last_spreader_stops_or_crashes():
    stops = [at(300 + 10 * number, f"n{number}", Removed("a")) for number in (1, 2, 3)]
    died = "the rumor “a” dies out after reaching 2 of 3 nodes"
    assert deaths(START, SECOND, stops[0]) == []
    assert deaths(START, SECOND, *stops[:2], faults=[{"at": "400ms", "crash": "n3"}]) == [
        f"320 {died}"
    ]
    assert deaths(START, SECOND, stops[0], faults=[{"at": "400ms", "crash": "n2"}]) == [
        f"400 {died}"
    ]
    assert deaths(START, SECOND, at(250, "n3", Learned("a")), *stops) == []


def test_rumor_does_not_die_out_if_no_node_reports_that_it_stops_spreading_it():
    assert deaths(START, at(200, "n2", Removed("b")), faults=[{"at": "400ms", "crash": "n1"}]) == []


def test_many_rumors_on_one_line_are_counted():
    steps = [at(100, "n1", *map(Learned, "abc")), at(200, "n2", *map(Learned, "ab"))]
    assert lines(play(*steps, nodes=2), max_lines=1) == [
        "100–200 3 updates spread, 2 of them to every live node"
    ]


def test_page_keeps_one_running_count_however_many_nodes_a_rumor_reaches():
    steps = [at(100 + number, f"n{number}", Learned("a")) for number in range(1, 25)]
    _, count = narrate(record_run(play(*steps, nodes=24)))
    assert count["wordings"][-1] == (124_000, 124_000, "the rumor “a” reaches all 24 nodes")


def updated(ms, node, writer, version, key="k"):
    seen = {"$": "Updated", "key": key, "version": version, "writer": writer}
    return event(ms, node, effects=[{"observe": seen}])


def own_update(ms, node, call, version, outcome="ok", key="k"):
    """Return the step in which a node applies an operation, and answers unless there is none."""
    step = updated(ms, node, node, version, key)
    step |= {"kind": "operation", "operation": version, "value": {"$": call, "key": key}}
    if outcome:
        step["effects"].append({"reply": version, "outcome": outcome, "value": None})
    return step


@pytest.mark.parametrize(
    ("call", "outcome", "noun"),
    [("Delete", "ok", "delete"), ("Delete", "fail", "write"), ("Delete", None, "write")],
)
def test_update_is_a_delete_only_if_that_operation_succeeded(call, outcome, noun):
    record = record_of(own_update(10, "n1", call, 1, outcome))
    assert texts(record, "spread") == [f"n1's {noun} of k starts at n1"]


def test_update_without_a_writer_and_a_repeated_one_get_no_line():
    record = record_of(
        updated(5, "n2", "", 0), updated(10, "n1", "n1", 1), updated(20, "n1", "n1", 1)
    )
    assert [(one.to_us, one.text) for one in stored_timeline(record, None).entries] == [
        (10_000, "n1's write of k starts at n1")
    ]


@pytest.mark.parametrize(
    ("first", "first_ms", "second", "comes_back"),
    [
        ("Put", 10, "Delete", True),
        ("Put", 20, "Delete", False),
        ("Put", 10, "Put", False),
        ("Delete", 10, "Delete", False),
    ],
)
def test_key_comes_back_if_an_older_write_replaces_its_delete(first, first_ms, second, comes_back):
    steps = [own_update(first_ms, "n1", first, 1), own_update(20, "n2", second, 2)]
    record = record_of(*steps, updated(30, "n2", "n1", 1))
    assert ("the deleted key k comes back at n2" in texts(record)) is comes_back


@pytest.mark.parametrize(
    ("value", "fields"),
    [
        (1.5, "(value=1.5)"),
        (tuple("abcdef"), "(value=[a, b, c, d, e, f])"),
        (("a",), "(value=[a])"),
        (tuple("abcdefg"), ""),
        ((), ""),
        (("a", 1), ""),
        (sb.Map({"a": "b"}), ""),
    ],
)
def test_observation_shows_its_scalars_and_its_short_lists_of_names(value, fields):
    assert lines(play(at(10, "n1", Note(value)))) == [f"10 n1 reports Note{fields}"]


def test_plain_values_are_observations_too():
    observed = [(0, "n1", "$5", 0), (0, "n1", sb.Map({"a": 1, "b": 2}), 0), (0, "n1", ("$",), 0)]
    facts = observation_facts(observed, has_transactions=False, metrics=())
    assert [(fact.label, fact.text) for fact in facts] == [
        ("a message", "'$5'"),
        ("Map", "Map"),
        ("tuple", "tuple"),
    ]


def test_vote_is_a_plain_observation_if_no_transaction_began():
    assert lines(play(at(10, "n1", Voted("T", True)))) == ["10 n1 reports Voted(tx='T', yes=True)"]


def test_vote_is_no_plain_observation_while_the_start_waits_for_its_fsync():
    steps = [at(990, "n1", Began("T", ()), term=1), at(995, "n2", Voted("T", True))]
    assert lines(play(*steps, protocol=Server, disk={"sync": "20ms"})) == []


@pytest.mark.parametrize(
    ("seen", "count", "metrics", "kept"),
    [
        (Delivered(), 12, ["broadcasts"], 12),
        (Delivered(), 13, ["broadcasts"], 0),
        (Delivered(), 13, [], 13),
        (Note(), 13, ["broadcasts"], 13),
    ],
)
def test_frequent_observation_is_left_to_the_metric_that_counts_it(seen, count, metrics, kept):
    facts = observation_facts([(0, "n1", seen, 0)] * count, has_transactions=False, metrics=metrics)
    assert len(list(facts)) == kept


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        (["a" * 54, "b" * 54], f"n1 reports Note(value='{'a' * 54}'); n1 reports Note(value="),
        (["a" * 54, "b" * 55], "n1 reports Note (2 times in all)"),
        (["a" * 5, "b" * 5, "c" * 5], "n1 reports Note (3 times in all)"),
    ],
)
def test_two_observations_may_take_two_rows_before_they_are_counted(values, expected):
    (line,) = lines(play(at(10, "n1", *map(Note, values))))
    assert line.startswith(f"10 {expected}")


def convergence(disagreements=(), catch_ups=(), faults=(), max_lines=12):
    """Return the lines of a run in which the replicas' fields show these periods."""
    record = record_run(play(faults=list(faults)))
    record.known[_read_convergence] = SimpleNamespace(
        disagreements=disagreements, catch_ups=catch_ups
    )
    found = summarize(read_facts(record), max_lines)
    return [line[0].describe(line) for line in found if line[0].kind == "convergence"]


def differ(from_ms, length_ms=None, **properties):
    return Disagreement(from_ms * 1000, length_ms and (from_ms + length_ms) * 1000, **properties)


@pytest.mark.parametrize(
    ("periods", "lengths"),
    [
        ([differ(10, 5), differ(100, 50)], ["50ms"]),
        ([differ(10, 50), differ(100, 5)], []),
        ([differ(10, 50), differ(100)], []),
        ([differ(10, 5, spans_repair=True), differ(20, 9), differ(50, 6), differ(100)], []),
        ([differ(100, 50, ends_by_stop=True)], []),
        ([differ(100, 50, value=7)], []),
        ([differ(10, 5, spans_repair=True), differ(100, 50)], ["5ms"]),
        ([differ(10, 5, spans_repair=True), differ(20, 9), differ(100, 6)], []),
    ],
    ids=[
        "last and longest",
        "last",
        "never again",
        "open is not usual",
        "stop",
        "value",
        "repair",
        "short repair",
    ],
)
def test_agreement_is_listed_after_a_repair_or_else_after_a_final_long_period(periods, lengths):
    expected = [f"the live replicas agree again, after differing for {one}" for one in lengths]
    assert convergence(periods) == expected


def test_first_agreement_is_not_called_again_and_has_its_value():
    assert convergence([differ(0, 50, spans_repair=True, value=7, is_initial=True)]) == [
        "the live replicas agree on 7, after differing for 50ms"
    ]


def test_catch_up_after_a_repair_takes_the_place_of_the_agreement():
    caught_up = [CatchUp("n1", 0, 300_000, 5), CatchUp("n2", 0, 300_000, 9)]
    caught_up.append(CatchUp("n3", 0, 400_000, 1, snapshot_from="n2"))
    lasting = {"at": "100ms", "crash": "n3"}
    restart = {"at": "100ms", "for": "100ms", "crash": "n1"}
    assert convergence([differ(100, 50)], caught_up, faults=[lasting, restart]) == [
        "n1, n2 catch up on 5 to 9 missed entries",
        "n3 catches up on 1 missed entry, from n2's snapshot",
    ]
    assert convergence([], caught_up, faults=[lasting]) == []


def test_stall_names_the_role_of_its_node_and_its_messages():
    record = record_run(play(at(10, "n1", role="leader"), protocol=Server))
    record.untraced.stalls = [
        WriteStall("n1", 100_000, 200_000, "heartbeats"),
        WriteStall("n2", 100_000, 300_000, "Ping messages"),
        WriteStall("n2", 400_000, 600_000, "heartbeats"),
    ]
    assert texts(record, "stall") == [
        "the writes of n1 (leader) are stuck, but its heartbeats go on for 100ms",
        "the writes of n2 are stuck, but its messages go on for 200ms (2 times in all)",
    ]


def test_stalls_of_several_nodes_share_a_line_and_a_page_keeps_an_open_one_apart():
    record = record_run(play())
    record.untraced.stalls = [
        WriteStall("n1", ms * 1000, ms * 1000 + 5000, "beats") for ms in (1, 9)
    ]
    assert narrate(record)[0]["wordings"][2][-1].count("the writes of n1") == 2
    record.untraced.stalls[1] = WriteStall("n2", 9000, 14_000, "beats")
    (line,) = summarize(read_facts(record), max_lines=1)
    assert line[0].describe(line) == "the writes of n1, n2 are stuck, but their beats go on for 5ms"


def test_agreements_on_one_line_are_counted():
    periods = [differ(10, 50, spans_repair=True, value=1), differ(100, 50, spans_repair=True)]
    assert convergence(periods, max_lines=1) == [
        "the live replicas agree again (2 times), after differing for 50ms"
    ]


def test_rumor_with_a_long_name_is_still_named():
    assert lines(play(at(100, "n1", Learned("a" * 80)))) == [
        f"100 the rumor “{'a' * 80}” starts at n1"
    ]


def test_start_of_a_rumor_has_no_side_after_the_partition_has_healed():
    faults = [{"at": "50ms", "for": "10ms", "partition": [["n1"]]}]
    assert lines(play(START, faults=faults)) == ["100 the rumor “a” starts at n1"]


def test_pause_does_not_stop_a_node_from_spreading_a_rumor():
    stop = at(300, "n1", Removed("a"))
    assert deaths(START, SECOND, stop, faults=[{"at": "400ms", "pause": "n2"}]) == []


def test_page_words_the_rumors_of_a_merged_line_together(monkeypatch):
    monkeypatch.setattr("splitbrain.report.run_timeline.narration.MAX_LINES", 1)
    assert page(play(START, at(200, "n2", Learned("b"))))[-1] == (
        "200 the rumor “a” starts at n1; the rumor “b” starts at n2"
    )


@pytest.mark.parametrize(
    ("classes", "is_repeated", "expected"),
    [
        ([Heartbeat], True, ["heartbeats"]),
        ([Heartbeat, Ping], True, ["Heartbeat and Ping messages"]),
        ([Heartbeat], False, []),
    ],
)
def test_fsync_is_a_stall_if_a_receiver_got_two_messages_meanwhile(classes, is_repeated, expected):
    cluster = play().cluster
    stall = Stall("n1", 0, 5, is_repeated=is_repeated, classes=dict.fromkeys(classes))
    cluster.get_or_create_shared_state(EarlySends).stalls["n1", 0] = stall
    assert [one.messages for one in find_stalls(cluster)] == expected


def test_catch_up_is_left_out_for_lack_of_room():
    faults = [{"at": "100ms", "for": "100ms", "crash": "n1"}, {"at": "400ms", "crash": "n2"}]
    assert convergence([], [CatchUp("n1", 0, 300_000, 5)], faults, max_lines=2) == []
