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
        self.registers = registers
        self.clocks = clocks
        self._meter = meter
        self.before: list[list[int]] = []
        for number in range(len(registers.tasks)):
            with_reads_from = readers is None or number in readers
            self.before.append(list(self._direct_predecessors(number, with_reads_from)))
        self.past = [0] * len(self.before)
        self._changed = bytearray(len(self.before))  # flags operations whose clock just changed
        self.cycle: tuple[int, ...] = ()
        self._sorted: list[int] = []  # all operations, in topological order
        self._shown_by: dict[tuple[int, int], int] = {}  # two writes → the read that orders them
        self._recompute_clocks("the causal order is not known")

    def _direct_predecessors(self, number: int, with_reads_from: bool) -> Iterator[int]:
        """Yield an operation's direct causal predecessors.

        A register's initial value counts as a predecessor of writes to that register.
        """
        registers = self.registers
        previous = registers.previous[number]
        source = registers.source[number]  # a write is its own source
        if previous >= 0:
            yield previous
        if source is not None and source != number and with_reads_from:
            yield source
        elif source == number and registers.tasks[number] is not None:
            yield registers.objects[number]

    def add_read_constraints(self, reads: Sequence[int], *, total: bool, progress: str) -> None:
        """Add all ordering constraints implied by the results of ``reads``.

        If ``total`` is true, each read is also ordered before the writes that overwrite its value.
        Raises ``BudgetExhausted``, with ``progress`` in its message, if the budget runs out.
        """
        readers = self._readers_by_write(reads)
        writes = self._write_indexes() if total else []
        sources, changed = self.registers.source, self._changed
        changed[:] = b"\1" * len(changed)  # the first round looks at every operation
        while not self.cycle:
            edges: list[tuple[int, int]] = []
            for read in reads:
                if changed[read] or changed[sources[read] or 0]:
                    edges += self._write_write_edges(read)
            for write in writes:
                if changed[write]:
                    edges += self._read_write_edges(write, readers)
            if not edges:
                return
            for earlier, later in edges:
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
        last_reads: dict[int, dict[str, int]] = {}  # by write and client
        for read in reads:
            source = self.registers.source[read]
            task = self.registers.tasks[read]
            if source is not None and task is not None:
                last_reads.setdefault(source, {})[task.operation.client] = read
        return {write: list(by_client.values()) for write, by_client in last_reads.items()}

    def _write_write_edges(self, read: int) -> Iterator[tuple[int, int]]:
        """Yield the ordering edges between writes that ``read`` implies.

        Any other write to the register that precedes ``read`` must also precede the write whose
        value ``read`` returned.
        """
        source = self.registers.source[read]
        if source is not None:
            register = self.registers.objects[read]
            for write in self.clocks.latest_write_per_client(
                self.past[read], register, self.past[source]
            ):
                self._shown_by[write, source] = read
                yield write, source

    def _read_write_edges(
        self, write: int, readers: dict[int, list[int]]
    ) -> Iterator[tuple[int, int]]:
        """Yield edges that order a read before ``write`` if the read returned an older value."""
        past = self.past[write]
        register = self.registers.objects[write]
        past_without_write = past - (1 << self.clocks.shift[write])
        overwritten = list(self.clocks.latest_write_per_client(past_without_write, register))
        if not overwritten:
            overwritten = [register]  # a register has the number of its initial value
        for source in overwritten:
            for read in readers.get(source, ()):
                if not self.clocks.is_in_causal_past(past, read):
                    yield read, write

    def find_newer_write(self, read: int) -> int | None:
        """Find a write that makes ``read`` stale, or return None.

        Such a write is ordered before ``read``, but after the write whose value ``read`` returned.
        """
        source = self.registers.source[read]
        register = self.registers.objects[read]
        assert source is not None
        for write in self.clocks.latest_write_per_client(self.past[read], register):
            if write != source and self.clocks.is_in_causal_past(self.past[write], source):
                return write
        return None

    def build_stale_read_violation(
        self, rule: Obligation, why: str, read: int, newer: int
    ) -> Finding:
        """Build the violation for a stale read that missed the ``newer`` write."""
        registers = self.registers
        source = registers.source[read]
        assert source is not None
        text = (
            f"{registers.describe_operation(read)}, though its client must have observed "
            f"{registers.describe_operation(newer)}"
        )
        if registers.tasks[source] is not None:
            text += f", which came after {registers.describe_operation(source)}"
        finding = registers.build_finding(rule, why, [source, newer, read], text)
        return registers.name_missed_write(finding, newer, read)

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
        number = self.cycle[at]
        following = self.cycle[(at + 1) % len(self.cycle)]
        name = self.registers.describe_operation(number)
        read = self._shown_by.get((number, following))
        if read is None:
            return name
        return f"{name} (or {self.registers.describe_operation(read)} would see it)"

    def _recompute_clocks(self, progress: str) -> None:
        """Recompute every operation's vector clock in topological order."""
        before, past, clocks = self.before, self.past, self.clocks
        self._meter.spend(1 + len(before) // _OPERATIONS_PER_STEP, progress)
        if not self._sort_topologically():
            return
        merge, changed = clocks.merge_pair, self._changed
        for number in self._sorted:
            clock = clocks.program_order_clock(number)
            for predecessor in before[number]:
                clock = merge(clock, past[predecessor])
            changed[number] = clock != past[number]
            past[number] = clock

    def _sort_topologically(self) -> bool:
        """Sort the operations topologically; on a cycle, record it and return False."""
        before = self.before
        successors: list[list[int]] = [[] for _ in before]
        for number, predecessors in enumerate(before):
            for predecessor in predecessors:
                successors[predecessor].append(number)
        # Kahn's algorithm: an operation is placed once none of its predecessors is missing.
        missing = [len(predecessors) for predecessors in before]
        placed = [number for number, count in enumerate(missing) if not count]
        for number in placed:  # the list grows during the loop
            for successor in successors[number]:
                missing[successor] -= 1
                if not missing[successor]:
                    placed.append(successor)
        self._sorted = placed
        if len(placed) < len(before):
            unplaced = {number for number, count in enumerate(missing) if count}
            start = self._find_operation_on_cycle(unplaced)
            self.cycle = self._find_shortest_cycle(start, unplaced)
        return not self.cycle

    def _find_operation_on_cycle(self, unplaced: set[int]) -> int:
        """Walk backwards among the operations that could not be sorted, until one repeats."""
        number = min(unplaced)
        visited: set[int] = set()
        while number not in visited:
            visited.add(number)
            number = next(earlier for earlier in self.before[number] if earlier in unplaced)
        return number

    def _find_shortest_cycle(self, start: int, unplaced: set[int]) -> tuple[int, ...]:
        """Search backwards from ``start``, breadth first, and return a cycle that ends with it."""
        next_towards_start: dict[int, int] = {}
        queue = [start]
        for later in queue:  # the list grows during the loop
            for earlier in self.before[later]:
                if earlier == start:
                    cycle = [later]
                    while cycle[-1] != start:
                        cycle.append(next_towards_start[cycle[-1]])
                    return tuple(cycle)
                if earlier in unplaced and earlier not in next_towards_start:
                    next_towards_start[earlier] = later
                    queue.append(earlier)
        raise AssertionError(
            "internal error: the search for an ordering cycle never returned to its start"
        )
