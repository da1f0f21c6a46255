"""A starter's checks hold under ``nemesis: auto`` instead of its own faults, at any time scale."""

import pytest
import yaml

from tests.cli.conftest import folder, splitbrain
from tests.relations.cases import Case, assert_as_expected, every_cheap_protocol, every_seed, named
from tests.relations.outcomes import holds
from tests.relations.starters import REMOVED, edited, scaled, with_timeouts_written
from tests.tiers import long_except

pytestmark = pytest.mark.moderate


__all__ = ["folder", "splitbrain"]  # fixtures


def with_nemesis(protocol, factor):
    scenario = edited(with_timeouts_written(protocol), {"faults": REMOVED, "nemesis": "auto"})
    return scaled(scenario, factor)


def cases(protocol):
    """Yield the extreme scales, and the plain one. The test of ``fuzz`` has those in between."""
    for factor in (0.01, 1, 100):
        yield Case(f"times {factor}", with_nemesis(protocol, factor), holds)


@pytest.mark.slow
@every_seed
@every_cheap_protocol
def test_a_starter_holds_under_generated_faults(protocol, seed):
    assert_as_expected(cases(protocol), seed)


@pytest.mark.parametrize(("protocol", "edit"), [("heartbeat", "times 1"), ("2pc", "times 100")])
def test_a_sample_of_generated_faults(protocol, edit):
    assert_as_expected(named(cases(protocol), edit))


@pytest.mark.slow
@pytest.mark.parametrize("seeds", long_except([2], [2, 100]))
@pytest.mark.parametrize("factor", [0.1, 1, 10])
@every_cheap_protocol
def test_fuzzing_a_starter_passes(splitbrain, folder, protocol, factor, seeds):
    scenario = edited(with_nemesis(protocol, factor), {"metrics": REMOVED})
    (folder / "starter.yaml").write_text(yaml.safe_dump(scenario, sort_keys=False))
    result = splitbrain("fuzz", "starter.yaml", f"--num-seeds={seeds}", "--workers=1")
    assert result.exit_code == 0, result.output
