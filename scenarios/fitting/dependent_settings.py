"""Pins one default of a subclass, together with the settings of ``fuzz-*`` that depend on it.

Most defaults need only an override, which also selects the alternatives of a ``one_of`` that agree
with it. The functions in `_SPECIAL` handle those for which that would be unfair or invalid.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from splitbrain.protocols.machines import MACHINES
from splitbrain.scenarios.fitting.detectors import with_own_detectors, with_own_pause_guard
from splitbrain.scenarios.process.class_defaults import ClassDefault
from splitbrain.scenarios.process.machines import supports
from splitbrain.scenarios.reading.draw_syntax import Choices, parse_draw
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.sim.units import format_duration


def with_default_pinned(raw: Raw, bundled: str, default: ClassDefault) -> Raw:
    """Return a scenario's data in which nothing replaces a default of its class.

    The value itself is not written, so that a stored run follows a later change of the default.
    """
    special = _SPECIAL.get((bundled, default.key), _with_own_value)
    pinned = special(raw, default)
    parameters = {key: value for key, value in pinned["parameters"].items() if key != default.key}
    return {**pinned, "parameters": parameters}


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
    traffic = {key: value for key, value in raw["traffic"].items() if key not in of_bundled}
    return {**raw, "traffic": traffic}


_SPECIAL: Mapping[tuple[str, str], Callable[[Raw, ClassDefault], Raw]] = {
    ("raft", "clock_drift_ppm"): _with_own_drift_bound,
    ("raft", "machine"): _with_own_machine,
    ("heartbeat", "detectors"): with_own_detectors,
    ("heartbeat", "max_local_pause"): with_own_pause_guard,
    ("rumor", "k"): _with_own_k,
}
