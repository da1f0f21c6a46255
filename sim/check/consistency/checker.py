"""Entry point for checking a history against one or more consistency models."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.final_writes import NO_FAULTS, Conditions
from splitbrain.sim.check.consistency_models import (
    MODELS,
    Kind,
    models_for_history_kind,
    stronger_models,
    weaker_models,
)
from splitbrain.sim.check.linearizable import Budget, Model, select_model
from splitbrain.sim.check.linearizable.activity import copy_activity, is_consistent, lacks_premise
from splitbrain.sim.check.linearizable.input_ambiguity import downgrade_if_ambiguous
from splitbrain.sim.check.linearizable.transactions import TXN
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.workloads.reporting import Finding
from splitbrain.sim.history.operations import History, Operation

CONSISTENCIES = tuple(MODELS)
"""The names of all consistency models, each before the weaker models that it implies."""


def check_consistency(
    history: History | Iterable[Operation],
    model: Model | str | None = None,
    consistencies: Sequence[str] | None = None,
    budget: Budget | None = None,
    *,
    within: int | None = None,
    within_us: int | None = None,
    linearizable: Result | None = None,
    conditions: Conditions = NO_FAULTS,
) -> dict[str, Result]:
    """Check a history against consistency models and return their verdicts in the order given.

    Args:
        history: The operations to check.
        model: The data type, as for :func:`splitbrain.sim.check.linearizable.check`.
        consistencies: The consistency models; by default, all that apply to the history.
        budget: The search budget for each consistency model.
        within: How long after the last update reads must agree, in the history's time unit.
        within_us: The same in µs, for a history of events that have timestamps.
        linearizable: The linearizability verdict, if already known.
        conditions: The wrong clocks and faults, which may make a later write lose to an earlier.

    Raises:
        ModelError: If the history does not fit the data type.
        ValueError: If a consistency model is unknown.
    """
    if not isinstance(history, History):
        history = History.of(history)
    chosen = select_model(history, model)
    names = (
        models_for_history_kind(history_kind(chosen)) if consistencies is None else consistencies
    )
    unknown = [name for name in names if name not in MODELS]
    if unknown:
        allowed = ", ".join(MODELS)
        raise ValueError(f"unknown consistency model {unknown[0]!r}; expected one of: {allowed}")
    limit = budget or Budget()
    analysis = ConsistencyAnalysis(history, chosen, limit, within, within_us, conditions)
    if linearizable is not None:
        analysis.record_verdict("linearizable", linearizable)
    verdicts = {name: analysis.check_model_or_stronger(name) for name in names}
    verdicts = _infer_non_linearizability(verdicts)
    verdicts |= _pass_untested_models(verdicts)

    def downgrade_verdict_if_ambiguous(name: str, verdict: Result) -> Result:
        """Downgrade a violation to Unknown if it may stem from an ambiguous history file.

        That is the case if the check passes under another plausible interpretation of the file.
        """

        def check_alternative_history(meant: History, model: Model) -> Result:
            alternative = ConsistencyAnalysis(meant, model, limit, within, within_us, conditions)
            return alternative.check_model_or_stronger(name)

        return downgrade_if_ambiguous(verdict, history, chosen, check_alternative_history)

    return {
        name: downgrade_verdict_if_ambiguous(name, verdict) for name, verdict in verdicts.items()
    }


def history_kind(model: Model) -> Kind:
    """Return whether histories of this data type consist of single operations or transactions."""
    return "transactions" if model.name == TXN.name else "operations"


def _pass_untested_models(verdicts: dict[str, Result]) -> dict[str, Result]:
    """Pass each model whose premise never arose, if a stronger one was asked for and decided.

    The stronger model then gives the overall verdict, and the weaker ones classify the history.
    """
    decided = {name for name, result in verdicts.items() if result.verdict != "unknown"}
    passed = {}
    for name, result in verdicts.items():
        if lacks_premise(result) and decided.intersection(stronger_models(name)):
            model = MODELS[name]
            evidence = copy_activity(result)
            evidence.count(model.rule._replace(if_none=""), 0)  # listed, but no longer required
            passed[name] = evidence.verdict(f"{model.title}: {_reason_for_pass(name, verdicts)}")
    return passed


def _reason_for_pass(name: str, verdicts: dict[str, Result]) -> str:
    for stronger in stronger_models(name):
        if is_consistent(verdicts.get(stronger)):
            return f"the history is also {MODELS[stronger].title}"
    return f"holds trivially, with no {MODELS[name].unit}"


def _infer_non_linearizability(verdicts: dict[str, Result]) -> dict[str, Result]:
    """Mark linearizability as violated if a weaker consistency model is violated.

    Linearizability is checked per object, so it can miss a violation that spans several objects.

    This happens only if a client invokes an operation at the instant its previous one completes.
    """
    weaker = [verdicts[name] for name in weaker_models("linearizable") if name in verdicts]
    breach = next((result for result in weaker if isinstance(result, Violated)), None)
    if breach is not None and is_consistent(verdicts.get("linearizable")):
        why = "not linearizable: each object is linearizable alone, but no single order covers all"
        finding = Finding.of(breach)._replace(rule=MODELS["linearizable"].rule, detail=why)
        verdicts["linearizable"] = finding.record(copy_activity(breach))
    return verdicts
