"""Checks one history against several consistency models.

A model's checker is skipped if its verdict follows from that of a stronger or weaker model.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from importlib import import_module

from splitbrain.sim.check.consistency.budget import BudgetExhausted, BudgetMeter
from splitbrain.sim.check.consistency.final_writes import NO_FAULTS, Conditions
from splitbrain.sim.check.consistency.linearizability import analyse_linearizability
from splitbrain.sim.check.consistency.program_order import (
    Programs,
    UncheckableHistory,
    build_program_order,
    has_back_to_back_operations,
)
from splitbrain.sim.check.consistency.registers import (
    Registers,
    build_register_history,
    operations_by_client,
)
from splitbrain.sim.check.consistency.visibility import VISIBILITY_RULES, count_reads_after_own
from splitbrain.sim.check.consistency_models import MODELS, stronger_models, weaker_models
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import Budget, Model
from splitbrain.sim.check.linearizable.activity import (
    OBSERVED,
    copy_activity,
    is_consistent,
    measure_activity,
)
from splitbrain.sim.check.linearizable.search_input import Task, operations_to_linearize
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated
from splitbrain.sim.check.workloads.reporting import Finding
from splitbrain.sim.history.operations import History

WITHIN = {"us": 1_000_000, "event": 0}
"""Default convergence time for eventual consistency, by the history's time unit."""


