"""The PBFT client's retransmissions and reply quorum (§4.1)."""

from __future__ import annotations

from splitbrain.protocols.client import ok
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.clients.policy import ClientOptions
from splitbrain.protocols.clients.timers import DeadlineDue, RequestTimeout
from splitbrain.protocols.consensus.pbft.client import PbftClient
from splitbrain.protocols.consensus.pbft.messages import ClientRequest, Reply
from splitbrain.protocols.machines.kv import Get
from splitbrain.protocols.step import Fire, Invoke, Receive, Send, Start, step
from splitbrain.protocols.values import make_signed

NODES = ("n1", "n2", "n3", "n4")


def client(**options: int) -> PbftClient:
    made = PbftClient(me="c1", servers=NODES, options=ClientOptions(**options))
    step(made, Start())
    return made


def sent(effects: object) -> list[Send]:
    return [effect for effect in effects if isinstance(effect, Send)]  # type: ignore[attr-defined]


def request(number: int) -> ClientRequest:
    return ClientRequest(make_signed("c1", Request("c1", 1, number, Get("k"), number - 1)))


def test_client_multicasts_after_the_primary_times_out() -> None:
    made = client()
    assert sent(step(made, Invoke(1, Get("k")))) == [Send("n1", request(1))]
    again = step(made, Fire(RequestTimeout()))
    assert sent(again) == [Send(node, request(1)) for node in NODES]


def test_client_accepts_two_matching_replies_from_distinct_replicas() -> None:
    made = client()
    step(made, Invoke(1, Get("k")))
    for node, result in (("n2", "lie"), ("n2", "lie"), ("n3", "red")):
        effects = step(made, Receive(node, Reply(1, 1, 1, result)))
        assert [e for e in effects if not isinstance(e, Send)] == []
    (reply, *_) = step(made, Receive("n4", Reply(1, 1, 1, "red")))
    assert reply.outcome == ok("red")
    assert sent(step(made, Invoke(2, Get("k")))) == [Send("n2", request(2))]  # view 1


def test_client_gives_up_at_the_attempt_limit() -> None:
    made = client(attempts_max=2)
    step(made, Invoke(1, Get("k")))
    assert len(sent(step(made, Fire(RequestTimeout())))) == 4
    (reply, *_) = step(made, Fire(RequestTimeout()))
    assert (reply.outcome.kind, reply.outcome.value) == ("fail", "timeout")  # a read


def test_client_multicasts_immediately_after_an_abandoned_call() -> None:
    """If deadlines precede the request timeout, backups would never detect a dead primary."""
    made = client(timeout_us=100, deadline_us=60)
    step(made, Invoke(1, Get("k")))
    step(made, Fire(DeadlineDue(1)))
    assert sent(step(made, Invoke(2, Get("k")))) == [Send(node, request(2)) for node in NODES]
    for node in ("n2", "n3"):
        step(made, Receive(node, Reply(1, 1, 2, "red")))
    assert sent(step(made, Invoke(3, Get("k")))) == [Send("n2", request(3))]
