"""Patterns over the output of a traced command."""

import pytest

import splitbrain as sb
from splitbrain.protocols.values import MS
from splitbrain.sim.programs.lifecycle import CannotRun

pytestmark = pytest.mark.moderate


KEYS = {"ready": "^serving$", "roles": {"leader": "elected"}}


@pytest.mark.slow
def test_a_fault_on_the_leader_follows_startup(traced):
    script = "sleep 2\necho serving >&2\n[ $NAME = n2 ] && echo elected\nsleep 99"
    faults = [{"at": "1s", "crash": "leader"}]
    run = traced.shell(script, {**KEYS, "env": {"NAME": "{name}"}}, nodes=2, faults=faults)
    assert run.cluster.lifecycle == [(3100 * MS, "n2", "crash")]


@pytest.mark.slow
@pytest.mark.parametrize(("first_line", "has_verdict"), [("serving", True), ("usage", False)])
def test_an_exit_has_a_verdict_only_after_readiness(traced, first_line, has_verdict):
    with pytest.raises(sb.RunError, match=rf"output was:\s+{first_line}\n +bye") as raised:
        traced.shell(f"echo {first_line}\necho bye", KEYS)
    assert isinstance(raised.value, CannotRun) != has_verdict


LISTENS = """
    import socket, time
    other, server = socket.create_server(("", 7001)), socket.socket()
    server.bind(("", 7000))
    time.sleep(2)
    server.listen()
    time.sleep(99)
"""


@pytest.mark.slow
@pytest.mark.parametrize("runtime", ["python", "ptrace"])
def test_a_server_is_ready_when_it_listens_on_the_given_port(traced, runtime):
    traced.write({"server.py": LISTENS})
    command = "python -S server.py" if runtime == "ptrace" else "python server.py"
    keys = {"runtime": runtime, "port": 7000, "ready": {"port": "{port}"}}
    assert traced.run(command, keys).startup_us == 2100 * MS


@pytest.mark.slow
def test_a_port_that_never_opens_is_named(traced):
    run = traced.shell("echo 80; sleep 99", {"ready": {"port": 80}})
    assert "did not listen on TCP port 80" in run.verdict.why


@pytest.mark.parametrize("ready", [{}, {"port": 0}, {"port": "http"}, {"port": 80, "host": "n1"}])
def test_an_invalid_port_is_rejected(traced, ready):
    with pytest.raises(sb.ScenarioError, match=r"\{port: 5432\}"):
        traced.shell("sleep 99", {"ready": ready})
