"""Web caches: page placement, remapping when a cache joins, and crashes."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.replication.web_caches import (
    Answer,
    Ask,
    Deliver,
    Fetch,
    Use,
    WebCache,
    WebServer,
    all_in_place,
    none_made_up,
)
from splitbrain.protocols.step import Invoke, Receive, Reply, Send, recovered, step
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario

CACHES = tuple("abcdef")
PAGES = [f"p{number}" for number in range(300)]


def answer(server, operation):
    (reply,) = (one for one in step(server, Invoke(1, operation)) if type(one) is Reply)
    return reply.outcome


@pytest.mark.parametrize(("way", "least", "most"), [("remainder", 0.7, 0.9), ("ring", 0.1, 0.3)])
def test_a_fifth_cache_moves_most_pages_or_its_share(way: str, least: float, most: float) -> None:
    """Going from 4 to 5 caches moves 4/5 of the pages with modulo hashing, and 1/5 with a ring."""
    server = WebServer(cache=CACHES, caches=4, way=way)
    before = [server.owner(page) for page in PAGES]
    assert answer(server, Use(5, way)).kind == "ok"
    after = [server.owner(page) for page in PAGES]
    moved = [new for old, new in zip(before, after, strict=True) if old != new]
    assert least < len(moved) / len(PAGES) < most
    assert way == "remainder" or {*moved} == {"e"}  # none moves between old caches


@pytest.mark.parametrize("wrong", [Use(0, "ring"), Use(7, "ring"), Use(5, "rnig")])
def test_caches_that_are_not_there_are_refused(wrong: Use) -> None:
    server = WebServer(cache=CACHES)
    before = server.owner("p1")
    outcome = answer(server, wrong)
    assert outcome.kind == "fail" and "1 to 6 caches" in str(outcome.value)
    assert server.owner("p1") == before


def test_a_cache_asks_the_database_once_and_again_after_a_crash() -> None:
    cache = WebCache(web="web", database="db")
    ask = Receive("web", Ask("p1", 1))
    assert [*step(cache, ask)] == [Send("db", Fetch("p1", 1))]
    assert [*step(cache, Receive("db", Deliver("p1", 1)))] == [Send("web", Answer(1))]
    assert [*step(cache, ask)] == [Send("web", Answer(1))]
    assert [*step(recovered(cache, {}), ask)] == [Send("db", Fetch("p1", 1))]


@pytest.mark.slow
def test_misplaced_page_is_reported() -> None:
    """Pages are misplaced right after a new cache has joined."""
    run = run_scenario(load("web-cache-joins"), 1)
    state = {name: node.process for name, node in run.cluster.nodes.items()}
    assert all_in_place(state) is None
    step(state["web"], Invoke(1, Use(3, "remainder")))
    assert "but is cached at" in str(all_in_place(state))


@pytest.mark.slow
def test_a_page_that_the_database_never_sent_is_named() -> None:
    run = run_scenario(load("web-cache-joins"), 1)
    state = {name: node.process for name, node in run.cluster.nodes.items()}
    assert none_made_up(state) is None
    cache = next(name for name, one in state.items() if isinstance(one, WebCache))
    step(state[cache], Receive("db", Deliver("p9999", 1)))
    assert none_made_up(state) == f"{cache} keeps p9999, and the database never delivered it"


@pytest.mark.moderate
@pytest.mark.parametrize("seed", [2, 28])  # without its assumptions: a crash, and a lost read
def test_bundled_scenario_tolerates_the_automatic_nemesis(seed):
    assert sb.run("web-cache-joins", nemesis="auto", seed=seed, trace=False).passed
