"""Look up state machines, and reconcile the servers' machine with that of the traffic."""

from __future__ import annotations

import sys
from dataclasses import is_dataclass

from splitbrain._user_warnings import warn_user
from splitbrain.protocols.canonical import describe_mutability
from splitbrain.protocols.machines import MACHINES, Machine
from splitbrain.scenarios.process.class_loading import import_object
from splitbrain.scenarios.process.plugins import Registry
from splitbrain.sim.validation import FieldError


def load_machine(name: str, path: str) -> Machine:
    """Import a `Machine` class or instance and return its initial state, or raise FieldError."""
    machine = import_object(path)
    if isinstance(machine, type) and issubclass(machine, Machine):
        try:
            machine = machine()
        except Exception as error:  # a user's code may fail in any way
            allowed = "a Machine that defines apply() and has a default for every field"
            raise FieldError(name, allowed, hint=f"{type(error).__name__}: {error}") from error
    if not isinstance(machine, Machine):
        raise FieldError(name, "a subclass or an instance of splitbrain.Machine")
    if problem := describe_mutability(machine):
        raise FieldError(name, "an immutable Machine: @dataclass(frozen=True)", hint=problem)
    commands: object = machine.commands
    if not (commands and isinstance(commands, tuple) and all(map(is_dataclass, commands))):
        raise FieldError(name, "a Machine with a tuple of @operation classes: commands = (Next,)")
    return machine


INITIAL_MACHINES: Registry[Machine] = Registry(
    "machines",
    "a machine (or module:Class)",
    load_machine,
    {name: cls() for name, cls in MACHINES.items()},
)


def is_bundled(machine: Machine) -> bool:
    """Return whether ``machine`` is exactly of a bundled class."""
    return type(machine) in MACHINES.values()


def machine_name(machine: Machine) -> str:
    """Return a machine's name as a scenario writes it."""
    cls = type(machine)
    names = (name for name, bundled in MACHINES.items() if bundled is cls)
    return next(names, f"{cls.__module__}:{cls.__qualname__}")


def supports(machine: Machine, other: Machine) -> bool:
    """Return whether ``machine`` accepts all the commands of ``other``."""
    return all(command in machine.commands for command in other.commands)


def fits_bundled_model(machine: Machine, name: str) -> bool:
    """Return whether the model of the bundled machine ``name`` starts in the same state.

    The bank's model copies a ``Bank``'s accounts, and the others start empty.
    """
    cls = MACHINES[name]
    if name == "bank":
        return isinstance(machine, cls)
    return not isinstance(machine, cls) or cls.parts(machine, 1) == cls().parts(1)


def reconcile(own: Machine, wanted: Machine, *, explicit: bool) -> Machine:
    """Choose the servers' initial machine. A user's machine is never dropped for an unrelated one.

    Args:
        own: The machine of the process class or, if ``explicit``, of the scenario's parameters.
        wanted: The machine of the traffic.
        explicit: Whether the scenario's parameters name ``own``.

    Raises:
        FieldError: If the two conflict.
    """
    if is_bundled(own) and (not explicit or type(own) is type(wanted)):
        if own not in (wanted, type(own)()):
            message = f"traffic replaces the servers' prefilled {machine_name(own)} machine"
            warn_user(f"{message}; to keep it, set traffic.machine to its module:name")
        return wanted
    if isinstance(wanted, type(own)) and not explicit:
        return wanted
    if isinstance(own, type(wanted)):
        if is_bundled(wanted) and wanted != type(wanted)():  # the traffic's bank accounts
            return own.from_parts(wanted.parts(sys.maxsize))
        return own
    if is_bundled(wanted) and (supports(own, wanted) or not own.commands):
        return own
    raise FieldError(
        machine_name(own),
        f"{machine_name(wanted)}, the state machine that clients use according to traffic.machine",
        path=("machine",),
        hint="omit this parameter: servers use traffic.machine"
        if explicit
        else "the protocol's class sets this machine as `initial`; omit traffic.machine to use it",
    )
