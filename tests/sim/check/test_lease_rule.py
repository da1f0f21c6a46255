"""The rule that leases are exclusive, on servers whose disks take time."""

from __future__ import annotations

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario


def test_a_leader_that_stepped_down_has_no_lease_while_its_disk_catches_up():
    """n2 wins within 5 ms of the transfer, but n1 needs 50 ms to store the new term."""
    raw = {
        "name": "slow-step-down",
        "title": "A slow disk delays the record of a step down",
        "protocol": "raft",
        "parameters": {"reads": "lease", "clock_drift_ppm": 0},
        "nodes": 3,
        "traffic": {"clients": 1, "calls": [{"at": "600ms", "client": "c1", "put": ["k", 1]}]},
        "workload": [
            {"at": "500ms", "node": "leader", "invoke": "TransferLeadership", "with": {"to": "n1"}},
            {"at": "1s", "node": "n1", "invoke": "TransferLeadership", "with": {"to": "n2"}},
        ],
        "faults": [{"at": "900ms", "for": "200ms", "disk": "n1", "fault": "slow", "delay": "50ms"}],
        "checks": ["replicated-log"],
        "duration": "1500ms",
    }
    run = run_scenario(from_value(raw), 1, trace=False)
    assert run.cluster.nodes["n1"].process.leader == "n2"
    assert run.verdict.verdict == "ok", run.verdict.why
