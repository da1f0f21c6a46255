"""The checks ``eventual-leader`` and ``one-leader-per-term``."""

from __future__ import annotations

from enum import Enum

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check.result import Result


def verdict(protocol: str, **settings) -> Result:
    scenario = {
        "name": "survivors",
        "title": "The leader crashes permanently",
        "protocol": protocol,
        "nodes": 3,
        "link": "5ms",
        "faults": [{"at": "2s", "crash": "leader"}],
        "checks": [{"eventual-leader": {"bound": "4s"}}],
        "duration": "8s",
    }
    return run_scenario(from_value(scenario | settings), 1, trace=False).verdict


@pytest.mark.parametrize("protocol", ["bully", "omega", "raft", "multi-paxos"])
def test_survivors_elect_a_leader(protocol: str) -> None:
    assert verdict(protocol).verdict == "ok"


def test_leaderless_survivors_are_a_violation() -> None:
    result = verdict("chang-roberts")
    assert result.verdict == "violated" and "no live node" in result.why


def test_two_leaders_are_a_violation() -> None:
    result = verdict("bully", mistake="leads-on", faults=[{"at": "1s", "for": "2s", "crash": "n3"}])
    assert result.verdict == "violated" and "n2 and n3 are leaders" in result.why


def test_election_after_the_deadline_is_a_violation() -> None:
    assert verdict("omega", checks=[{"eventual-leader": {"bound": "1s"}}]).verdict == "violated"


def test_short_run_or_missing_role_is_unknown() -> None:
    assert verdict("bully", duration="5s").verdict == "unknown"
    assert verdict("heartbeat", faults=[]).verdict == "unknown"


class Duty(Enum):
    PRIMARY = 1
    BACKUP = 2


@sb.process
class Standby:
    role: Duty = sb.volatile(Duty.BACKUP)

    def on_start(self, ctx: sb.Context) -> None:
        self.role = Duty.PRIMARY


def test_an_enum_without_a_leader_is_named_with_its_members() -> None:
    raw = {"protocol": Standby, "nodes": 1, "checks": [{"eventual-leader": {"bound": "1s"}}]}
    result = sb.run(raw | {"duration": "2s"}, trace=False).verdict
    assert result.verdict == "unknown" and "only PRIMARY, BACKUP" in result.why


@pytest.mark.moderate
@pytest.mark.parametrize(("node", "expected"), [("n1", "unknown"), ("n2", "ok")])
def test_byzantine_leader_is_unknown(node: str, expected: str) -> None:
    faults = [{"at": "1s", "until": "2s", "twin": node, "talks_to": ["n3"]}]
    assert verdict("pbft", nodes=4, faults=faults).verdict == expected


def test_a_cluster_that_is_down_is_not_blamed_for_lacking_a_role() -> None:
    crash = {"at": "2s", "crash": "all"}
    down = verdict("raft", faults=[crash])
    assert down.verdict == "unknown"
    assert "`for`" in down.why and "role" not in down.why
    assert verdict("raft", faults=[crash | {"for": "1s"}]).verdict == "ok"


SAFETY = {"checks": ["one-leader-per-term"], "duration": "4s"}


@pytest.mark.parametrize("protocol", ["raft", "multi-paxos"])
def test_successive_leaders_have_different_terms(protocol: str) -> None:
    result = verdict(protocol, **SAFETY)
    assert result.verdict == "ok" and result.counts["one-leader-per-term"] >= 2


def test_protocol_without_terms_leaves_one_leader_per_term_unknown() -> None:
    result = verdict("heartbeat", faults=[], **SAFETY)
    assert result.verdict == "unknown" and "`term`" in result.why
