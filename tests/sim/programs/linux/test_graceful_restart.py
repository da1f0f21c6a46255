"""A restart that begins with SIGTERM."""

import pytest

import splitbrain as sb
from splitbrain.protocols.values import MS
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.trace.read import read_trace

pytestmark = pytest.mark.slow


SERVER = """
    [ -f clean ] && echo "$1 finds a clean stop" || echo "$1 finds nothing"
    trap "$2" TERM
    while :; do sleep 60 & wait; done
"""
SAVE = "sleep 0.2; : >clean; exit 0"


def upgrade(
    traced, trap, window=(("for", "1s"),), keys=(), others=(), graceful=True, script=SERVER
):
    traced.write({"main.sh": script})
    new = {"command": ["sh", "main.sh", "v2", trap]}
    fault = {"at": "1s", **dict(window), "restart": "n1", "graceful": graceful, "parameters": new}
    keys = {"crash": "power-discard", **dict(keys)}
    return traced.run(["sh", "main.sh", "v1", trap], keys, faults=[fault, *others])


def times_ms(run):
    return [(at // (100 * MS) * 100, what) for at, _, what in run.cluster.lifecycle]


@pytest.mark.parametrize(("window", "boot_ms"), [({"for": "1s"}, 2000), ({}, 1200)])
def test_command_finishes_its_shutdown_and_keeps_its_unsynced_files(
    traced, window, boot_ms, tmp_path
):
    run = upgrade(traced, SAVE, window, {"restart": "always", "restart_delay": "10ms"})
    assert traced.output(run) == ["v1 finds nothing", "v2 finds a clean stop"]
    assert times_ms(run) == [(1200, "crash"), (boot_ms, "recover")]
    assert "n1 gets SIGTERM at 1s" in describe(run.plan.faults[0])
    assert "n1 stops cleanly" in str(run.timeline)
    assert not run.unused
    run.cluster.recorder.write(trace := tmp_path / "trace.jsonl.gz", run.end_us)
    assert read_trace(trace).digest == run.digest  # this validates its events


def test_explanation_does_not_call_a_clean_stop_a_crash(traced):
    traced.write({"main.sh": SERVER})
    fault = {"at": "1s", "restart": "n1", "graceful": True, "parameters": {"command": "false"}}
    scenario = traced.scenario(["sh", "main.sh", "v1", SAVE], faults=[fault])
    steps = sb.explain(sb.run(scenario, raises=False)).steps
    assert [step.action for step in steps if step.kind == "crash"] == [
        "stops cleanly and recovers at once"
    ]


def test_restart_is_a_crash_by_default(traced):
    run = upgrade(traced, SAVE, graceful=False)
    assert traced.output(run) == ["v1 finds nothing", "v2 finds nothing"]
    assert "n1 crashes at 1s and restarts at 2s" in describe(run.plan.faults[0])


def test_command_that_does_not_exit_is_killed_at_the_end(traced):
    with pytest.warns(UserWarning, match="n1 was running at the end"):
        run = upgrade(traced, ": >clean")
    assert times_ms(run) == [(2000, "crash"), (2000, "recover")]
    assert traced.output(run)[1] == "v2 finds a clean stop"  # so it was no power loss
    assert upgrade(traced, ": >clean", window={}).unused


def test_node_that_came_back_during_the_restart_keeps_its_power(traced):
    with pytest.warns(UserWarning, match="n1 was running at the end"):
        run = upgrade(traced, SAVE, others=[{"at": "1500ms", "recover": "n1"}])
    assert traced.output(run)[-1] == "v2 finds a clean stop"


def test_only_a_failed_shutdown_is_a_violation(traced):
    assert times_ms(upgrade(traced, "-", keys={"ready": "finds"}))[1] == (2100, "recover")
    with pytest.raises(sb.RunError, match="exited with status 3"):
        upgrade(traced, "exit 3")


def test_signal_reaches_a_daemon_and_waits_for_the_end_of_a_pause(traced):
    script = '[ $1 = v2 ] && ls && exec sleep 9\n(trap ": >$2; kill 0" TERM; sleep 60 & wait) &'
    pause = {"at": "900ms", "until": "1500ms", "pause": "n1"}
    run = upgrade(traced, "clean", script=script.replace("kill 0", "kill \\$!"), others=[pause])
    assert traced.output(run) == ["clean"]
    assert (1500, "crash") in times_ms(run)


def test_graceful_restart_needs_a_traced_command(traced):
    fault = {"at": "1s", "restart": "n1", "graceful": True, "parameters": {}}
    traced.write({"server.py": "import time; time.sleep(9)"})
    with pytest.raises(CannotRun, match="runtime: ptrace"):
        traced.run(faults=[fault])
    with pytest.raises(sb.ScenarioError, match="no node runs a command"):
        sb.load("raft", faults=[fault])
