"""Lifeguard's local health multiplier and dynamic suspicion timeout."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import MS, SECOND, Map
from splitbrain.protocols.membership.lifeguard import (
    Lifeguard,
    only_the_unwell_fail,
    remaining_suspicion_us,
)
from splitbrain.protocols.membership.swim import Everything, News, State, SuspicionDue
from splitbrain.protocols.step import Receive, SetTimer, step
from splitbrain.scenarios.loader import ScenarioError, scenario_of


@pytest.mark.parametrize(
    ("confirmed", "passed_s", "left_ms"),
    [
        (0, 0, 30_000),
        (1, 2, 14_000),
        (2, 3, 4_810),
        (3, 4, -2_000),
        (4, 5, -3_000),
        (5, 10, -8_000),
    ],
)
def test_remaining_suspicion_time_matches_memberlist(
    confirmed: int, passed_s: int, left_ms: int
) -> None:
    """memberlist's TestSuspicion_remainingSuspicionTime: three wanted, 2 s to 30 s."""
    found = remaining_suspicion_us(confirmed, 3, passed_s * SECOND, 2 * SECOND, 30 * SECOND)
    assert found == left_ms * MS


def test_awareness_stays_within_its_limits() -> None:
    """memberlist's TestAwareness, with at most 8."""
    member = Lifeguard(me="n1", members=("n1", "n2"))
    scores = []
    for change in (0, -1, -10, 1, -1, 10, -1, -1, -1, -1, -1, -1, -1, -1):
        member.adjust_local_health(change)
        scores.append(member.awareness)
    assert scores == [0, 0, 0, 1, 0, 7, 6, 5, 4, 3, 2, 1, 0, 0]
    member.adjust_local_health(2)
    assert (member.protocol_period_us(), member.probe_timeout_us()) == (3 * SECOND, 1500 * MS)


@pytest.mark.parametrize(
    ("name", "value"), [("confirmations", -2), ("most_awareness", 0), ("copies", 0)]
)
def test_invalid_parameters_are_rejected(name: str, value: int) -> None:
    with pytest.raises(ScenarioError, match=f"{name}: given {value}"):
        scenario_of("swim-crash", {"protocol": "lifeguard", f"parameters.{name}": value})


def test_only_a_crashed_or_unwell_member_may_be_declared_failed() -> None:
    accuser, accused = (Lifeguard(me=node, members=("n1", "n2")) for node in ("n1", "n2"))
    accuser.known = Map({"n2": News("n2", State.FAILED, 0, "n1")})
    assert only_the_unwell_fail({"n1": accuser, "n2": None}) is None
    assert only_the_unwell_fail({"n1": accuser, "n2": accused})


def test_clock_set_back_does_not_extend_a_suspicion() -> None:
    member = Lifeguard(me="n1", members=("n1", "n2", "n3", "n4", "n5"))
    for accuser, now_s in (("n3", 3600), ("n4", 0)):
        news = News("n2", State.SUSPECTED, 0, accuser)
        effects = step(member, Receive(accuser, Everything((news,), False)), now_us=now_s * SECOND)
    # One of three confirmations: halfway from 24 s to 4 s.
    assert effects == (SetTimer(SuspicionDue("n2"), 14 * SECOND),)
