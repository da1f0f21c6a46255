"""The parser of ``tune --current``."""

from random import Random

import pytest

from splitbrain.sim.validation import FieldError
from splitbrain.tuning.parameters import parse_values
from splitbrain.tuning.systems import SYSTEMS

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("system", "texts", "expected"),
    [
        ("etcd", ["2000"], [2000]),
        ("etcd", ["--election-timeout 2000 --heartbeat-interval=200"], [2000, 200]),
        ("kubernetes", ["periodSeconds: 5", "failurethreshold=4"], [5, 4]),
        ("akka", ["acceptable-heartbeat-pause = 5 s, threshold = 9.5"], [5_000_000, 9.5]),
        ("consul", ['gossip_lan { probe_interval = "2s" }'], [2_000_000]),
        ("memberlist", ["suspicion_mult=5"], [5]),
    ],
)
def test_values_are_read_as_configurations_spell_them(system, texts, expected):
    assert list(parse_values(texts, SYSTEMS[system].parameters).values()) == expected


@pytest.mark.parametrize(
    ("system", "text", "message"),
    [
        ("etcd", "timeout=5", "election-timeout, heartbeat-interval"),
        ("etcd", "", "KEY=VALUE"),
        ("etcd", "2s", "whole number from 50 to 50000"),
        ("etcd", "1000,2000", "one value"),
        ("cassandra", "nan", "from 5 to 16"),
        ("akka", "5", "duration"),
    ],
)
def test_invalid_value_is_explained(system, text, message):
    with pytest.raises(FieldError, match=message):
        parse_values([text], SYSTEMS[system].parameters)


def test_any_text_gives_values_in_range_or_an_error():
    rng, accepted = Random(1), 0
    parameters = {one.key: one for one in SYSTEMS["akka"].parameters}
    pieces = [*parameters, *'=:,{}. \n"-', "--", "9", "s", "1e999", "inf", "٣", "5s"]
    for _ in range(2000):
        text = "".join(rng.choices(pieces, k=rng.randint(0, 5)))
        try:
            values = parse_values([text], list(parameters.values()))
        except FieldError:
            continue
        accepted += 1
        assert all(
            parameters[key].low <= one <= parameters[key].high for key, one in values.items()
        )
    assert accepted
