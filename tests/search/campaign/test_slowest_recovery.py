"""Many runs report their slowest recovery, as one run does."""

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.election import ElectionTimeout
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.search.campaign.tally import Tally, evidence_fields

pytestmark = pytest.mark.moderate


class PatientFollower(RaftServer):
    def postpone_election(self, ctx):
        ctx.set_timer(ElectionTimeout(), after=(5 * sb.SECOND, 9 * sb.SECOND))


def runs_and_totals(protocol, checks):
    scenario = {
        "protocol": protocol,
        "nodes": 3,
        "faults": [{"at": "1s", "crash": "leader"}],
        "checks": checks,
        "time_scale": "300ms",
        "duration": "2s",
    }
    runs = [sb.run(scenario, seed, trace=False) for seed in (1, 2, 3)]
    return runs, Tally({"seed": run.seed, **evidence_fields(run)} for run in runs).to_json()


def test_summary_names_the_seed_that_took_longest_to_elect_a_leader():
    runs, totals = runs_and_totals(PatientFollower, ["eventual-leader"])
    took_us = {
        run.seed: dict(run.checks)["eventual-leader"].facts()["since_us"] - sb.SECOND
        for run in runs
    }
    seed = max(took_us, key=took_us.get)
    assert totals["slowest_recovery"]["seed"] == seed
    assert totals["slowest_recovery"]["took_us"] >= took_us[seed] > 4 * sb.SECOND
    assert any(f"slowest recovery was in seed {seed}" in note for note in totals["notes"])


def test_service_that_comes_back_only_in_an_extension_counts_too():
    checks = ["linearizable", {"recovers": {"tolerates": "minority"}}]
    _, totals = runs_and_totals(PatientFollower, checks)
    assert totals["slowest_recovery"]["check"] == "recovers"
    assert totals["slowest_recovery"]["took_us"] > 4 * sb.SECOND


def test_usual_recoveries_are_not_mentioned():
    _, totals = runs_and_totals("raft", ["eventual-leader"])
    assert totals["verdict"] == "ok" and "slowest_recovery" not in totals
