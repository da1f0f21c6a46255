"""Patterns over the output of a traced command."""

import pytest

import splitbrain as sb
from splitbrain.protocols.values import MS
from splitbrain.sim.programs.lifecycle import CannotRun

KEYS = {"ready": "^serving$", "roles": {"leader": "elected"}}


def test_a_fault_on_the_leader_follows_startup(traced):
    script = "sleep 2\necho serving >&2\n[ $NAME = n2 ] && echo elected\nsleep 99"
    faults = [{"at": "1s", "crash": "leader"}]
    run = traced.shell(script, {**KEYS, "env": {"NAME": "{name}"}}, nodes=2, faults=faults)
    assert run.cluster.lifecycle == [(3100 * MS, "n2", "crash")]


@pytest.mark.parametrize(("first_line", "has_verdict"), [("serving", True), ("usage", False)])
def test_an_exit_has_a_verdict_only_after_readiness(traced, first_line, has_verdict):
    with pytest.raises(sb.RunError, match=rf"output was:\s+{first_line}\n +bye") as raised:
        traced.shell(f"echo {first_line}\necho bye", KEYS)
    assert isinstance(raised.value, CannotRun) != has_verdict
