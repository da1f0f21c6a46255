"""A check without a bound is violated only if it is still unmet after a long calm."""

from dataclasses import replace
from random import Random

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import ScenarioSimulator, run_scenario
from splitbrain.scenarios.verdict import conclude
from splitbrain.search.root_cause.branched_runs import failing_run
from splitbrain.sim.faults.plan import Plan
from tests.scenarios.verdict.queueing_lock import ForgetsItsQueue, QueueingLock, nobody_waits
from tests.verdicts.experiment_cases import HangingStore

pytestmark = pytest.mark.moderate
NEVER = "10h"
SECOND = sb.SECOND


@sb.timer
class Switch:
    pass


@sb.message
class Ping:
    pass


@sb.process
class Lamp:
    """Lights up ``wakes_us`` after its boot. With ``flickers_us``, it goes out now and then."""

    wakes_us: int = 0
    flickers_us: int = 0
    is_lit: bool = sb.volatile(False)

    def on_start(self, ctx):
        ctx.set_timer(Switch(), after=self.wakes_us)

    @sb.on_timer(Switch)
    def switch(self, ctx, timer):
        self.is_lit = not self.is_lit
        if self.flickers_us:
            ctx.set_timer(Switch(), after=self.flickers_us if self.is_lit else sb.MS)


