"""Model checking of scenarios: build a bounded model, and replay counterexamples as runs.

`models` builds the model from the first client operations (`client_calls`) and the untimed checks
(`checks`), and `fault_bounds` allows the faults that a scenario lists. `replay` executes a path on
a simulated cluster, so that it can be viewed. `scripts` writes it as a script, which the simulator
confirms, so that all tools for failures work on it.
"""

from __future__ import annotations

from splitbrain.search.model_checking.checks import invariant
from splitbrain.search.model_checking.models import limits, model_of_protocol, model_of_scenario

__all__ = ["invariant", "limits", "model_of_protocol", "model_of_scenario"]
