"""A campaign tolerates a few aimed seeds with too little activity, as it does generated ones."""

import pytest

import splitbrain as sb
from splitbrain.search.campaign.tally import is_vacuous

pytestmark = pytest.mark.slow


def test_an_aimed_seed_without_a_nemesis_may_be_vacuous():
    # This seed has a long outage, and no transaction reads what another has written.
    run = sb.run("fuzz-2pc", seed=855, trace=False)
    assert run.verdict.verdict == "unknown" and not run.scenario.from_auto_nemesis
    assert is_vacuous(run)
    own = sb.run({**run.scenario.raw, "drawn": None}, seed=855, trace=False)
    assert own.verdict.verdict == "unknown" and not is_vacuous(own)
