"""The atomic commitment (AC1 to AC5) and consensus checkers on synthetic observations."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.commit.messages import Began, Counted, Decided, InDoubt, Voted
from splitbrain.protocols.consensus.paxos import Chosen, Proposed
from splitbrain.sim.check.agreement import check_agreement_and_validity
from splitbrain.sim.check.commit import MAY_BLOCK, check_commit_properties
from splitbrain.sim.check.commit_records import collect_transactions, in_doubt_periods

TX = ("n1", 1, 1)


def run(*events: tuple[int, str, Any]) -> Any:
    begin = (0, "n1", Began(TX, ("n2", "n3")), -1)
    return collect_transactions([begin, *((at, node, seen, -1) for at, node, seen in events)])


YES = ((1, "n2", Voted(TX, True)), (1, "n3", Voted(TX, True)))


def verdict(found: Any, **more: Any) -> str:
    result = check_commit_properties(found, **{"end_us": 100, **more})
    return result.verdict if result.verdict != "violated" else result.why.partition(":")[0]


def test_ac1_and_ac2_reject_conflicting_decisions() -> None:
    commit, abort = Decided(TX, True), Decided(TX, False)
    assert verdict(run(*YES, (2, "n1", commit), (3, "n2", abort))) == "AC1"
    assert verdict(run(*YES, (2, "n2", abort), (3, "n2", commit))) == "AC2"
    assert verdict(run(*YES, (2, "n1", commit), (3, "n2", commit))) == "ok"


def test_ac3_requires_all_yes_votes_before_commit() -> None:
    commit = (2, "n1", Decided(TX, True))
    assert verdict(run(YES[0], commit)) == "AC3"
    assert verdict(run(YES[0], commit, (3, "n3", Voted(TX, True)))) == "AC3"
    assert verdict(run(YES[0], (1, "n3", InDoubt(TX)), commit)) == "ok"


def test_ac4_applies_only_without_failures() -> None:
    counted = ((2, "n1", Counted(TX, "n2")), (2, "n1", Counted(TX, "n3")))
    found = run(*YES, *counted, (3, "n1", Decided(TX, False)))
    assert verdict(found, failure_free=True) == "AC4"
    assert verdict(found) == "ok"


def test_ac5_needs_a_bound_and_repaired_failures() -> None:
    found = run(*YES, (2, "n1", Decided(TX, True)), (3, "n2", Decided(TX, True)))
    assert verdict(found, bound_us=50, stable_us=10) == "AC5"
    assert verdict(found, bound_us=50, stable_us=10, down=["n1"]) == "unknown"
    assert verdict(found, bound_us=50, stable_us=60) == "unknown"
    assert verdict(run(*YES)) == "unknown"


def test_ac5_is_unknown_if_no_decision_was_due() -> None:
    """One transaction's coordinator crashed before any vote; the other began too late."""
    other = ("n1", 1, 2)
    found = collect_transactions(
        [
            (0, "n1", Began(TX, ("n2", "n3")), -1),
            (80, "n1", Began(other, ("n2",)), -1),
            (81, "n2", Voted(other, True), -1),
            (82, "n1", Decided(other, True), -1),
        ]
    )
    assert verdict(found, bound_us=50, stable_us=10) == "unknown"
    assert verdict(found) == "ok"


def test_ac5_is_violated_if_nothing_is_ever_decided() -> None:
    assert verdict(run(*YES), bound_us=50) == "AC5"


COMMITS = tuple((3, node, Decided(TX, True)) for node in ("n1", "n2", "n3"))
RESTARTS = tuple((4, node, InDoubt(TX)) for node in ("n2", "n3"))


def test_ac5_ignores_a_decision_lost_in_a_crash() -> None:
    lost = (*YES, *COMMITS, RESTARTS[0])
    assert verdict(run(*lost), bound_us=50) == "AC5"
    assert verdict(run(*lost, (9, "n2", Decided(TX, True))), bound_us=50) == "ok"


@pytest.mark.parametrize(
    ("events", "down", "weakest_violated"),
    [
        (YES, "n3", "coordinator-down"),
        ((*YES, COMMITS[0], *RESTARTS), "n3", "coordinator-down"),
        ((*YES, *RESTARTS), "n4", "coordinator-down"),
        ((*YES, COMMITS[1], RESTARTS[1]), "n1", "all-uncertain"),
        (YES[:1], "n1", "all-uncertain"),
        ((*YES, RESTARTS[0]), "n1", "total-failure"),
        ((*YES, *RESTARTS), "n1", "never"),
    ],
)
def test_survivors_block_only_as_permitted(events: Any, down: str, weakest_violated: str) -> None:
    for index, may_block in enumerate(MAY_BLOCK):
        excused = "unknown" if may_block == "any-crash" else "ok"
        expected = "AC5" if index >= MAY_BLOCK.index(weakest_violated) else excused
        assert verdict(run(*events), bound_us=50, down=[down], may_block=may_block) == expected


def test_only_a_crash_excuses_an_undecided_coordinator() -> None:
    found = run(*YES, *COMMITS[1:])
    assert verdict(found, bound_us=50, may_block="never", down=["n1"]) == "ok"
    assert verdict(found, bound_us=50, may_block="never", never_crashed=["n1"]) == "AC5"


def test_in_doubt_period_lasts_until_the_decision() -> None:
    found = run(*YES, (5, "n2", Decided(TX, True)))
    assert in_doubt_periods(found, 100) == [(TX, "n2", 1, 5), (TX, "n3", 1, None)]


def test_agreement_and_validity() -> None:
    red, blue = (0, "n1", Proposed("red"), -1), (0, "n2", Proposed("blue"), -1)
    one, other = (1, "n1", Chosen("red", (1, "n1")), -1), (2, "n2", Chosen("blue", (2, "n2")), -1)
    assert check_agreement_and_validity([red, blue, one]).verdict == "ok"
    assert check_agreement_and_validity([red, blue, one, other]).why.startswith(
        "agreement: n1 chose 'red', n2"
    )
    assert check_agreement_and_validity([blue, one]).why.startswith("validity: n1 chose 'red'")
    assert check_agreement_and_validity([red]).verdict == "unknown"
