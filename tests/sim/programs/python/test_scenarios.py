"""asyncio programs in scenarios: histories, invariants, traffic and determinism."""

import subprocess
from contextlib import closing

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import begin
from tests.sim.programs.host import store
from tests.sim.programs.host.store import CRASH, SCENARIO

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_recorded_operations_are_checked_and_independent_of_tracing():
    traced, untraced = sb.run(SCENARIO, 1), sb.run(SCENARIO, 1, trace=False)
    assert traced.passed and len(traced.history) > 10
    assert traced.history == untraced.history
    assert traced.observations and not untraced.observations


@pytest.mark.slow
def test_crash_loses_the_data_in_module_globals():
    verdicts = (sb.run(SCENARIO, seed, faults=CRASH).verdict for seed in range(20))
    assert any(isinstance(verdict, sb.Violated) for verdict in verdicts)
    assert store.DATA == {}


@pytest.mark.slow
def test_invariant_reads_the_live_object():
    run = sb.run(SCENARIO, checks=[{"always": {"that": store.stays_empty}}])
    assert isinstance(run.verdict, sb.Violated)


def test_traffic_applies_each_write_at_most_once():
    run = sb.run(
        {
            "protocol": store.Counter,
            "nodes": 3,
            "link": {"latency": "1ms..10ms"},
            "faults": [
                {"at": 0, "link": {"from": "c1", "to": "n1"}, "loss": "20%", "duplicate": "30%"}
            ],
            "traffic": {"think": "20ms", "mix": {"put": "100%"}, "client": {"timeout": "30ms"}},
            "checks": [{"always": {"that": store.applies_once}}],
            "duration": "2s",
        }
    )
    kinds = [record.outcome.kind for record in run.history if record.outcome]
    assert run.passed and "info" in kinds
    assert run.cluster.nodes["n1"].process.applied >= kinds.count("ok") > 20


def test_traffic_needs_a_program_that_defines_call():
    with pytest.raises(sb.ScenarioError, match="traffic"):
        sb.load({"protocol": sb.Program, "nodes": 1, "traffic": {"clients": 1}, "duration": "1s"})


@pytest.mark.slow
def test_interleaved_clusters_do_not_affect_each_other():
    scenario = sb.load(SCENARIO, faults=CRASH)
    with closing(begin(scenario, 1).cluster) as a, closing(begin(scenario, 2).cluster) as b:
        for tenth in range(1, 21):
            a.run_until(tenth * 100 * sb.MS)
            b.run_until(tenth * 100 * sb.MS)
    assert [c.recorder and c.recorder.digest for c in (a, b)] == [store.digest(1), store.digest(2)]


def test_unknown_package_to_isolate_is_rejected():
    with pytest.raises(sb.ScenarioError, match="installed packages"):
        sb.load(SCENARIO, parameters={"isolate": ["no_such_package"]})


@pytest.mark.slow
def test_every_python_gives_the_same_trace(every_interpreter):
    code = f"from {store.__name__} import digest; print(digest(3))"
    printed = subprocess.check_output([every_interpreter, "-c", code], text=True)
    assert printed.strip() == store.digest(3)
