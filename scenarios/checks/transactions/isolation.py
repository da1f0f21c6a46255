"""Check the transactions of an atomic-commit run against an isolation level.

The operation ``Transact`` overwrites values rather than appending to lists, so the only anomaly
that ``read-uncommitted`` can find in a run is ``unwritten-read``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.scenarios.checks.search_budget import search_budget
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result
from splitbrain.sim.history.from_simulation import CallDescription, history_from_records
from splitbrain.sim.history.operations import TRANSACTION, Operation

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

PARAMETERS: Mapping[str, int | float | str | None] = {"steps": 2_000_000}


def isolation_checker(name: str) -> Callable[[RunResult, Mapping[str, Any]], Result]:
    """Return the checker for the isolation level ``name``."""

    def checker(run: RunResult, parameters: Mapping[str, Any]) -> Result:
        records = [record for record in run.history if isinstance(record.call, Transact)]
        if any(getattr(record.call, "add", None) for record in records):
            return Evidence().undecided(
                MODELS[name].rule,
                "cannot check isolation: a transaction uses `add`, which does not "
                "return the value that it writes; use `read` and `write` in the "
                "workload instead",
            )
        recorded = history_from_records(records, model=TRANSACTION, describe=_micro_operations)
        history = replace(recorded, operations=tuple(map(_with_read_values, recorded)))
        budget = search_budget(run, parameters)
        from splitbrain.sim.check.consistency import check_consistency

        return check_consistency(history, consistencies=[name], budget=budget)[name]

    return checker


def _micro_operations(call: object) -> CallDescription:
    """Convert a transaction to Jepsen-style micro-operations: its reads, then its writes."""
    assert isinstance(call, Transact)
    reads = [("r", key, None) for key in sorted(dict.fromkeys(call.read))]
    writes = [("w", key, value) for key, value in call.write.items()]
    return TRANSACTION, None, (*reads, *writes)


def _with_read_values(operation: Operation) -> Operation:
    """Return a copy of a successful transaction with its result in Jepsen's format.

    That format lists the transaction's reads and writes, with each read's value filled in.
    """
    if operation.kind != "ok":
        return operation
    found = dict(operation.result)
    steps = (
        (name, key, found.get(key) if name == "r" else value)
        for name, key, value in operation.value
    )
    return replace(operation, result=tuple(steps))
