"""The campaign that a user starts first, on a correct protocol, exits with 0."""

import pytest
from click.testing import CliRunner

from splitbrain.cli import main
from splitbrain.scenarios.loader import groups

pytestmark = [pytest.mark.long, pytest.mark.timeout(3 * 3600)]

CORE = ("fuzz-raft", "fuzz-two-phase-commit", "fuzz-heartbeat", "fuzz-phi-accrual", "fuzz-rumor")
ALL = [name for names in groups().values() for name in names if name.startswith("fuzz-")]


@pytest.mark.parametrize("name", ALL)
def test_campaign_of_a_correct_protocol_holds(name, tmp_path):
    seeds = [] if name in CORE else ["--num-seeds", "200"]
    arguments = ["fuzz", name, *seeds, "--workers", "1", "--out", str(tmp_path / "campaign")]
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == 0, result.output
