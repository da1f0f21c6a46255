"""A script can express every command that clients generate."""

from random import Random
from typing import Literal

import pytest

import splitbrain as sb
from splitbrain.search.untimed import invocation_of


@sb.message
class Book:
    room: Literal["red", "blue"]
    guests: int
    name: str
    is_paid: bool
    stay_us: int


@sb.message
class Hotel(sb.Machine):
    bookings: int = 0
    commands = (Book,)

    def apply(self, command):
        return Hotel(self.bookings + 1), self.bookings


@pytest.mark.parametrize(
    "source",
    [
        *({"machine": name} for name in ("kv", "bank", "lock", "counter", f"{__name__}:Hotel")),
        {"workload": "set"},
    ],
)
def test_line_of_a_generated_command_loads_as_that_command(source):
    system = {"protocol": "raft", "nodes": 3, "traffic": source}
    traffic = sb.load(system).traffic
    generator = traffic.caller("c1", traffic, Random(1))
    commands = [generator.next_command() for _ in range(60)]
    loaded = sb.load({**system, "script": [*map(invocation_of, commands)]}).traffic
    assert [call.command for call in loaded.calls] == commands
