"""Pins one default of a subclass, together with the settings of ``fuzz-*`` that depend on it.

Most defaults need only an override, which also selects the alternatives of a ``one_of`` that agree
with it. The functions in `_SPECIAL` handle those for which that would be unfair or invalid.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from splitbrain.protocols.machines import MACHINES
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.fitting.detectors import (
    with_own_detectors,
    with_own_gossip_detectors,
    with_own_pause_guard,
)
from splitbrain.scenarios.process.class_defaults import ClassDefault
from splitbrain.scenarios.process.machines import supports
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.parameters import spellings
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.reading.draw_syntax import Choices, parse_draw
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.sim.units import format_duration

_MAX_SERVERS = 15
# Pinning one of these derives checks from all the other parameters, which must be final by then.
# The pause guard amends the checks that the detectors get.
_PINNED_LAST = {"detectors": 1, "max_local_pause": 2}


def in_pinning_order(defaults: Iterable[ClassDefault]) -> list[ClassDefault]:
    """Sort a class's defaults so that each derived bound allows for all of them."""
    return sorted(defaults, key=lambda default: _PINNED_LAST.get(default.key, 0))


def with_default_pinned(raw: Raw, bundled: str, default: ClassDefault) -> Raw:
    """Return a scenario's data in which nothing replaces a default of its class.

    The value itself is not written, so that a stored run follows a later change of the default.
    The exception is a parameter that other kinds of node share, such as an interval of pings.
    """
    special = _SPECIAL.get((bundled, default.key), _with_own_value)
    pinned = special(raw, default)
    classes = [kind.protocol.cls for kind in parse_kinds(raw["protocol"])]
    if sum(default.name in spec_of(cls).params for cls in classes) > 1:
        return pinned
    return _without_parameters(
        pinned, [key for cls in classes for key in spellings(cls, default.key)]
    )


def _without_parameters(raw: Raw, keys: Collection[str]) -> Raw:
    parameters = {key: value for key, value in raw["parameters"].items() if key not in keys}
    return {**raw, "parameters": parameters}


def _with_own_value(raw: Raw, default: ClassDefault) -> Raw:
    is_duration = default.name.endswith("_us")
    return with_overrides(raw, {f"parameters.{default.key}": _written(default.value, is_duration)})


def _written(value: Any, is_duration: bool) -> Any:
    if isinstance(value, tuple):
        return [_written(item, is_duration) for item in value]
    return format_duration(value) if is_duration and isinstance(value, int) else value


def _with_own_k(raw: Raw, default: ClassDefault) -> Raw:
    """Demand of a gossip class what the scenario demands for the next lower ``k`` that it draws.

    Whether a rumor must reach every site or must go cold depends on ``k``.
    """
    interest = parse_draw(raw["draw"])["interest"]
    if default.value is None or not isinstance(interest, Choices):
        return _with_own_value(raw, default)
    drawn = [settings.get("parameters.k") for settings in interest.alternatives]
    lower = [k for k in drawn if k is not None and k <= default.value]
    nearest = max(lower, default=default.value)
    # Our seeds with k = 1 and 2 all toss a coin, so alone they would never test a counter. A rumor
    # that must go cold with a higher k must also do so with a lower one.
    alternatives = [
        {**settings, "parameters.k": nearest}
        if "checks.0" in settings and settings["parameters.k"] > nearest
        else settings
        for settings in interest.alternatives
    ]
    raw = {**raw, "draw": {**raw["draw"], "interest": {"one_of": alternatives}}}
    return with_overrides(raw, {"parameters.k": nearest})


def _with_own_drift_bound(raw: Raw, default: ClassDefault) -> Raw:
    """Keep Raft's clocks within the drift that the class declares, since its leases rely on it."""
    assumed_ppm = raw["parameters"][default.key]
    if default.value is not None and default.value < assumed_ppm:
        raw = _with_less_drift(raw, default.value, assumed_ppm)
    return _with_own_value(raw, default)


def _with_less_drift(value: Any, own_ppm: int, assumed_ppm: int) -> Any:
    if isinstance(value, list):
        return [_with_less_drift(item, own_ppm, assumed_ppm) for item in value]
    if not isinstance(value, Mapping):
        return value
    changed = {key: _with_less_drift(item, own_ppm, assumed_ppm) for key, item in value.items()}
    if "ppm" in changed:
        changed["ppm"] = int(changed["ppm"] * own_ppm / assumed_ppm)
    return changed