class ConsistencyAnalysis:
    """Lazily computed consistency verdicts for one history.

    ``model`` is the data type. ``budget`` applies to each consistency model separately. ``within``
    is how long after the last update reads must agree, in the history's time unit. For a history of
    timestamped events, ``within_us`` applies unless ``within`` is given.
    """

    def __init__(
        self,
        history: History,
        model: Model,
        budget: Budget,
        within: int | None = None,
        within_us: int | None = None,
        conditions: Conditions = NO_FAULTS,
    ) -> None:
        self.conditions = conditions
        self.history, self.model, self.budget = history, model, budget
        self.event_times_ns = history.event_times_ns if within is None else ()
        self.unit = "us" if self.event_times_ns else history.unit
        if within is None:
            within = within_us
        self.within = WITHIN[self.unit] if within is None else within
        self._verdicts: dict[str, Result] = {}

    def record_verdict(self, name: str, verdict: Result) -> None:
        """Record a known verdict for a consistency model, so that its checker is skipped."""
        self._verdicts[name] = verdict

    def verdict(self, name: str) -> Result:
        """Return the verdict for a consistency model.

        The model's checker runs only if the verdicts of other models do not already imply the
        result.
        """
        if name not in self._verdicts:
            for prerequisite in MODELS[name].first:
                self.verdict(prerequisite)
            verdict = self._implied_verdict(name)
            if verdict is None:
                checker = import_consistency_checker(name)
                verdict = checker(self)
            self._verdicts[name] = verdict
        return self._verdicts[name]

    def check_model_or_stronger(self, name: str) -> Result:
        """Return the verdict for a consistency model, falling back on stronger models.

        If the direct check is inconclusive, stronger models are checked, because a history that
        satisfies a stronger model also satisfies this one.
        """
        verdict = self.verdict(name)
        if isinstance(verdict, Unknown) and not (verdict.vacuous or MODELS[name].shown):
            for stronger in reversed(list(stronger_models(name))):
                self.verdict(stronger)
                proof = self._verdict_from_stronger_model(name)
                if proof is not None:
                    return proof
        return verdict

    def _implied_verdict(self, name: str) -> Result | None:
        """Infer a model's verdict from known verdicts of stronger or weaker consistency models.

        Return None if they do not determine it.
        """
        if not MODELS[name].shown:
            proof = self._verdict_from_stronger_model(name)
            if proof is not None:
                return proof
        for weaker in weaker_models(name):
            breach = self._verdicts.get(weaker)
            if isinstance(breach, Violated):
                title = f"not {MODELS[name].title}"
                return Finding.of(breach).under(title, title).record(copy_activity(breach))
        return None

    def _verdict_from_stronger_model(self, name: str) -> Result | None:
        """Return a model's verdict if the history is known to satisfy a stronger one, else None."""
        for stronger in stronger_models(name):
            verdict = self._verdicts.get(stronger)
            if not is_consistent(verdict):
                continue
            if stronger == "linearizable" and self._has_back_to_back_operations:
                continue
            why = f"{MODELS[name].title}: the history is also {MODELS[stronger].title}"
            facts = verdict.evidence if isinstance(verdict, Ok) else ()
            return self.new_evidence(name).verdict(why, facts)
        return None

    def new_evidence(self, name: str) -> Evidence:
        """Start a model's evidence with the history's activity and, if it has any, its premises."""
        evidence = self._evidence_of_activity()
        with suppress(UncheckableHistory):
            premises = self._count_premises(name)
            if premises is not None:
                evidence.count(MODELS[name].rule, premises)
        return evidence

    def _evidence_of_activity(self) -> Evidence:
        """Measure the history's activity, or copy it from a verdict that already has it."""
        for verdict in self._verdicts.values():
            if OBSERVED.id in verdict.counts:
                return copy_activity(verdict)
        return measure_activity(self.possibly_applied_operations, self.model, self.history)

    def _count_premises(self, name: str) -> int | None:
        """Count the reads that a model constrains; return None if they are not counted."""
        register = self.model.register
        if name in ("read-your-writes", "monotonic-reads") and register:
            programs = self.operations_in_program_order
            return count_reads_after_own(programs, register, write=name == "read-your-writes")
        rule = VISIBILITY_RULES.get(name)
        if rule is None:
            return None
        registers = self._history_as_registers
        clients = operations_by_client(registers, lost=True).values()
        worst_case_steps = len(clients) * len(registers.tasks)
        if worst_case_steps > self.budget.steps:
            return None
        reads = {required.read for client in clients for required in rule(registers, client)}
        return len(reads)

    def new_budget_meter(self) -> BudgetMeter:
        """Create a meter that tracks the steps and time spent checking one consistency model."""
        return BudgetMeter(self.budget)

    @cached_property
    def possibly_applied_operations(self) -> list[Task]:
        """The operations of the history that took effect or may have taken effect."""
        return operations_to_linearize(self.history.operations, self.model)

    @cached_property
    def operations_in_program_order(self) -> Programs:
        """The operations in per-client program order; `UncheckableHistory` if there is none."""
        if "processes" in self.history.missing:
            raise UncheckableHistory(
                "program order is unknown: the history names no processes, so it does not "
                "show which client issued each operation"
            )
        return build_program_order(self.possibly_applied_operations, self.model)

    @cached_property
    def _history_as_registers(self) -> Registers:
        programs = self.operations_in_program_order
        if self.model.name == "txn":
            raise UncheckableHistory(
                "this consistency model is defined for single operations; for "
                "transactions, check strong-session-snapshot-isolation or "
                "strong-session-serializable"
            )
        try:
            return build_register_history(programs, self.model)
        except UncheckableHistory as why:
            raise UncheckableHistory(
                "this consistency model can only be checked for reads and writes of unique "
                f"values: {why}"
            ) from None

    def check_register_history(
        self, name: str, breach: Callable[[Registers, BudgetMeter], Finding | None]
    ) -> Result:
        """Check a register history with the function ``breach``, which searches for a violation.

        The verdict is Unknown if a read cannot be matched to a unique write or the budget runs out.
        """
        evidence = self.new_evidence(name)
        meter = self.new_budget_meter()
        try:
            if not self.operations_in_program_order.completed_count:
                return evidence.verdict()
            registers = self._history_as_registers
            finding = breach(registers, meter)
        except (UncheckableHistory, BudgetExhausted) as why:
            return evidence.undecided(MODELS[name].rule, str(why))
        if finding is not None:
            return finding.record(evidence)
        facts = {
            "returned": registers.programs.completed_count,
            "clients": len(operations_by_client(registers)),
            "steps": meter.steps,
        }
        return evidence.verdict(f"{MODELS[name].title}: {MODELS[name].promise}", facts)

    @cached_property
    def _has_back_to_back_operations(self) -> bool:
        return has_back_to_back_operations(self.possibly_applied_operations, self.model)


def linearizable(analysis: ConsistencyAnalysis) -> Result:
    """Check linearizability, one object at a time."""
    return analyse_linearizability(analysis.history, analysis.model, analysis.budget).result


def import_consistency_checker(name: str) -> Callable[[ConsistencyAnalysis], Result]:
    """Import and return the checker function of a consistency model."""
    module, function = MODELS[name].checker.split(":")
    checker: Callable[[ConsistencyAnalysis], Result] = getattr(import_module(module), function)
    return checker
