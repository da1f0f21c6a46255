"""Property-based testing of protocols with pytest and Hypothesis.

Each example is a simulated run under generated faults, which is minimized if a check fails::

    from hypothesis import given
    from splitbrain.testing import check, scenarios

    @given(scenarios("fuzz-raft"))
    def test_raft(scenario):
        check(scenario)

`check` and `run` work without Hypothesis. All names load lazily, because every pytest session
imports this package through the plugin.

Stable: the names in ``__all__``, and the pytest plugin's fixtures, marker and options.
Everything else is internal.
"""

from importlib import import_module
from typing import TYPE_CHECKING

_EXPORTS = {
    "testing.assertions": ("check", "check_regression", "run"),
    "testing.strategies": ("scenarios",),
    "testing.scenario_machine": ("ScenarioMachine",),
    "sim.testing": (
        *("fault_plans", "workloads", "networks", "ClusterMachine", "FAULT_WORDS"),
        "step_invariant",
    ),
}
"""The public names by the module that defines them, which is imported on first use."""

__all__ = [
    "FAULT_WORDS",
    "ClusterMachine",
    "ScenarioMachine",
    "check",
    "check_regression",
    "fault_plans",
    "networks",
    "run",
    "scenarios",
    "step_invariant",
    "workloads",
]

if TYPE_CHECKING:
    from splitbrain.sim.testing import (
        FAULT_WORDS,
        ClusterMachine,
        fault_plans,
        networks,
        step_invariant,
        workloads,
    )
    from splitbrain.testing.assertions import check, check_regression, run
    from splitbrain.testing.scenario_machine import ScenarioMachine
    from splitbrain.testing.strategies import scenarios
else:  # hidden from type checkers, so that they report misspelled names

    def __getattr__(name: str) -> object:
        for module, names in _EXPORTS.items():
            if name in names:
                if module in ("testing.strategies", "testing.scenario_machine"):
                    import_module("splitbrain.sim.testing")  # says if Hypothesis is missing
                value = globals()[name] = getattr(import_module(f"splitbrain.{module}"), name)
                return value
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*__all__, *(name for name in globals() if name.startswith("__"))})
