"""Vector clocks packed into single integers, with one bit field per client.

A client is sequential, so one position in its program identifies a prefix of its operations. A
write that never completed has no successor in program order and gets its own field. Each field has
a guard bit, so merging two clocks takes a few integer operations for any number of clients.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from splitbrain.sim.check.consistency.budget import BudgetExhausted
from splitbrain.sim.check.consistency.registers import Registers

_MAX_BITS = 1 << 32  # memory limit: half a gigabyte


class Writes(NamedTuple):
    """One client's writes to one object.

    Each write is stored as its position in the client's program order and its operation number in
    the history.
    """

    shift: int
    places: list[int]
    numbers: list[int]


class Clocks:
    """The bit layout of a history's packed vector clocks, and operations on them.

    ``place[n]`` is the 1-based position of operation ``n`` in its client's program (0 for initial
    values, which precede everything), and ``shift[n]`` the bit offset of that client's field.
    ``writes[x]`` lists the writes to object ``x``.
    """

    def __init__(self, registers: Registers) -> None:
        """Assign each client a bit field in the packed vector clocks.

        Raises `BudgetExhausted` if the history's clocks would need too much memory.
        """
        count = len(registers.tasks)
        lanes: dict[str | int, int] = {}
        lane, self.place = [0] * count, [0] * count
        length: list[int] = []
        for number, task in enumerate(registers.tasks):
            if task is not None:
                name = number if task.end is None else task.operation.client
                at = lane[number] = lanes.setdefault(name, len(length))
                if at == len(length):
                    length.append(0)
                length[at] += 1
                self.place[number] = length[at]
        width = 1 + (1 + max(length, default=0)).bit_length()
        if count * width * len(length) > _MAX_BITS:
            raise BudgetExhausted(
                f"history too large to check: {count:,} operations of {len(length):,} "
                "clients would need too much memory for their vector clocks; check a "
                "shorter history"
            )
        self.mask = (1 << width - 1) - 1
        self.shift = [at * width for at in lane]
        self._width = width
        self._spare = sum(1 << at * width + width - 1 for at in range(len(length)))
        self.beyond = self._spare - (self._spare >> width - 1)  # above every real clock
        self.writes = _writes_by_object(registers, self.shift, self.place)

    def merge_pair(self, one: int, other: int) -> int:
        """Return the element-wise maximum of two vector clocks."""
        greater = ((one | self._spare) - other) & self._spare
        fields = greater - (greater >> self._width - 1)
        return other ^ (one ^ other) & fields

    def merge_all(self, clocks: Iterable[int]) -> int:
        """Return the element-wise maximum of any number of vector clocks."""
        spare, width, found = self._spare, self._width - 1, 0
        for clock in clocks:
            greater = ((found | spare) - clock) & spare
            found = clock ^ (found ^ clock) & (greater - (greater >> width))
        return found

    def program_order_clock(self, number: int) -> int:
        """Return the vector clock of an operation, considering only its client's program order."""
        return self.place[number] << self.shift[number]

    def is_in_causal_past(self, clock: int, number: int) -> bool:
        """Return whether operation ``number`` is in the causal past of a vector clock."""
        return clock >> self.shift[number] & self.mask >= self.place[number]

    def is_any_component_at_least(self, clock: int, other: int) -> bool:
        """Return whether any field of ``clock`` is at least the same field of ``other``."""
        return (clock | self._spare) - other & self._spare != 0

    def latest_write_per_client(self, clock: int, which: int, beyond: int = 0) -> Iterator[int]:
        """Yield each client's latest write to one object in the causal past of ``clock``.

        ``which`` identifies the object. Writes that are also in the causal past of the vector clock
        ``beyond`` are skipped.
        """
        mask = self.mask
        for shift, places, numbers in self.writes[which]:
            reached, known = clock >> shift & mask, beyond >> shift & mask
            if reached > known:
                last = bisect_right(places, reached)
                if last and places[last - 1] > known:
                    yield numbers[last - 1]


def _writes_by_object(
    registers: Registers, shift: list[int], place: list[int]
) -> list[list[Writes]]:
    found: list[dict[int, Writes]] = [{} for _ in registers.programs.keys]
    for number, task in enumerate(registers.tasks):
        if task is not None and registers.is_write(number):
            own = found[registers.objects[number]]
            writes = own.setdefault(shift[number], Writes(shift[number], [], []))
            writes.places.append(place[number])
            writes.numbers.append(number)
    return [list(each.values()) for each in found]
