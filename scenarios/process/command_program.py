"""The process class of ``protocol: command``, which is also the base class of drivers."""

from __future__ import annotations

import json
import os
from collections.abc import Awaitable, Callable
from contextlib import suppress
from operator import itemgetter
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Literal, NoReturn, cast

from splitbrain.protocols.api import Context, process
from splitbrain.scenarios.process.asyncio_program import Program
from splitbrain.scenarios.process.watch.sampling import Watcher
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.command.admin import AdminSupervisor
from splitbrain.sim.programs.command.keys import (
    CommandKeys,
    Launch,
    check_directory,
    check_trust,
    fixed_addresses,
    launch_of,
)
from splitbrain.sim.programs.command.patterns import check_patterns
from splitbrain.sim.programs.command.python_entry import Entry, find_entry
from splitbrain.sim.programs.command.supervisor import READY_TIMEOUT_US, Supervisor
from splitbrain.sim.programs.command.watch import check_watch
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.machine import Machine
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.python.handle import NodeHandle
from splitbrain.sim.programs.python.scripts.interpreter import Interpreter, interpreter_of
from splitbrain.sim.programs.starting import StartupErrors
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.sim.programs.linux.tracer.executable import Executable

CommandLine = str | tuple[str | int | float, ...]


def _program_words(words: tuple[str, ...], directory: str) -> list[str]:
    """Return a command's first word, and the module or files that an interpreter might run."""
    with suppress(ValueError):
        return [words[0], find_entry(words, directory).target]
    return [words[0], *(word for word in words if os.path.isfile(os.path.join(directory, word)))]


class _NoApp:
    """The ``app`` of a traced command. It lets a driver's `call` and `probe` run, but is empty."""

    def __init__(self, machine: Machine) -> None:
        self._node = machine.node

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):  # libraries probe for special attributes with hasattr
            raise AttributeError(name)
        self._refuse("the driver")

    def __getitem__(self, name: str) -> Any:
        self._refuse("the driver")

    def _refuse(self, reader: str) -> NoReturn:
        why = (
            f"{reader} reads the `app` of {self._node.id}, but a traced command has none. Check "
            "what its clients have recorded, or take its `role` from its log with `roles`"
        )
        self._node.cluster.inconclusive.setdefault("unreadable-state", why)  # if this is caught
        raise self._node.build_run_error(CannotRun, why, None, "")


def _traced_main(host: Host) -> list[Callable[[], Awaitable[None]]]:
    """Create the slot in which `_attach_new_host` leaves a traced command for `main` to run."""
    return []


def _new_probe_errors(machine: Machine) -> StartupErrors:
    errors = StartupErrors(machine.node.cluster, f"the probe of {machine.node.id}")
    machine.app_usage.readers.append(errors.report_lasting_error)
    return errors


