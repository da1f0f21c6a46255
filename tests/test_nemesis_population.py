"""The seeded bugs and base scenarios of the nemesis benchmark."""

import pytest

from benchmarks._nemesis_population import (
    BASE_OF,
    EXCLUDED,
    FAULT_FREE,
    POPULATION,
    TUNING,
    base,
    sample,
    with_bug,
)
from splitbrain.scenarios.loader import from_value, load_scenario
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.moderate


BASES = sorted(set(BASE_OF.values()))


def verdicts(raw):
    scenario = from_value(raw)
    runs = (run_scenario(scenario, seed, trace=False, raises=False) for seed in range(1, 6))
    return (run.verdict.verdict for run in runs)


def test_every_name_is_a_seeded_bug_that_is_either_excluded_or_has_a_base():
    assert {*BASE_OF, *EXCLUDED} <= set(SEEDED_BUGS)
    assert {*FAULT_FREE, *TUNING} <= set(BASE_OF)
    assert BASE_OF.keys().isdisjoint(EXCLUDED)


@pytest.mark.slow
@pytest.mark.parametrize("name", BASES)
def test_a_base_has_no_faults_and_accepts_its_bugs(name):
    raw = base(name)
    assert raw.keys().isdisjoint({"faults", "nemesis", "draw", "time_scale", "assumptions"})
    for bug in (SEEDED_BUGS[bug] for bug in POPULATION if BASE_OF[bug] == name):
        scenario = from_value(with_bug(raw, bug.name))
        assert bug.path in {kind.protocol.path for kind in scenario.kinds}
        if bug.scenarios:
            bundled = {check.id for check in load_scenario(bug.scenarios[0]).checks}
            assert bundled & {check.id for check in scenario.checks}


def test_a_sample_depends_on_its_seed_and_omits_the_bugs_used_for_tuning():
    assert sample(5, 1) == sample(5, 1) != sample(5, 2)
    first, *others = sorted(set(POPULATION) - set(TUNING))
    assert sorted(sample(len(others), 1, without=[first])) == others
    with pytest.raises(ValueError, match=f"expected 1 to {len(others) + 1}, got 1000"):
        sample(1000, 1)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize("name", BASES)
def test_without_faults_only_the_bugs_marked_fault_free_fail(name):
    raw = base(name)
    for bug in (bug for bug in BASE_OF if BASE_OF[bug] == name):
        assert ("violated" in verdicts(with_bug(raw, bug))) == (bug in FAULT_FREE), bug
    if {"strong-completeness", "eventually-perfect"} & {one.id for one in from_value(raw).checks}:
        raw["faults"] = [{"at": "5s", "crash": "n2"}]  # completeness is unknown without a crash
    assert set(verdicts(raw)) == {"ok"}
