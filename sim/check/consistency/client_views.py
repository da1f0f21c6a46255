"""Decides whether all writes and one client's reads have a legal serialization.

The serialization must respect a given order: program order (PRAM) or causal order. If a read
returned the value of write w, and another write v to the same object precedes the read, then v must
precede w; otherwise v would have been read. A serialization exists if this rule reaches a fixpoint
without a cycle (Bouajjani et al., POPL 2017; their proof works for any partial order). So it is
enough to track the predecessors of the writes that the client read.
"""

from __future__ import annotations

from bisect import bisect_right

from splitbrain.sim.check.consistency.budget import BudgetMeter
from splitbrain.sim.check.consistency.order_constraints import Order
from splitbrain.sim.check.consistency.vector_clocks import Writes

_OPERATIONS_PER_STEP = 16  # operations processed per budget step


class ClientView:
    """The ordering constraints that follow from one client's reads.

    ``given`` is the partial order to respect; ``own`` lists the client's operations in order.
    """

    def __init__(self, given: Order, own: list[int]) -> None:
        # Clocks are packed into integers; `vector_clocks` explains `shift`, `place` and `mask`.
        self._given = given
        self._clocks = given.clocks
        self._own = own
        self._lane = self._clocks.shift[own[0]]  # the bit offset of this client's field
        self._until = [0] * (len(own) + 1)  # the clock at each position of the client's program
        source = given.registers.source
        read: set[int] = set()  # the writes that the client read, except initial values
        for number in own:
            seen = source[number]
            if seen is not None and seen != number and self._clocks.place[seen]:
                read.add(seen)
        # Predecessors of each write that the client read, given or inferred.
        # The subtraction removes the write itself from its causal past.
        self._before = {
            write: given.past[write] - (1 << self._clocks.shift[write]) for write in sorted(read)
        }
        lanes: dict[int, Writes] = {}  # those writes, grouped by writer
        for write in self._before:
            shift = self._clocks.shift[write]
            own_writes = lanes.setdefault(shift, Writes(shift, [], []))
            own_writes.places.append(self._clocks.place[write])
            own_writes.numbers.append(write)
        self._read = list(lanes.values())
        # Per writer, the first write that gained predecessors in the last and in this round.
        self._last = self._new = 0

    def is_serializable(self, meter: BudgetMeter, progress: str) -> bool:
        """Return whether the client's reads can be serialized; may raise `BudgetExhausted`."""
        # `_new` stays at `beyond` if a round infers nothing, which is the fixpoint.
        while self._new != self._clocks.beyond:
            meter.spend(1 + len(self._own) // _OPERATIONS_PER_STEP, progress)
            self._last, self._new = self._new, self._clocks.beyond
            if not self._infer_write_order():
                return False
        return True

    def _infer_write_order(self) -> bool:
        """Infer the order of writes from the values that this client read, in a single pass.

        Return False if the inferred ordering constraints form a cycle.
        """
        clocks, source = self._clocks, self._given.registers.source
        clock = 0
        for place, number in enumerate(self._own, 1):
            write = source[number]
            past = self._before.get(number, 0)
            if write != number:  # a read
                required = self._clock_required_before_write(
                    write, place, clock, self._given.registers.objects[number]
                )
                if required is None:
                    return False
                past = required
            clock = clocks.merge_pair(clock, past)
            clock += 1 << self._lane  # count this operation
            self._until[place] = clock
        return True

    def _clock_required_before_write(
        self, write: int | None, at: int, clock: int, which: int
    ) -> int | None:
        """Return the vector clock of the operations that must precede ``write``.

        This includes the constraints that follow from this client having read the written value.

        Return None if the ordering constraints form a cycle.
        """
        clocks = self._clocks
        if write is None:
            return None
        if not clocks.place[write]:  # the initial value
            return None if any(clocks.latest_write_per_client(clock, which)) else 0
        past = known = self._before[write]
        # Extend the past only if it reaches a write that has recently gained predecessors.
        reaches = clocks.is_any_component_at_least
        if reaches(past, self._last) or reaches(past, self._new):
            past = self._extend_clock_transitively(past)
        whole = clocks.merge_pair(past, clocks.program_order_clock(write))
        # The other writes to the object that precede the read, but not yet `write`.
        others = [*clocks.latest_write_per_client(clocks.merge_pair(clock, whole), which, whole)]
        if others:
            past = self._extend_clock_transitively(
                clocks.merge_all([past, *(self._given.past[n] for n in others)])
            )
        # It is a cycle if the write follows itself, or follows the read, which is at place `at`.
        latest_own_place = (past >> self._lane) & clocks.mask
        if clocks.is_in_causal_past(past, write) or latest_own_place >= at:
            return None
        if past != known:
            self._before[write] = past
            shift = clocks.shift[write]
            place = clocks.place[write]
            # Lower the writer's field of `_new` to this write's place, unless it is lower already.
            first_changed = (self._new >> shift) & clocks.mask
            self._new -= max(0, first_changed - place) << shift
        return clocks.merge_pair(past, clocks.program_order_clock(write))

    def _extend_clock_transitively(self, clock: int) -> int:
        """Extend a vector clock with the ordering constraints inferred so far.

        If the clock includes a write whose value this client read, the result also includes all
        operations inferred to precede that write.
        """
        mask, before = self._clocks.mask, self._before
        latest_own_place = (clock >> self._lane) & mask
        parts = [clock, self._until[latest_own_place]]
        for shift, places, writes in self._read:
            last = bisect_right(places, (clock >> shift) & mask)
            if last:
                parts.append(before[writes[last - 1]])
        return self._clocks.merge_all(parts)
