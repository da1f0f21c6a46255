"""Multiplying every duration of a starter multiplies its times, and changes nothing else.

A default that is fixed in seconds breaks this relation.
"""

import pytest

from splitbrain.protocols.values import SECOND
from tests.relations.cases import (
    Case,
    Differs,
    Warns,
    assert_as_expected,
    every_protocol,
    every_seed,
    named,
)
from tests.relations.outcomes import SameAs
from tests.relations.starters import edited, scaled, starter, with_timeouts_written

pytestmark = pytest.mark.moderate


FACTORS = (0.01, 0.1, 10, 100)


def cases(protocol):
    original = with_timeouts_written(protocol)
    if protocol == "raft":
        original = edited(original, {"traffic.client.backoff": {"base": "20ms", "cap": "1s"}})
        original = edited(original, {"traffic.bursts": []})  # only a long run assumes some
    for factor in FACTORS:
        # Rounding to microseconds reorders some of Raft's many events, and so its random draws.
        is_redrawn = protocol == "raft" and factor < 1
        same = SameAs(original, factor, is_redrawn)
        yield Case(f"times {factor}", scaled(original, factor), same)
    yield from cases_with_default_timeouts(protocol)


def cases_with_default_timeouts(protocol):
    """Scale Raft and 2PC as a user would who does not know that they have timeouts."""
    original = starter(protocol)

    def case(factor, expected=None, exception=None):
        expected = expected or SameAs(original, factor, is_redrawn=True)
        edit = f"times {factor}, except the default timeouts"
        return Case(edit, scaled(original, factor), expected, exception)

    if protocol == "raft":
        too_short = Differs(
            "the run ends at 80 ms, before the first election timeout of at least 150 ms",
            lambda got: got.verdict == "unknown" and not got.counts.get("leaders"),
        )
        yield case(0.01, exception=too_short)
        quick = Differs(
            "elections still take a fraction of a second, instead of 1.5 s or more",
            lambda got: got.verdict == "ok" and got.times["longest time without a leader"] < SECOND,
        )
        yield case(10, exception=quick)
        # The round trip is 600 ms. The end of the run is cut off, because it costs much.
        slow = edited(scaled(original, 100), {"faults": [], "duration": "60s"})
        slow = edited(slow, {"traffic.until": "55s"})
        yield Case("times 100, except the default timeouts", slow, Warns("election_timeout"))
    if protocol == "2pc":
        yield from map(case, (0.01, 0.1, 10))
        yield case(100, Warns("vote_timeout"))  # the round trip is 2 s


@pytest.mark.slow
@every_seed
@every_protocol
def test_scaling_all_durations_scales_only_the_times(protocol, seed):
    assert_as_expected(cases(protocol), seed)


@pytest.mark.parametrize(
    ("protocol", "edit"),
    [
        ("heartbeat", "times 100"),
        ("phi-accrual", "times 0.01"),
        ("gossip", "times 10"),
        ("2pc", "times 0.1"),
        ("2pc", "times 100"),
        ("2pc", "times 100, except the default timeouts"),
    ],
)
def test_a_sample_of_time_scales(protocol, edit):
    assert_as_expected(named(cases(protocol), edit))
