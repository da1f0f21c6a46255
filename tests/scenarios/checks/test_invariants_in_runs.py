"""An invariant is part of the run: its clock, its variables, and its view of crashed nodes."""

import asyncio
import datetime
import logging
import sys
import time

import pytest

import splitbrain as sb
from splitbrain.report.campaign_brief import brief_report

HERE = __name__


class Lease:
    until = 0.0

    def is_valid(self):
        return time.monotonic() < self.until


async def serve(node):
    node.app = lease = Lease()
    while True:
        lease.until = time.monotonic() + 1
        await asyncio.sleep(0.03)


def run_leases(invariant, **more):
    checks = [{"always": {"that": invariant}}]
    return sb.run({}, protocol=serve, nodes=2, checks=checks, duration="100ms", **more)


def reads_time(state):
    return bool(state.processes and time.time())


def reads_date(state, now=datetime.datetime.now):
    return bool(state.processes and now())


def formats_time(state):
    return bool(state.processes and time.strftime("%Y"))


def calls_a_method(state):
    return all(p.app.is_valid() in (True, False) for p in state.processes if p.app)


def fails_on_time(state):
    return not any(p.app and time.time() for p in state.processes)


def one_holder(state, limit=1):
    logging.getLogger(HERE).warning("checking")
    return sum(p.read(Lease.is_valid) for p in state.processes if p.app) <= limit


def two_holders(state):
    return one_holder(state, limit=2)


@pytest.mark.moderate
@pytest.mark.parametrize("invariant", [reads_time, reads_date, formats_time, calls_a_method])
def test_an_invariant_that_reads_the_real_clock_is_inconclusive(invariant):
    run = run_leases(invariant)
    assert run.verdict.verdict == "unknown"
    assert "p.read" in run.verdict.why
    assert "test_invariants_in_runs.py" in run.verdict.why


@pytest.mark.moderate
@pytest.mark.parametrize(
    "check",
    [
        {"always": {"that": fails_on_time}},
        {"eventually-always": {"that": fails_on_time, "bound": "50ms"}},
        {"finally": {"that": fails_on_time}},
    ],
)
def test_an_invariant_that_fails_on_the_real_clock_is_inconclusive(check):
    run = sb.run({}, protocol=serve, nodes=2, checks=[check], duration="100ms")
    assert run.verdict.verdict == "unknown"
    assert "real clock" in run.verdict.why


def holds_once_it_reads_the_time(state):
    return all(p.app for p in state.processes) and time.time() > 0


def test_a_failure_before_a_read_of_the_real_clock_does_not_last_until_the_end():
    check = {"eventually-always": {"that": holds_once_it_reads_the_time, "bound": "50ms"}}
    run = sb.run({}, protocol=serve, nodes=2, checks=[check], duration="100ms")
    assert run.verdict.verdict == "unknown"


@pytest.mark.slow
def test_an_invariant_may_log_and_read_a_nodes_clock():
    assert run_leases(two_holders).passed
    assert run_leases(one_holder).verdict.verdict == "violated"


def has_nodes(state):
    return bool(state.processes)


@pytest.mark.moderate
def test_a_program_warns_if_captured_clocks_cannot_be_redirected(monkeypatch):
    assert "warnings" not in run_leases(has_nodes).to_json()
    monkeypatch.setattr(sys, "_is_gil_enabled", lambda: False, raising=False)
    with pytest.warns(UserWarning, match="without the GIL"):
        assert run_leases(has_nodes).to_json()["warnings"]
    monkeypatch.undo()
    layout = "splitbrain.sim.programs.host.captured_functions._has_known_layout"
    monkeypatch.setattr(layout, lambda: False)
    with pytest.warns(UserWarning, match="unknown layout"):
        run_leases(has_nodes)


@sb.timer
class Tick: ...


@sb.process
class Counter:
    count: int = sb.durable(0)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=10 * sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        self.count += 1
        self.on_start(ctx)


def counters(invariant, check="always", **more):
    checks = [{check: {"that": invariant}}]
    return sb.load({}, protocol=Counter, nodes=2, checks=checks, duration="95ms", **more)


def never_decreases(state, memory=None):
    memory = state.memory if memory is None else memory
    for node in state.nodes:
        if (count := state.durable(node)["count"]) < memory.get(node, 0):
            return f"{node} went back to {count}"
        memory[node] = count
    return True


CRASH = {"crash": "n1", "at": "55ms", "until": "75ms"}


@pytest.mark.moderate
def test_memory_lasts_for_one_run():
    for _ in range(2):
        assert sb.run(counters(never_decreases, faults=[CRASH])).passed
    wipe = {"disk": "n1", "fault": "wipe", "at": "62ms"}
    run = sb.run(counters(never_decreases, faults=[CRASH, wipe]))
    # n2's next step shows the empty disk, while n1 is still down.
    assert (run.verdict.verdict, run.verdict.counterexample.time_us) == ("violated", 70 * sb.MS)


def stored_never_decreases(state):
    for node in state.nodes:
        if (count := state.stored(node)["count"]) < state.memory.get(node, 0):
            return f"{node} went back to {count}"
        state.memory[node] = count
    return True


@pytest.mark.moderate
def test_a_crash_undoes_durable_changes_but_not_stored_ones():
    # The count of 5, from 50 ms, would be on disk at 58 ms.
    slow = {"faults": [CRASH], "disk": {"sync": "8ms"}}
    assert sb.run(counters(never_decreases, **slow)).passed
    live = [{"always": {"that": never_decreases, "view": "live"}}]
    undone = sb.run(counters(never_decreases, **slow), checks=live).verdict
    assert undone.verdict == "violated" and "state.stored" in undone.counterexample.explanation
    assert sb.run(counters(stored_never_decreases, **slow)).passed


