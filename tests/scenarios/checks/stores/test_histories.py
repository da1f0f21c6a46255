"""Tests for the ``linearizable`` check, with each state machine and tampered histories."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.client import ok
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.scenarios.checks.stores.histories import PARAMETERS, check_linearizability
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult


def _run(machine: str, **check: object) -> RunResult:
    spec: object = {"linearizable": check} if check else "linearizable"
    scenario = from_value(
        {
            "name": "short",
            "title": "Short",
            "protocol": "raft",
            "parameters": {"machine": machine},
            "nodes": 3,
            "link": {"latency": "1ms..5ms"},
            "traffic": {
                "clients": 3,
                "loop": "closed",
                "machine": machine,
                "keys": 2,
                "from": "1s",
                "until": "3s",
                "think": "20ms",
            },
            "checks": [spec],
            "duration": "4s",
        }
    )
    return run_scenario(scenario, 1, trace=False)


@pytest.mark.moderate
@pytest.mark.parametrize("machine", ["kv", "lock", "counter"])
def test_model_defaults_to_the_traffic_machine(machine: str) -> None:
    run = _run(machine)
    ((name, result),) = run.checks
    assert (name, result.verdict) == ("linearizable", "ok"), result.why
    assert run.attached["linearizable"].model == machine
    assert dict(result.evidence)["returned"] > 50  # type: ignore[union-attr]


@pytest.mark.moderate
def test_exhausted_budget_does_not_pass() -> None:
    ((_, result),) = _run("counter", steps=5).checks
    assert result.verdict == "unknown"
    assert "5 steps" in result.why


@pytest.mark.moderate
def test_a_wrong_answer_is_found_and_named() -> None:
    run = _run("kv")
    tampered = [r for r in run.history if isinstance(r.call, Get)][-1]
    tampered.outcome = ok("never written")
    result = check_linearizability(run, PARAMETERS)
    assert result.verdict == "violated"
    failure = run.attached["linearizable"].failure
    assert failure.operation.id == tampered.id
    assert "never written" in result.counterexample.explanation  # type: ignore[union-attr]


@pytest.mark.moderate
def test_without_operations_there_is_no_verdict() -> None:
    run = _run("kv")
    run.cluster.history.clear()
    result = check_linearizability(run, PARAMETERS)
    assert result.verdict == "unknown"


def test_a_total_that_changes_is_found() -> None:
    from splitbrain.protocols.machines.bank import Bank
    from splitbrain.scenarios.checks.stores.histories import bank_model
    from splitbrain.sim.check.linearizable import Call

    model = bank_model(Bank.with_equal_balances(("a", "b"), 10))
    assert model.step(model.initial, Call("total", None, None), 20)[0]
    possible, after = model.step(model.initial, Call("transfer", None, ("a", "b", 4)), True)
    assert possible and model.step(after, Call("balance", "a", None), 6)[0]
    assert not model.step(after, Call("total", None, None), 16)[0]


@sb.process
class Forgetful:
    """Stores nothing. It answers writes with ``writes``, and reads only if ``answers`` is set."""

    writes: str = "ok"
    answers: bool = False

    @sb.on_operation(Put)
    def put(self, ctx, id, op):
        ctx.reply(id, ok() if self.writes == "ok" else getattr(sb, self.writes)("busy"))

    @sb.on_operation(Get)
    def get(self, ctx, id, op):
        if self.answers:
            ctx.reply(id, ok(None))


@pytest.mark.parametrize(("writes", "answers"), [("ok", False), ("fail", True), ("info", True)])
def test_a_store_that_shows_no_write_is_unknown(writes, answers):
    scenario = {
        "name": "forgetful",
        "title": "Forgetful",
        "protocol": f"{__name__}:Forgetful",
        "parameters": {"writes": writes, "answers": answers},
        "nodes": 1,
        "workload": [
            {"at": "10ms", "node": "n1", "invoke": "Put", "with": {"key": "k", "value": 1}},
            {"at": "20ms", "node": "n1", "invoke": "Get", "with": {"key": "k"}},
        ],
        "checks": ["linearizable", "sequential", "read-your-writes"],
        "duration": "1s",
    }
    run = run_scenario(from_value(scenario), 1, trace=False)
    assert [(one.verdict, one.rule) for _, one in run.checks] == [("unknown", "observed-state")] * 3
