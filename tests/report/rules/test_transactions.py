"""The rules that say why a transaction aborted, and which periods in doubt are worth a line."""

import pytest

import splitbrain as sb
from splitbrain.report.diagnosis.violations import explain_refusals
from splitbrain.report.run_timeline import read_facts, stored_timeline
from splitbrain.report.run_timeline.record import record_run
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.cluster.recorder import encode_json
from tests.report.rules.scripts import (
    Began,
    Counted,
    Decided,
    Ping,
    Put,
    Send,
    Server,
    SetTimer,
    Timeout,
    Voted,
    at,
    call,
    lines,
    on,
    page,
    play,
)
from tests.report.rules.traces import event

pytestmark = pytest.mark.moderate

BEGIN = at(100, "n1", Began("T", ("n2", "n3")))
# The request took 10 ms, so a round trip takes 20 ms, and a doubt of more than 60 ms is notable.
N2_YES = at(110, "n2", Voted("T", True))
N3_YES = at(110, "n3", Voted("T", True))
N3_NO = at(110, "n3", Voted("T", False))
COMMIT = Decided("T", True)
ABORT = Decided("T", False)


def doubts(*steps, **scenario):
    return lines(play(*steps, **scenario), "doubt")


def outcomes(*steps, **scenario):
    return [line for line in lines(play(*steps, **scenario), "transaction") if "begins" not in line]


@pytest.mark.parametrize(
    ("others", "limit_ms"),
    [
        ([], 60),
        ([at(115, "n1", Counted("T", "n2"))], 45),
        ([at(200, "n1", Counted("T", "n2"))], 120),
        ([at(100, "n1", Voted("T", True), Counted("T", "n1"), COMMIT)], 60),
    ],
    ids=["twice the request", "until counted", "counted late", "not the coordinator's own vote"],
)
def test_doubt_is_notable_after_three_round_trips(others, limit_ms):
    def doubts_after(ms):
        return doubts(BEGIN, N2_YES, *others, at(110 + ms, "n2", COMMIT))

    assert doubts_after(limit_ms) == []
    assert doubts_after(limit_ms + 1) == [
        f"{111 + limit_ms} n2 commits T, after {limit_ms + 1}ms in doubt"
    ]


@pytest.mark.parametrize(("decided_ms", "count"), [(340, 0), (341, 1)])
def test_round_trip_without_named_participants_lasts_until_the_last_decision(decided_ms, count):
    usual = [
        step
        for tx, ms in (("A", 100), ("B", 200))
        for step in (
            at(ms, "n1", Began(tx, ())),
            at(ms + 2, "n2", Voted(tx, True)),
            at(ms + 5, "n1", Decided(tx, True)),
            at(ms + 10, "n2", Decided(tx, True)),
        )
    ]
    slow = [at(300, "n1", Began("T", ())), at(310, "n2", Voted("T", True))]
    undecided = at(400, "n1", Began("U", ()))
    assert len(doubts(*usual, *slow, at(decided_ms, "n2", COMMIT), undecided)) == count


def test_transaction_without_named_participants_has_no_line_for_its_start():
    assert lines(play(at(100, "n1", Began("T", ())))) == []


def test_start_is_listed_unless_the_transaction_commits():
    assert lines(play(BEGIN, at(200, "n2", ABORT)))[0] == "100 n1 begins T with n2, n3"
    assert lines(play(BEGIN, at(200, "n2", COMMIT))) == ["200 T commits"]


def test_page_shows_the_start_and_each_doubt_however_short():
    run = play(BEGIN, N2_YES, at(110.001, "n2", COMMIT), at(1000, "n3", Voted("T", True)))
    assert page(run) == [
        "100 n1 begins T with n2, n3",
        "110 n2 is in doubt about T",
        "110.001 n2 is in doubt about T for 1us",
        "1000 n2 is in doubt about T for 1us; n3 is in doubt about T",
        "110.001 T commits: n2 voted yes, but not n3",
        "110.001 n2 commits T, after 1us in doubt",
    ]


