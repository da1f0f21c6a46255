"""Vector clocks packed into single integers, with one bit field per client.

A client is sequential, so one position in its program identifies a prefix of its operations. A
write that never completed has no successor in program order and gets its own field.

Above each field is a guard bit, which is 0 in a clock. It lets one subtraction compare all fields
of two clocks: set the guard bits of ``a``, and subtract ``b``. A field in which ``a`` is smaller
borrows its guard bit, and never disturbs the next field. With two fields of three bits:

    a = (5, 2), with guard bits    1 101  1 010
    b = (3, 6)                     0 011  0 110
    difference                     1 010  0 100    a guard bit remains where a >= b

So comparing or merging two clocks takes a few integer operations for any number of clients.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from splitbrain.sim.check.consistency.budget import BudgetExhausted
from splitbrain.sim.check.consistency.registers import Registers

_MAX_BITS = 1 << 32  # memory limit: half a gigabyte


class Writes(NamedTuple):
    """One client's writes to one object, in program order.

    Attributes:
        shift: The bit offset of the client's field.
        places: Each write's position in the client's program.
        numbers: Each write's operation number in the history.
    """

    shift: int
    places: list[int]
    numbers: list[int]


class Clocks:
    """The bit layout of a history's packed vector clocks, and operations on them.

    Attributes:
        place: ``place[n]`` is the 1-based position of operation ``n`` in its client's program, or 0
            for an initial value, which precedes everything.
        shift: ``shift[n]`` is the bit offset of the field of operation ``n``'s client.
        mask: The bits of the lowest field, so that ``(clock >> shift) & mask`` reads a field.
        beyond: A clock that is greater than every real one in all fields.
        writes: ``writes[x]`` has each client's writes to object ``x``.
    """

    def __init__(self, registers: Registers) -> None:
        """Assign each client a bit field in the packed vector clocks.

        Raises `BudgetExhausted` if the history's clocks would need too much memory.
        """
        count = len(registers.tasks)
        field_of_owner: dict[str | int, int] = {}
        field_of_operation = [0] * count
        self.place = [0] * count
        lengths: list[int] = []  # the number of operations in each field
        for number, task in enumerate(registers.tasks):
            if task is not None:
                owner = number if task.end is None else task.operation.client
                field = field_of_owner.setdefault(owner, len(lengths))
                if field == len(lengths):
                    lengths.append(0)
                lengths[field] += 1
                field_of_operation[number] = field
                self.place[number] = lengths[field]
        value_bits = (max(lengths, default=0) + 1).bit_length()  # + 1 leaves room for `beyond`
        width = value_bits + 1  # with the guard bit
        if count * width * len(lengths) > _MAX_BITS:
            raise BudgetExhausted(
                f"history too large to check: {count:,} operations of {len(lengths):,} "
                "clients would need too much memory for their vector clocks; check a "
                "shorter history"
            )
        self.mask = (1 << value_bits) - 1
        self.shift = [field * width for field in field_of_operation]
        self._value_bits = value_bits
        self._guards = sum(1 << (field * width + value_bits) for field in range(len(lengths)))
        self.beyond = self._guards - (self._guards >> value_bits)  # all value bits are set
        self.writes = _writes_by_object(registers, self.shift, self.place)

    def merge_pair(self, one: int, other: int) -> int:
        """Return the element-wise maximum of two vector clocks."""
        at_least = ((one | self._guards) - other) & self._guards  # the guards where one >= other
        # Turn each of those guard bits into a mask of its field: 1 000 - 0 001 = 0 111.
        from_one = at_least - (at_least >> self._value_bits)
        return other ^ ((one ^ other) & from_one)  # `one` under the mask, `other` elsewhere

    def merge_all(self, clocks: Iterable[int]) -> int:
        """Return the element-wise maximum of any number of vector clocks."""
        guards, value_bits = self._guards, self._value_bits
        merged = 0
        for clock in clocks:  # `merge_pair`, inlined for speed
            at_least = ((merged | guards) - clock) & guards
            merged = clock ^ ((merged ^ clock) & (at_least - (at_least >> value_bits)))
        return merged

    def program_order_clock(self, number: int) -> int:
        """Return the vector clock of an operation, considering only its client's program order."""
        return self.place[number] << self.shift[number]

    def is_in_causal_past(self, clock: int, number: int) -> bool:
        """Return whether operation ``number`` is in the causal past of a vector clock."""
        latest_place = (clock >> self.shift[number]) & self.mask
        return latest_place >= self.place[number]

    def is_any_component_at_least(self, clock: int, other: int) -> bool:
        """Return whether any field of ``clock`` is at least the same field of ``other``."""
        remaining_guards = ((clock | self._guards) - other) & self._guards
        return remaining_guards != 0

    def latest_write_per_client(self, clock: int, which: int, beyond: int = 0) -> Iterator[int]:
        """Yield each client's latest write to one object in the causal past of ``clock``.

        ``which`` identifies the object. Writes that are also in the causal past of the vector clock
        ``beyond`` are skipped.
        """
        mask = self.mask
        for shift, places, numbers in self.writes[which]:
            reached = (clock >> shift) & mask
            known = (beyond >> shift) & mask
            if reached > known:
                in_past = bisect_right(places, reached)  # the number of writes up to `reached`
                if in_past and places[in_past - 1] > known:
                    yield numbers[in_past - 1]


def _writes_by_object(
    registers: Registers, shift: list[int], place: list[int]
) -> list[list[Writes]]:
    by_object: list[dict[int, Writes]] = [{} for _ in registers.programs.keys]
    for number, task in enumerate(registers.tasks):
        if task is not None and registers.is_write(number):
            by_client = by_object[registers.objects[number]]
            writes = by_client.setdefault(shift[number], Writes(shift[number], [], []))
            writes.places.append(place[number])
            writes.numbers.append(number)
    return [list(by_client.values()) for by_client in by_object]
