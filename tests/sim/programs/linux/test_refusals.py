"""Calls that fail softly, yields, and Ctrl-C during a long start-up."""

import json
import os
import re
import signal
import subprocess
import sys
import warnings

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.report.explanation.explainer import explain
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux import incarnation
from splitbrain.sim.programs.linux.syscalls import table
from splitbrain.sim.programs.linux.tracer import instructions
from splitbrain.sim.programs.linux.tracer.call_names import NAMES

UNSHARE = "system call 272 (unshare)"
REFUSED = "ignore:the simulator refused"
pytestmark = pytest.mark.slow


def test_every_unlisted_call_fails_with_enosys_and_the_run_warns_once(traced):
    numbers = [*sorted(NAMES.keys() - table.COMMAND.treatments.keys()), 999]
    script = f"""
        import ctypes, errno
        call = ctypes.CDLL(None, use_errno=True).syscall
        outcomes = {{(call(n, 0, 0, 0, 0, 0), ctypes.get_errno()) for n in {numbers}}}
        print(outcomes == {{(-1, errno.ENOSYS)}})
        time.sleep(9)
    """
    with pytest.warns(UserWarning, match="the simulator refused") as warned:
        run = traced.python(script, nodes=2, faults=[{"at": "1s", "for": "1s", "crash": "n1"}])
    assert traced.output(run) == ["True", "True"]
    [text] = [str(one.message) for one in warned if "refused" in str(one.message)]
    assert f"{len(numbers) - 5} others" in text and "system call 999." in text
    assert run.to_json()["warnings"] == [{"message": text}]


@pytest.mark.filterwarnings(REFUSED)
@pytest.mark.parametrize(
    ("script", "keys", "error"),
    [
        ("unshare --user true", {"ready": "serving"}, CannotRun),
        ("unshare --user true; kill -STOP $$", {}, CannotRun),
        ("sleep 9", {"setup": "unshare --user true"}, CannotRun),
        ("unshare --user true; sleep 1; exit 3", {}, sb.RunError),
    ],
)
def test_later_error_names_the_call(traced, script, keys, error):
    with pytest.raises(error) as raised:
        traced.shell(script, keys)
    text = "".join([str(raised.value), *getattr(raised.value, "__notes__", ())])
    assert f"Before that, the simulator refused {UNSHARE}" in text


@pytest.mark.filterwarnings(REFUSED)
def test_server_that_is_never_ready_names_the_call(traced):
    assert UNSHARE in traced.shell("unshare --user true; sleep 99", {"ready": "up"}).verdict.why


@pytest.mark.filterwarnings(REFUSED)
@pytest.mark.parametrize(("pause_s", "is_named"), [(0, True), (2, False)])
def test_violation_names_only_the_calls_before_it(traced, pause_s, is_named):
    traced.write({"rules.py": "def unled(state):\n    return state.processes[0].role != 'leader'"})
    script = f"(sleep {pause_s}; unshare --user true) & sleep 1; echo elected; sleep 9"
    checks = [{"always": {"that": "rules:unled"}}]
    run = traced.shell(script, {"roles": {"leader": "elected"}}, checks=checks)
    assert run.verdict.verdict == "violated"
    assert UNSHARE in run.cluster.warnings[0]
    assert any(UNSHARE in note for note in explain(run).notes) == is_named


def test_cached_setup_warns_in_every_run(traced):
    for _ in range(2):
        with pytest.warns(UserWarning, match=r"refused system call 272"):
            traced.shell("sleep 9", {"setup": "sh -c 'unshare --user true; true'"})


def test_refused_sockets_are_named_but_not_a_probe_for_multipath_tcp(traced):
    script = """
        import _socket
        for arguments in [(2, 1, 262), (2, 3, 1), (16, 3, 9)]:
            try:
                _socket.socket(*arguments)
            except OSError:
                pass
        sys.exit(1)
    """
    with pytest.warns(UserWarning, match="AF_NETLINK"), pytest.raises(CannotRun) as raised:
        traced.python(script, {"ready": "serving"})
    named = "socket(AF_INET, SOCK_RAW, 1), socket(AF_NETLINK, SOCK_RAW, 9)"
    assert f"the simulator refused {named}, which" in str(raised.value)


def test_back_off_takes_little_time_and_a_yielding_loop_still_lets_time_pass(traced):
    script = """
        began = time.monotonic()
        for _ in range(800):
            os.sched_yield()
        print(time.monotonic() - began)
        while time.monotonic() - began < 0.5:
            os.sched_yield()
        print("waited")
        time.sleep(9)
    """
    took_s, last = traced.output(traced.python(script))
    assert float(took_s) < 0.1
    assert last == "waited"


def test_probe_for_hidden_rdrand_agrees_with_the_processors_flags():
    with open("/proc/cpuinfo") as file:
        flags = file.read().split()
    assert instructions.exposes_rdrand() == ("rdrand" in flags and "cpuid_fault" not in flags)


@pytest.mark.parametrize("is_exposed", [False, True])
def test_run_warns_once_if_rdrand_cannot_be_hidden(traced, monkeypatch, is_exposed):
    monkeypatch.setattr(incarnation, "exposes_rdrand", lambda: is_exposed)
    with warnings.catch_warnings(record=True, action="always") as warned:
        traced.shell("sleep 9", nodes=2)
    assert ["RDRAND" in str(one.message) for one in warned] == ([True] if is_exposed else [])


def test_replay_that_differs_names_rdrand(traced, monkeypatch, tmp_path):
    monkeypatch.setattr(incarnation, "exposes_rdrand", lambda: True)
    traced.write({"main.sh": "cat /project/drawn; sleep 9", "drawn": "1\n"})
    sb.run(traced.scenario("sh main.sh"), out=tmp_path / "run")
    traced.write({"drawn": "2\n"})  # it stands for a number from the processor
    replayed = CliRunner().invoke(main, ["replay", str(tmp_path / "run")])
    assert "DIFFERENT" in replayed.stdout and "RDRAND" in replayed.stdout


@pytest.mark.long
def test_ctrl_c_during_start_up_stores_the_logs(traced, tmp_path):
    traced.write({"main.sh": "echo recovering; while :; do sleep 0.01; done"})
    traced.write({"a.yaml": json.dumps(traced.scenario("sh main.sh", {"ready": "up"}))})
    code = "from splitbrain.cli import common, main; from splitbrain._runtime import watchdog; "
    code += "common._HEARTBEAT_S = 0; watchdog._TICK_S = 0.01; main()"
    command = [sys.executable, "-c", code, "run", "a.yaml", "--out", str(tmp_path / "run")]
    with subprocess.Popen(
        command,
        cwd=traced.folder,
        env={**os.environ, "PYTHONHASHSEED": "0"},
        stderr=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as child:
        next(line for line in child.stderr if re.search(r"(\d{3}ms|[1-9]s) of start-up", line))
        child.send_signal(signal.SIGINT)
        said = child.stderr.read()
    assert child.returncode == 130
    assert f"logs are in {tmp_path / 'run'}" in said
    assert (tmp_path / "run/node-logs/n1.log").read_text() == "recovering\n"
    result = json.loads((tmp_path / "run/result.json").read_text())
    assert result["verdict"] == "unknown" and "interrupted" in result["why"]