@pytest.mark.parametrize(
    ("n3_step", "expected"),
    [
        (at(150, "n3", COMMIT), "n2 learns from n3 that T committed"),
        (at(150, "n3", ABORT), "n2 commits T"),
        (at(600, "n3", COMMIT), "n2 commits T"),
    ],
    ids=["knew", "decided otherwise", "decided later"],
)
def test_participant_learns_the_outcome_only_from_a_peer_that_knew_it(n3_step, expected):
    assert doubts(BEGIN, N2_YES, n3_step, at(500, "n2", COMMIT, src="n3")) == [
        f"500 {expected}, after 390ms in doubt"
    ]


def test_coordinator_informs_even_if_it_reports_no_decision():
    assert doubts(BEGIN, N2_YES, at(500, "n2", ABORT, src="n1")) == [
        "500 n2 learns from n1 that T aborted, after 390ms in doubt"
    ]


@pytest.mark.parametrize(
    ("violation_ms", "expected"),
    [(499, "n2 is in doubt about T for 390ms"), (500, "n2 commits T, after 390ms in doubt")],
)
def test_doubt_that_outlasts_the_timeline_is_listed_at_its_start(violation_ms, expected):
    record = record_run(play(BEGIN, N2_YES, at(500, "n2", COMMIT)))
    result = {"checks": [{"check": "c", "counterexample": {"time_us": violation_ms * 1000}}]}
    entries = stored_timeline(record, result).entries
    assert [entry.text for entry in entries if entry.kind == "doubt"] == [expected]


@pytest.mark.parametrize(
    ("prompt", "expected"),
    [
        (["n3"], ["121 n3 learns that T committed"]),
        (["n3", "n4"], []),
        (["n1", "n3", "n5"], ["121 n3 learns that T committed"]),
    ],
    ids=["as many", "more", "not the coordinator or the first to decide"],
)
def test_prompt_participants_are_named_unless_they_outnumber_the_blocked_ones(prompt, expected):
    steps = [at(100, "n1", Began("T", ("n2", *prompt))), N2_YES, at(120, "n5", COMMIT)]
    steps += [at(110, node, Voted("T", True)) for node in prompt]
    steps += [at(121, node, COMMIT) for node in prompt]
    assert outcomes(*steps, nodes=5)[1:] == expected


def test_prompt_participant_of_another_transaction_is_not_named():
    other = [at(100, "n1", Began("U", ("n3",))), at(110, "n3", Voted("U", True))]
    other += [at(120, "n1", Decided("U", False)), at(121, "n3", Decided("U", False))]
    steps = [BEGIN, N2_YES, N3_YES, at(120, "n1", ABORT), at(122, "n3", ABORT), *other]
    run = play(*steps)
    assert [line for line in lines(run) if "learns" in line] == ["122 n3 learns that T aborted"]
    assert not [line for line in page(run) if "learns that" in line]


INQUIRY = at(300, "n2", Send("n1", Ping()), SetTimer(Timeout(), 900))
RESOLUTION = at(510, "n2", ABORT)  # n2 is in doubt from 110 ms, so halfway is at 310 ms


def is_blamed(*steps, **scenario):
    found = doubts(BEGIN, N2_YES, RESOLUTION, *steps, **scenario)
    return "510 n2 never asked n3, which knew the outcome" in found


@pytest.mark.parametrize(("voted_ms", "expected"), [(309.999, True), (310, False)])
def test_peer_could_have_been_asked_if_it_voted_no_in_the_first_half_of_the_doubt(
    voted_ms, expected
):
    assert is_blamed(INQUIRY, at(voted_ms, "n3", Voted("T", False))) is expected


@pytest.mark.parametrize(
    ("asked_ms", "expected"), [(109, True), (110, False), (510, False), (511, True)]
)
def test_peer_was_never_asked_if_no_message_went_to_it_during_the_doubt(asked_ms, expected):
    assert is_blamed(N3_NO, INQUIRY, at(asked_ms, "n2", Send("n3", Ping()))) is expected


def test_node_is_blamed_only_for_its_own_messages_and_only_if_it_sent_any():
    assert is_blamed(N3_NO, INQUIRY, at(300, "n1", Send("n3", Ping())))
    assert not is_blamed(N3_NO)


