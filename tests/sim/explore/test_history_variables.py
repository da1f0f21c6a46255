"""Which entries history variables record, and which of their orders are equivalent."""

from __future__ import annotations

from itertools import permutations

import pytest

from splitbrain.protocols.client import info, ok
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.step import Invoke, Observe, Reply, Send
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.history_properties import linearizable
from splitbrain.sim.explore.history_variables import (
    Entry,
    HistoryTable,
    executed_effects,
    step_entries,
)
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import always
from splitbrain.sim.explore.steps import Step
from tests.sim.explore.models.registers import abd
from tests.sim.explore.models.small import Note, Sender


def call(node: str, id: int) -> Entry:
    return Entry("call", node, Get("x"), id)


def reply(node: str, id: int) -> Entry:
    return Entry("reply", node, ok(id), id)


def number(memory: HistoryTable, *entries: Entry) -> int:
    """Return the id of the history formed by appending these entries."""
    now = 0
    for entry in entries:
        now = memory.id_after_append(now, (memory._intern_entry(entry),))
    return now


def clients() -> HistoryTable:
    memory = linearizable("kv").memory
    assert memory is not None
    return HistoryTable(memory)


def test_concurrent_invocations_commute() -> None:
    memory = clients()
    a, b, c = (call(node, id) for id, node in enumerate("abc", 1))
    assert len({number(memory, *order) for order in permutations((a, b, c))}) == 1


def test_response_and_invocation_do_not_commute() -> None:
    memory = clients()
    a, b = call("a", 1), call("b", 2)
    before, after = (a, reply("a", 1), b), (a, b, reply("a", 1))
    assert number(memory, *before) != number(memory, *after)
    assert number(memory, *after) == number(memory, b, a, reply("a", 1))


def test_only_the_first_response_to_a_known_call_is_recorded() -> None:
    memory = clients()
    answered = number(memory, call("a", 1), reply("a", 1))
    assert number(memory, call("a", 1), reply("a", 1), Entry("reply", "a", ok("x"), 1)) == answered
    assert number(memory, reply("b", 7)) == 0


def test_effects_lost_in_a_mid_step_crash_are_not_recorded() -> None:
    """Messages and responses are sent in order, but observations are emitted immediately."""
    effects = (
        Reply(1, ok()), Send("b", Note(1)), Reply(2, ok()), Send("b", Note(2)), Reply(3, ok()),
        Observe(Note(3)),
    )  # fmt: skip
    step = Step("call", "a", Invoke(4, Put("x", 1)), effects, escaped=1)
    assert list(executed_effects(step)) == [*effects[:3], effects[5]]
    assert [entry.kind for entry in step_entries(step)] == ["call", "reply", "reply", "observation"]
    assert list(executed_effects(step._replace(escaped=None))) == list(effects)


def test_indeterminate_response_is_not_recorded() -> None:
    step = Step("deliver", "a", None, (Reply(1, info("timeout")),))
    assert list(step_entries(step)) == []


def test_history_without_a_response_is_unknown() -> None:
    quiet = Model(nodes={"a": Sender(me="a", to="a")}, properties=(linearizable("kv"),))
    verdict = explore(quiet).verdict
    assert verdict.verdict == "unknown"
    assert "no client operation completed" in verdict.why


@pytest.mark.moderate
def test_custom_history_is_independent_of_linearizability() -> None:

    def count(history: int, step: Step) -> int:
        return history + (step.kind == "start")

    four = always("four nodes started", lambda state: state.history == 4)
    model = abd()
    both = model.but(history=0, record=count, properties=(*model.properties, four))
    found = explore(both)
    assert (found.unique, found.verdict.verdict) == (explore(model).unique, "ok")
