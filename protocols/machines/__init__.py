"""Deterministic state machines for replicated logs: key-value store, bank, locks, counter."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.machines.bank import Bank
from splitbrain.protocols.machines.counter import Counter
from splitbrain.protocols.machines.kv import KeyValueStore
from splitbrain.protocols.machines.lock import LockService
from splitbrain.protocols.machines.machine import Machine

__all__ = [
    "COMMANDS",
    "MACHINES",
    "READS",
    "Bank",
    "Counter",
    "KeyValueStore",
    "LockService",
    "Machine",
    "is_read_only",
]

MACHINES: dict[str, type[Machine]] = {
    "kv": KeyValueStore,
    "bank": Bank,
    "lock": LockService,
    "counter": Counter,
}
"""The machines by the names that scenario files use."""
COMMANDS: tuple[type, ...] = tuple(cls for machine in MACHINES.values() for cls in machine.commands)
"""The command classes of all these machines."""
READS: tuple[type, ...] = tuple(cls for machine in MACHINES.values() for cls in machine.reads)
"""The command classes that never change a machine."""


def is_read_only(command: Any) -> bool:
    """Return whether ``command`` is a read-only command of a built-in state machine."""
    return isinstance(command, READS)