def test_coordinator_is_no_peer_that_could_have_been_asked():
    steps = [at(110, "n1", Voted("T", False)), at(300, "n2", Send("n3", Ping()))]
    assert doubts(BEGIN, N2_YES, RESOLUTION, *steps) == ["510 n2 aborts T, after 400ms in doubt"]


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ({"at": "200ms", "crash": "n3"}, False),
        ({"at": "510ms", "crash": "n3"}, False),
        ({"at": "511ms", "crash": "n3"}, True),
        ({"at": "50ms", "until": "110ms", "pause": "n3"}, True),
        ({"at": "50ms", "until": "111ms", "pause": "n3"}, False),
        ({"at": "200ms", "crash": "n1"}, True),
        ({"at": "200ms", "partition": [["n1"]]}, False),
    ],
)
def test_node_is_not_blamed_if_the_peer_may_have_been_out_of_reach(fault, expected):
    assert is_blamed(N3_NO, INQUIRY, faults=[fault]) is expected


def test_node_that_never_decides_is_blamed_at_the_end():
    assert doubts(BEGIN, N2_YES, N3_NO, INQUIRY) == [
        "110 n2 is in doubt about T until the end",
        "1000 n2 never asked n3, which knew the outcome",
    ]


@pytest.mark.parametrize(
    ("heard_ms", "silent"), [(99, "n2, n3"), (100, "n3"), (200, "n3"), (201, "n2, n3")]
)
def test_vote_is_missing_if_no_message_arrived_between_the_start_and_the_abort(heard_ms, silent):
    assert outcomes(BEGIN, at(heard_ms, "n1", src="n2"), at(200, "n1", ABORT)) == [
        f"200 T aborts: no vote from {silent} after 100ms"
    ]


@pytest.mark.parametrize(("counted_ms", "silent"), [(200, "n3"), (201, "n2, n3")])
def test_vote_is_missing_until_it_is_counted_if_the_coordinator_reports_that(counted_ms, silent):
    steps = [at(150, "n1", src="n3"), at(counted_ms, "n1", Counted("T", "n2"))]
    other = at(900, "n1", Began("U", ()))
    assert outcomes(BEGIN, *steps, at(200, "n1", ABORT), other) == [
        f"200 T aborts: no vote from {silent} after 100ms"
    ]


def test_timer_that_was_set_at_the_start_is_the_vote_timeout():
    begin = at(100, "n1", Began("T", ("n1", "n2")), SetTimer(Timeout(), 300))
    assert outcomes(begin, on("n1", Timeout(), ABORT)) == [
        "400 T aborts: no vote from n2 within the vote timeout (300ms)"
    ]


N1_RESTARTS = [{"at": "120ms", "for": "10ms", "crash": "n1"}]


@pytest.mark.parametrize(
    ("steps", "faults", "reason"),
    [
        ([at(200, "n1", ABORT)], N1_RESTARTS, "n1 crashed before it decided"),
        ([at(200, "n2", ABORT, src="n1")], N1_RESTARTS, "n1 crashed before it decided"),
        ([at(200, "n2", ABORT)], N1_RESTARTS, "n2 times out"),
        ([at(200, "n1", ABORT, src="n2")], [], "n1 decides so on a message from n2"),
        ([at(200, "n3", ABORT, src="n2")], [], "n3 decides so on a message from n2"),
        (
            [N2_YES, at(200, "n3", ABORT, src="n2")],
            [],
            "n3 has not voted yet when it hears from n2, who is in doubt",
        ),
        (
            [N2_YES, N3_YES, at(200, "n3", ABORT, src="n2")],
            [],
            "n3 decides so on a message from n2",
        ),
        ([N2_YES, at(200, "n1", ABORT, src="n2")], [], "n1 decides so on a message from n2"),
        ([at(200, "n3", Voted("T", False)), at(200, "n1", ABORT)], [], "n3 votes no"),
        ([at(200, "n2", ABORT), at(201, "n3", Voted("T", False))], [], "n2 times out"),
    ],
)
def test_abort_has_the_first_reason_that_the_run_shows(steps, faults, reason):
    assert outcomes(BEGIN, *steps, faults=faults) == [f"200 T aborts: {reason}"]


def test_abort_on_an_operation_has_no_reason():
    assert outcomes(BEGIN, on("n1", Put, ABORT), workload=[call(200, "n1")]) == ["200 T aborts"]


def test_abort_is_dated_at_the_earliest_no_vote():
    steps = [N3_NO, at(150, "n2", Voted("T", False)), at(200, "n1", ABORT)]
    assert outcomes(BEGIN, *steps) == ["110 T aborts: n3 votes no"]


