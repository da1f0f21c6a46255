"""A detector whose wrong output is still excused when the run ends has not passed."""

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat


class IgnoresN3(PushHeartbeat):
    def receive_heartbeat(self, ctx, src, m):
        if src != "n3":
            super().receive_heartbeat(ctx, src, m)


class NeverSuspects(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        """Do nothing."""


def verdict(faults, check, **changes):
    scenario = {"protocol": "heartbeat", "nodes": 3, "duration": "30s"}
    return sb.run(scenario, faults=faults, checks=[check], trace=False, **changes).verdict.verdict


def test_late_crash_does_not_excuse_a_pair_that_never_trusted():
    crash, chitchat = [{"at": "25s", "crash": "n3"}], {"detectors": {"chitchat": {}}}
    assert verdict(crash, "strong-accuracy", parameters=chitchat) == "ok"
    assert verdict(crash, "strong-accuracy", parameters=chitchat, protocol=IgnoresN3) == "unknown"


def test_crash_before_the_first_step_must_be_detected():
    crash, check = [{"at": "0s", "crash": "n3"}], {"strong-completeness": {"bound": "5s"}}
    assert verdict(crash, check, service="1ms") == "ok"
    assert verdict(crash, check, service="1ms", protocol=NeverSuspects) == "violated"


def test_timely_detection_waits_for_a_suspicion_to_be_withdrawn():
    partition = [{"at": "5s", "until": "28s", "partition": [["n1"]]}]
    check = {"timely-detection": {"bound": "4s"}}
    assert verdict(partition, check) == "ok"
    assert verdict(partition, check, mistake="never-trusts-again") == "unknown"


def test_memory_does_not_excuse_an_undetected_crash_for_ever():
    faults = [{"at": "10s", "for": "1s", "partition": [["n3"]]}, {"at": "12s", "crash": "n3"}]
    check = {"timely-detection": {"bound": "4s", "memory": "10s"}}
    assert verdict(faults, check) == "ok"
    assert verdict(faults, check, protocol=NeverSuspects) == "unknown"
    faults[0]["partition"] = [["n1"]]  # this cannot have inflated n2's timeout for n3
    assert verdict(faults, check, protocol=NeverSuspects) == "violated"


@pytest.mark.moderate
def test_loss_that_a_nemesis_leaves_without_an_end_starts_no_deadline():
    scenario = sb.load("heartbeat", faults=[], nemesis={"kinds": ["link:loss"], "mode": "safety"})
    runs = [sb.run(scenario, seed=seed, trace=False) for seed in range(12)]
    endless = [run for run in runs if any(fault.until_us is None for fault in run.plan.faults)]
    assert {run.verdict.verdict for run in endless} == {"unknown"}
