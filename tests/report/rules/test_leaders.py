"""The rules that say who leads, who only thinks so, and which elections failed."""

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import stored_timeline
from splitbrain.report.run_timeline.leaders import leader_facts
from splitbrain.report.run_timeline.record import record_run
from splitbrain.sim.check.elections import Leadership
from tests.report.generated_runs import assert_stored_like_live
from tests.report.rules.scripts import (
    Actor,
    BecameLeader,
    Learned,
    Ping,
    RequestVote,
    Send,
    Server,
    SteppedDown,
    Vote,
    at,
    lines,
    on,
    page,
    play,
)
from tests.report.rules.traces import event, record_of

pytestmark = pytest.mark.moderate


def test_leader_that_never_reports_a_step_down_is_not_called_a_rival_of_a_later_term():
    elections = [at(10, "n1", BecameLeader(1)), at(20, "n2", BecameLeader(2))]
    assert lines(play(*elections)) == ["10 n1 leads term 1", "20 n2 leads term 2"]
    assert lines(play(*elections, at(30, "n1", SteppedDown(1)))) == [
        "10 n1 leads term 1",
        "20 n2 leads term 2, but n1 still thinks it leads",
        "30 n1 steps down",
    ]


def test_second_leader_of_a_term_is_a_rival_even_if_step_downs_are_not_reported():
    run = play(at(10, "n1", BecameLeader(1)), at(20, "n2", BecameLeader(1)))
    assert lines(run)[1] == "20 n2 leads term 1, but n1 still thinks it leads"


def test_leaders_without_terms_are_rivals_only_if_step_downs_are_reported():
    elections = [at(10, "n1", BecameLeader()), at(20, "n2", BecameLeader())]
    assert lines(play(*elections))[1] == "20 n2 leads"
    assert lines(play(*elections, at(30, "n1", SteppedDown())))[1] == (
        "20 n2 leads, but n1 still thinks it leads"
    )


def test_later_term_does_not_prolong_a_tenure_that_a_crash_has_ended():
    faults = [{"at": "15ms", "for": "1ms", "crash": "n1"}, {"at": "18ms", "pause": "n1"}]
    run = play(at(10, "n1", BecameLeader(1)), at(20, "n2", BecameLeader(2)), faults=faults)
    assert lines(run, "fault") == ["15 n1 (leader) crashes", "18 n1 pauses"]


def test_handover_at_one_instant_has_no_rival():
    steps = [at(20, "n1", SteppedDown(1)), at(20, "n2", BecameLeader(2))]
    assert lines(play(at(10, "n1", BecameLeader(1)), *steps))[1:] == [
        "20 n1 steps down",
        "20 n2 leads term 2",
    ]


def test_leader_that_wins_again_at_once_does_not_step_down():
    run = play(at(10, "n1", BecameLeader(1)), at(20, "n1", SteppedDown(1), BecameLeader(2)))
    assert lines(run) == ["10 n1 leads term 1", "20 n1 leads term 2"]


def test_tenure_of_no_length_still_has_its_step_down():
    run = play(at(10, "n1", BecameLeader(1), SteppedDown(1)))
    assert lines(run) == ["10 n1 leads term 1", "10 n1 steps down"]


@pytest.mark.parametrize(
    ("led_term", "step_down", "reason"),
    [
        (1, at(20, "n1", src="n2", role="follower", term=2), " on seeing term 2 from n2"),
        (1, at(20, "n1", src="n2", role="follower"), ""),
        (1, at(20, "n1", role="follower", term=2), ""),
        (0, at(20, "n1", src="n2", role="follower", term=2), ""),
    ],
    ids=["higher term", "same term", "timer", "leader without a term"],
)
def test_step_down_names_the_message_that_brought_a_higher_term(led_term, step_down, reason):
    run = play(at(10, "n1", role="leader", term=led_term), step_down, protocol=Server)
    assert lines(run)[1] == f"20 n1 steps down{reason}"