def test_no_vote_without_an_abort_is_only_a_vote():
    assert outcomes(BEGIN, N3_NO) == ["110 n3 votes no on T"]
    assert outcomes(BEGIN, N3_NO, at(200, "n1", COMMIT)) == [
        "110 n3 votes no on T",
        "200 T commits",
    ]


@pytest.mark.parametrize(
    ("n3_ms", "reason"), [(120, "n2, n3 voted yes"), (121, "n2 voted yes, but not n3")]
)
def test_commit_names_the_votes_up_to_its_time(n3_ms, reason):
    steps = [N2_YES, at(n3_ms, "n3", Voted("T", True)), at(120, "n1", COMMIT)]
    assert outcomes(BEGIN, *steps) == [f"120 T commits: {reason}"]


@pytest.mark.parametrize(
    ("sync_ms", "expected"),
    [
        (60, "180 T commits: n2, n3 voted yes"),
        (61, "181 T commits: n2, n3 voted yes, and n1 has waited 61ms for its disk"),
    ],
)
def test_commit_mentions_an_fsync_of_more_than_three_round_trips(sync_ms, expected):
    decision = at(120, "n1", COMMIT, Send("n2", Ping()), term=1)
    disk = {"sync": f"{sync_ms}ms"}
    assert outcomes(BEGIN, N2_YES, N3_YES, decision, protocol=Server, disk=disk) == [expected]


def test_later_decisions_that_contradict_the_first_are_conflicts():
    assert outcomes(BEGIN, at(200, "n2", ABORT), at(300, "n3", COMMIT))[1:] == [
        "300 n3 commits T, which n2 has aborted"
    ]
    contradictions = [at(300, node, ABORT) for node in ("n2", "n3", "n4")]
    assert outcomes(BEGIN, at(200, "n1", COMMIT), *contradictions, nodes=4)[1:] == [
        "300 n2 aborts T, which n1 has committed; 2 more such conflicts"
    ]


@pytest.mark.parametrize(
    ("steps", "conflicts"),
    [
        (
            [at(201, "n3", Voted("T", False))],
            ["201 n3 votes no and aborts T, which n1 has committed"],
        ),
        ([at(200, "n3", Voted("T", False))], []),
        ([N3_YES, at(201, "n3", Voted("T", False))], []),
        ([at(201, "n3", Voted("T", False), ABORT)], ["201 n3 aborts T, which n1 has committed"]),
        (
            [at(201, "n3", Voted("T", False)), at(300, "n3", COMMIT)],
            ["201 n3 votes no on T, which n1 has committed"],
        ),
    ],
    ids=["late", "in time", "forgotten yes", "reports its abort", "commits anyway"],
)
def test_no_vote_after_the_commit_is_a_conflict(steps, conflicts):
    found = outcomes(BEGIN, at(200, "n1", COMMIT), *steps)
    assert [line for line in found if "which" in line] == conflicts


def decided(tx, commit, node="n1"):
    return [at(100, "n1", Began(tx, ())), at(200, node, Decided(tx, commit))]


@pytest.mark.parametrize(
    ("endings", "expected"),
    [
        ([(True, "n1")] * 3, "A commits; B commits; C commits"),
        ([(True, "n1")] * 4, "4 transactions: 4 commit, 0 abort"),
        ([(True, "n1"), *[(False, "n2")] * 3], "4 transactions: 1 commit, 3 abort (n2 times out)"),
        ([(False, "n3"), *[(False, "n2")] * 3], "4 transactions: 0 commit, 4 abort"),
    ],
)
def test_four_outcomes_on_one_line_are_counted_with_their_common_reason(endings, expected):
    steps = [
        step for tx, ending in zip("ABCD", endings, strict=False) for step in decided(tx, *ending)
    ]
    assert lines(play(*steps), max_lines=1) == [f"200 {expected}"]


