"""Dynamo's quorums, hinted handoff, read repair, tombstones and anti-entropy, step by step."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.api import SECOND, Map
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.clients.messages import NO_QUORUM, Request, Response
from splitbrain.protocols.machines import kv
from splitbrain.protocols.replication.dynamo import Dynamo, replicas_agree
from splitbrain.protocols.replication.dynamo_copies import preference_list
from splitbrain.protocols.replication.dynamo_messages import (
    CollectDue,
    Compare,
    Exchange,
    Found,
    GetVersions,
    GiveUp,
    HandOff,
    HandOffDue,
    PutVersions,
    SiblingsRead,
    SilenceDue,
    Stored,
    TakenOver,
)
from splitbrain.protocols.replication.versions import Versions
from splitbrain.protocols.step import Fire, Observe, Receive, Send, Start, step

MEMBERS = ("n1", "n2", "n3", "n4", "n5")
A, B, C, D, E = preference_list(MEMBERS, "x")  # A, B and C keep the key x
OLD = Versions().write("n1", 1, "old")
NEW = OLD.write("n2", 2, "new")
NAME = (1, 1)


def node(me: str = D, **parameters: Any) -> Dynamo:
    made = Dynamo(me=me, members=MEMBERS, **parameters)
    step(made, Start())
    return made


def sends(process: Dynamo, event: Any, now_us: int = 10) -> list[tuple[str, object]]:
    effects = step(process, event, now_us=now_us)
    return [(effect.dst, effect.message) for effect in effects if isinstance(effect, Send)]


def ask(process: Dynamo, command: Any, number: int = 1) -> list[tuple[str, object]]:
    return sends(process, Receive("c1", Request("c1", 1, number, command, 0)))


def told(outcome: Any, number: int = 1) -> tuple[str, Response]:
    return "c1", Response(1, number, outcome)


def test_strict_get_queries_n_nodes_and_writes_back() -> None:
    """§4.5: all versions from the N highest-ranked nodes; it waits for R."""
    server = node()
    assert ask(server, kv.Get("x")) == [(at, GetVersions(NAME, "x")) for at in (A, B, C)]
    assert sends(server, Receive(A, Found(NAME, OLD))) == []
    assert sends(server, Receive(B, Found(NAME, NEW))) == [(A, PutVersions(NAME, "x", NEW))]
    assert sends(server, Receive(A, Stored(NAME))) == [told(ok("new"))]
    assert sends(server, Receive(C, Found(NAME, OLD))) == [(C, PutVersions(NAME, "x", NEW))]
    assert sends(server, Receive(C, Stored(NAME))) == [] and not server.operations


def test_a_put_is_later_than_all_that_r_nodes_know() -> None:
    server = node()
    ask(server, kv.Put("x", "third"))
    sends(server, Receive(A, Found(NAME, OLD)), now_us=-5)  # its clock is slow
    put = sends(server, Receive(B, Found(NAME, NEW)), now_us=-5)
    written = NEW.write(D, 3, "third")
    assert put == [(at, PutVersions(NAME, "x", written)) for at in sorted((A, B, C))]
    assert sends(server, Receive(A, Stored(NAME))) == []
    assert sends(server, Receive(B, Stored(NAME))) == [told(ok())]


def test_operation_without_quorum_or_effect_fails() -> None:
    server = node()
    ask(server, kv.Put("x", 1))
    assert sends(server, Fire(GiveUp(NAME))) == [told(fail(NO_QUORUM))]
    ask(server, kv.Put("x", 1), 2)
    for at in (A, B):
        sends(server, Receive(at, Found((1, 2), OLD)))
    assert sends(server, Fire(GiveUp((1, 2)))) == [told(info(NO_QUORUM), 2)]


def test_fallback_nodes_replace_unresponsive_replicas() -> None:
    """§4.6: the replica that A should have goes to D, with a hint."""
    server = node(B, quorum="sloppy")
    ask(server, kv.Delete("x"))
    sends(server, Receive(B, Found(NAME, OLD)))
    asked = sends(server, Fire(SilenceDue(NAME)))
    assert asked == [(at, GetVersions(NAME, "x")) for at in (D, E)]
    put = sends(server, Receive(D, Found(NAME, Versions())))
    deleted = OLD.write(B, 10, None)
    hints = sorted((message.hint or "", at) for at, message in put)  # type: ignore[attr-defined]
    assert hints == sorted([("", A), ("", B), ("", C), (min(A, C), D), (max(A, C), E)])
    assert {message.versions for _, message in put} == {deleted}  # type: ignore[attr-defined]


def test_late_fallback_node_stores_a_hint_instead_of_a_replica() -> None:
    server = node(A, quorum="sloppy", n=2)
    ask(server, kv.Get("x"))
    sends(server, Receive(A, Found(NAME, OLD)))
    assert sends(server, Fire(SilenceDue(NAME))) == [(C, GetVersions(NAME, "x"))]  # for B
    assert sends(server, Fire(SilenceDue(NAME))) == [(D, GetVersions(NAME, "x"))]  # for C
    repaired = sends(server, Receive(D, Found(NAME, Versions())))
    assert repaired == [(D, PutVersions(NAME, "x", OLD, hint=B)), told(ok("old"))]
    late = sends(server, Receive(C, Found(NAME, Versions())))
    assert late == [(C, PutVersions(NAME, "x", OLD, hint=B))]


def test_a_hint_is_read_and_handed_over_and_forgotten() -> None:
    server = node()
    sends(server, Receive(B, PutVersions(NAME, "x", OLD, hint=A)))
    assert not server.copies and server.hints == Map({A: Map({"x": OLD})})
    assert sends(server, Receive(B, GetVersions(NAME, "x"))) == [(B, Found(NAME, OLD))]
    offered = Map({"x": OLD})
    assert sends(server, Fire(HandOffDue())) == [(A, HandOff(offered))]
    sends(server, Receive(B, PutVersions(NAME, "x", NEW, hint=A)))
    sends(server, Receive(A, TakenOver(offered)))  # what has come since is not
    assert server.hints == Map({A: Map({"x": NEW})})
    sends(server, Receive(A, TakenOver(Map({"x": NEW}))))
    assert not server.hints
    owner = node(A)
    assert sends(owner, Receive(D, HandOff(offered))) == [(D, TakenOver(offered))]
    assert owner.copies == offered


def test_a_client_gets_the_latest_of_several_versions() -> None:
    server = node(quorum="sloppy")
    other = OLD.write("n3", 3, "other")
    ask(server, kv.Get("x"))
    sends(server, Receive(A, Found(NAME, other)))
    effects = step(server, Receive(B, Found(NAME, NEW)))
    assert Observe(SiblingsRead("x", 2)) in effects
    assert Send("c1", Response(1, 1, ok("other"))) in effects


def test_a_tombstone_is_kept_for_its_time_and_not_taken_back() -> None:
    server = node(A, tombstones_us=SECOND)
    deleted = OLD.write("n1", 100, None)
    sends(server, Receive(D, PutVersions(NAME, "x", deleted)), now_us=200)
    sends(server, Fire(CollectDue("x")), now_us=SECOND + 99)
    assert server.copies == Map({"x": deleted})
    sends(server, Fire(CollectDue("x")), now_us=SECOND + 100)
    assert not server.copies
    sends(server, Receive(B, HandOff(Map({"x": deleted}))), now_us=SECOND + 200)
    assert not server.copies


def test_two_nodes_find_their_difference_by_hashes() -> None:
    """§4.7: they exchange the roots, then the children, and in the end what differs."""
    one, two = node(A, depth=2), node(B, depth=2)
    one.copies, two.copies = Map({"x": NEW}), Map({"x": OLD})
    source, target = one, two
    message: Any = Compare(one.build_shared_keys_merkle_tree(B).hashes_at((1,)))
    seen = []
    while True:
        seen.append(type(message))
        found = sends(target, Receive(source.me, message))
        if not found:
            break
        ((_, message),) = found
        source, target = target, source
    assert seen[:4] == [Compare, Compare, Compare, Exchange]
    assert one.copies == two.copies == Map({"x": NEW})
    assert replicas_agree({A: one, B: two, C: None}) is None


def test_replicas_that_differ_are_named() -> None:
    one, two = node(A), node(B)
    one.copies = Map({"x": OLD})
    assert replicas_agree({A: one, B: two}) == f"copies[x].value is 'old' at {A}, but None at {B}"
    other = node(D)
    other.copies = one.copies
    assert replicas_agree({D: other}) == f"{D} holds x but is not one of its replicas"


@pytest.mark.parametrize("wrong", [{"n": 6}, {"n": 0}, {"r": 4}, {"w": 0}])
def test_impossible_quorums_are_rejected(wrong) -> None:
    with pytest.raises(ValueError, match=f"^{next(iter(wrong))}="):
        node(**wrong)
