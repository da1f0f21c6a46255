"""Reports quote a check's docstring without markup, and with the values of its parameters."""

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.checks.user_defined.docstrings import without_markup
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation


@pytest.mark.parametrize(
    ("docstring", "expected"),
    [
        ("At most ``limit`` messages", "At most 24 messages"),
        ("At most `limit`, which is the limit", "At most 24, which is the limit"),
        ("Within bound_us of :func:`~start`", "Within 3s of start"),
        ("The field ``voted_for`` is *never* **lost**", "The field voted_for is never lost"),
        ("2 * n * m and a*b*c stay", "2 * n * m and a*b*c stay"),
        ("A cut ``line", "A cut line"),
    ],
)
def test_markup_is_removed_and_parameters_are_replaced(docstring, expected):
    assert without_markup(docstring, {"limit": "24", "bound_us": "3s"}) == expected


@sb.process
class Idle:
    me: sb.NodeId


def returns_message(run, limit=1, bound_us=sb.SECOND):
    """At most ``limit`` requests take over ``bound_us``."""
    return "too many"


def returns_evidence(run, limit=1, bound_us=sb.SECOND):
    """At most ``limit`` requests take over ``bound_us``."""
    return Evidence().violate(Obligation("slow-requests"), "too many")


@pytest.mark.parametrize("function", ["returns_message", "returns_evidence"])
def test_property_has_the_scenarios_values_and_the_defaults(function):
    check = {f"{__name__}:{function}": {"bound": "250ms"}}
    raw = {"protocol": f"{__name__}:Idle", "nodes": 1, "duration": "1s", "checks": [check]}
    run = run_scenario(from_value(raw), 1)
    assert explain(run).property == "At most 1 requests take over 250ms"
