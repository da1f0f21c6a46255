"""Tests for parsing and validating the ``traffic`` section."""

from __future__ import annotations

from dataclasses import fields
from fractions import Fraction
from typing import Any

import pytest

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.clients.policy import Backoff, ClientOptions
from splitbrain.protocols.machines import Bank, Counter, KeyValueStore, LockService
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.traffic.generators import COMMAND_GENERATORS, UniformKeys, Zipf
from splitbrain.scenarios.traffic.parse import TRAFFIC_KEYS, parse_calls, parse_traffic
from splitbrain.scenarios.traffic.spec import COMMANDS, Traffic, call_value
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.validation import FieldErrors
from tests.scenarios.traffic.sample_traffic import CALLS, traffic_scenario


def test_all_traffic_options_are_parsed() -> None:
    assert parse_traffic(
        {
            "clients": 5,
            "loop": "open",
            "rate": "30/m",
            "arrivals": "even",
            "operations": 7,
            "machine": "bank",
            "keys": 8,
            "distribution": {"zipf": 1.2},
            "mix": {"transfer": "75%", "total": 0.25},
            "balance": 50,
            "amount": 3,
            "from": "1s",
            "until": "20s",
            "client": {
                "timeout": "100ms",
                "deadline": None,
                "backoff": {"base": "1ms", "factor": 3, "cap": "9ms", "jitter": "25%"},
                "attempts": 4,
                "hedge": "20ms",
                "queue": 9,
                "queue-time": "80ms",
                "network-duplicates": False,
            },
        }
    ) == Traffic(
        clients=5,
        loop="open",
        rate=Fraction(1, 2),
        arrivals="even",
        operations=7,
        machine="bank",
        keys=8,
        distribution=Zipf(1.2),
        mix=(("transfer", 0.75), ("total", 0.25)),
        balance=50,
        amount=3,
        from_us=SECOND,
        until_us=20 * SECOND,
        options=ClientOptions(
            timeout_us=100 * MS,
            deadline_us=None,
            backoff=Backoff(1 * MS, 3, 9 * MS, 0.25),
            attempts_max=4,
            hedge_us=20 * MS,
            queue_limit=9,
            queue_us=80 * MS,
            network_duplicates=False,
        ),
    )


def test_omitted_options_take_defaults() -> None:
    assert parse_traffic({}) == Traffic()
    assert Traffic().mix == (("get", 0.5), ("put", 0.3), ("cas", 0.1), ("append", 0.1))
    assert parse_traffic({"think": "1ms..3ms"}).think == Uniform(1 * MS, 3 * MS)
    assert parse_traffic({"distribution": "zipf"}).distribution == Zipf(0.99)
    assert parse_traffic({"distribution": "uniform"}).distribution == UniformKeys()
    assert parse_traffic(Traffic(keys=3)) == Traffic(keys=3)
    for name in COMMAND_GENERATORS:
        assert abs(sum(COMMAND_GENERATORS[name].mix.values()) - 1) < 1e-9


def test_initial_machine_matches_the_traffic() -> None:
    assert parse_traffic({"machine": "kv"}).initial_machine() == KeyValueStore()
    assert parse_traffic({"machine": "lock"}).initial_machine() == LockService()
    assert parse_traffic({"machine": "counter"}).initial_machine() == Counter()
    bank = parse_traffic({"machine": "bank", "keys": 2, "balance": 7}).initial_machine()
    assert bank == Bank.with_equal_balances(("a1", "a2"), 7)


