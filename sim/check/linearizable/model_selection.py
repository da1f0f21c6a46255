"""Selects the data-type model for a history, inferring it if none is specified."""

from __future__ import annotations

from functools import partial

from splitbrain.sim.check.linearizable.builtin_models import (
    guess_model,
    lookup_builtin_model,
    with_initial_value,
)
from splitbrain.sim.check.linearizable.model import Model, ModelError
from splitbrain.sim.check.linearizable.search_input import operations_to_linearize
from splitbrain.sim.history.operations import History


def select_model(history: History, model: Model | str | None = None) -> Model:
    """Return the model to check a history against; raise ModelError if it cannot be inferred."""
    if isinstance(model, Model):
        return model
    if model is None and not history.model:
        chosen = guess_model(history.names(), partial(_fits_model, history))
        if chosen.register is not None:
            _reject_collection_reads(history, *chosen.register)
    else:
        chosen = lookup_builtin_model(model or history.model)
    given, initial = history.initial
    return with_initial_value(chosen, initial) if given else chosen


def _fits_model(history: History, model: Model) -> bool:
    """Return whether the history's operations and results are well-formed for the model."""
    try:
        operations_to_linearize(history.operations, model)
    except ModelError:
        return False
    return True


def _reject_collection_reads(history: History, read: str, write: str) -> None:
    """Raise ModelError if the history writes scalars but its reads return collections.

    Such a history cannot come from a register.
    """
    written = [o.value for o in history if o.op == write]
    results = [
        o.result for o in history if o.op == read and o.kind == "ok" and o.result is not None
    ]
    whole = (tuple, frozenset)
    single = written and not any(isinstance(value, whole) for value in written)
    if single and results and all(isinstance(answer, whole) for answer in results):
        raise ModelError(
            f"cannot infer the model of the history: each {write} has one value, but "
            f"each {read} returns a collection, so the object is not a register; specify "
            "the model explicitly"
        )
