"""Infers ordering constraints between register operations from the values that reads return.

Inference starts from the causal order (program order plus reads-from). If a read returned the value
of write w, and v is another write to the same object, two rules add edges:

* if v precedes the read, then v precedes w; otherwise v would have been read;
* if v follows w, then the read precedes v, for the same reason.

The rules are applied until a fixpoint or a cycle; a cycle means that no legal order exists. The
first rule, applied to one client's reads, gives the *happened-before* relation of causal memory
(Bouajjani et al., POPL 2017, definition 5). Both rules, applied to all reads, give edges that every
sequentially consistent order has, which finds most violations without search (Gibbons and Korach,
SIAM J. Computing 26(4), 1997; Zennou et al., "Gradual Consistency Checking", CAV 2019).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence

from splitbrain.sim.check.consistency.budget import BudgetMeter
from splitbrain.sim.check.consistency.registers import Registers
from splitbrain.sim.check.consistency.vector_clocks import Clocks
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.check.workloads.reporting import Finding

_MAX_LISTED = 6  # operations listed when a cycle is reported
_OPERATIONS_PER_STEP = 16  # vector clocks computed per budget step


class Order:
    """A partial order of reads and writes, extended as constraints are inferred.

    ``before[n]`` lists the direct predecessors of operation ``n`` and ``past[n]`` is its vector
    clock, which includes ``n``. ``cycle`` holds the operations of a cycle, or () if there is none.
    """

    def __init__(
        self,
        registers: Registers,
        clocks: Clocks,
        meter: BudgetMeter,
        readers: Collection[int] | None = None,
    ) -> None:
        """Build the causal order from program order and reads-from edges.

        If ``readers`` is given, reads-from edges are added only for the read operations that it
        lists.
        """
        self.registers, self.clocks, self._meter = registers, clocks, meter
        self.before = [
            [*self._direct_predecessors(n, readers is None or n in readers)]
            for n in range(len(registers.tasks))
        ]
        self.past = [0] * len(self.before)
        self._new = bytearray(len(self.before))  # flags operations whose clock just changed
        self.cycle: tuple[int, ...] = ()
        self._sorted: list[int] = []  # all operations, in topological order
        self._shown_by: dict[tuple[int, int], int] = {}  # two writes → the read that orders them
        self._recompute_clocks("the causal order is not known")

    def _direct_predecessors(self, number: int, reads: bool) -> Iterator[int]:
        """Yield an operation's direct causal predecessors.

        A register's initial value counts as a predecessor of writes to that register.
        """
        registers = self.registers
        previous, source = registers.previous[number], registers.source[number]
        if previous >= 0:
            yield previous
        if source is not None and source != number and reads:
            yield source
        elif source == number and registers.tasks[number] is not None:
            yield registers.objects[number]

    def add_read_constraints(self, reads: Sequence[int], *, total: bool, progress: str) -> None:
        """Add all ordering constraints implied by the results of ``reads``.

        If ``total`` is true, each read is also ordered before the writes that overwrite its value.
        Raises ``BudgetExhausted``, with ``progress`` in its message, if the budget runs out.
        """
        readers, writes = self._readers_by_write(reads), self._write_indexes() if total else []
        source, new = self.registers.source, self._new
        new[:] = b"\1" * len(new)
        while not self.cycle:
            asked = [read for read in reads if new[read] or new[source[read] or 0]]
            more = [edge for read in asked for edge in self._write_write_edges(read)]
            more += [edge for n in writes if new[n] for edge in self._read_write_edges(n, readers)]
            if not more:
                return
            for earlier, later in more:
                self.before[later].append(earlier)
            self._recompute_clocks(progress)

    def read_indexes(self) -> list[int]:
        """Return the operation numbers of all reads."""
        return [n for n in range(len(self.before)) if not self.registers.is_write(n)]

    def _write_indexes(self) -> list[int]:
        """Return the operation numbers of all writes, excluding initial values."""
        registers = self.registers
        return [n for n, task in enumerate(registers.tasks) if task and registers.is_write(n)]

    def _readers_by_write(self, reads: Iterable[int]) -> dict[int, list[int]]:
        """Map each write to the reads that returned its value, keeping each client's last read."""
        last: dict[int, dict[str, int]] = {}
        for read in reads:
            source, task = self.registers.source[read], self.registers.tasks[read]
            if source is not None and task is not None:
                last.setdefault(source, {})[task.operation.client] = read
        return {write: list(of.values()) for write, of in last.items()}

    def _write_write_edges(self, read: int) -> Iterator[tuple[int, int]]:
        """Yield the ordering edges between writes that ``read`` implies.

        Any other write to the register that precedes ``read`` must also precede the write whose
        value ``read`` returned.
        """
        source = self.registers.source[read]
        if source is not None:
            which = self.registers.objects[read]
            for write in self.clocks.latest_write_per_client(
                self.past[read], which, self.past[source]
            ):
                self._shown_by[write, source] = read
                yield write, source

    def _read_write_edges(
        self, write: int, readers: dict[int, list[int]]
    ) -> Iterator[tuple[int, int]]:
        """Yield edges that order a read before ``write`` if the read returned an older value."""
        past, which = self.past[write], self.registers.objects[write]
        earlier = [
            *self.clocks.latest_write_per_client(past - (1 << self.clocks.shift[write]), which)
        ]
        for source in earlier or [which]:
            for read in readers.get(source, ()):
                if not self.clocks.is_in_causal_past(past, read):
                    yield read, write

    def find_newer_write(self, read: int) -> int | None:
        """Find a write that makes ``read`` stale, or return None.

        Such a write is ordered before ``read``, but after the write whose value ``read`` returned.
        """
        source, which = self.registers.source[read], self.registers.objects[read]
        assert source is not None
        for write in self.clocks.latest_write_per_client(self.past[read], which):
            if write != source and self.clocks.is_in_causal_past(self.past[write], source):
                return write
        return None

    def build_stale_read_violation(
        self, rule: Obligation, why: str, read: int, newer: int
    ) -> Finding:
        """Build the violation for a stale read that missed the ``newer`` write."""
        registers, source = self.registers, self.registers.source[read]
        assert source is not None
        text = (
            f"{registers.describe_operation(read)}, though its client must have observed "
            f"{registers.describe_operation(newer)}"
        )
        if registers.tasks[source] is not None:
            text += f", which came after {registers.describe_operation(source)}"
        found = registers.build_finding(rule, why, [source, newer, read], text)
        return registers.name_missed_write(found, newer, read)

    def build_cycle_violation(self, rule: Obligation, why: str) -> Finding:
        """Build a violation that describes the ordering cycle, abbreviating a long cycle."""
        steps = [self._describe_cycle_step(at) for at in range(len(self.cycle))]
        if len(steps) > _MAX_LISTED:
            steps[_MAX_LISTED - 1 : -1] = [f"{len(steps) - _MAX_LISTED:,} more"]
        text = f"ordering cycle (each operation must precede the next): {'; '.join(steps)}"
        return self.registers.build_finding(rule, why, self.cycle, text)

    def _describe_cycle_step(self, at: int) -> str:
        """Describe one operation in a cycle of ordering constraints.

        The text names the read that forces this operation to precede the next operation in the
        cycle.
        """
        number, following = self.cycle[at], self.cycle[(at + 1) % len(self.cycle)]
        name, read = (
            self.registers.describe_operation(number),
            self._shown_by.get((number, following)),
        )
        return (
            name
            if read is None
            else f"{name} (or {self.registers.describe_operation(read)} would see it)"
        )

    def _recompute_clocks(self, progress: str) -> None:
        """Recompute every operation's vector clock in topological order."""
        before, past, clocks = self.before, self.past, self.clocks
        self._meter.spend(1 + len(before) // _OPERATIONS_PER_STEP, progress)
        if not self._sort_topologically():
            return
        merged, new = clocks.merge_pair, self._new
        for number in self._sorted:
            clock = clocks.program_order_clock(number)
            for one in before[number]:
                clock = merged(clock, past[one])
            new[number] = clock != past[number]
            past[number] = clock

    def _sort_topologically(self) -> bool:
        """Sort the operations topologically; on a cycle, record it and return False."""
        before = self.before
        waits = [len(earlier) for earlier in before]
        after: list[list[int]] = [[] for _ in before]
        for number, earlier in enumerate(before):
            for one in earlier:
                after[one].append(number)
        ready = [number for number, count in enumerate(waits) if not count]
        for number in ready:
            for one in after[number]:
                waits[one] -= 1
                if not waits[one]:
                    ready.append(one)
        self._sorted = ready
        if len(ready) < len(before):
            self.cycle = self._find_short_cycle([n for n, count in enumerate(waits) if count])
        return not self.cycle

    def _find_short_cycle(self, left: Sequence[int]) -> tuple[int, ...]:
        """Find a short cycle of ordering constraints after the topological sort has failed."""
        among, number = set(left), left[0]
        walked: dict[int, int] = {}
        while number not in walked:  # walk backwards until an operation repeats
            walked[number] = len(walked)
            number = next(one for one in self.before[number] if one in among)
        came_from = {number: -1}
        queue = [number]
        for later in queue:  # breadth-first search for the shortest cycle through it
            for one in self.before[later]:
                if one == number:
                    cycle = [later]
                    while came_from[cycle[-1]] >= 0:
                        cycle.append(came_from[cycle[-1]])
                    return tuple(cycle)
                if one in among and one not in came_from:
                    came_from[one] = later
                    queue.append(one)
        raise AssertionError(
            "internal error: the search for an ordering cycle never returned to its start"
        )
