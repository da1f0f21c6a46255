"""Checker for PRAM consistency: every client sees each writer's writes in the order issued.

Lipton and Sandberg ("PRAM: a scalable shared memory", Princeton CS-TR-180-88, 1988). Writes of
different clients may be seen in any order. For each client, all writes and its own reads must have
a legal serialization that respects every program order. Causal memory is stronger: it also respects
the order implied by other clients' reads.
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
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.workloads.reporting import Finding

_RULE, _WHY = MODELS["pram"].rule, "not PRAM"


def check_pram(analysis: ConsistencyAnalysis) -> Result:
    """Check whether the history is PRAM consistent."""
    return analysis.check_register_history("pram", _find_violation)


def _find_violation(registers: Registers, meter: BudgetMeter) -> Finding | None:
    strange = find_thin_air_read(registers, _WHY)
    if strange is not None:
        return strange
    clients = operations_by_client(registers)
    programs = Order(registers, Clocks(registers), meter, readers=())  # program order alone
    for number, own in enumerate(clients.values()):
        progress = f"{number} of {len(clients)} clients checked"
        if not ClientView(programs, own).is_serializable(meter, progress):
            reads = [n for n in own if not registers.is_write(n)]
            seen = Order(registers, programs.clocks, meter, readers=frozenset(reads))
            return _explain_violation(seen, reads)
    return None


def _explain_violation(seen: Order, reads: list[int]) -> Finding:
    """Explain why a client's reads violate PRAM consistency.

    The explanation names a stale read if there is one, and otherwise a cycle of ordering
    constraints.
    """
    if not seen.cycle:
        for read in reads:
            newer = seen.find_newer_write(read)
            if newer is not None:
                return seen.build_stale_read_violation(_RULE, _WHY, read, newer)
    seen.add_read_constraints(reads, total=False, progress="no counterexample found yet")
    return seen.build_cycle_violation(_RULE, _WHY)
