"""The properties of Lamport, vector and hybrid clocks on random executions."""

from __future__ import annotations

from itertools import combinations
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.ordering.clocks import Clocked, News, Stamped, Tell, TellDue
from splitbrain.protocols.ordering.hybrid_clock import HybridClock
from splitbrain.protocols.ordering.lamport_clock import LamportClock
from splitbrain.protocols.ordering.vector_clock import VectorClock
from splitbrain.protocols.step import Fire, Invoke, Observe, Receive, Reply, Send, Start, step
from splitbrain.protocols.values import Map
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.reading.errors import ScenarioError

NODES = ("n1", "n2", "n3")
MOMENTS = st.lists(
    st.tuples(st.sampled_from(NODES), st.none() | st.integers(0, 9), st.integers(-50, 400)),
    min_size=2,
    max_size=14,
)
"""Random events: a node, the earlier event that it receives (if any), and its physical time."""


def history(moments: list[tuple[str, int | None, int]]) -> list[dict[str, Any]]:
    """Return each event's timestamps and the indexes of its causal predecessors."""
    events: list[dict[str, Any]] = []
    last: dict[str, dict[str, Any]] = {}
    for node, heard, now in moments:
        before = last.get(node)
        mine = before or {"l": LamportClock(), "v": VectorClock(), "h": HybridClock(), "past": {}}
        if heard is None or heard >= len(events):
            clocks = (mine["l"].tick(), mine["v"].tick(node), mine["h"].tick(now))
            past = mine["past"]
        else:
            sent = events[heard]
            clocks = (
                mine["l"].heard(sent["l"].time),
                mine["v"].heard(sent["v"], node),
                mine["h"].heard(sent["h"], now),
            )
            past = mine["past"] | sent["past"]
        event = dict(zip("lvh", clocks, strict=True))
        event |= {"past": {**past, len(events): now}, "now": now}
        events.append(event)
        last[node] = event
    return events


@pytest.mark.slow
@given(MOMENTS)
def test_all_clocks_respect_happened_before(moments: list[tuple[str, int | None, int]]) -> None:
    """Lamport 1978, Clock Condition; Mattern 1989, theorem; Kulkarni and others 2014, theorems."""
    events = history(moments)
    for (i, a), (_, b) in combinations(enumerate(events), 2):
        caused = i in b["past"]
        assert (a["v"] < b["v"]) is caused
        assert not b["v"] < a["v"]
        assert a["v"].is_concurrent_with(b["v"]) is not caused
        if caused:
            assert a["l"].time < b["l"].time
            assert (a["h"].l, a["h"].c) < (b["h"].l, b["h"].c)
    for event in events:
        assert event["h"].l == max(0, *event["past"].values())  # near: somebody's clock showed it


def test_a_lower_number_does_not_mean_earlier() -> None:
    """Not the converse: "we cannot expect the converse condition to hold" (Lamport 1978)."""
    busy, idle = VectorClock().tick("n1").tick("n1"), VectorClock().tick("n2")
    assert LamportClock().tick().time < LamportClock().tick().tick().time
    assert idle.is_concurrent_with(busy)


def test_sending_and_receiving_are_events() -> None:
    n1 = Clocked(me="n1", peers=("n2",))
    seen, answer, sent = step(n1, Invoke(7, Tell("n2")))
    vector = VectorClock(Map({"n1": 1}))
    assert seen == Observe(Stamped(1, None, 1, vector, HybridClock(0, 1), 0))
    assert answer == Send("n2", News(1, 1, vector, HybridClock(0, 1)))
    assert isinstance(sent, Reply)
    n2 = Clocked(me="n2", peers=("n1",))
    (heard,) = step(n2, Receive("n1", answer.message))
    both = VectorClock(Map({"n1": 1, "n2": 1}))
    assert heard == Observe(Stamped(1, ("n1", 1), 2, both, HybridClock(0, 2), 0))


def test_node_sends_periodically_or_only_on_request() -> None:
    talking = step(Clocked(me="n1", peers=("n2",)), Fire(TellDue()))
    assert [type(effect).__name__ for effect in talking] == ["Observe", "Send", "SetTimer"]
    quiet = Clocked(me="n1", peers=("n2",), tell_us=None)
    assert step(quiet, Start()) == ()


@pytest.mark.parametrize("now", [4, 5, 6])
def test_hybrid_clock_receive_rule_matches_figure_5(now: int) -> None:
    """Kulkarni and others 2014: which of the three l wins, and what becomes of c."""
    heard = HybridClock(5, 3).heard(HybridClock(5, 7), now)
    assert heard == (HybridClock(6, 0) if now == 6 else HybridClock(5, 8))
    assert HybridClock(5, 3).heard(HybridClock(2, 7), 4) == HybridClock(5, 4)
    assert HybridClock(2, 3).heard(HybridClock(5, 7), 4) == HybridClock(5, 8)


def test_zero_message_interval_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="send_interval"):
        load_scenario("logical-clocks", ["parameters.send_interval=0ms"])