def test_aborts_without_a_known_reason_are_only_counted():
    steps = [step for tx in "ABCD" for step in decided(tx, False)]
    assert lines(play(*steps, trace=False), max_lines=1) == [
        "200 4 transactions: 0 commit, 4 abort"
    ]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["A", "B", "C"], "A, B, C"),
        (["A", "B", "C", "D"], "4 transactions"),
        (["a" * 12, "b" * 11], "aaaaaaaaaaaa, bbbbbbbbbbb"),
        (["a" * 12, "b" * 12], "2 transactions"),
        (["a" * 30], "a" * 30),
        ([7], "transaction 7"),
    ],
)
def test_doubts_on_one_line_name_up_to_three_short_transactions(names, expected):
    begin = at(100, "n1", *(Began(name, ()) for name in names))
    votes = at(110, "n2", *(Voted(name, True) for name in names))
    assert lines(play(begin, votes), max_lines=1) == [
        f"110 n2 is in doubt about {expected} until the end"
    ]


def test_doubts_that_end_differently_share_a_line_without_an_outcome():
    steps = [N2_YES, N3_YES, at(120, "n1", COMMIT), at(500, "n2", COMMIT, src="n1")]
    assert lines(play(BEGIN, *steps, at(600, "n3", COMMIT)), max_lines=2)[1] == (
        "500–600 n2, n3 decide T, after 390ms to 490ms in doubt"
    )


@pytest.mark.parametrize(("count", "expected"), [(11, 11), (12, 0)])
def test_starts_of_undecided_transactions_are_listed_only_if_they_are_few(count, expected):
    run = play(at(100, "n1", *(Began(tx, ("n2",)) for tx in range(count))))
    assert len(lines(run, max_lines=20)) == expected


def test_many_transactions_get_no_lines_about_unasked_peers():
    others = at(900, "n1", *(Began(tx, ()) for tx in range(11)))
    assert not is_blamed(N3_NO, INQUIRY, others)


def test_page_gets_no_lines_about_unasked_peers():
    run = play(BEGIN, N2_YES, N3_NO, INQUIRY)
    assert page(run, "doubt") == ["110 n2 is in doubt about T"]


def transact(at, node, *keys):
    return {"at": at, "node": node, "invoke": "Transact", "with": {"write": dict.fromkeys(keys, 1)}}


def run_commit(*workload, faults):
    scenario = {"protocol": "2pc", "nodes": 4, "link": "10ms", "duration": "300ms", "checks": []}
    return sb.run(scenario, workload=list(workload), faults=faults)


def test_lock_conflict_names_its_node_if_several_voted_no():
    workload = [transact("10ms", "n1", "n2/x", "n3/y"), transact("100ms", "n4", "n2/x", "n3/y")]
    run = run_commit(*workload, faults=[{"at": "25ms", "crash": "n1"}])
    assert "110 T2 aborts: n2, n3 vote no, because T1 holds the lock on n2/x at n2" in lines(run)


def test_summary_names_a_shared_lock_conflict_and_counts_transactions_that_cannot_begin():
    workload = [transact("10ms", "n1", "n2/x"), transact("100ms", "n1", "n2/z")]
    workload += [transact(f"{ms}ms", "n4", "n2/x") for ms in (110, 120, 130)]
    run = run_commit(*workload, faults=[{"at": "25ms", "crash": "n1"}])
    assert lines(run, "transaction", max_lines=3) == [
        "100–140 4 transactions: 0 commit, 3 abort (n2 votes no, because T1 holds the lock on n2/x)"
        ", 1 cannot begin"
    ]


def test_transaction_that_cannot_begin_is_named_by_its_call_if_the_others_have_own_ids():
    workload = [call(100, "n1", takes=None), call(300, "n1")]
    faults = [{"at": "200ms", "crash": "n1"}]
    assert outcomes(on("n1", Put, Began("T", ())), workload=workload, faults=faults) == [
        "300 Put(1, ok) does not begin: n1 is down"
    ]


def test_short_doubt_that_the_end_of_the_run_cuts_off_is_not_notable():
    late = [at(980, "n1", Began("T", ("n2",))), at(990, "n2", Voted("T", True))]
    assert doubts(*late) == []


def test_page_has_no_doubt_that_ends_in_the_step_that_begins_it():
    assert page(play(BEGIN, at(110, "n2", Voted("T", True), COMMIT)), "doubt") == []


def test_blocked_participant_is_not_among_the_prompt_ones():
    steps = [N2_YES, N3_YES, at(120, "n1", COMMIT), at(121, "n3", COMMIT), at(500, "n2", COMMIT)]
    run = play(BEGIN, *steps)
    assert lines(run)[1] == "121 n3 learns that T committed"
    assert [line[:3] for line in lines(run, max_lines=2)] == ["120", "500"]


