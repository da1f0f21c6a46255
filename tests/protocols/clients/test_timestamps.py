"""Only state machines that may depend on time get timestamped commands."""

from __future__ import annotations

import pytest

from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.clients.timestamps import add_timestamp, split_timestamp
from splitbrain.protocols.machines import Bank, Counter, KeyValueStore, LockService, Machine
from splitbrain.protocols.machines.transactions import TransactionalStore

REQUEST = Request("c1", 1, 1, "command", 0)


class ExpiringStore(KeyValueStore):
    """A user's subclass, which may read the time."""


@pytest.mark.parametrize("machine", [Bank, Counter, KeyValueStore, TransactionalStore])
def test_time_independent_machine_keeps_the_wire_format(machine: type[Machine]) -> None:
    assert add_timestamp(REQUEST, 9, machine()) == REQUEST


@pytest.mark.parametrize("machine", [LockService, ExpiringStore])
def test_other_machines_get_the_time(machine: type[Machine]) -> None:
    assert split_timestamp(add_timestamp(REQUEST, 9, machine())) == (REQUEST, 9)