def _with_own_machine(raw: Raw, default: ClassDefault) -> Raw:
    """Let the clients send only the commands that the class's state machine accepts."""
    if supports(default.value, MACHINES["kv"]()):
        return with_overrides(raw, {"traffic.machine": "kv"})
    # Without a `machine`, the traffic takes its commands from the servers' own.
    of_bundled = ("machine", "keys", "mix")
    raw = with_overrides(raw, {f"traffic.{key}": None for key in of_bundled})
    dropped = (*of_bundled, "also")  # which lists calls with our commands
    traffic = {key: value for key, value in raw["traffic"].items() if key not in dropped}
    return {**raw, "traffic": traffic}


def _with_own_ping_timing(raw: Raw, default: ClassDefault) -> Raw:
    """Drop the alternatives whose tighter bounds suit only their own timeouts and retries."""
    if "timeouts" in raw["draw"]:
        raw = with_overrides(raw, {"draw.timeouts": "off"})
    return _with_own_value(raw, default)


def _with_own_dynamo_quorums(raw: Raw, _: ClassDefault) -> Raw:
    """Keep all of the class's N, R and W, since our choice of one could undo R + W > N."""
    own = spec_of(resolve(raw["protocol"]).cls).params
    n, r, w = own["n"], own["r"], own["w"]
    size = max(n, 3)
    raw = _with_sizes(raw, "quorums", [size, size + 1], max_permanent=min(1, max(n - max(r, w), 0)))
    return _without_parameters(raw, ("n", "r", "w"))


def _with_own_paxos_quorums(raw: Raw, default: ClassDefault) -> Raw:
    """Draw only the sizes of cluster in which the class's two quorums exist and intersect."""
    own = spec_of(resolve(raw["protocol"]).cls).params

    def fits(size: int) -> bool:
        quorums: list[int] = [own[key] or size // 2 + 1 for key in ("phase_1", "phase_2")]
        return max(quorums) <= size < sum(quorums)

    sizes = [size for size in range(2, _MAX_SERVERS + 1) if fits(size)]
    if not sizes:  # the loader says why
        return _with_own_value(raw, default)
    return _with_sizes(raw, "quorums", sizes[:3])


def _with_own_tolerance(raw: Raw, default: ClassDefault) -> Raw:
    """Give Ben-Or's algorithm more than 2f nodes, of which at most f crash for good."""
    size = max(2 * default.value + 1, 3)
    return _with_sizes(raw, "size", [size, size + 1], max_permanent=default.value)


def _with_own_ranks(raw: Raw, default: ClassDefault) -> Raw:
    """Give a training job a worker for each rank."""
    return with_overrides(raw, {"nodes.worker": [f"w{i + 1}" for i in range(default.value)]})


def _with_own_caches(raw: Raw, default: ClassDefault) -> Raw:
    """Give a web server at least as many caches as it uses."""
    caches = raw["nodes"]["cache"]
    added = [f"cache{i + 1}" for i in range(len(caches), default.value)]
    return _with_own_value(with_values(raw, {"nodes.cache": [*caches, *added]}), default)


def _with_sizes(raw: Raw, entry: str, sizes: list[int], **nemesis: int) -> Raw:
    """Replace an entry of ``draw`` by one that chooses only the number of nodes."""
    settings = {f"nemesis.{key}": value for key, value in nemesis.items()}
    choices = {"one_of": [{"nodes": size} for size in sizes]}
    return with_values(raw, {**settings, "nodes": sizes[0], f"draw.{entry}": choices})


_SPECIAL: Mapping[tuple[str, str], Callable[[Raw, ClassDefault], Raw]] = {
    ("raft", "clock_drift_ppm"): _with_own_drift_bound,
    ("raft", "machine"): _with_own_machine,
    ("heartbeat", "detectors"): with_own_detectors,
    ("heartbeat", "max_local_pause"): with_own_pause_guard,
    ("rumor", "k"): _with_own_k,
    ("ping-ack", "interval"): _with_own_ping_timing,
    ("ping-ack", "timeout"): _with_own_ping_timing,
    ("ping-ack", "retries"): _with_own_ping_timing,
    ("gossip-heartbeat", "detectors"): with_own_gossip_detectors,
    ("multi-paxos", "machine"): _with_own_machine,
    ("multi-paxos", "phase_1"): _with_own_paxos_quorums,
    ("multi-paxos", "phase_2"): _with_own_paxos_quorums,
    ("pbft", "machine"): _with_own_machine,
    ("ben-or", "bears"): _with_own_tolerance,
    ("dynamo", "n"): _with_own_dynamo_quorums,
    ("dynamo", "r"): _with_own_dynamo_quorums,
    ("dynamo", "w"): _with_own_dynamo_quorums,
    ("primary-backup", "machine"): _with_own_machine,
    ("chain-replication", "machine"): _with_own_machine,
    ("web-server", "caches"): _with_own_caches,
    ("training-scheduler", "ranks"): _with_own_ranks,
}
