"""From a first failure to a fix, with the names and shortcuts that a newcomer chooses."""

import pytest

import splitbrain as sb


@sb.operation
class Add:
    pass


@sb.process
class Counter:
    mode: str = "skips"
    count: int = sb.volatile(0)

    @sb.on_operation(Add)
    def add(self, ctx, id, operation):
        if self.mode != "ignores":
            self.count += ctx.choose((1, 1, 1, 2)) if self.mode == "skips" else 1
            ctx.reply(id, sb.ok())


def counts_once(state):
    return state["n2"].count <= 1


def all_fast(run):
    evidence, rule = sb.Evidence(), sb.Obligation("fast", "operations")
    return evidence.violate(rule, "too slow", operations=run.history)


SCENARIO = {
    "protocol": Counter,
    "nodes": 3,
    "duration": "1s",
    "workload": [{"at": "10ms", "node": "n2", "invoke": "Add"}],
    "checks": [{"always": {"that": counts_once}}, {"progress": {"bound": "5s"}}],
}


@pytest.mark.slow
def test_stopping_the_protocol_satisfies_the_invariant_but_is_no_fix():
    before = sb.campaign(SCENARIO, seeds=20)
    assert sb.fixed(before, parameters={"mode": "correct"}).passed
    stopped = sb.fixed(before, parameters={"mode": "ignores"})
    assert stopped.outcome == "unknown"
    assert "cannot check progress" in stopped.verdict.why


@pytest.mark.slow
def test_shrinking_keeps_a_node_that_the_invariant_names():
    assert sb.shrink(sb.campaign(SCENARIO, seeds=20)).run().scenario.nodes == ("n2",)


@pytest.mark.moderate
def test_witnesses_may_be_records_of_the_history():
    run = sb.run(SCENARIO, checks=[f"{__name__}:all_fast"])
    assert [one.op for one in run.verdict.counterexample.operations] == ["add"]


@sb.observation
class Lost:
    who: sb.NodeId


@sb.timer
class Timeout:
    pass


@sb.process
class Watcher:
    detector: str = "timeout"

    def on_start(self, ctx):
        ctx.set_timer(Timeout(), after=200 * sb.MS)

    @sb.on_timer(Timeout)
    def expire(self, ctx, timer):
        ctx.observe(Lost("n2"))


@pytest.mark.parametrize("check", ["strong-completeness", "eventually-perfect"])
def test_suspicion_by_another_name_is_no_violation_and_the_message_has_the_declaration(check):
    scenario = {"protocol": Watcher, "nodes": 3, "duration": "1s"}
    faults, checks = [{"at": "100ms", "crash": "n2"}], [{check: {"bound": "500ms"}}]
    verdict = sb.run(scenario, faults=faults, checks=checks).verdict
    assert verdict.verdict == "unknown"
    assert "@sb.contract('Suspect') on Lost" in verdict.why
