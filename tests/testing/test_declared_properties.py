"""``scenarios(cls)`` checks what the class declares."""

import pytest
from hypothesis import HealthCheck, Phase, find, settings

from splitbrain.scenarios.checks.declared_checks import CheckIdentity
from splitbrain.testing import run, scenarios
from tests.scenarios.checks.declaring import HERE, CountsDouble, GivesTwice, Names

pytestmark = pytest.mark.slow

QUICK = settings(
    phases=[Phase.generate],
    database=None,
    derandomize=True,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
CLAIMS = [
    {"at": "1s", "node": node, "invoke": "Claim", "with": {"name": "a"}} for node in ("n1", "n2")
]


@pytest.mark.parametrize(
    ("cls", "keys", "function"),
    [
        (CountsDouble, {}, "wins_are_few"),
        (GivesTwice, {}, "one_owner"),
        (GivesTwice, {"workload": CLAIMS}, "one_owner"),
    ],
    ids=["a subclass", "a class of no family", "a load of the test's own"],
)
def test_an_example_violates_a_declared_property(cls, keys, function):
    def violates(scenario):
        results = dict(run(scenario).checks)
        return results[f"always[{HERE}:{function}]"].verdict == "violated"

    assert find(scenarios(cls, **keys), violates, settings=QUICK)


def test_the_checks_that_a_test_lists_stay_as_they_are():
    example = find(scenarios(Names, checks=["converged"]), lambda _: True, settings=QUICK)
    assert [CheckIdentity.of(one) for one in example["checks"]] == [("converged", "")]
