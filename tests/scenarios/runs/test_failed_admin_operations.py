"""A run is inconclusive if some type of administrative operation never succeeds."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from splitbrain.protocols.api import operation
from splitbrain.protocols.consensus.paxos import Propose
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot, TransferLeadership
from splitbrain.protocols.consensus.raft.configuration import AddVoter
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.report.run_summary import report
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.failed_admin_operations import (
    is_administrative_class,
    rejected_operations,
)
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.campaign.tally import Tally, evidence_fields

REMOVE = {"invoke": "ChangeMembership", "with": {"changes": [{"remove": "n3"}]}}
SNAPSHOT = {"at": "4s", "node": "n1", "invoke": "TakeSnapshot"}


def run(*workload: dict[str, Any]) -> RunResult:
    """Run a Raft workload; there is no leader in the first millisecond, but one after 3 s."""
    raw = {"name": "x", "title": "X", "protocol": "raft", "nodes": 3, "duration": "5s"}
    traffic = {"clients": 1, "calls": [{"at": "2s", "client": "c1", "put": ["k", 1]}]}
    scenario = from_value(
        {**raw, "traffic": traffic, "workload": list(workload), "checks": ["replicated-log"]}
    )
    return run_scenario(scenario, 1)


@pytest.mark.moderate
def test_if_no_change_of_a_kind_succeeds_the_run_is_inconclusive() -> None:
    found = run({"at": "1ms", "node": "n1", **REMOVE}, SNAPSHOT)
    assert [result.verdict for _, result in found.checks] == ["ok"]
    assert (found.verdict.verdict, found.verdict.why) == (
        "unknown",
        "the checks hold, but an operation never succeeded: ChangeMembership (Remove): not-leader",
    )


@pytest.mark.moderate
def test_a_single_refusal_is_only_listed() -> None:
    found = run({"at": "1ms", "node": "n1", **REMOVE}, {"at": "3s", "node": "leader", **REMOVE})
    assert found.verdict.verdict == "ok"
    assert found.to_json()["refused_operations"] == [
        {"operation": "ChangeMembership (Remove)", "calls": 2, "refused": 1, "last": "not-leader"}
    ]
    text = "\n".join(report(found, "x"))
    assert "1 of 2  ChangeMembership (Remove)  not-leader" in text


def test_a_change_that_took_effect_without_an_answer_succeeded() -> None:
    """The leader crashes in the step that would have sent the response."""
    change = {"at": "3s", "node": "leader", **REMOVE}
    found = run(change)
    (record,) = [one for one in found.history if one.node != "c1"]
    lost = replace(record, outcome=None, completed_us=None)
    assert rejected_operations([lost], found.settled) == []
    assert [one.last for one in rejected_operations([lost])] == ["no answer"]


@pytest.mark.moderate
def test_an_optional_operation_must_succeed_in_some_run_instead_of_in_each() -> None:
    early, late = (
        {
            "seed": 1,
            **evidence_fields(run({"at": at, "node": "leader", "optional": True, **REMOVE})),
        }
        for at in ("1ms", "3s")
    )
    assert early["verdict"] == "ok"
    verdict = Tally([early, early]).verdict()
    assert (verdict.verdict, verdict.rule) == ("unknown", "optional-operations-succeed")
    assert "ChangeMembership (Remove)" in verdict.why
    assert Tally([early, late]).verdict().verdict == "ok"


def test_an_optional_entry_does_not_excuse_a_required_one_of_its_kind() -> None:
    early = {"at": "1ms", "node": "n1", **REMOVE}
    assert run(early, {**early, "optional": True}).verdict.verdict == "unknown"


@operation
class TakeSnapshotAndCompact(TakeSnapshot):
    pass


@pytest.mark.parametrize("cls", [ChangeMembership, TakeSnapshot, TransferLeadership, AddVoter])
def test_a_class_of_raft_is_administrative(cls: type) -> None:
    assert is_administrative_class(cls)


@pytest.mark.parametrize("cls", [Propose, TakeSnapshotAndCompact])
def test_another_protocols_operation_or_a_users_subclass_is_not_administrative(cls: type) -> None:
    assert not is_administrative_class(cls)
