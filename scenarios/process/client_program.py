"""The process class of ``protocol: client``, which performs traffic with the user's functions."""

from __future__ import annotations

import ast
import json
import linecache
import os
import re
import warnings
import zlib
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import astuple, replace
from types import NoneType
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import truncate
from splitbrain.protocols.api import Context, on_operation, process
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.clients.session_client import ClientStarted
from splitbrain.protocols.machines import counter, grow_only_set, kv
from splitbrain.scenarios.process.client_settings import ClientSettings, Pending
from splitbrain.scenarios.process.command_program import Command
from splitbrain.sim.programs.command import client_script
from splitbrain.sim.programs.command.console import Console
from splitbrain.sim.programs.command.keys import Launch, launch_of
from splitbrain.sim.programs.command.python_entry import Entry
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.sim.programs.host.machine import Machine
    from splitbrain.sim.programs.linux.tracer.executable import Executable

_ADDRESS = re.compile(r"0x[0-9a-f]{6,}")  # an object's address, which differs between runs
_STRINGS = "a list or set of strings or bytes"
# By command: the allowed types and their description, or None if the result is ignored.
_RESULTS: Mapping[type, tuple[tuple[type, ...], str] | None] = {
    kv.Get: ((str, NoneType), "a string, bytes, or None if the key has no value"),
    kv.Put: None,
    kv.Cas: ((bool,), "True or False"),
    kv.Delete: ((bool,), "True or False"),
    kv.Append: ((str,), "the whole new value"),
    counter.Add: None,
    counter.Read: ((int,), "an int"),
    grow_only_set.Add: None,
    grow_only_set.Read: ((list,), _STRINGS),
    Pending: ((list,), _STRINGS),
}
"""What each command's function must return. A checker would blame the server for anything else."""
_NAMES = ",".join(dict.fromkeys(command.__name__.lower() for command in _RESULTS))


class _ChosenKinds(list[str]):
    """The parameters of ``connect`` that get one node of their kind, and not all of them."""

    def __init__(self, host: Host) -> None:
        super().__init__()


