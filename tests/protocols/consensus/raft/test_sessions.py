"""Exactly once: client sessions, dissertation §6.3."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from splitbrain.protocols.api import MS, SECOND, Map
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.sessions import (
    EXPIRED,
    FRESH,
    STALE,
    Session,
    Verdict,
    cache_response,
    classify_request,
    expire_sessions,
)
from splitbrain.protocols.consensus.raft.state import HeartbeatDue
from splitbrain.protocols.machines.kv import Append
from splitbrain.protocols.seeded_bugs.raft.clients import LogTimeFromClock
from splitbrain.protocols.step import Send
from tests.protocols.consensus.raft.single_server import (
    accept,
    append,
    crashed,
    elected,
    fire,
    hear,
    sent,
    server,
)


def outcome_of(leader: RaftServer, request: Request) -> Any:
    """Deliver a request to a leader that answers at once, and return the outcome."""
    (response,) = sent(hear(leader, request.client, request))
    return response.outcome


def test_a_repeated_request_has_one_effect_and_one_answer() -> None:
    """§6.3: a number that was executed is answered and not executed again."""
    leader = elected(server(n=1))
    first = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    second = Request("c1", session=1, sequence=2, command=Append("x", "a"), acked=1)
    assert outcome_of(leader, first) == ok("a")
    assert outcome_of(leader, first) == ok("a")
    assert outcome_of(leader, second) == ok("aa")
    assert len(leader.log) == 3  # a no-op and two commands: the copy was answered from memory


def test_two_copies_in_the_log_have_one_effect() -> None:
    leader = elected(server())
    accept(leader, "n2", index=1)
    request = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    hear(leader, "c1", request)
    hear(leader, "c1", request)
    assert len(leader.log) == 3
    response = Send("c1", Response(session=1, sequence=1, outcome=ok("a"), leader="n1"))
    assert accept(leader, "n2", index=3) == (response, response)
    assert leader.machine.items["x"] == "a"


def test_a_new_leader_answers_a_retry_from_the_replicated_sessions() -> None:
    """§8: committed, the reply lost, the leader dead: the next one knows the answer."""
    request = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    old = elected(server())
    accept(old, "n2", index=1)
    hear(old, "c1", request)
    new = server(me="n2")
    hear(new, "n1", append(term=1, prev=(0, 0)))
    new.log = old.log
    hear(new, "n1", append(term=1, prev=(2, 1), commit=2))
    elected(new)
    accept(new, "n3", index=3)
    response = Response(session=1, sequence=1, outcome=ok("a"), leader="n2")
    assert sent(hear(new, "c1", request)) == [response]
    assert new.machine.items["x"] == "a"


def test_acknowledged_answers_are_forgotten_and_their_requests_refused() -> None:
    """A client acknowledges responses up to a sequence number (§6.3)."""
    leader = elected(server(n=1))
    outcome_of(leader, Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0))
    outcome_of(leader, Request("c1", session=1, sequence=2, command=Append("x", "a"), acked=1))
    outcome_of(leader, Request("c1", session=1, sequence=3, command=Append("x", "a"), acked=2))
    assert dict(leader.sessions["c1"].answers) == {3: "aaa"}
    delayed = Request("c1", session=1, sequence=2, command=Append("x", "a"), acked=0)
    assert hear(leader, "c1", delayed) == ()
    assert leader.machine.items["x"] == "aaa"


def test_numbers_may_have_gaps_and_come_late() -> None:
    leader = elected(server(n=1))
    fifth = Request("c1", session=1, sequence=5, command=Append("x", "a"), acked=0)
    second = Request("c1", session=1, sequence=2, command=Append("x", "a"), acked=0)
    assert outcome_of(leader, fifth) == ok("a")
    assert outcome_of(leader, second) == ok("aa")
    assert outcome_of(leader, fifth) == ok("a")


def test_a_newer_session_replaces_the_older_one() -> None:
    leader = elected(server(n=1))
    older = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    newer = Request("c1", session=2, sequence=1, command=Append("x", "a"), acked=0)
    outcome_of(leader, older)
    assert outcome_of(leader, newer) == ok("aa")
    assert outcome_of(leader, older) == fail("session-expired")
    assert leader.sessions["c1"].number == 2


def test_sessions_expire_by_the_time_in_the_log() -> None:
    """Expiry uses the timestamps in the log, so that all servers agree (§6.3)."""
    leader = elected(server(n=1, session_lifetime_us=10 * SECOND))
    request = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    outcome_of(leader, request)
    for _ in range(201):  # heartbeats, 50 ms apart
        fire(leader, HeartbeatDue())
    assert outcome_of(leader, request) == ok("a")  # no entry says that time passed
    hear(leader, "c2", Request("c2", session=1, sequence=1, command=Append("y", "b"), acked=0))
    assert outcome_of(leader, request) == fail("session-expired")
    assert outcome_of(leader, replace(request, sequence=2)) == fail("session-expired")
    assert outcome_of(leader, replace(request, session=2)) == ok("aa")


def test_time_in_the_log_passes_with_the_heartbeats_whatever_the_clock_shows() -> None:
    """Between heartbeats, log time follows the clock for at most two intervals."""
    leader = elected(server(n=1), now_us=SECOND)
    request = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    hear(leader, "c1", request, now_us=SECOND + 20 * MS)
    hear(leader, "c1", replace(request, sequence=2), now_us=3600 * SECOND)
    fire(leader, HeartbeatDue(), now_us=3600 * SECOND)
    fire(leader, HeartbeatDue(), now_us=5)
    hear(leader, "c1", replace(request, sequence=3), now_us=5 + 10 * MS)
    hear(leader, "c1", replace(request, sequence=4), now_us=0)
    times = [entry.time_us - SECOND for entry in leader.log]
    assert times == [0, 20 * MS, 100 * MS, 160 * MS, 160 * MS]


def test_log_time_from_a_clock_stops_when_that_is_set_back() -> None:
    request = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    for kind, passed_us in ((RaftServer, 500 * MS), (LogTimeFromClock, 0)):
        leader = elected(server(n=1, kind=kind), now_us=3600 * SECOND)
        for _ in range(10):
            fire(leader, HeartbeatDue())
        hear(leader, "c1", request)
        assert leader.log[2].time_us - leader.log[1].time_us == passed_us


def test_a_new_leader_goes_on_from_the_time_of_the_last_entry() -> None:
    """Log time is independent of the new leader's clock offset."""
    leader = elected(server(1, n=1), now_us=SECOND)
    leader.log = leader.log.append(Entry(1, NOOP, 7 * SECOND))
    assert elected(crashed(leader), now_us=3600 * SECOND).log[4].time_us == 7 * SECOND