@pytest.mark.parametrize(("until_us", "at_us"), [(139_999, 120_000), (140_000, 140_000)])
def test_commit_is_dated_at_its_fsync_only_if_the_timeline_gets_that_far(until_us, at_us):
    decision = at(120, "n1", COMMIT, Send("n2", Ping()), term=1)
    record = record_run(play(BEGIN, decision, protocol=Server, disk={"sync": "20ms"}))
    assert [fact.at_us for fact in read_facts(record, until_us=until_us)] == [at_us]


def test_timer_of_a_watched_script_is_no_reason():
    record = record_run(play(BEGIN, at(200, "n2", ABORT)))
    record.untraced.needs_began = False
    assert stored_timeline(record, None).entries[-1].text == "T aborts"


def test_no_votes_that_commits_ignore_are_counted_as_conflicts():
    steps = [step for tx in "ABCDE" for step in decided(tx, True)]
    votes = at(150, "n3", *(Voted(tx, False) for tx in "ABCDE"))
    assert lines(play(*steps, votes), max_lines=2)[0] == (
        "150 n3 votes no on A; 4 more such conflicts"
    )


def test_outcome_with_a_long_name_is_not_counted():
    assert outcomes(*decided("a" * 80, True)) == [f"200 {'a' * 80} commits"]


def test_transaction_that_cannot_begin_has_its_number_and_one_no_voter_no_place():
    workload = [transact("10ms", "n1", "n2/x"), transact("100ms", "n1", "n2/z")]
    run = run_commit(
        *workload, transact("110ms", "n4", "n2/x"), faults=[{"at": "25ms", "crash": "n1"}]
    )
    assert "100 T2 does not begin: n1 is down" in lines(run)
    assert "120 T3 aborts: n2 votes no, because T1 holds the lock on n2/x" in lines(run)


def test_explanation_names_the_holder_of_a_lock_as_the_timeline_does():
    workload = [transact("10ms", "n1", "n2/x"), transact("100ms", "n4", "n2/x")]
    run = run_commit(*workload, faults=[{"at": "25ms", "crash": "n1"}])
    events = LazyEvents(run.cluster.recorder)
    (cause,) = explain_refusals(run, events, [*range(len(events))])
    assert cause.text == "n2 votes no at 0.110s: T1 holds the lock on n2/x"


def test_explanation_names_the_holder_of_a_lock_among_refusals_of_other_kinds():
    workload = [transact("10ms", "n1", "n2/x"), transact("100ms", "n4", "n2/x")]
    run = run_commit(*workload, faults=[{"at": "25ms", "crash": "n1"}])
    trace = list(run.cluster.recorder.lines())
    refused_vote = event(
        300,
        "n3",
        "message",
        id=len(trace) - 1,
        src="n4",
        value={"term": 1, "last_log_term": 0},
        delta={"term": 2},
        effects=[{"send": "n4", "value": {"granted": False}}],
    )
    events = LazyEvents([*trace, encode_json(refused_vote)])
    assert [cause.text for cause in explain_refusals(run, events, [*range(len(events))])] == [
        "n2 votes no at 0.110s: T1 holds the lock on n2/x",
        "n3 refuses to vote for n4 at 0.300s: term 1 is over",
    ]


def test_any_wait_for_the_disk_is_notable_if_no_vote_shows_a_round_trip():
    commit = at(200, "n1", COMMIT, Send("n2", Ping()), term=1)
    assert outcomes(BEGIN, commit, protocol=Server, disk={"sync": "1us"}) == [
        "200.001 T commits: n1 has waited 1us for its disk"
    ]


def test_reason_of_the_aborts_does_not_follow_the_transactions_that_cannot_begin():
    run = play(
        on("n1", Put, Began("T", ())),
        at(50, "n3", *(Began(tx, ()) for tx in "ABC")),
        at(310, "n2", *(Decided(tx, False) for tx in "ABC")),
        workload=[call(100, "n1", takes=None), call(300, "n1")],
        faults=[{"at": "200ms", "crash": "n1"}],
    )
    assert lines(run, "transaction", max_lines=2) == [
        "300–310 4 transactions: 0 commit, 3 abort (n2 times out), 1 cannot begin"
    ]
