"""A campaign never attributes the results of one build to another."""

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import from_value
from splitbrain.search.campaign.definition import Campaign
from splitbrain.search.sweeps.sweep import CampaignError
from splitbrain.sim.programs.program_files import trust_all_commands_scope

pytestmark = pytest.mark.slow


ECHO = {
    "name": "echo",
    "title": "Echo",
    "protocol": "maelstrom",
    "parameters": {"bin": "echo.py"},
    "nodes": ["n0"],
    "traffic": {"maelstrom": "echo", "clients": 1, "rate": "10/s", "from": "1s", "until": "2s"},
    "checks": ["maelstrom"],
    "duration": "9s",
}


@pytest.mark.usefixtures("virtual_time")
def test_campaign_stops_when_the_program_changes() -> None:
    with trust_all_commands_scope():
        job = Campaign(from_value(ECHO), ()).job()
        assert job(1)["verdict"] == "ok"
        with Path("echo.py").open("a") as script:
            script.write("# edited\n")
        with pytest.raises(CampaignError, match="the program changed during the campaign"):
            job(2)
