"""The rules that explain why a node still waits for a decision, a vote, an answer or a rumor."""

from types import SimpleNamespace

import pytest

import splitbrain as sb
from splitbrain.report.diagnosis.silence import Past, Sent, mentions
from splitbrain.report.diagnosis.waits import Wait, explain_wait
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.consensus.leadership import ONE_LEADER
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check.commit import AC1, AC5
from splitbrain.sim.check.gossip import DELIVERY
from splitbrain.sim.check.liveness import PROGRESS
from tests.report.rules.scripts import (
    Actor,
    Began,
    Counted,
    Decided,
    Learned,
    Ping,
    Pong,
    RequestVote,
    Send,
    Server,
    Vote,
    Voted,
    at,
    causes,
    fault,
    notes,
    on,
    play,
)
from tests.report.rules.traces import event, trace_of

pytestmark = pytest.mark.moderate

BEGIN = at(100, "n1", Began("T", ("n2", "n3")))
N2_YES = at(110, "n2", Voted("T", True))
N3_YES = at(110, "n3", Voted("T", True))
DECISION = at(200, "n1", Decided("T", True))
WAITS = "n2 voted yes and has no outcome from the coordinator n1, which"


def send(ms, src, dst, message=None):
    return at(ms, src, Send(dst, message or Ping()))


def undecided(*steps, node="n2", **scenario):
    """Explain why a node has not decided T at 500 ms."""
    other = at(50, "n3", Began("other", ("n2",)))
    run = play(other, at(60, "n2", Voted("other", True)), BEGIN, *steps, **scenario)
    return notes(causes(run, AC5, 500, node, keys=("T",)))


@pytest.mark.parametrize(
    ("faults", "state"),
    [
        ([fault("crash", "n1", 300)], "down since 0.300s"),
        ([fault("pause", "n1", 300)], "paused since 0.300s"),
        ([fault("crash", "n1", 500)], "down since 0.500s"),
        ([fault("crash", "n1", 501)], None),
        ([fault("crash", "n1", 300, 400)], None),
        ([fault("pause", "n1", 300, 400)], None),
        ([fault("pause", "n1", 250), fault("crash", "n1", 300, 400)], None),
        ([fault("crash", "n3", 300)], None),
    ],
)
def test_peer_is_the_cause_while_it_is_down_or_paused(faults, state):
    expected = [f"Cause: {WAITS} has been {state}"] if state else []
    assert undecided(N2_YES, faults=faults) == expected


@pytest.mark.parametrize(
    ("steps", "faults", "count"),
    [
        ([DECISION, send(199, "n1", "n2")], [], 1),
        ([DECISION, send(200, "n1", "n2")], [], 0),
        (
            [DECISION, send(200, "n1", "n2"), send(250, "n1", "n2")],
            [fault("crash", "n2", 240, 260)],
            0,
        ),
        ([DECISION, send(200, "n1", "n2")], [fault("link", "n1", 150, loss="100%")], 1),
        ([send(200, "n1", "n2")], [], 1),
        ([send(150, "n1", "n2"), send(200, "n1", "n2")], [fault("hold", "n1", 190)], 0),
        ([send(200, "n2", "n1")], [fault("hold", "n1", 190)], 1),
    ],
    ids=[
        "before",
        "arrived",
        "one arrived",
        "dropped",
        "undecided",
        "in transit",
        "own in transit",
    ],
)
def test_crashed_peer_is_no_cause_if_a_message_of_it_may_be_the_answer(steps, faults, count):
    assert len(undecided(N2_YES, *steps, faults=[*faults, fault("crash", "n1", 300)])) == count


@pytest.mark.parametrize(("decided_ms", "count"), [(500, 0), (501, 1)])
def test_participant_waits_only_until_it_decides(decided_ms, count):
    steps = [N2_YES, at(decided_ms, "n2", Decided("T", False))]
    assert len(undecided(*steps, faults=[fault("crash", "n1", 300)])) == count


N1_DOWN = fault("crash", "n1", 300)
ASKS_N3 = send(350, "n2", "n3")


@pytest.mark.parametrize(
    ("steps", "faults", "awaited"),
    [
        ([N3_YES, ASKS_N3], [N1_DOWN], "n3 (in doubt too) or the coordinator n1"),
        ([ASKS_N3], [N1_DOWN], None),
        ([N3_YES, ASKS_N3], [N1_DOWN, fault("pause", "n3", 400)], None),
        ([N3_YES, ASKS_N3, send(350, "n2", "n1")], [], None),
        ([send(109, "n2", "n3")], [N1_DOWN], "the coordinator n1"),
    ],
    ids=["in doubt", "may know", "paused", "coordinator up", "before the vote"],
)
def test_participant_that_has_asked_a_peer_is_blocked_only_if_that_is_in_doubt(
    steps, faults, awaited
):
    expected = (
        f"Cause: n2 voted yes and has no outcome from {awaited}, which has been down since 0.300s"
    )
    assert undecided(N2_YES, *steps, faults=faults) == ([expected] if awaited else [])