@pytest.mark.parametrize("invariant", [never_decreases, stored_never_decreases])
def test_a_loss_of_synced_data_is_not_blamed_on_unsynced_changes(invariant):
    faults = [CRASH, {"disk": "n1", "fault": "wipe", "at": "62ms"}]
    found = sb.run(counters(invariant, faults=faults)).verdict
    assert found.verdict == "violated" and "state.stored" not in found.counterexample.explanation


def stores_below_two(state):
    return all(state.stored(node)["count"] < 2 for node in state.nodes)


def test_stored_fields_follow_each_step_without_a_disk():
    assert sb.run(counters(stores_below_two)).verdict.counterexample.time_us == 20 * sb.MS
    assert sb.explore(counters(stores_below_two), timeouts=1, crashes=1).passed
    assert not sb.explore(counters(stores_below_two), timeouts=2, crashes=1).passed


def below_two(state):
    return all(state.durable(node)["count"] < 2 for node in state.nodes)


def test_the_model_checker_has_durable_fields_and_a_memory():
    assert sb.explore(counters(below_two), timeouts=1, crashes=1).passed
    assert not sb.explore(counters(below_two), timeouts=2, crashes=1).passed
    assert sb.explore(counters(never_decreases), timeouts=1).passed


@sb.process
class OnlyBoots:
    count: int = sb.durable(0)


@pytest.mark.moderate
def test_an_idle_system_is_inconclusive_unless_it_has_no_handlers():
    assert sb.run(counters(below_two), duration="5ms").verdict.verdict == "unknown"
    assert sb.run(counters(below_two), protocol=OnlyBoots).passed


def both_count(state):
    return len(state.processes) == 2


def below_six(state):
    return all(p.count < 6 for p in state.processes)


def test_a_violation_at_a_crash_points_to_durable_fields():
    at_crash = sb.run(counters(both_count, faults=[CRASH]))
    assert "state.durable" in at_crash.verdict.counterexample.explanation
    later = sb.run(counters(below_six, faults=[CRASH]))
    assert "state.durable" not in later.verdict.counterexample.explanation


SEEN: dict[str, int] = {}
CALLS = 0


def remembers_in_a_global(state):
    return never_decreases(state, SEEN)


def counts_calls(state):
    global CALLS
    CALLS += len(state.processes)
    return True


@pytest.fixture(autouse=True)
def _forget():
    global CALLS
    CALLS = 0
    SEEN.clear()


@pytest.mark.parametrize(
    ("invariant", "name"), [(remembers_in_a_global, "SEEN"), (counts_calls, "CALLS")]
)
def test_state_is_reported_once_it_reaches_another_run(invariant, name):
    assert not sb.run(counters(invariant)).nondeterminism
    with pytest.warns(sb.NondeterminismWarning, match=name):
        (finding,) = sb.run(counters(invariant)).nondeterminism
    assert finding.kind == "leaked-state"


def fills_a_cache(state):
    return all(SEEN.setdefault(node, len(node)) for node, _ in state.items())


def test_a_cache_that_stops_changing_is_not_reported():
    assert not any(sb.run(counters(fills_a_cache)).nondeterminism for _ in range(2))


def test_state_that_is_reset_between_runs_is_not_reported():
    for _ in range(2):
        SEEN.clear()
        assert not sb.run(counters(remembers_in_a_global)).nondeterminism


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::splitbrain.NondeterminismWarning")
def test_a_campaign_reports_a_failure_that_does_not_repeat(tmp_path):
    with pytest.warns(UserWarning, match="does not repeat"):
        found = sb.campaign(counters(remembers_in_a_global), seeds=[1, 2], workers=1)
    (failure,) = found.summary["failures"]
    assert (failure["seeds"], failure["repeats"]) == ([2], False)
    assert any("warning:" in line for line in brief_report(found.summary, tmp_path))


@pytest.mark.filterwarnings("ignore::splitbrain.NondeterminismWarning")
def test_the_explanation_of_an_untraced_failure_says_that_it_does_not_repeat():
    SEEN["n1"] = 5
    run = sb.run(counters(remembers_in_a_global), trace=False)
    SEEN.clear()
    assert any("does not repeat" in note for note in sb.explain(run).notes)


def test_an_invariant_of_processes_is_scanned_for_the_wall_clock():
    with pytest.warns(sb.NondeterminismWarning, match=r"time\.time"):
        sb.run(counters(reads_time))


def somebody_reaches_100(state):
    return next((node for node, p in state.items() if p.count > 100), None)


def nobody_reaches_100(state):
    return next((f"{node} did" for node, p in state.items() if p.count > 100), None)


def test_a_search_for_a_node_that_returns_none_passes_with_a_warning():
    with pytest.warns(UserWarning, match="found no node"):
        run = sb.run(counters(somebody_reaches_100, "finally"))
    assert run.passed
    assert len(run.to_json()["warnings"]) == 1
    assert sb.run(counters(nobody_reaches_100, "finally")).passed


def reaches_5(state):
    return any(p.count == 5 for p in state.processes)


def reaches_100(state):
    return any(p.count == 100 for p in state.processes)


@pytest.mark.slow
def test_a_campaign_is_inconclusive_if_no_seed_reaches_a_coverage_condition():
    conditions = {"five": f"{HERE}:reaches_5", "hundred": f"{HERE}:reaches_100"}
    found = sb.campaign(counters(never_decreases, sometimes=conditions), seeds=[1], workers=1)
    assert found.verdict.verdict == "unknown" and found.verdict.why.endswith(": 'hundred'")
