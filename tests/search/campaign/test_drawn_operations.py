"""A drawn operation that never succeeds counts only if the bundled class does better."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.client import fail
from splitbrain.protocols.consensus.raft.admin import send_admin_outcome
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.search.campaign import drawn_operations
from splitbrain.search.campaign.tally import Tally

# Only forced snapshots remain, in every seed.
SNAPSHOTS_ONLY = {
    "draw": None,
    "nemesis": None,
    "checks": ["linearizable"],
    **{f"workload.{entry}.times": 1 for entry in range(10)},
}
TO_LEARNER = {"workload.9.times": 7, "parameters.learners": ["n3"]}  # n3 cannot lead


class RefusesSnapshots(RaftServer):
    def run_admin_operation(self, ctx, asker, operation):
        send_admin_outcome(ctx, asker, fail("not supported"))


class Unchanged(RaftServer):
    pass


def untested(result) -> list[str]:
    return [note for note in result.summary.get("notes", ()) if "succeeded in none" in note]


@pytest.mark.slow
def test_a_class_that_refuses_what_the_bundled_one_does_is_inconclusive() -> None:
    result = sb.campaign("fuzz-raft", 3, protocol=RefusesSnapshots, **SNAPSHOTS_ONLY)
    assert result.summary["bundled_class_succeeds"] == {"TakeSnapshot": True}
    assert (result.verdict.verdict, result.summary["verdict"]) == ("unknown", "unknown")
    assert result.verdict.why.endswith("for the bundled class in the same seeds: TakeSnapshot")
    assert any(note.endswith("--set workload.10.times=1") for note in result.summary["notes"])


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["raft", Unchanged])
def test_an_operation_that_fails_for_the_bundled_class_too_gets_a_note(protocol) -> None:
    result = sb.campaign("fuzz-raft", 2, protocol=protocol, **SNAPSHOTS_ONLY | TO_LEARNER)
    assert (result.verdict.verdict, result.summary["verdict"]) == ("ok", "ok")
    (note,) = untested(result)
    assert note.endswith(": TransferLeadership")


@pytest.mark.slow
def test_a_users_own_scenario_gets_no_control() -> None:
    result = sb.campaign("fuzz-raft", 2, title="Mine", **SNAPSHOTS_ONLY | TO_LEARNER)
    assert result.verdict.rule == "optional-operations-succeed"


@pytest.mark.slow
def test_operations_that_are_switched_off_are_not_missed() -> None:
    changes = {"draw.membership": "off", "workload.8.times": 1, "workload.9.times": 1}
    result = sb.campaign("fuzz-raft", 4, protocol=Unchanged, **changes)
    assert result.passed
    assert untested(result) == []
    assert "bundled_class_succeeds" not in result.summary


def row(seed: int, *, is_bundled_class: bool = False):
    return {
        "seed": seed,
        "verdict": "ok",
        "why": "",
        "optional_operations": {"TakeSnapshot": 0},
        "drawn_operations": {"TakeSnapshot": True},
        "is_bundled_class": is_bundled_class,
    }


def test_without_a_control_only_the_bundled_class_is_excused() -> None:
    assert Tally([row(1)]).verdict().verdict == "unknown"
    assert Tally([row(1, is_bundled_class=True)]).verdict().verdict == "ok"


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("outcomes", "is_convincing", "runs"),
    [
        ([1, 0, 0, 1, 0, 0, 1, 0, 0, 0], False, 10),  # three of ten may be luck
        ([1, 0, 1, 1, 1, 0, 0, 0, 0, 0], True, 5),
        ([1, 1, 0], True, 2),  # most of a short campaign
        ([0, 0, 1], False, 2),
    ],
)
def test_the_control_must_succeed_in_four_seeds_or_in_most(
    monkeypatch, outcomes, is_convincing, runs
) -> None:
    left = iter(outcomes)
    monkeypatch.setattr(
        drawn_operations, "optional_successes", lambda *_: {"TakeSnapshot": next(left)}
    )
    scenario = sb.load({"protocol": Unchanged, "nodes": 3, "duration": "1ms"})
    seeds = {"TakeSnapshot": [*range(len(outcomes))]}
    assert drawn_operations.run_control(scenario, seeds) == {"TakeSnapshot": is_convincing}
    assert len([*left]) == len(outcomes) - runs