@process
class Command(CommandKeys, Program):
    """Runs a command line, such as ``python server.py {index}`` or ``redis-server``, as a node.

    A subclass for one particular server is called a *driver*. A driver may set defaults for the
    parameters, and define `call` and `probe` as any `Program` does. docs/programs-host.md lists
    the parameters, and docs/programs.md describes ``app``.

    A driver's attributes ``ready_pattern`` and ``role_patterns`` are the defaults of ``ready`` and
    ``roles``, and ``command_watch`` is that of ``watch``. If it uses the name ``runtime``,
    ``files`` or ``setup`` for something else, it sets that default as ``command_runtime``,
    ``command_files`` or ``command_setup``. The `call` of a traced command runs on the server's
    node, and reaches the server as ``localhost``.
    """

    preemption: float = 0.01
    _has_own_streams = True

    def check_parameters(self) -> None:
        """Reject a command that is malformed, missing or not trusted."""
        super().check_parameters()
        check_patterns(self)
        self._check_command()
        self._fixed_addresses()
        if self.command_one_shot and self.restart == "always":
            hint = "a one-shot client runs once; with `on-failure`, it tries until it succeeds"
            raise FieldError(self.restart, "never or on-failure", path=("restart",), hint=hint)
        if self.command_bootstrap and not self._startup_timeout_us():
            hint = "`bootstrap` runs when the servers are ready, so give these nodes `ready` too"
            raise FieldError(None, "a pattern", path=("ready",), hint=hint)
        for at_us, command in self._admin_commands():
            try:
                self._admin_process(self.me, command)._check_command()
            except FieldError as error:
                key = "run_at" if at_us is not None else "bootstrap"
                raise FieldError(command, error.allowed, path=(key,), hint=error.hint) from None

    def _check_command(self) -> None:
        # The other nodes do not exist yet, so stand-ins give their ports and addresses.
        stand_in = SimpleNamespace(port=1)

        def launch_for(node: str) -> Launch:
            return launch_of(self, lambda n: self if n in self.members else stand_in, str, node)

        check_directory(self)
        launch = launch_for(self.me)
        check_watch(self, launch)
        programs = {self._name_program(launch)}
        # Nodes with the same parameters are validated only once, but each may run a different
        # script.
        for node in self.members:
            with suppress(FieldError):  # that node would fail to start
                programs.add(self._name_program(launch_for(node)))
        for program in sorted(programs):
            check_trust(self, launch, program)
        if launch.is_traced:
            self._find_executable(launch)

    def _admin_commands(self) -> list[tuple[int | None, CommandLine]]:
        """Return the commands of ``run_at`` with their times, after ``bootstrap`` with None."""
        try:
            timed = [(parse_duration(at), line) for at, line in self.command_run_at.items()]
        except FieldError as error:
            raise error.with_path_prefix("run_at") from None
        first = [(None, self.command_bootstrap)] if self.command_bootstrap else []
        return [*first, *sorted(timed, key=itemgetter(0))]

    def _admin_process(self, name: str, command: CommandLine) -> AdminCommand:
        """Create the process of the node ``name``, which runs one of `_admin_commands`."""
        inherited = ("members", "_kinds", "directory", "env", "port", "localhost", "log")
        text = command if isinstance(command, str) else " ".join(map(str, command))
        return cast(Any, AdminCommand)(  # type: ignore[no-any-return]
            me=name,
            owner=self.me,
            text=text,
            command=command,
            command_runtime="ptrace" if self.command_runtime == "ptrace" else self.admin_runtime,
            **{key: getattr(self, key) for key in inherited},
        )

    def _fixed_addresses(self) -> tuple[str | None, tuple[str, ...]]:
        return fixed_addresses(self)

    def _create_supervisor(self, node: Node) -> Supervisor:
        return Supervisor(node)

    def _placeholder_node(self) -> str:
        """Return the node that ``{name}`` and the other placeholders describe."""
        return self.me

    def _name_program(self, launch: Launch) -> str:
        """Name what a node runs. Trust covers it, because a placeholder may select it."""
        if not launch.is_traced:
            return self._find_entry(launch).target.removeprefix(launch.directory + os.sep)
        commands = (launch.words, *launch.setup)
        return json.dumps([_program_words(words, launch.directory) for words in commands])

    def _find_executable(self, launch: Launch) -> Executable:
        """Return the executable of a traced command, after checking those of its setup too."""
        from splitbrain.sim.programs.linux.tracer.executable import find_executable

        def find(key: str, words: tuple[str, ...]) -> Executable:
            try:
                return find_executable(launch, words)
            except ValueError as error:
                allowed = "an executable that can be traced"
                raise FieldError(words[0], allowed, path=(key,), hint=str(error)) from None

        executable = find("command", launch.words)
        for words in launch.setup:
            find("setup", words)
        return executable

    def _find_entry(self, launch: Launch) -> Entry:
        try:
            return find_entry(launch.words, launch.directory)
        except ValueError as error:
            allowed = "a Python command"
            raise FieldError(self.command, allowed, path=("command",), hint=str(error)) from None

    def _attach_new_host(self, machine: Machine) -> Host:
        host = super()._attach_new_host(machine)
        nodes = machine.node.cluster.nodes
        try:
            me = self._placeholder_node()
            launch = launch_of(self, lambda node: nodes[node].process, machine.world.ip_of, me)
            if launch.is_traced:
                from splitbrain.sim.programs.linux.incarnation import Incarnation

                incarnation = Incarnation(host, launch, self._find_executable(launch))
                host.get_or_create_component(_traced_main).append(incarnation.run)
                if type(self).main is Command.main and not self._serves_traffic():
                    machine.app_usage.opaque.add(self.me)
            else:
                machine.initial_folders = launch.folders
                Interpreter(host, launch, self._find_entry(launch))  # attaches itself to the host
                machine.app_usage.commands[machine.node.id] = False  # until `main` starts it
        except FieldError as error:
            raise machine.node.build_run_error(CannotRun, str(error), None, "") from None
        return host

    def on_start(self, ctx: Context) -> None:
        """Boot a new incarnation."""
        super().on_start(ctx)
        if self._watched and self._host.alive and interpreter_of(self._host) is not None:
            self._host.get_or_create_component(Watcher).report_initial_state(ctx)

    async def main(self, node: NodeHandle) -> None:
        """Run the command.

        To prepare files first, override this method and end with ``await super().main(node)``.
        """
        interpreter = interpreter_of(self._host)
        machine = self._host.machine
        if interpreter is None:
            if self._host.app is None:  # an override may have assigned its own
                self._host.app = _NoApp(machine)
            run_traced_command = self._host.get_or_create_component(_traced_main)[0]
            await run_traced_command()
            return
        interpreter.stay_down_until_start()
        node.app = interpreter.app
        machine.app_usage.commands[machine.node.id] = True
        machine.app_usage.command_starts += 1
        if self._watched or machine.app_usage.needs_suggestions:
            self._host.threads.on_checkpoint = self._host.get_or_create_component(Watcher).sample
        await interpreter.run()

    @property
    def app(self) -> Any:
        """The global variables of a Python command that runs inside the simulator's process.

        It is None while the command is down.
        """
        host = getattr(self, "_host", None)
        is_traced = host is not None and host.alive and interpreter_of(host) is None
        # Until the boot, it is not known whether an override of `main` will assign an app.
        if is_traced and (isinstance(self._host.app, _NoApp) or type(self).main is Command.main):
            _NoApp(self._host.machine)._refuse("an invariant")
        return super().app

    def _startup_timeout_us(self) -> int | None:
        return None if self.ready_pattern is None else self.start_delay_us + READY_TIMEOUT_US

    def _run_probe(self, app: Any) -> None:
        if type(self).probe is not Program.probe:
            errors = self._host.machine.get_or_create_component(_new_probe_errors)
            errors.call(lambda: self.probe(app), self._host.number, None)


@process
class AdminCommand(Command):
    """Runs a command of the parameter ``bootstrap`` or ``run_at`` of the node ``owner``."""

    owner: str = ""
    text: str = ""
    unhandled: Literal["fail", "log"] = "log"

    def _create_supervisor(self, node: Node) -> Supervisor:
        return AdminSupervisor(node)

    def _placeholder_node(self) -> str:
        return self.owner