UNANSWERED = "it has sent n2 nothing since {}, although {} from n2 arrived at {}"
LAST = "their last message,"


@pytest.mark.parametrize(
    ("steps", "faults", "is_cause", "reason"),
    [
        (
            [send(99, "n1", "n2"), send(250, "n2", "n1"), send(300, "n2", "n1", Pong())],
            [],
            True,
            UNANSWERED.format("0.100s", "Pong", "0.301s"),
        ),
        (
            [send(150, "n1", "n2"), send(300, "n2", "n1")],
            [],
            True,
            UNANSWERED.format("0.150s", "Ping", "0.301s"),
        ),
        (
            [DECISION, send(250, "n1", "n2"), send(300, "n2", "n1")],
            [],
            False,
            UNANSWERED.format("0.250s", "Ping", "0.301s"),
        ),
        (
            [send(300, "n2", "n1"), on("n1", Ping(), Send("n2", Pong()))],
            [],
            False,
            f"{LAST} Pong from n1, arrived at 0.302s",
        ),
        (
            [DECISION, send(250, "n1", "n2"), send(300, "n1", "n2", Pong())],
            [],
            False,
            "its first message to n2 after its decision, Ping from n1, arrived at 0.251s",
        ),
        (
            [DECISION, send(250, "n1", "n2"), send(300, "n2", "n1", Pong())],
            [fault("link", "n1", 280, loss="100%")],
            False,
            f"{LAST} Pong from n2, was dropped at 0.300s (loss)",
        ),
        (
            [send(150, "n1", "n2")],
            [fault("crash", "n2", 200, 300)],
            True,
            "n2 restarted at 0.300s, and neither has sent the other anything since",
        ),
        (
            [send(350, "n1", "n2")],
            [fault("crash", "n2", 200, 300)],
            False,
            f"{LAST} Ping from n1, arrived at 0.351s",
        ),
    ],
)
def test_running_peer_is_the_cause_only_if_it_has_fallen_silent(steps, faults, is_cause, reason):
    start = "Cause: " if is_cause else ""
    assert undecided(N2_YES, *steps, faults=faults) == [f"{start}{WAITS} is up; {reason}"]


@pytest.mark.parametrize(("down_ms", "arrival"), [((190, 250), "0.301s"), ((250, 350), "0.201s")])
def test_duplicated_message_has_arrived_if_either_copy_has(down_ms, arrival):
    duplicate = fault("message", {"from": "n1", "to": "n2"}, 0, does="duplicate", by="100ms")
    faults = [duplicate, fault("crash", "n2", *down_ms)]
    run = play(at(100, "n1", Learned("news")), send(200, "n1", "n2", Ping("news")), faults=faults)
    (note,) = notes(causes(run, DELIVERY, 500, "n2", values=("news",)))
    assert note.endswith(f"arrived at {arrival}")


@pytest.mark.parametrize(
    ("sync_ms", "faults", "fate"),
    [
        (301, [], "has waited for the disk since 0.200s"),
        (300, [], "was sent at 0.200s and not yet handled"),
        (900, [fault("crash", "n1", 150, 160)], "has waited for the disk since 0.200s"),
        (900, [fault("crash", "n1", 250, 260)], "was sent at 0.200s and not yet handled"),
    ],
)
def test_message_waits_for_the_disk_until_the_fsync_ends_or_a_crash(sync_ms, faults, fate):
    step = at(200, "n1", Send("n2", Ping()), term=1)
    found = undecided(N2_YES, step, protocol=Server, disk={"sync": f"{sync_ms}ms"}, faults=faults)
    assert found == [f"{WAITS} is up; {LAST} Ping from n1, {fate}"]


@pytest.mark.parametrize(
    ("participants", "counted", "count"),
    [
        (("n2", "n3"), ["n3"], 1),
        (("n2", "n3"), [], 0),
        (("n2", "n3"), ["n2", "n3"], 0),
        (("n1", "n2", "n3"), ["n3"], 0),
    ],
    ids=["missing", "reports no counting", "all counted", "its own vote"],
)
def test_coordinator_waits_for_the_first_vote_that_it_has_not_counted(participants, counted, count):
    run = play(
        at(100, "n1", Began("T", participants), *(Counted("T", node) for node in counted)),
        faults=[fault("crash", "n2", 50), fault("pause", "n1", 400)],
    )
    expected = (
        "Cause: the coordinator n1 has counted no yes from n2, which has been down since 0.050s"
    )
    assert notes(causes(run, AC5, 500, "n1", keys=("T",))) == [expected] * count