@pytest.mark.parametrize(
    ("undone_us", "expected"),
    [
        (9, "but n1 still thinks it leads"),
        (10, "and n1 has stepped down only in memory"),
        (50, "and n1 has stepped down only in memory"),
        (51, "but n1 still thinks it leads"),
    ],
)
def test_rival_whose_step_down_a_crash_undoes_does_not_think_that_it_leads(undone_us, expected):
    tenures = [Leadership(1, "n1", 10, 100), Leadership(2, "n2", 50, 100)]
    _, second = leader_facts(tenures, undone_step_downs={"n1": [undone_us]})
    assert second.text == f"n2 leads term 2, {expected}"


@pytest.mark.parametrize(
    ("first", "step_down", "second"),
    [
        (
            at(10, "n1", role="leader"),
            at(100, "n1", Send("n3", Ping()), role="follower", term=2),
            at(105, "n2", role="leader"),
        ),
        (
            at(10, "n1", BecameLeader()),
            at(100, "n1", SteppedDown(), term=2),
            at(105, "n2", BecameLeader()),
        ),
    ],
    ids=["role", "observation"],
)
def test_step_down_that_is_lost_before_its_fsync_was_only_in_memory(first, step_down, second):
    faults = [{"at": "110ms", "crash": "n1"}]
    run = play(first, step_down, second, protocol=Server, disk={"sync": "20ms"}, faults=faults)
    assert lines(run, "leader") == [
        "10 n1 leads",
        "105 n2 leads, and n1 has stepped down only in memory",
    ]


def test_elections_on_one_line_lose_first_their_step_downs_and_then_their_names():
    def line_of(terms):
        steps = [at(10 * term, "n1", BecameLeader(term)) for term in terms]
        steps += [at(10 * term + 5, "n1", SteppedDown(term)) for term in terms]
        (line,) = lines(play(*steps), max_lines=1)
        return line

    assert line_of([1]) == "10–15 n1 leads term 1; n1 steps down"
    assert line_of([1, 2, 3]) == "10–35 n1 leads term 1; n1 leads term 2; n1 leads term 3"
    assert line_of([1, 2, 3, 4, 5]) == "10–55 5 elections; after the last, n1 leads term 5"


def test_step_downs_on_one_line_name_their_nodes():
    steps = [at(10, node, BecameLeader(1)) for node in ("n1", "n2")]
    steps += [at(30, "n1", SteppedDown(1)), at(40, "n2", SteppedDown(1))]
    run = play(*steps, faults=[{"at": "20ms", "crash": "n3"}])
    assert lines(run, max_lines=3)[-1] == "30–40 n1, n2 step down"


STANDS = at(10, "n1", role="candidate", term=1)


@pytest.mark.parametrize(
    ("steps", "is_lost"),
    [
        ([STANDS], True),
        ([STANDS, at(20, "n1", role="precandidate")], True),
        ([STANDS, at(20, "n2", role="leader", term=1)], False),
        ([STANDS, at(20, "n2", BecameLeader(1))], False),
        ([STANDS, at(20, "n2", role="leader", term=2)], True),
        ([STANDS, at(20, "n2", term=1), at(30, "n2", role="learner")], True),
        ([at(10, "n1", role="candidate")], False),
        ([STANDS, at(20, "n1", role="primary")], False),
    ],
    ids=[
        "open",
        "pre-vote",
        "won",
        "reported",
        "later term",
        "role of a non-candidate",
        "no term",
        "primary",
    ],
)
def test_election_has_no_winner_if_nobody_leads_its_term(steps, is_lost):
    expected = ["10 n1 starts 1 election without a winner (term 1)"] if is_lost else []
    assert lines(play(*steps, protocol=Server), "election") == expected


def test_page_calls_an_election_lost_only_once_it_is_over():
    steps = [at(20, "n1", role="follower"), at(30, "n2", role="candidate", term=2)]
    run = play(STANDS, *steps, at(40, "n2", role="leader"), protocol=Server)
    assert page(run, "election") == [
        "10 n1 stands for election in term 1",
        "20 n1 starts 1 election without a winner (term 1)",
        "30 n2 stands for election in term 2",
    ]


def test_groups_have_their_own_leaders_and_elections():
    groups = {"protocol": {"a": Server, "b": Server, "c": Actor}, "nodes": {"a": 1, "b": 1, "c": 1}}
    assert lines(play(STANDS, at(20, "n2", role="leader", term=1), **groups)) == [
        "10 n1 starts 1 election without a winner (term 1)",
        "20 n2 leads term 1",
    ]


