"""When a property sees a call's outcome or the end of an fsync, against the run's own records.

The nodes have no timers and send nothing, so hardly any step follows a reply. The history says when
each call was answered, and none of the expected verdicts comes from a monitor.
"""

from random import Random

import pytest

import splitbrain as sb
from splitbrain.sim.cluster import Cluster

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # some drawn faults have no effect

SEEDS = range(40)
first_seen = {}  # for each call, the time at which a property first saw its outcome


@sb.operation
class Add:
    pass


@sb.process
class Tally:
    me: sb.NodeId
    count: int = sb.durable(0)

    @sb.on_operation(Add)
    def add(self, ctx, id, op):
        self.count += 1
        ctx.reply(id, sb.ok(self.count))


def calls_return(state):
    return all(call.outcome or call.crashed for call in state.operations)


def all_is_stored(state):
    return all(state.stored(node)["count"] == p.count for node, p in state.items())


def answers_are_stored(state):
    """Holds for `Tally`, unless an outcome is shown before its time."""
    for call in state.operations:
        if call.outcome:
            first_seen.setdefault(call.id, state.local_time("n1"))
        if call.outcome and call.outcome.kind == "ok":
            assert state.stored(call.node)["count"] >= call.outcome.value


def nothing_is_answered(state):
    return not any(call.outcome for call in state.operations)


@sb.contract(eventually=[calls_return])
@sb.process
class PromptTally(Tally):
    pass


def scenario_for(seed, check):
    rng = Random(seed)
    faults = []
    for node in ("n1", "n2", "n3"):
        at_ms = rng.randint(1, 150)
        trouble = rng.choice([{"crash": node}, {"crash": node, "escape": 1}, {"pause": node}, None])
        if trouble is not None:
            lasting = {"for": "40ms"} if "pause" in trouble or rng.random() < 0.5 else {}
            faults.append({"at": f"{at_ms}ms", "optional": True, **trouble, **lasting})
    calls = [
        {"at": f"{rng.randint(1, 200)}ms", "node": rng.choice(["n1", "n2", "n3"]), "invoke": "Add"}
        for _ in range(rng.randint(1, 10))
    ]
    return {
        "protocol": f"{__name__}:Tally",
        "nodes": 3,
        "disk": rng.choice([None, {"sync": "0ms"}, {"sync": "1ms..40ms"}, {"sync": "30ms"}]),
        "workload": calls,
        "faults": faults,
        "checks": [check],
        "duration": "2s",
    }


def mistimed_outcomes(view):
    """Return the seeds in which `always` sees an outcome at another time than its own."""
    wrong = []
    for seed in SEEDS:
        first_seen.clear()
        check = {"always": {"that": f"{__name__}:answers_are_stored", "view": view}}
        run = sb.run(scenario_for(seed, check), seed)
        assert run.verdict.verdict != "violated", f"seed {seed}"
        if first_seen != {call.id: call.completed_us for call in run.history if call.outcome}:
            wrong.append(seed)
    return wrong


def false_convictions(name):
    """Return the seeds that violate a property which is true from the last fsync on."""
    check = {"eventually-always": {"that": f"{__name__}:{name}", "bound": "1s"}}
    runs = {seed: sb.run(scenario_for(seed, check), seed) for seed in SEEDS}
    return [seed for seed, run in runs.items() if run.verdict.verdict == "violated"]


@pytest.mark.moderate
@pytest.mark.parametrize("view", ["live", "durable"])
def test_always_sees_each_outcome_at_its_own_time(view):
    assert mistimed_outcomes(view) == []


@pytest.mark.moderate
@pytest.mark.parametrize("view", ["live", "durable"])
def test_always_is_violated_by_the_first_outcome(view):
    check = {"always": {"that": f"{__name__}:nothing_is_answered", "view": view}}
    for seed in SEEDS:
        run = sb.run(scenario_for(seed, check), seed)
        is_answered = any(call.outcome for call in run.history)
        assert (run.verdict.verdict == "violated") == is_answered, f"seed {seed}"


@pytest.mark.moderate
@pytest.mark.parametrize("name", ["calls_return", "all_is_stored"])
def test_a_property_that_comes_true_in_no_step_holds(name):
    assert false_convictions(name) == []


@pytest.mark.slow
def test_the_oracles_notice_a_monitor_that_follows_only_steps(monkeypatch):
    monkeypatch.setattr(Cluster, "notify_change", lambda *arguments: None)
    assert mistimed_outcomes("live")
    assert mistimed_outcomes("durable")
    assert false_convictions("calls_return")
    assert false_convictions("all_is_stored")


@pytest.mark.parametrize(("sync", "verdict"), [("0ms", "ok"), ("5ms", "violated")])
def test_a_call_after_the_deadline_counts_only_if_its_reply_takes_time(sync, verdict):
    check = {"eventually-always": {"that": f"{__name__}:calls_return", "bound": "100ms"}}
    scenario = {
        "protocol": f"{__name__}:Tally",
        "nodes": 1,
        "disk": {"sync": sync},
        "workload": [{"at": "500ms", "node": "n1", "invoke": "Add"}],
        "checks": [check],
        "duration": "1s",
    }
    assert sb.run(scenario).verdict.verdict == verdict


@pytest.mark.slow
def test_the_general_search_passes_a_class_that_answers_at_once():
    assert sb.campaign(PromptTally, seeds=50, workers=1).passed