def unanswered(*steps, ms=500, client=None, pinned=True, **scenario):
    """Explain the request that a client sends to n1 at 100 ms."""
    traffic = {"calls": [{"at": "100ms", "client": "c1", "put": ["k", "v"]}], "pinned": pinned}
    traffic["client"] = client or {"timeout": "5s"}
    run = play(*steps, traffic=traffic, **({"nodes": 2} | scenario))
    return notes(causes(run, PROGRESS, ms, "c1", operations=(SimpleNamespace(id=0),)))


IGNORED = "c1 waits for n1, which is up; it has sent c1 nothing since 0.100s, although Request"
IGNORED += " from c1 arrived at 0.101s"


@pytest.mark.parametrize(
    ("steps", "start"),
    [
        ([], "Cause: "),
        ([send(100, "n1", "n2")], "Cause: "),
        ([send(200, "n1", "n1")], "Cause: "),
        ([on("n1", sb.Request, Send("n2", Ping())), send(200, "n1", "n1")], ""),
    ],
    ids=["silent", "wrote before", "writes to itself", "relays"],
)
def test_silent_server_is_the_cause_unless_it_may_have_relayed_the_request(steps, start):
    assert unanswered(*steps) == [start + IGNORED]


def test_server_that_is_down_is_the_cause_although_it_has_relayed_the_request():
    relays = on("n1", sb.Request, Send("n2", Ping()))
    assert unanswered(relays, faults=[N1_DOWN]) == [
        "Cause: c1 waits for n1, which has been down since 0.300s"
    ]


def test_client_waits_for_no_server_if_it_has_tried_several_or_is_paused():
    assert unanswered(client={"timeout": "100ms", "deadline": "5s"}, pinned=False) == []
    assert unanswered(faults=[fault("pause", "c1", 300)]) == []


@pytest.mark.parametrize(("ms", "count"), [(399, 1), (400, 0)])
def test_client_waits_only_until_it_gives_up(ms, count):
    assert len(unanswered(ms=ms, client={"timeout": "300ms", "deadline": "300ms"})) == count


def uninformed(*steps, rumor="news"):
    return notes(causes(play(*steps), DELIVERY, 500, "n3", values=(rumor,)))


NEVER_TOLD = "Cause: no node has sent n3 any message after learning the rumor"


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([], [NEVER_TOLD]),
        ([send(99, "n1", "n3"), send(200, "n2", "n3"), send(200, "n3", "n1")], [NEVER_TOLD]),
        ([send(200, "n3", "n3", Ping("news"))], [NEVER_TOLD]),
        ([send(100, "n1", "n3"), send(200, "n2", "n3")], []),
        (
            [send(200, "n1", "n3", Ping("news")), send(300, "n1", "n3", Pong("news"))],
            ["the last message to n3 that names the rumor, Pong from n1, arrived at 0.301s"],
        ),
    ],
)
def test_missing_rumor_has_a_cause_if_no_node_that_knew_it_wrote(steps, expected):
    assert uninformed(at(100, "n1", Learned("news")), *steps) == expected


def test_number_is_not_searched_for_and_an_unknown_rumor_has_no_cause():
    assert uninformed(at(100, "n1", Learned(7)), send(200, "n2", "n3", Ping(7)), rumor=7) == [
        NEVER_TOLD
    ]
    assert uninformed() == []


@pytest.mark.parametrize(
    ("value", "wanted", "expected"),
    [
        ({"a": [{"b": 1}]}, "b", True),
        ({"a": [0, 1]}, 1, True),
        (True, 1, False),
        ("ab", "a", False),
    ],
)
def test_message_mentions_a_key_or_a_value_of_the_same_type_at_any_depth(value, wanted, expected):
    assert mentions(value, wanted) is expected


@pytest.mark.parametrize(
    ("value", "name"),
    [
        ({"$": "TcpControl", "kind": "ack"}, "TCP ack"),
        ({"$": "Ping", "kind": 1}, "Ping"),
        (7, "a message"),
    ],
)
def test_message_is_named_by_its_class_or_its_kind_of_segment(value, name):
    assert Sent({"node": "n1"}, "n2", value, fate=None).name == name


def stands(ms, node, *voters):
    requests = [Send(voter, RequestVote(term=1)) for voter in voters]
    return at(ms, node, *requests, role="candidate", term=1)