def test_a_sweep_frees_memory_and_changes_no_verdict() -> None:
    first = Request("c1", session=1, sequence=1, command=Append("x", "a"), acked=0)
    sessions = cache_response(Map(), first, "a", 0)
    sessions = cache_response(sessions, replace(first, sequence=3), "aa", 5)
    now, lifetime = 20, 10
    swept = expire_sessions(sessions, now, lifetime)
    assert swept["c1"] == Session(1, active_us=5, closed=True)
    for session, sequence in ((1, 1), (1, 2), (1, 9), (2, 1)):
        request = replace(first, session=session, sequence=sequence)
        before = classify_request(sessions, request, now, lifetime)
        assert classify_request(swept, request, now, lifetime) is before
    assert expire_sessions(sessions, 15, lifetime) == sessions


def test_requests_are_classified_by_session_state() -> None:
    executed = Request("c1", session=3, sequence=4, command=Append("x", "a"), acked=2)
    sessions = cache_response(Map(), executed, "a", 0)

    def classify(*, session: int, sequence: int, now_us: int = 0) -> Verdict:
        request = Request("c1", session, sequence, command=Append("x", "a"), acked=0)
        return classify_request(sessions, request, now_us, 0)

    assert classify(session=3, sequence=4) == Verdict("known", "a")
    assert classify(session=3, sequence=3) is FRESH
    assert classify(session=3, sequence=2) is STALE
    assert classify(session=4, sequence=1) is FRESH
    assert classify(session=2, sequence=9) is EXPIRED
    assert classify(session=3, sequence=9, now_us=10**12) is FRESH  # lifetime 0: never
