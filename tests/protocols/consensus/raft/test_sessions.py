"""Exactly once: client sessions, dissertation §6.3."""

from __future__ import annotations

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


def ask(sequence: int, *, session: int = 1, acked: int = 0, text: str = "a") -> Request:
    return Request("c1", session, sequence, Append("x", text), acked)


def alone(**options: Any) -> Any:
    return elected(server(n=1, **options))


def answer(s: Any, request: Request, now_us: int = 0) -> Any:
    (message,) = sent(hear(s, "c1", request, now_us=now_us))
    return message.outcome


def test_a_repeated_request_has_one_effect_and_one_answer() -> None:
    """§6.3: a number that was executed is answered and not executed again."""
    s = alone()
    assert answer(s, ask(1)) == answer(s, ask(1)) == ok("a")
    assert answer(s, ask(2, acked=1)) == ok("aa")
    assert len(s.log) == 3  # a no-op and two commands: the copy was answered from memory


def test_two_copies_in_the_log_have_one_effect() -> None:
    s = elected(server())
    accept(s, "n2", 1)
    hear(s, "c1", ask(1))
    hear(s, "c1", ask(1))
    assert len(s.log) == 3
    twice = accept(s, "n2", 3)
    assert twice == (Send("c1", Response(1, 1, ok("a"), "n1")),) * 2
    assert s.machine.items["x"] == "a"


def test_a_new_leader_answers_a_retry_from_the_replicated_sessions() -> None:
    """§8: committed, the reply lost, the leader dead: the next one knows the answer."""
    old = elected(server())
    accept(old, "n2", 1)
    hear(old, "c1", ask(1))
    new = server(me="n2")
    hear(new, "n1", append(1, (0, 0)))
    new.log = old.log
    hear(new, "n1", append(1, (2, 1), commit=2))
    elected(new)
    accept(new, "n3", 3)
    assert sent(hear(new, "c1", ask(1))) == [Response(1, 1, ok("a"), "n2")]
    assert new.machine.items["x"] == "a"


def test_acknowledged_answers_are_forgotten_and_their_requests_refused() -> None:
    """A client acknowledges responses up to a sequence number (§6.3)."""
    s = alone()
    for sequence in (1, 2, 3):
        answer(s, ask(sequence, acked=sequence - 1))
    assert dict(s.sessions["c1"].answers) == {3: ok("aaa").value}
    assert hear(s, "c1", ask(2)) == ()
    assert s.machine.items["x"] == "aaa"


def test_numbers_may_have_gaps_and_come_late() -> None:
    s = alone()
    assert answer(s, ask(5)) == ok("a")
    assert answer(s, ask(2)) == ok("aa")
    assert answer(s, ask(5)) == ok("a")


def test_a_newer_session_replaces_the_older_one() -> None:
    s = alone()
    answer(s, ask(1))
    assert answer(s, ask(1, session=2)) == ok("aa")
    assert answer(s, ask(1, session=1)) == fail("session-expired")
    assert s.sessions["c1"].number == 2


def test_sessions_expire_by_the_time_in_the_log() -> None:
    """Expiry uses the timestamps in the log, so that all servers agree (§6.3)."""
    s = alone(session_lifetime_us=10 * SECOND)
    answer(s, ask(1))
    for _ in range(201):  # heartbeats, 50 ms apart
        fire(s, HeartbeatDue())
    assert answer(s, ask(1)) == ok("a")  # no entry says that time passed
    hear(s, "c2", Request("c2", 1, 1, Append("y", "b"), 0))
    assert answer(s, ask(1)) == fail("session-expired")
    assert answer(s, ask(2)) == fail("session-expired")
    assert answer(s, ask(1, session=2)) == ok("aa")


def test_time_in_the_log_passes_with_the_heartbeats_whatever_the_clock_shows() -> None:
    """Between heartbeats, log time follows the clock for at most two intervals."""
    s = elected(server(n=1), now_us=SECOND)
    hear(s, "c1", ask(1), now_us=SECOND + 20 * MS)
    hear(s, "c1", ask(2), now_us=3600 * SECOND)
    fire(s, HeartbeatDue(), now_us=3600 * SECOND)
    fire(s, HeartbeatDue(), now_us=5)
    hear(s, "c1", ask(3), now_us=5 + 10 * MS)
    hear(s, "c1", ask(4), now_us=0)
    times = [entry.time_us - SECOND for entry in s.log]
    assert times == [0, 20 * MS, 100 * MS, 160 * MS, 160 * MS]


def test_log_time_from_a_clock_stops_when_that_is_set_back() -> None:
    for kind, passed_us in ((RaftServer, 500 * MS), (LogTimeFromClock, 0)):
        s = elected(server(n=1, kind=kind), now_us=3600 * SECOND)
        for _ in range(10):
            fire(s, HeartbeatDue())
        hear(s, "c1", ask(1))
        assert s.log[2].time_us - s.log[1].time_us == passed_us


def test_a_new_leader_goes_on_from_the_time_of_the_last_entry() -> None:
    """Log time is independent of the new leader's clock offset."""
    s = elected(server(1, n=1), now_us=SECOND)
    s.log = s.log.append(Entry(1, NOOP, 7 * SECOND))
    assert elected(crashed(s), now_us=3600 * SECOND).log[4].time_us == 7 * SECOND


def test_a_sweep_frees_memory_and_changes_no_verdict() -> None:
    sessions = cache_response(cache_response(Map(), ask(1), "a", 0), ask(3), "aa", 5)
    now, lifetime = 20, 10
    swept = expire_sessions(sessions, now, lifetime)
    assert swept["c1"] == Session(1, active_us=5, closed=True)
    for request in (ask(1), ask(2), ask(9), ask(1, session=2)):
        assert classify_request(sessions, request, now, lifetime) is classify_request(
            swept, request, now, lifetime
        )
    assert expire_sessions(sessions, 15, lifetime) == sessions


def test_requests_are_classified_by_session_state() -> None:
    sessions = cache_response(Map(), ask(4, session=3, acked=2), "a", 0)
    assert classify_request(sessions, ask(4, session=3), 0, 0) == Verdict("known", "a")
    assert classify_request(sessions, ask(3, session=3), 0, 0) is FRESH
    assert classify_request(sessions, ask(2, session=3), 0, 0) is STALE
    assert classify_request(sessions, ask(1, session=4), 0, 0) is FRESH
    assert classify_request(sessions, ask(9, session=2), 0, 0) is EXPIRED
    assert classify_request(sessions, ask(9, session=3), 10**12, 0) is FRESH  # lifetime 0: never