def _parameters_for_one_node(script: str) -> list[str]:
    """Read the signature of ``connect`` from the source, because the script may run elsewhere."""
    with suppress(OSError, SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        for node in ast.parse("".join(linecache.getlines(script))).body:
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == "connect":
                parameters = (*node.args.args, *node.args.kwonlyargs)
                return [parameter.arg for parameter in parameters if _takes_one_node(parameter)]
    return []


def _takes_one_node(parameter: ast.arg) -> bool:
    return parameter.annotation is None or ast.unparse(parameter.annotation) in ("str", "'str'")


class _Calls:
    """The operations of one incarnation. The script performs them one at a time, in order."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._console = host.get_or_create_component(Console)
        self._console.filter_line = self._take_reply
        self._unanswered: deque[tuple[int, object]] = deque()

    def start(self, number: int, command: Any) -> None:
        """Send an operation to the script."""
        process = self._host.process
        cluster = self._host.machine.node.cluster
        settings = cluster.get_or_create_shared_state(ClientSettings)
        # Derive the server from the client and the time, and not from a random stream, so that an
        # operation keeps its server when shrinking removes other operations.
        drawn = zlib.crc32(f"{process.me} {cluster.now - cluster.startup.offset_us}".encode())
        request: dict[str, Any] = {
            "name": type(command).__name__.lower(),
            "arguments": astuple(command),
            "has_result": _RESULTS[type(command)] is not None,
            "timeout": settings.timeout_us / 1e6,
            "kinds": dict(sorted(process._kinds.items())),
            "choice": process.members.index(process.me) if settings.is_pinned else drawn,
            "reconnect": process.me in settings.reconnecting,
        }
        servers = []
        for kind in self._host.get_or_create_component(_ChosenKinds):
            if nodes := process._kinds.get(kind):
                servers.append(nodes[request["choice"] % len(nodes)])
        settings.servers[number] = servers
        settings.reconnecting.discard(process.me)
        self._unanswered.append((number, command))
        self._console.type_line(json.dumps(request))

    def _take_reply(self, line: str) -> str | None:
        """Complete an operation if a line of output has a reply; return the rest of the line."""
        output, marker, reply = line.partition(client_script.MARKER)
        if not marker:
            return line
        host = self._host
        number, command = self._unanswered.popleft()
        kind, value, *text = json.loads(reply)
        settings = host.machine.node.cluster.get_or_create_shared_state(ClientSettings)
        if text:
            settings.error_texts[number] = _ADDRESS.sub("0x…", " ".join(text[0].split()))
        if kind == client_script.OK_SET:
            kind = "ok"
            settings.has_read_set |= isinstance(command, grow_only_set.Read)
        if kind == "ok" and (wrong := _describe_wrong_result(command, value)):
            kind, value = "bug", wrong
        if kind == "bug":
            what = f"the client has a bug, so there is no verdict: {value}"
            host.fail_run(host.machine.node.build_run_error(CannotRun, what, None, ""))
        elif host.ctx is not None:
            host.ctx.reply(number, Outcome(kind, tuple(value) if type(value) is list else value))
        return output or None


def _describe_wrong_result(command: object, value: Any) -> str:
    if (result := _RESULTS[type(command)]) is None:
        return ""
    types, expected = result
    items = value if type(value) is list else ()
    if type(value) in types and all(type(item) is str for item in items):
        return ""
    # The script sends a value that JSON cannot hold as a mapping with the name of its type.
    given = f"a {value['type']}" if type(value) is dict else truncate(repr(value), 80)
    return f"`{type(command).__name__.lower()}` returned {given}; expected {expected}"


@process
class Client(Command):
    """Runs a script that defines ``connect`` and operations.

    splitbrain imports the client's script instead of running it, so a block under
    ``if __name__ == "__main__"`` does not run. Pass settings through ``env``, or as arguments,
    which the script finds in ``sys.argv``.

    If ``traffic.mix`` names them, the workload ``kv`` calls three more functions:

    * ``cas(connection, key, expected, new)`` returns whether the value was ``expected``, where None
      stands for no value.
    * ``delete(connection, key)`` returns whether there was a value.
    * ``append(connection, key, value)`` returns the whole new value.

    An operation has one of these outcomes:

    * ``ok`` if the function returns. If ``put`` or ``add`` returns a future, that must succeed too.
    * ``info`` if it raises or exceeds the timeout, or if ``put`` or ``add`` returns False. The
      operation may then take effect at any later time, or never.
    * ``fail`` if ``connect`` has failed, or if the function returns ``sb.fail(reason)``. Return
      that only if the operation certainly has no effect.

    The run ends without a verdict if a function is missing, returns the wrong type, or has a bug. A
    bug is a built-in exception that your own code raises, other than ``OSError``, ``EOFError`` and
    ``RuntimeError``.

    After any outcome other than ``ok``, splitbrain calls the connection's ``aclose`` or ``close``,
    and connects again for the next operation. A timeout cancels a coroutine. A plain function
    cannot be cancelled, so it continues in its own thread, and its result is ignored.

    The scenario's ``traffic`` is optional. These keys have other defaults than usual:

    * ``keys`` is 2, because few keys make operations conflict. But new writes then soon hide
      lost ones, so to test a snapshot or a compaction, run with ``keys: 20`` too.
    * ``mix`` is half ``get`` and half ``put``.
    * ``think``, the pause between a client's operations, is ``1ms..200ms``.
    * ``client`` has only a ``timeout``, of 500 ms for an operation and again for ``connect``.
    * ``until``, the end of the load, is three quarters of ``duration``, or the end of the last
      fault if that is later.

    Each operation goes to a random server. With ``pinned: true``, the first client uses only the
    first server, and so on. Set that for a check such as ``monotonic-reads``, if your service gives
    that guarantee only to a client that stays with one server. To limit the time to recover,
    use the check ``recovers`` and not ``progress``, because the first operation on a connection
    that a fault has broken fails even after the fault has ended.

    When both the load and the faults have ended, each client reads everything that was written. It
    does so in up to eight rounds, each on new connections, because a failover may discard writes
    some time after a partition has healed. If some key has no successful final read, the run cannot
    pass.
    """

    def on_start(self, ctx: Context) -> None:
        """Boot, and tell the load generator that earlier operations will never complete."""
        ctx.observe(ClientStarted(0))
        super().on_start(ctx)

    @on_operation(*_RESULTS)
    def _start_operation(self, ctx: Context, number: int, command: Any) -> None:
        host = self._host
        host.run_event_step(ctx, host.get_or_create_component(_Calls).start, number, command)

    def _script_and_arguments(self, launch: Launch) -> tuple[str, ...]:
        entry = super()._find_entry(launch)
        if entry.kind != "script" or os.path.basename(entry.target).partition(".")[2] != "py":
            raise FieldError(self.command, "a script, as in python client.py", path=("command",))
        return entry.target, *entry.argv[1:]

    def _attach_new_host(self, machine: Machine) -> Host:
        host = super()._attach_new_host(machine)
        nodes = machine.node.cluster.nodes
        launch = launch_of(self, lambda node: nodes[node].process, str, self._placeholder_node())
        script = os.path.join(launch.directory, self._script_and_arguments(launch)[0])
        host.get_or_create_component(_ChosenKinds).extend(_parameters_for_one_node(script))
        return host

    def _name_program(self, launch: Launch) -> str:
        script = os.path.relpath(self._script_and_arguments(launch)[0], launch.directory)
        return f"{script} {super()._name_program(launch)}"

    def _find_entry(self, launch: Launch) -> Entry:
        argv = "client", _NAMES, *self._script_and_arguments(launch)
        return Entry("function", f"{client_script.__name__}:main", argv)

    def _find_executable(self, launch: Launch) -> Executable:
        words = "python", "-P", client_script.__file__, _NAMES, *self._script_and_arguments(launch)
        return super()._find_executable(replace(launch, words=words))
