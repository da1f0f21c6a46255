"""All state machines are pure and deterministic, and round-trip through snapshot chunks."""

import sys
import tracemalloc
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.api import Map
from splitbrain.protocols.canonical import describe_mutability, encode
from splitbrain.protocols.machines import (
    COMMANDS,
    MACHINES,
    READS,
    Bank,
    KeyValueStore,
    Machine,
    is_read_only,
)
from splitbrain.protocols.machines.bank import Balance, Total, Transfer
from splitbrain.protocols.machines.counter import Add, Counter, Read
from splitbrain.protocols.machines.kv import Append, Cas, Delete, Get, Put
from splitbrain.protocols.machines.lock import Acquire, Holder, LockService, Release

NAMES = st.sampled_from(["a", "b", "c"])
WORDS = st.sampled_from(["", "x", "yz"])
SMALL = st.integers(-3, 9)
OF_MACHINE: dict[str, tuple[Machine, st.SearchStrategy[Any]]] = {
    "kv": (
        KeyValueStore(),
        st.one_of(
            st.builds(Get, NAMES),
            st.builds(Put, NAMES, WORDS),
            st.builds(Delete, NAMES),
            st.builds(Append, NAMES, WORDS),
            st.builds(Cas, NAMES, st.one_of(st.none(), WORDS), WORDS),
        ),
    ),
    "bank": (
        Bank.with_equal_balances("ab", 10),
        st.one_of(
            st.builds(Transfer, NAMES, NAMES, SMALL), st.builds(Balance, NAMES), st.builds(Total)
        ),
    ),
    "lock": (
        LockService(),
        st.one_of(
            st.builds(Acquire, NAMES, NAMES, st.sampled_from([0, 2])),
            st.builds(Release, NAMES, NAMES, st.integers(1, 4)),
            st.builds(Holder, NAMES),
        ),
    ),
    "counter": (Counter(), st.one_of(st.builds(Add, SMALL), st.builds(Read))),
}
RUNS = st.sampled_from(list(OF_MACHINE)).flatmap(
    lambda name: st.tuples(
        st.just(OF_MACHINE[name][0]),
        st.lists(st.tuples(OF_MACHINE[name][1], st.integers(0, 6)), max_size=20),
    )
)
Run = tuple[Machine, list[tuple[Any, int]]]


def applied(machine: Machine, commands: list[tuple[Any, int]]) -> tuple[Machine, list[Any]]:
    answers = []
    for command, now_us in commands:
        machine, answer = machine.apply(command, now_us)
        answers.append(answer)
    return machine, answers


def test_all_machines_and_commands_are_known_by_name() -> None:
    assert list(MACHINES) == list(OF_MACHINE)
    assert len(set(COMMANDS)) == 5 + 3 + 3 + 2
    assert set(READS) == {Get, Balance, Total, Holder, Read}


@pytest.mark.slow
@given(RUNS)
def test_equal_commands_give_equal_machines_and_answers(run: Run) -> None:
    first, second = applied(*run), applied(*run)
    assert first == second
    assert encode(first[0]) == encode(second[0])
    assert describe_mutability(first[0]) is None
    assert [describe_mutability(answer) for answer in first[1]] == [None] * len(first[1])


@pytest.mark.slow
@given(RUNS)
def test_apply_leaves_the_machine_as_it_was(run: Run) -> None:
    machine, commands = run
    before = encode(machine)
    applied(machine, commands)
    assert encode(machine) == before


@pytest.mark.slow
@given(RUNS)
def test_a_read_only_command_gives_the_machine_itself(run: Run) -> None:
    machine, commands = run
    for command, now_us in commands:
        after, _ = machine.apply(command, now_us)
        assert machine.read_only(command) == is_read_only(command) == (type(command) in READS)
        if machine.read_only(command):
            assert after is machine
        machine = after


@pytest.mark.slow
@given(RUNS, st.integers(1, 5))
def test_parts_are_bounded_immutable_and_round_trip(run: Run, size: int) -> None:
    machine, _ = applied(*run)
    parts = machine.parts(size)
    again = type(machine).from_parts(parts)
    assert again == machine
    assert encode(again) == encode(machine)
    assert len(parts) >= 1
    assert describe_mutability(parts) is None
    if not isinstance(machine, LockService):  # whose first part holds two scalars
        assert all(len(part) <= size for part in parts)


@pytest.mark.slow
@given(st.permutations(["a", "b", "c", "d", "e"]))
def test_parts_do_not_depend_on_insertion_order(order: list[str]) -> None:
    machine: Machine = KeyValueStore()
    for key in order:
        machine, _ = machine.apply(Put(key, key.upper()))
    assert machine.parts(2) == (
        (("a", "A"), ("b", "B")),
        (("c", "C"), ("d", "D")),
        (("e", "E"),),
    )


@pytest.mark.parametrize("name", MACHINES)
def test_an_empty_machine_has_a_part_too(name: str) -> None:
    made = MACHINES[name]
    assert len(made().parts(10)) == 1
    assert made.from_parts(made().parts(10)) == made()
    with pytest.raises(ValueError, match=r"the chunk size must be at least 1, got 0"):
        made().parts(0)


@pytest.mark.parametrize("name", MACHINES)
def test_unknown_command_error_lists_the_supported_ones(name: str) -> None:
    machine = MACHINES[name]()
    for command in ("what", next(c for c in (Read(), Get("a")) if type(c) not in machine.commands)):
        with pytest.raises(TypeError, match=rf"has no command .*{machine.commands[0].__name__}, "):
            machine.apply(command)


def cost(machine: Machine, commands: list[Any]) -> tuple[int, int]:
    """Count the lines executed and the peak bytes allocated."""
    lines, previous = 0, sys.gettrace()

    def count(frame: Any, event: str, arg: Any) -> Any:
        nonlocal lines
        lines += event == "line"
        return count

    tracemalloc.start()
    sys.settrace(count)
    try:
        for command in commands:
            machine, _ = machine.apply(command)
        return lines, tracemalloc.get_traced_memory()[1]
    finally:
        sys.settrace(previous)
        tracemalloc.stop()


BIG = [f"k{number}" for number in range(100_000)]
GROWN: list[tuple[Machine, Machine, list[Any]]] = [
    (
        KeyValueStore(Map((key, key) for key in BIG[:100])),
        KeyValueStore(Map((key, key) for key in BIG)),
        [c for k in BIG[:100] for c in (Put(k, "v"), Get(k), Append(k, "x"), Cas(k, "vx", ""))],
    ),
    (
        Bank.with_equal_balances(BIG[:100], 10),
        Bank.with_equal_balances(BIG, 10),
        [c for k in BIG[:100] for c in (Transfer(k, "k7", 1), Balance(k))],
    ),
    (
        LockService.from_parts([(100, 0), [(k, "c1", 1, None) for k in BIG[:100]]]),
        LockService.from_parts([(100, 0), [(k, "c1", 1, None) for k in BIG]]),
        [c for k in BIG[:100] for c in (Acquire(k, "c2"), Holder(k), Release(k, "c1", 1))],
    ),
]


@pytest.mark.parametrize(("small", "big", "commands"), GROWN, ids=["kv", "bank", "lock"])
def test_a_command_costs_the_same_at_100_000_keys(
    small: Machine, big: Machine, commands: list[Any]
) -> None:
    lines, peak_bytes = cost(big, commands)
    assert lines - cost(small, commands)[0] < len(BIG)  # a single scan would add a line per key
    assert peak_bytes < 8 * len(BIG)  # a copy would need at least a pointer per key
