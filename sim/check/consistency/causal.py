"""Checker for causal consistency (causal memory).

Ahamad, Neiger, Burns, Kohli and Hutto ("Causal memory: definitions, implementation, and
programming", Distributed Computing 9, 1995): for each client, all writes and its own reads have a
legal serialization that respects causal order (program order plus reads-from).

The checker looks for the bad patterns of Bouajjani, Enea, Guerraoui and Hamza ("On verifying causal
consistency", POPL 2017, table 2). A history with unique written values is causal (their CM) if and
only if it has none. The first four patterns alone define their weaker model CC.

In each pattern, a client read:

* ``ThinAirRead``: a value that was never written. Its rule is ``thin-air-read``, because the other
  models report it too; the other patterns are the names of their rules.
* ``WriteCOInitRead``: the initial value, despite a causally preceding write.
* ``WriteCORead``: a value that a causally preceding write had replaced.
* ``CyclicCO``: a value that depends on its own later operation.
* ``WriteHBInitRead``, ``CyclicHB``: values that no single order explains.
"""

from __future__ import annotations

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.budget import BudgetMeter
from splitbrain.sim.check.consistency.client_views import ClientView
from splitbrain.sim.check.consistency.order_constraints import Order
from splitbrain.sim.check.consistency.registers import (
    Registers,
    find_thin_air_read,
    operations_by_client,
)
from splitbrain.sim.check.consistency.vector_clocks import Clocks
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import Finding

_WHY = "not causal memory ({})"
BAD_PATTERNS = {
    name: Obligation(name)
    for name in ("CyclicCO", "WriteCOInitRead", "WriteCORead", "WriteHBInitRead", "CyclicHB")
}


def check_causal(analysis: ConsistencyAnalysis) -> Result:
    """Check whether the history satisfies causal memory."""
    return analysis.check_register_history("causal", _find_causal_memory_violation)


def _find_causal_memory_violation(registers: Registers, meter: BudgetMeter) -> Finding | None:
    breach = find_thin_air_read(registers, _WHY.format("ThinAirRead"))
    if breach is not None:
        return breach
    order = Order(registers, Clocks(registers), meter)
    breach = _find_causal_order_violation(registers, order)
    return _find_client_view_violation(registers, order, meter) if breach is None else breach


def _find_causal_order_violation(registers: Registers, order: Order) -> Finding | None:
    """Find a cycle in the causal order, or a read of a causally overwritten value."""
    if order.cycle:
        return order.build_cycle_violation(BAD_PATTERNS["CyclicCO"], _WHY.format("CyclicCO"))
    for read in order.read_indexes():
        newer = order.find_newer_write(read)
        if newer is not None:
            # An initial value has no task. Every read has a source, since none is from thin air.
            initial = registers.tasks[registers.source[read] or 0] is None
            name = "WriteCOInitRead" if initial else "WriteCORead"
            return order.build_stale_read_violation(
                BAD_PATTERNS[name], _WHY.format(name), read, newer
            )
    return None


def _find_client_view_violation(
    registers: Registers, order: Order, meter: BudgetMeter
) -> Finding | None:
    """Find a client whose reads have no serialization that respects causal order."""
    clients = operations_by_client(registers)
    for number, own in enumerate(clients.values()):
        progress = f"{number} of {len(clients)} clients checked"
        if not ClientView(order, own).is_serializable(meter, progress):
            seen = Order(registers, order.clocks, meter)
            reads = [n for n in own if not registers.is_write(n)]
            seen.add_read_constraints(reads, total=False, progress=progress)
            initial = any(registers.tasks[n] is None for n in seen.cycle)
            name = "WriteHBInitRead" if initial else "CyclicHB"
            return seen.build_cycle_violation(BAD_PATTERNS[name], _WHY.format(name))
    return None
