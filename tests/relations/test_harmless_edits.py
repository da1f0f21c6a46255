"""Edits that a user expects to change nothing: later, longer, in another order, a tiny fault."""

import pytest

from splitbrain.sim.units import parse_duration
from tests.relations.cases import (
    Case,
    Differs,
    assert_as_expected,
    every_cheap_protocol,
    every_seed,
    named,
)
from tests.relations.outcomes import SameAs, outcome_of
from tests.relations.starters import edited, scaled, starter

TINY_FAULTS = {
    "1 ms more delay throughout": {"at": "0s", "link": "all", "delay": "1ms"},
    "1% duplicates throughout": {"at": "0s", "link": "all", "duplicate": "1%", "optional": True},
    "1 ppm of drift throughout": {"at": "0s", "clock_drift": "n2", "ppm": 1},
    "a pause of 1 ms": {"at": "700ms", "for": "1ms", "pause": "n2"},
}
STRETCH = {
    "heartbeat": 4,
    "phi-accrual": 2,
    "gossip": 4,
    "raft": 8,
    "2pc": 40,
    "gossip-heartbeat": 2,
}
"""How many times as long a longer or later run is. An idle 2PC costs nothing to simulate."""


def postponed(value, delay_us):
    """Add ``delay_us`` to every point in time in ``value``, including the end of the run."""
    if isinstance(value, list):
        return [postponed(item, delay_us) for item in value]
    if not isinstance(value, dict):
        return value
    return {
        key: f"{parse_duration(item) + delay_us}us"
        if key in ("at", "from", "until", "duration")
        else postponed(item, delay_us)
        for key, item in value.items()
    }


def with_keys_reversed(value):
    if isinstance(value, list):
        return [with_keys_reversed(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {key: with_keys_reversed(value[key]) for key in reversed(value)}


def more_traffic(original):
    def has_only_more_traffic(got):
        differences = list(SameAs(original, ignored=("traffic",))(got))
        traffic = outcome_of(original, got.seed).counts["traffic"]
        return not differences and got.counts["traffic"] > STRETCH["gossip"] * traffic

    return Differs("with `k: null`, nodes send the rumor until the run ends", has_only_more_traffic)


def cases(protocol):
    original = starter(protocol)
    duration, faults = original["duration"], original["faults"]

    def case(edit, scenario, *, is_redrawn, exception=None):
        same = SameAs(original, is_redrawn=is_redrawn)
        return Case(edit, scenario, same, exception)

    yield case("keys in reverse order", with_keys_reversed(original), is_redrawn=False)
    backwards = edited(original, {"faults": faults[::-1]})
    yield case("faults in reverse order", backwards, is_redrawn=False)
    longer = edited(original, {"duration": scaled(duration, STRETCH[protocol])})
    exception = more_traffic(original) if protocol == "gossip" else None
    yield case("a longer run", longer, is_redrawn=False, exception=exception)
    later = postponed(original, (STRETCH[protocol] - 1) * parse_duration(duration))
    yield case("everything later", later, is_redrawn=True)
    for edit, fault in TINY_FAULTS.items():
        yield case(edit, edited(original, {"faults": [*faults, fault]}), is_redrawn=True)


@pytest.mark.slow
@every_seed
@every_cheap_protocol
def test_a_harmless_edit_keeps_the_outcome(protocol, seed):
    assert_as_expected(cases(protocol), seed)


@pytest.mark.parametrize(
    ("protocol", "edit"),
    [
        ("heartbeat", "1 ppm of drift throughout"),
        ("heartbeat", "keys in reverse order"),
        ("gossip", "faults in reverse order"),
        ("2pc", "a longer run"),
        ("2pc", "1 ms more delay throughout"),
        ("2pc", "1% duplicates throughout"),
    ],
)
def test_a_sample_of_harmless_edits(protocol, edit):
    assert_as_expected(named(cases(protocol), edit))
