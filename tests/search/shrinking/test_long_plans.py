"""The passes that make plans of many faults quick to shrink."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.loader import from_value
from splitbrain.search.shrinking.candidates import CandidateRunner
from splitbrain.search.shrinking.fault_reductions import group_by_series
from splitbrain.search.shrinking.shrink import Shrinker
from tests.search.shrinking.conftest import first_failure

pytestmark = pytest.mark.moderate


@sb.message
class Unsent:
    pass


@sb.process
class Booting:
    me: sb.NodeId
    boots: int = sb.durable(0)

    def on_start(self, ctx: sb.Context) -> None:
        self.boots += 1

    @sb.on(Unsent)
    def receive_unsent(self, ctx: sb.Context, src: sb.NodeId, message: Unsent) -> None:
        pass


def n1_boots_once(state: sb.State) -> bool:
    return state["n1"] is None or state["n1"].boots < 2


def shrinker_of(faults: list[dict[str, Any]]) -> Shrinker:
    checks = [{"always": {"that": n1_boots_once}}]
    raw = {"protocol": Booting, "nodes": 5, "faults": faults, "checks": checks, "duration": "100s"}
    case, kind = first_failure(sb.load(raw))
    return Shrinker(case, CandidateRunner(kind))


def cuts(shape: Any) -> list[dict[str, Any]]:
    """Return partitions that have no effect, because the nodes send nothing."""
    return [{"at": f"{n}s", "for": "100ms", "partition": shape} for n in range(1, 41)]


def test_idle_and_late_faults_are_dropped_in_one_run() -> None:
    never_fires = {"at": "1s", "for": "1s", "crash": "n3", "after": {"sends": "Unsent"}}
    late = [{"at": f"{n}s", "for": "100ms", "crash": "n2"} for n in range(60, 99)]
    cause = {"at": "50s", "for": "1s", "crash": "n1"}
    shrinker = shrinker_of([never_fires, *cuts({"isolate": "n2"}), cause, *late])
    shrinker.drop_idle_faults()
    assert [one.at_us for one in shrinker.faults] == [50 * SECOND]
    assert shrinker.tries.made == 1


def test_idle_faults_that_decide_a_later_random_target_are_kept() -> None:
    faults = [
        *cuts({"isolate": "n2"}),
        *cuts("halves"),
        {"at": "50s", "for": "1s", "crash": {"random": 1}},
    ]
    shrinker = shrinker_of(faults)  # its seed draws n1
    shrinker.drop_idle_faults()
    assert len(shrinker.faults) == 41 and shrinker.tries.made == 2


@pytest.mark.slow
def test_the_time_before_a_late_cause_is_skipped() -> None:
    noise = [{"at": f"{n}s", "for": "100ms", "crash": "n2"} for n in range(1, 90)]
    best = shrinker_of([*noise, {"at": "90s", "for": "1s", "crash": "n1"}]).run()
    assert len(best.raw["faults"]) == 1 and from_value(best.raw).duration_us < 10 * SECOND


def n1_boots_at_most_eight_times(state: sb.State) -> bool:
    return state["n1"] is None or state["n1"].boots <= 8


def test_a_repeated_fault_is_dropped_as_a_whole() -> None:
    noise = {"at": "1s", "every": "1s", "for": "100ms", "repeat": 80, "crash": "n2"}
    shrinker = shrinker_of([noise, {"at": "40500ms", "for": "100ms", "crash": "n1"}])
    shrinker.drop_faults()
    assert [one.at_us for one in shrinker.faults] == [40_500_000]
    # The empty plan fails with none of five seeds, and the single crash with the first.
    assert shrinker.tries.made <= 7


def test_a_repeated_fault_keeps_only_the_repetitions_that_the_failure_needs() -> None:
    restarts = {"at": "1s", "every": "1s", "for": "100ms", "repeat": 80, "crash": "n1"}
    checks = [{"always": {"that": n1_boots_at_most_eight_times}}]
    raw = {"protocol": Booting, "faults": [restarts], "checks": checks, "duration": "100s"}
    case, kind = first_failure(sb.load({**raw, "nodes": 3}))
    shrinker = Shrinker(case, CandidateRunner(kind))
    shrinker.drop_faults()
    assert len(shrinker.faults) == 8 and shrinker.tries.made < 50


def test_faults_with_different_triggers_are_no_series() -> None:
    crashes = [
        {"at": "1s", "for": "1s", "crash": "n3", "after": {"sends": "Unsent", "skip": skip}}
        for skip in range(6)
    ]
    repeated = {"at": "1s", "every": "1s", "for": "100ms", "repeat": 5, "crash": "n2"}
    raw = {"protocol": Booting, "nodes": 3, "faults": [*crashes, repeated], "duration": "10s"}
    groups = group_by_series(sb.load(raw).faults.faults)
    assert groups == [[0], [1], [2], [3], [4], [5], [6, 7, 8, 9, 10]]
