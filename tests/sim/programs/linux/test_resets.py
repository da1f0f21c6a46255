"""The fault `reset` ends the connections of programs and of traced commands."""

import json

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from splitbrain.sim.faults.faults import Reset
from tests.report.generated_runs import assert_stored_like_live

pytestmark = pytest.mark.moderate


# n1 counts requests. Each other node sends one every 100 ms, and repeats it until it has a reply.
PROGRAM = """
    import socket, threading, time

    def serve(connection):
        global applied
        try:
            while connection.recv(1):
                applied += 1
                connection.send(b"%d" % applied)
        except OSError as error:
            print(error.strerror, flush=True)

    if socket.gethostname() == "n1":
        applied, listener = 0, socket.create_server(("", 7000))
        while True:
            threading.Thread(target=serve, args=(listener.accept()[0],)).start()

    time.sleep(0.2)
    while True:
        try:
            with socket.create_connection(("n1", 7000), timeout=1) as connection:
                while True:
                    connection.send(b"+")
                    print(connection.recv(9).decode(), flush=True)
                    time.sleep(0.1)
        except OSError as error:
            print(error.strerror, flush=True)
            time.sleep(0.01)
"""
RESET = "Connection reset by peer"
LOST_REPLY = {"at": "0s", "after": {"sends": "Tcp", "node": "n1", "skip": 2}, "reset": "trigger"}


def scenario(traced, runtime="python", **fields):
    traced.write({"main.py": PROGRAM})
    fields = {"nodes": 2, "link": "1ms", "duration": "1s", **fields}
    command = "python -S main.py" if runtime == "ptrace" else "python main.py"
    return traced.scenario(command, {"runtime": runtime}, **fields)


@pytest.mark.parametrize("runtime", ["python", "ptrace"])
def test_reset_before_the_reply_makes_a_retry_apply_twice(traced, runtime):
    run = sb.run(scenario(traced, runtime, faults=[LOST_REPLY]))
    assert traced.output(run, node="n2")[:5] == ["1", "2", RESET, "4", "5"]
    assert traced.output(run) == [RESET]
    assert "the connections of n1 are reset" in str(run.timeline)
    assert_stored_like_live(run)


@pytest.mark.parametrize(
    ("ends", "expected"),
    [("n1", {"n2", "n3"}), ("n3", {"n3"}), ({"from": "n1", "to": "n2"}, {"n2"})],
)
def test_reset_ends_only_the_connections_that_it_names(traced, ends, expected):
    run = sb.run(scenario(traced, nodes=3, faults=[{"at": "450ms", "reset": ends}]))
    assert {node for node in ("n2", "n3") if RESET in traced.output(run, node=node)} == expected
    assert run.usage[0].touched == 2 * len(expected)


def test_stored_run_replays_and_its_explanation_names_the_reset(traced, tmp_path):
    silent = "def no_reset(state):\n    return not getattr(state['n2'].app, 'failed', None)\n"
    keys = scenario(traced, faults=[LOST_REPLY], checks=[{"always": {"that": "quiet:no_reset"}}])
    traced.write({"quiet.py": silent, "main.py": PROGRAM.replace("time.sleep(0.01)", "failed = 1")})
    run = sb.run(keys)
    (fault,) = sb.explain(run).faults
    assert "are reset" in fault
    (file := traced.folder / "reset.yaml").write_text(json.dumps(keys))
    CliRunner().invoke(main, ["run", str(file), "--out", str(tmp_path / "run")])
    done = CliRunner().invoke(main, ["replay", str(tmp_path / "run")])
    assert done.exit_code == 0 and "IDENTICAL" in done.output, done.output


def test_paused_program_finds_its_connection_reset(traced):
    faults = [{"at": "450ms", "for": "200ms", "pause": "n2"}, {"at": "500ms", "reset": "n1"}]
    run = sb.run(scenario(traced, faults=faults))
    assert traced.output(run, node="n2")[:5] == ["1", "2", "3", RESET, "4"]


@pytest.mark.parametrize("fault", [{"at": "100ms", "reset": "n1"}, {"at": "0s", "reset": "all"}])
def test_reset_without_a_connection_has_no_effect(traced, fault):
    run = sb.run(scenario(traced, faults=[fault]))
    assert RESET not in traced.output(run, node="n2")
    assert run.unused


def test_reset_is_refused_for_a_protocol_class():
    with pytest.raises(sb.ScenarioError, match="no node runs a program with sockets"):
        sb.load("raft-split-brain", faults=[{"at": "1s", "reset": "n1"}])
    with pytest.raises(sb.ScenarioError, match="no node runs a program with sockets"):
        sb.load("raft-split-brain", nemesis={"kinds": ["reset"]})


@pytest.mark.slow
def test_auto_draws_resets_only_if_the_assumptions_ask_and_keeps_the_other_faults(traced):
    plain = sb.load(scenario(traced, nemesis="auto"))
    asked = sb.load(scenario(traced, nemesis="auto", assumptions={"resets": True}))
    assert auto_settings(plain).to_json()["not_tried"]["reset"] == ["resets"]
    assert "reset" in auto_settings(asked).to_json()["faults"]
    for seed in range(1, 9):
        others = [one for one in asked.for_seed(seed).faults if not isinstance(one, Reset)]
        assert others == [*plain.for_seed(seed).faults]
    runs = (sb.run(asked, seed, trace=False) for seed in range(1, 9))
    assert any(isinstance(one.fault, Reset) and one.touched for run in runs for one in run.usage)


def test_nemesis_draws_resets_at_the_given_targets(traced):
    nemesis = {"kinds": [{"kind": "reset", "targets": "n2"}], "start": "300ms", "stop": "900ms"}
    run = sb.run(scenario(traced, nodes=3, nemesis=nemesis))
    assert {node for node in ("n2", "n3") if RESET in traced.output(run, node=node)} == {"n2"}