@pytest.mark.parametrize(
    ("value", "messages"),
    [
        ("kv", ["a mapping with the keys clients, loop"]),
        ({"client": 3}, ["client: given 3, allowed: a mapping with the keys timeout"]),
        ({"clints": 3}, ["clints: given 'clints'", "did you mean 'clients'?"]),
        ({"clients": 10_000}, ["clients: given 10000, allowed: at most 9999 clients"]),
        ({"clients": 0, "keys": "x"}, ["clients: given 0", "keys: given 'x'"]),
        ({"loop": "opened", "rate": "5/s"}, ["did you mean 'open'?"]),
        ({"loop": ["open"]}, ["loop: given ['open'], allowed: a loop: closed, open"]),
        ({"loop": "open"}, ["rate: given nothing, allowed: a rate such as 50/s; add this key"]),
        ({"loop": "open", "rate": 50}, ['add a unit: "50/s"']),
        ({"loop": "open", "rate": "0/s"}, ["rate: given '0/s'", "above 0"]),
        ({"loop": "open", "rate": "2000/ms"}, ["rate: given '2e+06/s'", "at most 1000000/s"]),
        ({"rate": "5/s"}, ["rate: given '5/s', allowed: rate only with loop: open"]),
        (
            {"loop": "open", "rate": "5/s", "think": "1s"},
            ["think: given '1s', allowed: think only with loop: closed"],
        ),
        ({"balance": 5}, ["balance only with machine: bank"]),
        ({"machine": "lock", "unique": True}, ["unique only with machine: kv"]),
        ({"machine": "kvs"}, ["machine: given 'kvs'", "did you mean 'kv'?"]),
        ({"mix": {"gte": "100%"}}, ["mix.gte: given 'gte'", "did you mean 'get'?"]),
        ({"mix": {"get": "60%", "put": "60%"}}, ["mix: given 'a total of 1.2'", "add up to 100%"]),
        ({"mix": {"get": 2}}, ["mix.get: given 2", "a probability"]),
        ({"mix": {}}, ["mix: given {}, allowed: a mapping of shares"]),
        ({"distribution": "zpif"}, ["did you mean 'zipf'?"]),
        ({"distribution": {"zipf": 0}}, ["distribution.zipf: given 0", "exponent above 0"]),
        ({"distribution": 5}, ["uniform, zipf or {zipf: exponent}"]),
        ({"from": "2s", "until": "1s"}, ["until: given '1s'", "no earlier than `from` (2s)"]),
        ({"unique": "yes"}, ["unique: given 'yes', allowed: true or false"]),
        (
            {"client": {"hedge": "2s", "timeout": "1s"}},
            [
                "consistent options: hedge_us = 2000000 is invalid, "
                "expected: below timeout_us = 1000000"
            ],
        ),
        ({"client": {"backoff": {"base": "2s"}}}, ["client.backoff: given", "cap_us = 1000000"]),
    ],
)
def test_errors_list_the_allowed_values(value: object, messages: list[str]) -> None:
    with pytest.raises(FieldErrors) as caught:
        parse_traffic(value)
    for message in messages:
        assert message in str(caught.value)


def test_all_keys_are_known() -> None:
    assert len(TRAFFIC_KEYS) == len([one for one in fields(Traffic) if one.name != "initial"])


# -- scripted calls --------------------------------------------------------------------------------


def test_scripted_calls_round_trip() -> None:
    calls = parse_calls(CALLS)
    assert [call_value(call) for call in calls] == CALLS
    every = [{"at": "1s", "client": "c3", "total": []}, {"at": "2s", "client": "c1", "add": 3}]
    assert [call_value(call) for call in parse_calls(every)] == every


def test_every_command_has_a_unique_name() -> None:
    from splitbrain.protocols.machines import COMMANDS as ALL

    assert len(COMMANDS) == len(ALL)


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        (3, "a list of calls"),
        ([3], "a call such as"),
        ([{"at": "1s", "client": "c1"}], "one command in a call"),
        ([{"at": "1s", "client": "c1", "put": ["a", "b"], "get": "a"}], "one command"),
        ([{"at": "1s", "client": "c1", "putt": ["a", "b"]}], "did you mean 'put'?"),
        ([{"at": "1s", "client": "n1", "get": "a"}], "a client: c1, c2"),
        ([{"at": "1s", "client": "c0", "get": "a"}], "a client: c1, c2"),
        ([{"client": "c1", "get": "a"}], "calls[0].at"),
        ([{"at": "1s", "client": "c1", "put": ["a"]}], "the arguments [key, value]"),
        ([{"at": "1s", "client": "c1", "get": ["a", "b"]}], "at most 1"),
        ([{"at": "1s", "client": "c1", "get": {"a": 1}}], "a string, a whole number or null"),
        ([{"at": "1s", "client": "c1", "total": []}], "a command of kv"),
        ([{"at": "1s", "client": "c9", "get": "a"}], "one of the 2 clients"),
    ],
)
def test_invalid_scripted_calls_are_explained(calls: Any, expected: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        from_value(traffic_scenario(calls))
    assert expected in str(caught.value)