@sb.process
class CountingLamp(Lamp):
    """Counts to a thousand instead, so that no pending timer says when it will light up."""

    count: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(Switch(), after=self.wakes_us // 1000)

    def switch(self, ctx, timer):
        self.count += 1
        self.is_lit = self.count == 1000
        if not self.is_lit:
            self.on_start(ctx)


@sb.process
class Pinger:
    """Lights up once it has heard from a peer."""

    peers: tuple[sb.NodeId, ...]
    is_lit: bool = sb.volatile(False)

    def on_start(self, ctx):
        ctx.set_timer(Switch(), after=SECOND)

    @sb.on_timer(Switch)
    def ping(self, ctx, timer):
        for peer in self.peers:
            ctx.send(peer, Ping())
        ctx.set_timer(Switch(), after=SECOND)

    @sb.on(Ping)
    def hear(self, ctx, src, ping):
        self.is_lit = True


class BurnsOut(Lamp):
    def switch(self, ctx, timer):
        raise RuntimeError("burnt out")


def all_are_lit(state):
    return all(lamp.is_lit for lamp in state.values())


def one_is_dark(state):
    return not all_are_lit(state)


LIT = {"that": f"{__name__}:all_are_lit"}


def lamps(wakes, **keys):
    return {
        "protocol": f"{__name__}:Lamp",
        "parameters": {"wakes": wakes},
        "nodes": 2,
        "checks": [{"eventually-always": LIT}],
        "time_scale": "100ms",
        "duration": "5s",
        **keys,
    }


def run(scenario, **changes):
    return sb.run({**scenario, **changes}, 1, trace=False)


@pytest.mark.parametrize("seed", range(40))
def test_verdict_follows_from_the_time_at_which_a_state_is_reached(seed):
    rng = Random(seed)
    scale_s = rng.choice([0.01, 0.5, 2])
    back_s = rng.choice([3, 30, 500])  # the end of the fault
    duration_s = back_s + rng.choice([1, 20])
    # 200 time scales, at least a minute, and at least as long as the faults lasted.
    deadline_s = duration_s + max(200 * scale_s, 60, back_s - 1)
    lit_s = round(back_s + (deadline_s - back_s) * rng.choice([0.001, 0.5, 0.99, 1.01, 3]), 3)
    wakes = f"{round((lit_s - back_s) * 1000)}ms"
    faults = [{"at": "1s", "until": f"{back_s}s", "crash": "n1"}]
    scenario = lamps(wakes, protocol=CountingLamp)
    result = run(scenario, faults=faults, time_scale=f"{scale_s}s", duration=f"{duration_s}s")
    assert result.verdict == ("ok" if lit_s <= deadline_s else "violated")
    assert any(" took " in note for note in result.notes) == (
        10 * scale_s < lit_s - back_s and result.passed
    )


def test_run_that_has_met_everything_is_not_continued():
    result = run(lamps("500ms"))
    assert result.passed and result.end_us == 5 * SECOND and not result.notes


def test_calm_ends_once_all_has_stayed_met():
    result = run(lamps("6s"))
    # The state must fill the last quarter of the run, which it does at 8 s. Ten scales follow.
    assert result.passed and 9 * SECOND <= result.end_us <= 11 * SECOND
    assert "took 6s to be met" in " ".join(str(result).split())
    assert "warning" not in str(result)  # as that `time_scale` has no effect


def test_written_bound_is_exact():
    result = run(lamps("2001ms"), checks=[{"eventually-always": {**LIT, "bound": "2s"}}])
    assert result.verdict == "violated" and result.end_us == 5 * SECOND


def test_check_of_the_planned_end_does_not_see_the_calm():
    dark = {"finally": {"that": f"{__name__}:one_is_dark"}}
    scenario = lamps("6s", node_parameters={"n1": {"wakes": "1s"}})
    result = run(scenario, checks=[{"eventually-always": LIT}, dark])
    assert result.passed and result.end_us > 6 * SECOND


def test_invariant_still_applies_in_the_calm():
    dark = {"always": {"that": f"{__name__}:one_is_dark"}}
    result = run(lamps("6s"), checks=[{"eventually-always": LIT}, dark])
    assert result.verdict.counterexample.time_us == 6 * SECOND


@pytest.mark.parametrize(("wakes", "verdict"), [("6s", "ok"), (NEVER, "violated")])
def test_final_state_may_be_left_to_the_calm(wakes, verdict):
    check = {"finally": {**LIT, "bound": "unknown"}}
    assert run(lamps(wakes, protocol=CountingLamp), checks=[check]).verdict == verdict


@pytest.mark.parametrize(("wakes", "verdict"), [("6s", "ok"), (NEVER, "violated")])
def test_convergence_may_be_left_to_the_calm(wakes, verdict):
    scenario = lamps("1s", protocol=CountingLamp, node_parameters={"n2": {"wakes": wakes}})
    assert run(scenario, checks=[{"converged": {"field": "is_lit"}}]).verdict == "violated"
    patient = {"converged": {"field": "is_lit", "bound": "unknown"}}
    assert run(scenario, checks=[patient]).verdict == verdict


def test_check_of_the_final_state_takes_no_duration_as_its_bound():
    with pytest.raises(sb.ScenarioError, match="set `duration`"):
        sb.load(lamps("1s", checks=[{"finally": {**LIT, "bound": "3s"}}]))


@pytest.mark.parametrize("period", ["300ms", "1100ms"])
def test_state_that_keeps_relapsing_is_violated(period):
    """The longer period exceeds ten time scales, and must not pass in one of its quiet spells."""
    result = run(lamps("1s"), parameters={"wakes": "1s", "flickers": period})
    assert result.verdict == "violated"


def test_exception_in_the_calm_is_a_violation():
    scenario = sb.load(lamps("6s", protocol=f"{__name__}:BurnsOut"))
    result = run_scenario(scenario, 1, trace=False, raises=False)
    assert result.verdict == "violated" and result.end_us == 6 * SECOND


def test_run_that_cannot_go_on_is_inconclusive():
    unchecked = ScenarioSimulator(trace=False).run_variant(sb.load(lamps("6s")), 1)
    verdict = conclude(unchecked, None).verdict
    assert verdict == "unknown" and "had yet to be met when the run ended" in verdict.why


def test_root_cause_analysis_takes_each_branch_through_its_calm():
    failing = failing_run(run(pingers(faults=[{"at": "100ms", "crash": "n2"}])))
    assert failing.branch(1, "other luck")
    assert not replace(failing, plan=Plan()).branch(1, "other luck")


def test_run_that_was_simulated_elsewhere_gets_its_calm_in_a_copy():
    simulator = ScenarioSimulator(trace=False)
    shown = conclude(simulator.run_variant(sb.load(lamps("6s")), 1), simulator).run
    assert shown.passed and shown.end_us == run(lamps("6s")).end_us


def pingers(**keys):
    return lamps("0s", protocol=f"{__name__}:Pinger", parameters={}, **keys)


def test_node_that_is_down_for_good_stays_down():
    result = run(pingers(faults=[{"at": "100ms", "crash": "n2"}]))
    assert result.verdict == "violated" and not result.cluster.nodes["n2"].up


def test_nothing_is_owed_under_a_partition_that_never_heals():
    result = run(pingers(faults=[{"at": "100ms", "partition": [["n1"], ["n2"]]}]))
    assert result.verdict == "unknown" and "never heals" in result.verdict.why
    assert result.end_us == 5 * SECOND


def test_calm_is_the_same_with_and_without_a_trace():
    traced, plain = sb.run(lamps("6s"), 1), run(lamps("6s"))
    assert (traced.end_us, traced.checks) == (plain.end_us, plain.checks)


# -- clients --------------------------------------------------------------------------------------


@sb.process(clock=True)
class NappingStore(HangingStore):
    """Ignores all requests from 1 s until ``wakes_us``, and for ever the one at ``skips``."""

    wakes_us: int = 0
    skips: int = 0
    refuses: int = 0

    def receive_request(self, ctx, src, request):
        is_first = request.client == "c1"
        is_skipped = is_first and request.sequence == self.skips
        if is_first and request.sequence == self.refuses:
            ctx.send(src, sb.Response(request.session, request.sequence, sb.fail("no")))
        elif not is_skipped and not SECOND <= ctx.now() < self.wakes_us:
            super().receive_request(ctx, src, request)


def store(duration="2s", **parameters):
    scenario = {
        "protocol": f"{__name__}:NappingStore",
        "parameters": parameters,
        "nodes": 1,
        "traffic": {"clients": 2, "think": "200ms", "keys": 1, "mix": {"put": "100%"}},
        "checks": ["progress"],
        "time_scale": "100ms",
    }
    return run(scenario, duration=duration)


@pytest.mark.parametrize("duration", ["2s", "9s"], ids=["pending", "given up"])
@pytest.mark.parametrize(("wakes", "verdict"), [("30s", "ok"), (NEVER, "violated")])
def test_clients_keep_asking_until_they_are_served(duration, wakes, verdict):
    result = store(duration, wakes=wakes)
    assert result.verdict == verdict
    assert any(note.startswith("progress took ") for note in result.notes) == result.passed


def test_clients_stop_once_they_are_served():
    result = store(wakes="30s")
    late = [call.node for call in result.history if call.invoked_us > 2 * SECOND]
    assert sorted(late) == ["c1", "c2"]


@pytest.mark.parametrize("duration", ["2s", "9s"], ids=["pending", "given up"])
def test_one_request_that_is_always_ignored_is_violated(duration):
    assert store(duration, skips=3).verdict == "violated"


@pytest.mark.parametrize("probing", ["copy", "in-place", "snapshot"])
@pytest.mark.parametrize(("delay", "verdict"), [("400ms", "ok"), ("3s", "violated")])
def test_written_bound_of_recovers_is_not_met_by_a_calm_that_ends_a_delay(probing, delay, verdict):
    scenario = {
        "protocol": "raft",
        "nodes": 1,
        "traffic": {"clients": 1, "think": "100ms", "keys": 1, "mix": {"put": "100%"}},
        "faults": [{"at": "1s", "link": ["c1"], "delay": delay}],
        "checks": ["progress", {"recovers": {"bound": "4s", "tolerates": "minority"}}],
        "duration": "1500ms",
    }
    scenario["faults"].append({"at": "1100ms", "for": "100ms", "crash": "n1"})
    result = run_scenario(sb.load(scenario), 1, trace=False, probing=probing)
    assert (dict(result.checks)["recovers"] == "ok") == (verdict == "ok")
    assert result.passed == (verdict == "ok")


def test_refusal_needs_no_calm():
    result = store(refuses=3)
    assert result.verdict == "violated" and result.end_us == 2 * SECOND


# -- a queue --------------------------------------------------------------------------------------


@pytest.mark.parametrize(("cls", "verdict"), [(QueueingLock, "ok"), (ForgetsItsQueue, "violated")])
def test_run_goes_on_while_calls_still_complete(cls, verdict):
    """Twenty holders of 10 s each need far more than the calm's minute."""
    scenario = {
        "protocol": cls,
        "parameters": {"holds": "10s"},
        "nodes": 1,
        "workload": [{"at": "1ms", "every": "1ms", "times": 20, "node": "n1", "invoke": "Acquire"}],
        "checks": ["progress", {"eventually-always": {"that": nobody_waits, "after": "calls"}}],
        "time_scale": "100ms",
        "duration": "1s",
    }
    assert [result.verdict for _, result in run(scenario).checks] == [verdict, verdict]
