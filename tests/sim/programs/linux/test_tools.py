"""Replay, reruns, campaigns, shrinking and drivers, with traced commands."""

import json
import re
import runpy
import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.scenarios import runner
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from splitbrain.scenarios.process.nondeterminism import NondeterminismWarning
from splitbrain.sim.programs.command.keys import remembering_trust
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.tracer.executable import PROJECT

pytestmark = pytest.mark.slow


def reads_app(state):
    return all(p.app is None or p.app.term < 9 for p in state.processes)


def hides_the_error(state):
    try:
        return reads_app(state)
    except Exception:
        return True


def test_invariant_that_reads_app_gives_no_verdict(traced):
    with pytest.raises(CannotRun, match="a traced command has none"):
        traced.shell("sleep 9", checks=[{"always": {"that": reads_app}}])
    run = traced.shell("sleep 9", checks=[{"always": {"that": hides_the_error}}])
    assert run.verdict.verdict == "unknown" and "a traced command has none" in run.verdict.why


class Echo(sb.Command):
    async def call(self, node, command):
        return None


class Prober(sb.Command):
    def probe(self, app):
        return app.term


def test_driver_serves_traffic_but_cannot_probe_variables(traced):
    run = traced.shell("sleep 9", protocol=Echo, traffic={"machine": "kv", "clients": 1})
    assert any(one.outcome and one.outcome.kind == "ok" for one in run.history)
    with pytest.raises(CannotRun, match="a traced command has none"):
        traced.shell("sleep 9", protocol=Prober)


def splitbrain(line):
    return CliRunner().invoke(main, shlex.split(line.removeprefix("splitbrain ")))


def suggested(label, result):
    return re.search(rf"^ *{label}: +(splitbrain .*)", result.output, re.MULTILINE)[1]


@pytest.fixture
def as_user(traced, monkeypatch):
    """Work in the project's folder, where nothing is trusted."""
    monkeypatch.chdir(traced.folder)
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    return traced


def edits_the_configuration(state):
    Path(state["n1"].directory, "a.conf").write_text("changed\n")
    return False


def test_failure_that_differs_when_repeated_is_not_replayable(traced):
    checks = [{"finally": {"that": edits_the_configuration}}]
    traced.write({"a.conf": "first\n"})
    with pytest.warns(NondeterminismWarning, match="RDRAND"):
        run = traced.run(f"sh -c 'cat {PROJECT}/a.conf; sleep 9'", checks=checks)
    assert run.replayable is False


def test_exit_replays_as_printed_until_the_executable_changes(as_user):
    scenario = as_user.scenario("./server", duration="3s")
    as_user.write({"server": "#!/bin/sh\nsleep 2; exit 3", "a.yaml": json.dumps(scenario)})
    (as_user.folder / "server").chmod(0o755)
    failed = splitbrain("run a.yaml --trust -o run")
    assert "wakes up: exits" in failed.output and "a bug in" not in failed.output
    assert splitbrain(suggested("replay", failed)).exit_code == 0

    as_user.write({"server": "#!/bin/sh\nsleep 2; exit 3 # rebuilt"})
    assert "./server has changed" in splitbrain(suggested("replay", failed)).output
    with pytest.warns(UserWarning, match="./server has changed"), remembering_trust():
        sb.shrink("run", runs=1)


def idle_client(node):
    node.record("get", "k", call=lambda: None)


@pytest.mark.parametrize(("takeover", "scale_us"), [("sleep 5; echo leads", 2e6), ("", 1e6)])
def test_time_scale_is_that_of_a_failover_or_a_second(traced, takeover, scale_us):
    traced.write({"n1.sh": "echo leads; sleep 99", "n2.sh": f"{takeover}\nsleep 99"})
    scenario = traced.scenario(
        "sh {name}.sh",
        {"roles": {"leader": "leads"}},
        protocol={"server": "command", "client": idle_client},
        nodes={"server": 2, "client": 1},
        nemesis="auto",
        duration="24s",
    )
    loaded = sb.load(scenario)
    assert auto_settings(loaded).time_scale_us == scale_us  # the leader is isolated at 3 s
    faults = (fault for seed in range(20) for fault in loaded.for_seed(seed).raw["faults"])
    assert any(fault.get("crash") == "leader" for fault in faults)