def refused_candidacy(*more):
    request = RequestVote(term=1)
    return play(
        at(5, "n2", term=1, voted_for="n2"),
        at(5, "n3", term=2),
        at(10, "n1", Send("n2", request), Send("n3", request), role="candidate", term=1),
        on("n2", request, Send("n1", Vote(False))),
        *more,
        protocol=Server,
    )


def test_refused_votes_are_listed_only_for_an_election_without_a_winner():
    refusal = "11 n2 refuses to vote for n1: already voted for itself"
    assert refusal in lines(refused_candidacy())
    other_failure = at(30, "n3", role="candidate", term=3)
    assert refusal not in lines(refused_candidacy(at(20, "n1", role="leader"), other_failure))


def test_refused_votes_are_counted_by_rule_if_they_do_not_fit():
    run = refused_candidacy(on("n3", RequestVote(term=1), Send("n1", Vote(False))))
    assert lines(run)[1] == "11 2 refused votes (already voted: 1, stale term: 1)"


def test_refused_pre_vote_is_no_refused_vote():
    pre_vote = RequestVote(term=1, last_log_index=7)
    run = refused_candidacy(
        at(6, "n1", Send("n2", pre_vote)), on("n2", pre_vote, Send("n1", Vote(False)))
    )
    assert lines(run)[1:] == ["11 n2 refuses to vote for n1: already voted for itself"]


@pytest.mark.parametrize(
    ("gives_up_ms", "expected"),
    [(11.5, ["12 1 granted vote arrives too late, 2ms after the election began"]), (13, [])],
)
def test_granted_vote_is_listed_if_the_candidate_has_given_up(gives_up_ms, expected):
    request = RequestVote(term=1)
    run = play(
        at(10, "n1", Send("n2", request), role="candidate", term=1),
        on("n2", request, Send("n1", Vote(True))),
        at(gives_up_ms, "n1", role="follower"),
        protocol=Server,
    )
    assert lines(run)[1:] == expected


def test_other_events_with_the_fields_of_a_vote_request_are_no_refusals():
    odd = [RequestVote(term=(1, "n1")), Ping(RequestVote(term=1))]
    run = play(STANDS, at(20, "n1", *(Send("n2", message) for message in odd)), protocol=Server)
    assert lines(run) == ["10 n1 starts 1 election without a winner (term 1)"]


def test_elections_without_a_winner_are_counted_together_whether_or_not_they_are_over():
    run = play(STANDS, at(20, "n1", term=2), protocol=Server)
    assert lines(run) == ["10–20 n1 starts 2 elections without a winner (terms 1–2)"]
    assert page(run)[-1] == (
        "20 n1 starts 1 election without a winner (term 1); n1 stands for election in term 2"
    )


def test_node_is_the_leader_in_each_of_its_tenures():
    steps = [
        at(10, "n1", BecameLeader(1)),
        at(20, "n1", SteppedDown(1)),
        at(30, "n1", BecameLeader(2)),
    ]
    run = play(*steps, faults=[{"at": "40ms", "crash": "n1"}])
    assert lines(run, "fault") == ["40 n1 (leader) crashes"]


def test_refused_votes_are_left_out_for_lack_of_room():
    assert lines(refused_candidacy(at(50, "n3", Learned("a"))), max_lines=2) == [
        "10 n1 starts 1 election without a winner (term 1)",
        "50 the rumor “a” starts at n3",
    ]


def stored_texts(*events, protocol="user:Node"):
    """Return the timeline of a trace that is stored without its result."""
    record = record_of(*events, scenario={"protocol": protocol})
    return [entry.text for entry in stored_timeline(record, None).entries]


N1_LEADS = event(10, "n1", delta={"role": "leader", "term": 1})


def test_roles_in_a_trace_show_rivals_and_tell_a_step_down_from_a_crash():
    second = event(20, "n2", delta={"role": "leader", "term": 2})
    ends = [event(30, "n1", delta={"role": "follower"}), event(40, "n2", "crash")]
    assert stored_texts(N1_LEADS, second, *ends, event(50, "n3", delta={"role": "leader"})) == [
        "n1 leads term 1",
        "n2 leads term 2, but n1 still thinks it leads",
        "n1 steps down",
        "n2 (leader) crashes",
        "n3 leads",
    ]


