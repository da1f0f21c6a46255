"""Client sessions: a command takes effect exactly once, however often its request arrives.

Source: the dissertation, §6.3: a client numbers its commands, and the state machine remembers what
it answered to each number. Sessions are part of the replicated state: they change only when an
entry is applied, and expire by the time that entries carry, so that all servers agree on them.

Differences. A client numbers its own sessions (1, 2, …) and has one at a time, so a session needs
no RegisterClient entry: it opens with the first request that carries a number not seen before.
An expired session's number is kept (one int per client), so that a late request cannot reopen it.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Map, NodeId, message
from splitbrain.protocols.client import Outcome, fail, ok
from splitbrain.protocols.clients.messages import SESSION_EXPIRED, Request
from splitbrain.protocols.machines.machine import Machine


@message
class Session:
    """A client's latest session and its cached responses.

    ``answers`` holds the responses for sequence numbers above ``acked``. ``active_us`` is the log
    time of the last command. ``closed`` means that the session has expired.
    """

    number: int
    answers: Map[int, Any] = Map()
    acked: int = 0
    active_us: int = 0
    closed: bool = False


Sessions = Map[NodeId, Session]


@message
class Verdict:
    """The result of a session lookup: the request's ``kind``, and the cached response if any."""

    kind: str
    answer: Any = None


FRESH = Verdict("fresh")  # not seen: apply it
STALE = Verdict("stale")  # a duplicate whose response the client has acknowledged
EXPIRED = Verdict("expired")  # its session has expired


def classify_request(
    sessions: Sessions, request: Request, now_us: int, lifetime_us: int
) -> Verdict:
    """Classify a client request by looking it up in the session table.

    The request is fresh (not yet executed), known (its response is cached), stale (the client no
    longer waits for it) or expired (its session has ended).

    ``now_us`` is the time according to the log entries' timestamps. A session expires after
    ``lifetime_us`` without a command, or never if ``lifetime_us`` is 0.
    """
    session = sessions.get(request.client)
    if session is None or request.session > session.number:
        return FRESH
    if request.session < session.number or session.closed:
        return EXPIRED
    if lifetime_us and now_us - session.active_us > lifetime_us:
        return EXPIRED
    if request.sequence <= session.acked:
        return STALE
    answer = session.answers.get(request.sequence, FRESH)
    return FRESH if answer is FRESH else Verdict("known", answer)


def cache_response(sessions: Sessions, request: Request, answer: Any, now_us: int) -> Sessions:
    """Return the session table with ``answer`` cached as the response to ``request``.

    ``now_us`` is the timestamp of the request's log entry.
    """
    session = sessions.get(request.client)
    if session is None or session.number < request.session:
        session = Session(request.session)
    answers = session.answers.set(request.sequence, answer)
    acked = max(session.acked, request.acked)
    if acked > session.acked:
        for sequence in answers:
            if sequence > acked:
                break
            answers = answers.delete(sequence)
    renewed = Session(session.number, answers, acked, now_us)
    return sessions.set(request.client, renewed)


def execute_unless_duplicate(
    machine: Machine, sessions: Sessions, request: Request, now_us: int, lifetime_us: int
) -> tuple[Machine, Sessions, Outcome | None]:
    """Apply a committed client request to the state machine, unless it is a duplicate.

    Returns the new state machine, the new session table and the request's outcome. The outcome is
    None for a duplicate whose response the client has already acknowledged.
    """
    verdict = classify_request(sessions, request, now_us, lifetime_us)
    if verdict is FRESH:
        machine, answer = machine.apply(request.command, now_us)
        return machine, cache_response(sessions, request, answer, now_us), ok(answer)
    if verdict is EXPIRED:
        return machine, sessions, fail(SESSION_EXPIRED)
    return machine, sessions, None if verdict is STALE else ok(verdict.answer)


def expire_sessions(sessions: Sessions, now_us: int, lifetime_us: int) -> Sessions:
    """Return the sessions with the cached responses of expired sessions discarded.

    This only frees memory. All servers call it at the same log indexes, so their states stay equal.
    """
    for client, session in sessions.items():
        if not session.closed and now_us - session.active_us > lifetime_us:
            closed = Session(session.number, active_us=session.active_us, closed=True)
            sessions = sessions.set(client, closed)
    return sessions
