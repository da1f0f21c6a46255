"""Hypothesis strategies for workloads and networks, in scenario-file format."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from string import ascii_lowercase
from typing import Any
from weakref import WeakSet

from hypothesis import strategies as st

from splitbrain.protocols.values import SECOND, NodeId
from splitbrain.sim.testing.arguments import Argument, accepting_strategies, as_strategy
from splitbrain.sim.testing.fault_strategies import (
    tag_strategy_with_max_time,
)
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError

# The times of calls are drawn in this unit, so that shrunk examples have round numbers.
GRAIN_US = 10_000
LATENCIES = ("1ms", "1ms..5ms", "5ms..50ms")
LOSSES = ("0%", "1%", "10%")
Raw = dict[str, Any]
Nodes = int | Sequence[NodeId]
Commands = Mapping[str, Sequence[Any]]
# The strategies that `networks` has returned, for `is_from_networks`.
_NETWORKS: WeakSet[st.SearchStrategy[Raw]] = WeakSet()


def networks(
    *,
    latency: Sequence[str] | st.SearchStrategy[str] = LATENCIES,
    loss: Sequence[str] | st.SearchStrategy[str] = LOSSES,
    fifo: Argument[bool] = False,
) -> st.SearchStrategy[Raw]:
    """Return a Hypothesis strategy for a scenario's ``link``: a latency and a loss rate.

    Each is drawn from a strategy, or from a list of values as a scenario file writes them, which
    shrinks towards its first value. If ``fifo`` is true, FIFO links are generated too. `scenarios`
    adds the scenario key ``loss_until``, so that the loss ends with the faults.
    """
    keys: dict[str, st.SearchStrategy[Any]] = {}
    for name, choices in (("latency", latency), ("loss", loss)):
        if isinstance(choices, st.SearchStrategy):
            keys[name] = choices
        elif isinstance(choices, str) or not choices:
            raise FieldError(choices, 'a list of values, such as ["1ms", "5ms"]', path=(name,))
        elif (name, *choices) != ("loss", "0%"):  # a link that never loses needs no such key
            keys[name] = st.sampled_from(list(choices))
    if isinstance(fifo, st.SearchStrategy):
        keys["fifo"] = fifo
    elif fifo:
        keys["fifo"] = st.booleans()
    links = st.fixed_dictionaries(keys)
    _NETWORKS.add(links)
    return links


def is_from_networks(link: object) -> bool:
    """Return whether ``link`` is a strategy that `networks` returned."""
    return isinstance(link, st.SearchStrategy) and link in _NETWORKS


@accepting_strategies
def workloads(
    commands: Commands | None = None,
    *,
    clients: int = 3,
    machine: str = "kv",
    client: Mapping[str, Any] | None = None,
    start: str = "1s",
    until: str = "5s",
    max_calls: int = 40,
) -> st.SearchStrategy[Raw]:
    """Return a strategy for a scenario's ``traffic``; it shrinks to fewer and earlier calls.

    Most calls start just after a whole second of simulated time, so that they overlap with each
    other.

    Args:
        commands: Maps each command name to a value or strategy for each argument. Defaults to the
            standard commands of ``machine``.
        clients: Number of clients.
        machine: Name of the state machine.
        client: The clients' timeout and retry policy, as in a scenario file.
        start: Earliest time of a call.
        until: Latest time of a call.
        max_calls: Maximum number of calls.

    Raises:
        FieldError: If an argument is invalid.
    """
    if commands is None:
        if machine not in _DEFAULT_COMMANDS:
            allowed = f"{' or '.join(_DEFAULT_COMMANDS)}; for another machine, pass commands="
            raise FieldError(machine, allowed, path=("machine",))
        commands = _DEFAULT_COMMANDS[machine]
    if not commands:
        raise FieldError({}, "a mapping with at least one command, or None", path=("commands",))
    for name, number in (("clients", clients), ("max_calls", max_calls)):
        if number < 1:
            raise FieldError(number, "a whole number, at least 1", path=(name,))
    first = parse_duration(start)
    last = parse_duration(until)
    if last < first:
        raise FieldError(until, f"a time at or after start ({start})", path=("until",))
    at = _clustered_times_strategy(first // GRAIN_US, last // GRAIN_US)
    call = st.one_of(
        [
            st.tuples(at, st.integers(1, clients), st.just(word), as_strategy(list(values)))
            for word, values in commands.items()
        ]
    )
    # Force longer lists than Hypothesis would generate. Shrinking replaces calls with None.
    further_calls = st.lists(
        st.none() | call | call, min_size=max_calls // 2, max_size=max_calls - 1
    )
    policy = st.sampled_from(_POLICIES) if client is None else as_strategy(client)

    @st.composite  # with map(), Hypothesis would print the mapped function
    def draw_workload(draw: st.DrawFn) -> Raw:
        raw: Raw = {"clients": clients, "machine": machine}
        if client_policy := draw(policy):
            raw["client"] = dict(client_policy)
        calls = [draw(call), *filter(None, draw(further_calls))]
        return {**raw, "calls": _to_scenario_calls(calls)}

    return tag_strategy_with_max_time(draw_workload(), last)


_POLICIES: Sequence[Mapping[str, Any]] = ({}, {"timeout": "100ms"}, {"timeout": "30ms"})
"""Client policies to sample. Short timeouts cause retries at other, possibly stale, servers."""


def _clustered_times_strategy(first: int, last: int) -> st.SearchStrategy[int]:
    """Generate times from ``first`` to ``last``, biased to coincide or lie close together."""
    second = SECOND // GRAIN_US
    first_whole_second = -(-first // second) * second  # rounds up
    whole = st.sampled_from(range(first_whole_second, last + 1, second) or [first])
    after = st.builds(lambda at, more: min(at + more, last), whole, st.integers(0, 10))
    return st.one_of(whole, after, st.integers(first, last))


_KEYS = st.sampled_from(["k1", "k1", "k1", "k2"])  # calls of one key are those that race
_VALUES = st.sampled_from(ascii_lowercase)  # mostly different, so that an old one is recognised
_LOCKS = st.just("l1")
_OWNERS = st.sampled_from(["o1", "o2"])
_DEFAULT_COMMANDS: Mapping[str, Commands] = {
    "kv": {
        "get": (_KEYS,),
        "put": (_KEYS, _VALUES),
        "append": (_KEYS, _VALUES),
        "cas": (_KEYS, st.none() | _VALUES, _VALUES),
    },
    "counter": {"read": (), "add": (st.integers(1, 3),)},
    "lock": {
        "holder": (_LOCKS,),
        "acquire": (_LOCKS, _OWNERS),
        "release": (_LOCKS, _OWNERS, st.integers(1, 3)),
    },
}
"""The default commands to generate for each state machine."""


def _to_scenario_calls(calls: Sequence[tuple[int, int, str, list[Any]]]) -> list[Raw]:
    return [
        {"at": format_duration(at * GRAIN_US), "client": f"c{client}", word: arguments}
        for at, client, word, arguments in sorted(calls, key=lambda call: call[0])
    ]
