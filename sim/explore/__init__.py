"""An explicit-state model checker for small systems, and delta debugging.

    from splitbrain.sim.explore import Model, always, explore

* Specification: `model`, `properties`, `log_invariants`, `history_properties`, `history_variables`.
* States: `state_space`, built from `local_states`, `transitions` and `fault_state`. On demand
  (`refusals`), they include the `calls` so far and the properties' `memories`.
* Search: `explorer` selects `search`, `random_walks`, `partial_order`, `symmetry` or `parallel`;
  `iterative_bounds` repeats the search with growing bounds.
* Checking: `property_checker` and `evaluation` during the search, `liveness` afterwards.
* Output: `result`, with `verdicts` and `counterexample_paths`.
* Delta debugging: `shrink`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from splitbrain.sim.explore.explorer import explore
    from splitbrain.sim.explore.history_properties import linearizable
    from splitbrain.sim.explore.model import Model, without
    from splitbrain.sim.explore.properties import (
        always,
        at_end,
        each,
        eventually,
        on_step,
        sometimes,
        witness,
    )
    from splitbrain.sim.explore.result import Exploration
    from splitbrain.sim.explore.state import State
    from splitbrain.sim.explore.steps import Step

__all__ = [
    "Exploration",
    "Model",
    "State",
    "Step",
    "always",
    "at_end",
    "each",
    "eventually",
    "explore",
    "linearizable",
    "on_step",
    "sometimes",
    "without",
    "witness",
]
# The module that defines each public name. The names not listed are in `properties`.
_MODULE_BY_NAME = {
    "Exploration": "result",
    "Model": "model",
    "State": "state",
    "Step": "steps",
    "explore": "explorer",
    "linearizable": "history_properties",
    "without": "model",
}


def __getattr__(name: str) -> Any:
    """Import public names lazily, so that importing `shrink` does not load the model checker."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from importlib import import_module

    module = import_module(f"splitbrain.sim.explore.{_MODULE_BY_NAME.get(name, 'properties')}")
    return getattr(module, name)