REGISTER = """
    import _socket, os, sys
    sock = _socket.socket(_socket.AF_INET, _socket.SOCK_DGRAM)
    sock.bind(("", 7000))
    disk = os.open("value", os.O_RDWR | os.O_CREAT | {flags})
    print("listening", file=sys.stderr)
    while True:
        value, client = sock.recvfrom(99)
        print("handled a request", file=sys.stderr)
        if value != b"?":
            os.pwrite(disk, value.ljust(9), 0)
        sock.sendto(os.pread(disk, 9, 0).strip() or b"-", client)
"""
CLIENT = """
    import itertools, socket, time

    def ask(text):
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.settimeout(0.2)
            sock.sendto(text.encode(), ("n1", 7000))
            reply = sock.recv(99).decode()
        return reply if text == "?" and reply != "-" else None

    def client(node):
        for number in itertools.count():
            node.record("put", "k", f"v{number}", call=lambda: ask(f"v{number}"))
            time.sleep(0.5)
            node.record("get", "k", call=lambda: ask("?"))
"""


@pytest.mark.long
def test_campaign_finds_a_lost_write_that_shrinks_and_is_fixed(as_user, monkeypatch):
    scenario = as_user.scenario(
        "python -S server.py",
        {"runtime": "ptrace", "ready": "listening"},
        protocol={"server": "command", "client": "register_client:client"},
        nodes={"server": 1, "client": 1},
        faults=[{"at": "1200ms", "for": "10ms", "crash": "n1"}],
        checks=["linearizable"],
        duration="2s",
    )
    files = {"register_client.py": CLIENT, "a.yaml": json.dumps(scenario)}
    as_user.write({**files, "server.py": REGISTER.format(flags="os.O_TRUNC")})
    found = splitbrain("fuzz a.yaml -v --trust --num-seeds 2 --workers 2 -o found")
    assert "2 violated" in found.output, found.output
    steps = re.findall(r"^ +#\d+ .*", found.output, re.MULTILINE)
    assert any("crashes" in step for step in steps) and not any("v0" in step for step in steps)

    runs, begin = [], runner.begin
    monkeypatch.setattr(runner, "begin", lambda *args, **kw: runs.append(1) or begin(*args, **kw))
    shrunk = splitbrain(suggested("minimize", found) + " --runs 1")
    # Besides the candidate: the failure, with its faults listed, and two for the explanation.
    assert shrunk.exit_code == 0 and len(runs) <= 5, shrunk.output
    (test,) = as_user.folder.glob("found/minimal/*/test_minimal.py")
    with pytest.raises(AssertionError, match="linearizable"):
        runpy.run_path(str(test))["test_minimal"]()

    as_user.write({"server.py": REGISTER.format(flags="os.O_SYNC")})
    verdict = json.loads(splitbrain(suggested("after a fix", found) + " --json --workers 1").stdout)
    assert verdict["changed"] and verdict["verdict"] == "passes"


def test_setup_runs_again_after_an_edit_of_a_file_named_inside_a_word(traced):
    for text in ("first", "second"):
        traced.write({"schema": f"{text}\n"})
        run = traced.shell("cat db; sleep 9", {"setup": f"sh -c 'cp {PROJECT}/schema db'"})
        assert traced.output(run) == [text]


def test_shrinking_skips_a_candidate_that_is_refused(traced):
    traced.write({"main.sh": "sleep 2; exit 3"})
    scenario = traced.scenario("sh main.sh", {"setup": "grep -q n2 /etc/hosts"}, nodes=2)
    assert len(sb.load(sb.shrink(sb.run(scenario, raises=False)).raw).nodes) == 2
