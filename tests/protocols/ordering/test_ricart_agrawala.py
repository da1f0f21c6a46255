"""Ricart-Agrawala mutual exclusion: unit tests and model checking."""

from __future__ import annotations

import pytest

from splitbrain.protocols.client import ok
from splitbrain.protocols.ordering.ricart_agrawala import (
    Enter,
    Entered,
    Left,
    Reply,
    Request,
    RicartAgrawala,
    WorkDone,
)
from splitbrain.protocols.step import Fire, Invoke, Observe, Receive, Send, SetTimer, step
from splitbrain.protocols.step import Reply as Answer
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking import model_of_scenario
from splitbrain.sim.explore.explorer import explore

WORK = 5_000


def node(me: str = "n2") -> RicartAgrawala:
    peers = tuple(name for name in ("n1", "n2", "n3") if name != me)
    return RicartAgrawala(me=me, peers=peers, work_us=WORK)


def test_a_node_enters_when_all_others_have_replied() -> None:
    made = node()
    asked = step(made, Invoke(1, Enter()))
    assert asked == (Send("n1", Request(1)), Send("n3", Request(1)))
    assert step(made, Receive("n1", Reply(1))) == ()
    inside = step(made, Receive("n3", Reply(1)))
    assert inside == (Observe(Entered()), SetTimer(WorkDone(), WORK))


def test_the_earlier_request_has_priority_and_ties_go_by_the_node() -> None:
    for time, src, at_once in ((1, "n1", True), (1, "n3", False), (2, "n1", False)):
        made = node()
        step(made, Invoke(1, Enter()))
        answered = step(made, Receive(src, Request(time)))
        assert answered == ((Send(src, Reply(time)),) if at_once else ())


def test_leaving_sends_deferred_replies_and_the_next_request() -> None:
    made = node()
    for call in (1, 2):
        step(made, Invoke(call, Enter()))
    for event in (Receive("n1", Reply(1)), Receive("n3", Reply(1)), Receive("n3", Request(4))):
        step(made, event)
    assert step(made, Fire(WorkDone())) == (
        Observe(Left()),
        Answer(1, ok()),
        Send("n3", Reply(4)),
        Send("n1", Request(6)),
        Send("n3", Request(6)),
    )


def test_a_reply_to_an_earlier_request_does_not_count() -> None:
    made = node()
    step(made, Receive("n1", Request(4)))
    step(made, Invoke(1, Enter()))
    step(made, Receive("n1", Reply(1)))
    assert made.awaited == {"n1", "n3"}


def test_a_node_alone_enters_at_once() -> None:
    alone = RicartAgrawala(me="n1", peers=(), work_us=WORK)
    assert step(alone, Invoke(1, Enter())) == (Observe(Entered()), SetTimer(WorkDone(), WORK))


@pytest.mark.slow
def test_mutual_exclusion_holds_in_every_interleaving() -> None:
    """Three nodes that all ask: at most one is inside, in each reachable state."""
    raw = {
        "name": "all", "title": "All ask", "protocol": "ricart-agrawala", "nodes": 3,
        "link": {"latency": "1ms"}, "checks": ["mutual-exclusion"], "duration": "1s",
        "workload": [{"at": "0s", "node": f"n{n}", "invoke": "Enter"} for n in (1, 2, 3)],
    }  # fmt: skip
    model, _ = model_of_scenario(from_value(raw), timeouts=1)
    found = explore(model)
    assert {name: one.verdict for name, one in found.results.items()} == {
        "mutual-exclusion": "ok",
        "somebody is inside": "ok",
        "two nodes enter": "ok",
    }
    assert found.unique == 6_445


def test_each_entry_takes_two_messages_for_every_other_node() -> None:
    """An entry costs 2(n - 1) messages, regardless of contention."""
    calls = {"at": "10ms", "every": "10ms", "times": 20, "node": {"random": 1}, "invoke": "Enter"}
    for nodes in (2, 5, 8):
        raw = {
            "name": "count", "title": "Count", "protocol": "ricart-agrawala", "nodes": nodes,
            "link": {"latency": "5ms..20ms"}, "checks": ["mutual-exclusion"], "duration": "5s",
            "workload": [calls], "metrics": ["critical-sections"],
        }  # fmt: skip
        run = run_scenario(from_value(raw), 1, trace=False)
        assert run.verdict.verdict == "ok"
        assert run.metrics["critical-sections"]["entries"] == 20
        assert run.metrics["critical-sections"]["messages_per_entry"] == 2 * (nodes - 1)
