"""The row of a seed that ends in an error."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.slow


@sb.process
class FailsOnRestart:
    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1
        assert self.boots == 1


def test_faults_of_a_seed_that_raised_are_counted(tmp_path):
    scenario = {
        "protocol": f"{__name__}:FailsOnRestart",
        "nodes": 1,
        "faults": [{"at": "1s", "for": "1s", "crash": "n1"}],
        "duration": "3s",
    }
    summary = sb.campaign(scenario, seeds=[1, 2], workers=1, out=tmp_path / "out").summary
    assert summary["verdicts"]["error"] == 2
    assert summary["coverage"]["faults"]["crash"]["bit"] == 2
