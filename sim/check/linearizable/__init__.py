"""Linearizability checker: each operation must appear to take effect at a single instant.

    from splitbrain.sim.check.linearizable import check
    result = check(read_history("history.jsonl"), "kv")

The definition is that of Herlihy and Wing ("Linearizability: a correctness condition for
concurrent objects", ACM TOPLAS 12(3), 1990). See ``docs/histories.md``.
"""

from __future__ import annotations

from splitbrain.sim.check.linearizable.builtin_models import (
    MODELS,
    guess_model,
    lookup_builtin_model,
)
from splitbrain.sim.check.linearizable.checker import (
    Analysis,
    Budget,
    Part,
    SearchDeferred,
    analyse_history,
    check,
)
from splitbrain.sim.check.linearizable.explain import Failure
from splitbrain.sim.check.linearizable.model import (
    PENDING,
    Call,
    Model,
    ModelError,
    as_single_object_model,
)
from splitbrain.sim.check.linearizable.model_selection import select_model

__all__ = [
    "MODELS",
    "PENDING",
    "Analysis",
    "Budget",
    "Call",
    "Failure",
    "Model",
    "ModelError",
    "Part",
    "SearchDeferred",
    "analyse_history",
    "as_single_object_model",
    "check",
    "guess_model",
    "lookup_builtin_model",
    "select_model",
]
