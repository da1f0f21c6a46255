"""Discovery of a process's value classes, and class lookup by name."""

from __future__ import annotations

import subprocess
import sys
from enum import Enum
from importlib import import_module
from pkgutil import iter_modules

import pytest

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.codec.class_discovery import (
    class_named,
    known_classes,
    names_in,
    value_class_named,
)
from splitbrain.protocols import canonical, machines
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.consensus.raft.entries import Entry, Snapshot
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import Role
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual
from splitbrain.protocols.machines.bank import Bank
from splitbrain.protocols.machines.grow_only_set import GrowOnlySet
from splitbrain.protocols.machines.kv import KeyValueStore, Put
from splitbrain.protocols.machines.machine import Machine
from splitbrain.protocols.step import Receive, Send
from splitbrain.protocols.values import Map

pytestmark = pytest.mark.moderate


def test_known_classes_follow_the_imports_of_a_process() -> None:
    raft = known_classes(RaftServer)
    assert {AppendEntries, Request, Response, Entry, Snapshot, KeyValueStore, Bank, Role, Put} <= {
        *raft
    }
    assert {Send, Receive} <= {*raft}
    assert AppendEntries not in known_classes(PushHeartbeat)
    assert all(issubclass(c, Enum) or canonical.is_value_class(c) for c in raft)


def test_every_bundled_machine_and_its_commands_are_known() -> None:
    """Regression: Raft could not encode the commands of the workload ``set``."""
    found = iter_modules(machines.__path__, f"{machines.__name__}.")
    modules = [import_module(module.name) for module in found]
    bundled = {
        cls
        for module in modules
        for cls in vars(module).values()
        if isinstance(cls, type) and Machine in cls.__bases__
    }
    assert GrowOnlySet in bundled
    for machine in bundled:
        assert {machine, *machine.commands} <= {*known_classes(RaftServer)}, machine


def test_a_process_is_found_by_name_or_the_error_says_why_not() -> None:
    assert class_named("splitbrain.protocols.consensus.raft.server:RaftServer") is RaftServer
    for name, why in (
        ("RaftServer", "expected module:Class"),
        ("protocols.nothing:Here", "No module named"),
        ("splitbrain.protocols.consensus.raft.server:Nobody", "has no attribute"),
        ("splitbrain.protocols.consensus.raft.server:Role", "not declared with @process"),
    ):
        with pytest.raises(ValueError, match=why):
            class_named(name)


def test_classes_are_found_inside_of_values() -> None:
    """Detectors are parameters of heartbeats, in a tuple of pairs."""
    held = (("phi", PhiAccrual()), Map({"x": frozenset({Put("a", 1)})}))
    names = names_in(held)
    assert f"{PhiAccrual.__module__}:PhiAccrual" in names
    assert Put in map(value_class_named, names)
    with pytest.raises(ValueError, match="not a class of immutable values"):
        value_class_named("os:path")


FACADE_PROTOCOL = """
import sys
import splitbrain as sb
import splitbrain.grpc_demo.codec as encoding

@sb.process
class Server:
    me: sb.NodeId

assert "Request" not in vars(sb)
codec = encoding.Codec.for_process(Server)
heavy = ("splitbrain._api", "splitbrain.sim", "splitbrain.scenarios")
assert not [name for name in sys.modules if name.startswith(heavy)]
print(codec.encode(sb.Request("c1", 1, 1, "command", 0)).hex())
sb.Response, sb.Ok, sb.History
assert encoding.Codec.for_process(Server).names == codec.names
"""


@pytest.mark.slow
def test_facade_classes_are_found_regardless_of_lazy_attribute_access() -> None:
    """Uses a new interpreter, in which no lazy name has been resolved yet."""
    done = subprocess.run([sys.executable, "-c", FACADE_PROTOCOL], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    decoded = Codec.for_process(RaftServer).decode(bytes.fromhex(done.stdout))
    assert decoded == Request("c1", 1, 1, "command", 0)