def leaderless(*steps, down=("n2", "n3"), faults=(), nodes=3):
    crashes = [fault("crash", node, 50) for node in down]
    run = play(*steps, protocol=Server, nodes=nodes, faults=[*crashes, *faults])
    return notes(causes(run, ONE_LEADER, 500))


N1_STANDS = stands(100, "n1", "n2", "n3")
ASKED = "Cause: n1 asked for the vote of {}, which has been down since 0.050s"


@pytest.mark.parametrize(("nodes", "down", "named"), [(3, 1, 0), (3, 2, 2), (5, 2, 0), (5, 4, 3)])
def test_up_to_three_missing_votes_are_named_if_they_leave_no_majority(nodes, down, named):
    voters = [f"n{number}" for number in range(2, nodes + 1)]
    found = leaderless(stands(100, "n1", *voters), down=voters[:down], nodes=nodes)
    assert found == [ASKED.format(voter) for voter in voters[:named]]


def test_refused_and_dropped_requests_are_missing_votes_too():
    refusal = [at(5, "n2", term=2), on("n2", RequestVote(term=1), Send("n1", Vote(False)))]
    loss = fault("link", "n3", 0, loss="100%")
    assert leaderless(N1_STANDS, *refusal, down=(), faults=[loss]) == [
        "Cause: n2 refuses to vote for n1 at 0.101s: term 1 is over",
        "Cause: n1 asked for the vote of n3, but its request, RequestVote from n1,"
        " was dropped at 0.100s (loss)",
    ]


@pytest.mark.parametrize(
    ("steps", "faults", "count"),
    [
        ([N1_STANDS, send(200, "n1", "n2")], [], 2),
        ([], [], 0),
        ([stands(100, "n1", "n2")], [], 0),
        ([N1_STANDS], [fault("pause", "n1", 200)], 0),
        ([N1_STANDS], [fault("hold", "n2", 0)], 0),
        ([N1_STANDS, at(600, "n1", role="leader")], [], 0),
        ([N1_STANDS, stands(550, "n1", "n2"), at(600, "n1", role="leader")], [], 2),
        ([N1_STANDS, at(550, "n1", Learned("last_log_term")), at(600, "n1", role="leader")], [], 0),
        ([at(10, "n2", role="leader"), N1_STANDS], [], 2),
        (
            [at(100, "n1", Send("n2", RequestVote(1)), Send("n3", RequestVote(1)), role="leader")],
            [],
            0,
        ),
    ],
    ids=[
        "other messages",
        "no candidate",
        "asks only some",
        "candidate paused",
        "in transit",
        "wins later",
        "wins the next election",
        "no election between",
        "old leader crashed",
        "leads at once",
    ],
)
def test_missing_votes_are_the_cause_only_if_the_last_election_stays_lost(steps, faults, count):
    assert len(leaderless(*steps, faults=faults)) == count


def test_missing_votes_are_no_cause_while_a_node_leads_or_if_no_roles_are_known():
    loss = [fault("link", "n1", 0, loss="100%")]
    leads = [at(10, "n2", role="leader"), at(20, "n2", term=1), at(600, "n2", role="follower")]
    assert len(leaderless(N1_STANDS, down=(), faults=loss)) == 2
    assert leaderless(N1_STANDS, *leads, down=(), faults=loss) == []
    without_roles = at(100, "n1", Send("n2", RequestVote(1)), Send("n3", RequestVote(1)))
    assert leaderless(without_roles, down=(), faults=loss) == []


def test_server_that_never_got_the_request_has_not_relayed_it():
    steps = [send(200, "n1", "n2")]
    assert unanswered(*steps, faults=[fault("link", "c1", 0, loss="100%")]) == [
        f"c1 waits for n1, which is up; {LAST} Request from c1, was dropped at 0.100s (loss)"
    ]


def test_server_may_have_relayed_the_first_of_several_requests():
    client = {"timeout": "200ms", "deadline": "5s"}
    (note,) = unanswered(send(150, "n1", "n2"), client=client)
    assert note.startswith("c1 waits for n1, which is up; it has sent c1 nothing")


def test_proved_cause_is_preferred_to_a_missing_majority_that_may_not_matter():
    assert unanswered(nodes=3, faults=[fault("crash", ["n1", "n2"], 50)]) == [
        "Cause: c1 waits for n1, which has been down since 0.050s"
    ]


def test_message_that_names_the_uninformed_node_is_not_one_to_it():
    assert uninformed(at(100, "n1", Learned("news")), send(200, "n1", "n2", Ping("n3"))) == [
        NEVER_TOLD
    ]