@pytest.mark.parametrize(
    ("kind", "reason"),
    [("timer", ", having heard from no majority (CheckQuorum)"), ("operation", "")],
)
def test_step_down_on_the_quorum_timer_is_check_quorum(kind, reason):
    step = event(20, "n1", kind, operation=0, value={"$": "QuorumDue"}, delta={"role": "follower"})
    assert f"n1 steps down{reason}" in stored_texts(N1_LEADS, step)


@pytest.mark.parametrize(
    ("protocol", "expected"),
    [
        ("raft", "n2 leads term 2, but n1 still thinks it leads"),
        ("bully", "n2 leads, but n1 still thinks it leads"),
    ],
)
def test_bundled_protocol_reports_its_step_downs_but_its_terms_may_be_local(protocol, expected):
    elections = [
        event(term, f"n{term}", effects=[{"observe": {"$": "BecameLeader", "term": term}}])
        for term in (1, 2)
    ]
    assert stored_texts(*elections, protocol=protocol)[1] == expected


def test_vote_request_is_a_message_that_is_an_object():
    stands = event(10, "n1", delta={"role": "candidate", "term": 1})
    fields = {"term": 1, "last_log_term": 0}
    others = [event(20, "n2", value=fields), event(30, "n2", "message", src="n1", value=[fields])]
    assert stored_texts(stands, *others) == ["n1 starts 1 election without a winner (term 1)"]


def test_role_shows_the_winner_of_a_term_if_the_observation_has_none():
    run = play(STANDS, at(20, "n2", BecameLeader(), role="leader", term=1), protocol=Server)
    assert lines(run, "election") == []


def test_change_of_another_field_does_not_end_a_candidacy():
    run = play(STANDS, at(20, "n1", commit_index=1), protocol=Server)
    assert page(run) == ["10 n1 stands for election in term 1"]


@pytest.mark.parametrize(
    "lost", [{"term": 2}, {"role": "leader", "term": 2}], ids=["no role", "promotion"]
)
def test_lost_step_is_a_step_down_only_if_it_gives_up_the_lead(lost):
    step = at(100, "n1", Send("n3", Ping()), **lost)
    run = play(
        step, protocol=Server, disk={"sync": "20ms"}, faults=[{"at": "110ms", "crash": "n1"}]
    )
    assert record_run(run).states.undone_step_downs == []


def test_step_down_at_the_instant_of_the_election_names_its_reason():
    steps = [at(10, "n1", role="leader", term=1), at(10, "n1", src="n2", role="follower", term=2)]
    assert lines(play(*steps, protocol=Server))[1] == "10 n1 steps down on seeing term 2 from n2"


def test_leader_that_reports_two_terms_in_one_step_does_not_step_down():
    run = play(at(10, "n1", BecameLeader(1), BecameLeader(2)))
    assert lines(run) == ["10 n1 leads term 1", "10 n1 leads term 2"]


def wins(term):
    return [{"observe": {"$": "BecameLeader", "term": term}}]


def test_role_that_is_never_leader_does_not_show_that_step_downs_are_reported():
    first = event(10, "n1", delta={"role": "primary"}, effects=wins(1))
    second = event(20, "n2", delta={"role": "primary"}, effects=wins(2))
    assert stored_texts(first, second) == ["n1 leads term 1", "n2 leads term 2"]


def test_roles_in_a_trace_supply_the_step_down_that_the_observations_lack():
    election = N1_LEADS | {"effects": wins(1)}
    step_down = event(20, "n1", delta={"role": "follower"})
    assert stored_texts(election, step_down) == ["n1 leads term 1", "n1 steps down"]


@sb.process(clock=True)
class WithEpochs(Actor):
    role: str = sb.volatile("follower")
    epoch: int = sb.durable(0)

    @property
    def term(self):
        return self.epoch


def test_leader_has_its_term_although_the_trace_lacks_that_property():
    run = play(at(10, "n1", role="leader", epoch=7), protocol=WithEpochs)
    assert lines(run) == ["10 n1 leads term 7"]
    assert_stored_like_live(run)
