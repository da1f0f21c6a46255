"""The scenario key ``release``. tests/compat runs it on what each release really stored."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.releases import CURRENT, Release, as_stored_by

SCENARIO = {"protocol": "heartbeat", "nodes": 2, "duration": "1s"}


@pytest.mark.parametrize(
    ("stored", "version", "release"),
    [
        (SCENARIO, "0.5.0", Release(0, 5)),
        (SCENARIO, "0.1.0", Release(0, 1)),
        (SCENARIO, sb.__version__, CURRENT),
        (SCENARIO, "99.0.0", CURRENT),
        (SCENARIO, None, CURRENT),
        ({**SCENARIO, "release": "0.4"}, "0.5.0", Release(0, 4)),
        ({**SCENARIO, "release": 0.5}, sb.__version__, Release(0, 5)),
    ],
)
def test_a_stored_scenario_runs_as_in_the_release_that_ran_it(stored, version, release):
    assert sb.load(as_stored_by(stored, version)).release == release


def test_what_this_release_stored_is_unchanged():
    assert as_stored_by(SCENARIO, sb.__version__) == SCENARIO


@pytest.mark.parametrize("value", ["99.0", "latest", 5, [0, 5]])
def test_an_unknown_release_is_refused(value):
    with pytest.raises(sb.ScenarioError, match="release"):
        sb.load(SCENARIO, release=value)


@pytest.mark.moderate
def test_the_release_reaches_the_scenario_of_each_seed():
    scenario = sb.load(SCENARIO, release="0.5", nemesis="auto", draw={"nodes": [2, 3]})
    assert scenario.for_seed(1).release == Release(0, 5)
