"""No deadline of ours convicts a correct class, whatever ordinary setting is overridden."""

import pytest

from tests.laws.innocent_runs import cured_by_more_time, generate, violations

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "index", [*range(60), *(pytest.param(one, marks=pytest.mark.long) for one in range(60, 600))]
)
def test_correct_class_is_violated_only_by_settings_that_no_bound_cures(index):
    case = generate("laws", index)
    bundled = case.run()
    subclass = case.run_subclass()
    if bundled is None:
        assert subclass is None
        return
    assert bundled.error is None and subclass.error is None
    assert bool(violations(subclass)) == bool(violations(bundled))
    if case.tests_a_class:
        assert not violations(bundled)
    assert not cured_by_more_time(case, bundled)