def test_other_rule_and_untraced_run_have_no_cause():
    assert not causes(play(BEGIN, N2_YES, faults=[N1_DOWN]), AC1, 500, "n2", keys=("T",))
    learned = play(at(100, "n1", Learned("news")), trace=False)
    assert not causes(learned, DELIVERY, 500, "n3", values=("news",))


def test_node_that_leads_from_the_last_event_on_is_a_leader():
    steps = [at(10, "n2", role="leader"), N1_STANDS, at(500, "n2", role="follower")]
    assert len(leaderless(*steps, down=(), faults=[fault("link", "n1", 0, loss="100%")])) == 2


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ({"$": "Tcp"}, "it has sent n2 nothing since"),
        ({"$": "TcpControl", "kind": "ack"}, f"{LAST} TCP ack from n2"),
    ],
)
def test_segment_without_data_asks_nothing_of_the_peer(value, reason):
    trace = trace_of(
        event(10, "n2", effects=[{"send": "n1", "value": value}]),
        event(11, "n1", "message", cause=0, index=0, src="n2", value=value),
    )
    wait = Wait("n2", "n1", "n2 waits for n1", since_us=0, answerable_us=None, occasion="")
    cause = explain_wait(Past(LazyEvents(trace), 500_000, {}), wait)
    assert cause.text.startswith(f"n2 waits for n1, which is up; {reason}")


def test_server_whose_answer_is_on_its_way_has_not_fallen_silent():
    answer = on("n1", sb.Request, Send("c1", Ping()), Send("n2", Ping()))
    (note,) = unanswered(answer, faults=[fault("hold", {"from": "n1", "to": "c1"}, 0, both=False)])
    assert note.endswith("Ping from n1, was sent at 0.101s and not yet handled")


def test_server_cannot_have_relayed_a_request_that_was_dropped():
    client = {"timeout": "200ms", "deadline": "5s"}
    loss = fault("link", "c1", 0, 150, loss="100%")
    (note,) = unanswered(send(200, "n1", "n2"), client=client, faults=[loss])
    assert note.startswith("Cause: c1 waits for n1, which is up; it has sent c1 nothing")


def test_restart_of_a_client_is_the_cause_if_its_request_never_arrived():
    def restart_client(cluster):  # no fault can crash a client
        cluster.engine.call_at(200_000, cluster.crash, "c1")
        cluster.engine.call_at(300_000, cluster.recover, "c1")

    traffic = {"calls": [{"at": "100ms", "client": "c1", "put": ["k", "v"]}]}
    loss = fault("link", "c1", 0, loss="100%")
    scenario = play(traffic=traffic, faults=[loss], nodes=1).scenario
    run = run_scenario(scenario, seed=0, prepare=restart_client)
    assert notes(causes(run, PROGRESS, 500, "c1", operations=(SimpleNamespace(id=0),))) == [
        "Cause: c1 waits for n1, which is up;"
        " c1 restarted at 0.300s, and neither has sent the other anything since"
    ]


def test_election_is_not_lost_if_the_candidate_led_at_once_and_has_stepped_down_since():
    wins = at(100, "n1", Send("n2", RequestVote(1)), Send("n3", RequestVote(1)), role="leader")
    assert leaderless(wins, at(200, "n1", role="follower")) == []


@sb.message
class About:
    tx: str
    also: str = ""


@sb.process
class Listener(Actor):
    @sb.on(About)
    def ignore_about(self, ctx, src, message):
        pass


@pytest.mark.parametrize(
    ("message", "is_ignored"),
    [(About("other"), True), (About("other", also="T"), False), (About("unknown"), False)],
)
def test_message_of_another_transaction_does_not_explain_a_wait(message, is_ignored):
    steps = [N2_YES, send(300, "n2", "n1", About("T")), send(500, "n1", "n2", message)]
    silence = UNANSWERED.format("0.100s", "About", "0.301s")
    if is_ignored:
        expected = f"Cause: {WAITS} is up; apart from other transactions, {silence}"
    else:
        expected = f"{WAITS} is up; {LAST} About from n1, was sent at 0.500s and not yet handled"
    assert undecided(*steps, protocol=Listener) == [expected]


def test_rumor_in_transit_is_not_blamed_if_the_node_has_handled_it_before():
    steps = [send(200, "n1", "n3", Ping("news")), send(500, "n1", "n3", Pong("news"))]
    assert uninformed(at(100, "n1", Learned("news")), *steps) == [
        "the last message that names the rumor and that n3 has handled, Ping from n1,"
        " arrived at 0.201s"
    ]
