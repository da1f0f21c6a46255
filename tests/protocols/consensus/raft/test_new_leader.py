"""A leader that has committed nothing in its term must neither get stuck nor trust stale state."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import OVERLOADED, Request, Response
from splitbrain.protocols.consensus.raft.admin import Admin, AdminReply, TakeSnapshot
from splitbrain.protocols.consensus.raft.configuration import Remove
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.membership import NOTHING_COMMITTED, ChangeMembership
from splitbrain.protocols.consensus.raft.messages import AppendEntries, ReadIndex, ReadIndexReply
from splitbrain.protocols.consensus.raft.state import HeartbeatDue
from splitbrain.protocols.machines.kv import Get
from tests.protocols.consensus.raft.single_server import (
    accept,
    crashed,
    elected,
    fire,
    hear,
    put,
    sent,
    server,
    terms_of,
)


def test_inherited_entries_do_not_fill_max_uncommitted_for_good():
    s = elected(server(1, 1, 1, noop=False, max_uncommitted=2))
    assert sent(hear(s, "c1", put(4)), "c1") == []
    assert sent(hear(s, "c1", put(5)), "c1") == [Response(1, 5, fail(OVERLOADED), "n1")]
    accept(s, "n2", 4)
    hear(s, "c1", put(5))
    assert (s.commit_index, terms_of(s)) == (4, [1, 1, 1, 2, 2])


@pytest.mark.parametrize("reads", ["index", "lease"])
def test_reads_share_one_noop_if_no_client_writes(reads):
    """Dissertation §6.4, step 1."""
    s = elected(server(1, noop=False, reads=reads, clock_drift_ppm=0))
    for client in ("c1", "c2"):
        assert sent(hear(s, client, Request(client, 2, 1, Get("x"), 0)), client) == []
    fire(s, HeartbeatDue())
    assert terms_of(s) == [1, 2]
    effects = accept(s, "n2", 2)
    assert sent(effects, "c1") == sent(effects, "c2") == [Response(2, 1, ok(1), "n1")]


def test_a_single_server_answers_a_read_without_a_write():
    s = elected(server(1, n=1, noop=False))
    read = Request("c1", 2, 1, Get("x"), 0)
    hear(s, "c1", read)
    assert sent(fire(s, HeartbeatDue())) == [Response(2, 1, ok(1), "n1")]


def test_a_follower_gets_a_read_index_if_no_client_writes():
    s = elected(server(1, noop=False, follower_reads=True))
    hear(s, "n3", ReadIndex(2, (1, 1)))
    fire(s, HeartbeatDue())
    assert terms_of(s) == [1, 2]
    assert sent(accept(s, "n2", 2), "n3") == [ReadIndexReply(2, (1, 1), 2)]


def test_a_retried_membership_change_succeeds_if_no_client_writes():
    s, change = elected(server(1, noop=False)), ChangeMembership((Remove("n3"),))
    assert sent(hear(s, "op", Admin(1, change)), "op") == [AdminReply(1, fail(NOTHING_COMMITTED))]
    assert terms_of(s) == [1, 2]
    accept(s, "n2", 2)
    hear(s, "op", Admin(2, change))
    assert sent(accept(s, "n2", 3), "op") == [AdminReply(2, ok())]


def test_a_session_that_unapplied_entries_renew_has_not_expired():
    """The snapshot has the session as of second 1, but its client wrote in every second since."""
    s = server(session_lifetime_us=2 * SECOND)
    writes = tuple(Entry(1, put(number), number * SECOND) for number in range(1, 6))
    hear(s, "n2", AppendEntries(1, 0, 0, writes, 1, 0))
    hear(s, "op", Admin(1, TakeSnapshot()))
    s = elected(crashed(s))
    assert sent(hear(s, "c1", put(6)), "c1") == []
    (response,) = sent(accept(s, "n2", s.last_index), "c1")
    assert (response.sequence, response.outcome.kind) == (6, "ok")
