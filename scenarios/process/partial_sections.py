"""Lays a partly written ``traffic`` or ``link`` over the keys that the loader assumes.

Suppose that a file for Raft has ``traffic: {keys: 1}``. Without that line it would get three
clients that think for 100 ms, and so it gets them with it too: a key has one default, whichever
other keys are written. An assumed key is left out only if it does not fit what is written, as
``think`` does not fit an open loop.

The parsers have defaults of their own, such as one client, for a protocol for which nothing is
assumed. We call those *plain*. Data that must run as it stands has its plain values written out.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from typing import Any

from splitbrain.protocols.clients.policy import ClientOptions
from splitbrain.protocols.values import MS
from splitbrain.sim.links.latency import Constant, Uniform
from splitbrain.sim.links.latency_syntax import parse_latency
from splitbrain.sim.links.links import link_mapping
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError

type Settings = dict[tuple[str, ...], Any]
"""Values by their paths in a scenario, such as ``("traffic", "client", "timeout")``."""

USUAL_THINK_US = 100 * MS
"""The think time of Raft's default clients in a short run, and in the bursts of a long one."""

LATENCY = ("link", "latency")
CLIENTS, THINK, KEYS = ("traffic", "clients"), ("traffic", "think"), ("traffic", "keys")
FROM, BURSTS, MIX = ("traffic", "from"), ("traffic", "bursts"), ("traffic", "mix")
MACHINE, CLIENT = ("traffic", "machine"), ("traffic", "client")
TIMEOUT, DEADLINE = (*CLIENT, "timeout"), (*CLIENT, "deadline")
BACKOFF_BASE, BACKOFF_CAP = (*CLIENT, "backoff", "base"), (*CLIENT, "backoff", "cap")

_SECTIONS = (("link",), ("traffic",), CLIENT, (*CLIENT, "backoff"))
"""The mappings that are merged. Any other value is a single one, also a list or ``traffic.mix``."""
_PLAIN: Settings = {
    LATENCY: "1ms",
    CLIENTS: 1,
    THINK: "0s",
    KEYS: 10,
    FROM: "0s",
    BURSTS: [],
    MIX: {"get": "50%", "put": "30%", "cas": "10%", "append": "10%"},
    TIMEOUT: "500ms",
    BACKOFF_BASE: "20ms",
    BACKOFF_CAP: "1s",
}
_ASCENDING = (
    (FROM, ("traffic", "until")),
    ((*CLIENT, "hedge"), TIMEOUT),
    (BACKOFF_BASE, BACKOFF_CAP),
)
"""The pairs of times of which the first must be the smaller."""


def settings_of(data: Mapping[str, Any]) -> Settings:
    """Return each value in the sections ``link`` and ``traffic`` of a scenario's data."""
    settings: Settings = {}

    def add(path: tuple[str, ...], value: object) -> None:
        if path in _SECTIONS and isinstance(value, Mapping):
            for key, item in value.items():
                add((*path, key), item)
        else:
            settings[path] = value

    link = data.get("link")
    if link is not None:
        add(("link",), link_mapping(link) if isinstance(link, Mapping) else {"latency": link})
    if data.get("traffic") is not None:
        add(("traffic",), data["traffic"])
    return settings


def laid_over(assumed: Settings, data: Mapping[str, Any]) -> dict[str, Any]:
    """Return the sections of ``data`` that gain an assumed setting, each with all that fit it."""
    written = settings_of(data)
    added = {
        path: value for path, value in assumed.items() if _is_open(path, written, data.get("draw"))
    }
    changed = {section for section, *_ in added}
    sections: dict[str, Any] = {}
    for path, value in (written | added).items():
        if path[0] in changed:
            container = sections
            for key in path[:-1]:
                container = container.setdefault(key, {})
            container[path[-1]] = copy(value)
    return sections


def fitting(assumed: Settings, data: Mapping[str, Any]) -> Settings:
    """Return the assumed settings that contradict nothing in ``data``."""
    written = settings_of(data)
    unfit = {path for path in assumed if not _applies(path, written, data.get("draw"))}
    both = assumed | written
    for pair in _ASCENDING:
        with suppress(KeyError, FieldError):  # it is absent or null, or the parser reports it
            first_us, second_us = (parse_duration(both[path]) for path in pair)
            if first_us >= second_us:
                unfit.update(path for path in pair if path not in written)
    return {path: value for path, value in assumed.items() if path not in unfit}


def plain_values(paths: list[tuple[str, ...]], data: Mapping[str, Any]) -> Settings:
    """Return the values that the parsers give these paths, if ``data`` leaves them out."""
    values = dict(_PLAIN)
    if DEADLINE in paths:
        with suppress(FieldError, ValueError):  # the parser reports it
            timeout_us = parse_duration(settings_of(data).get(TIMEOUT, _PLAIN[TIMEOUT]))
            values[DEADLINE] = format_duration(ClientOptions(timeout_us).deadline_us or 0)
    return {path: values[path] for path in paths if path in values}


def _is_open(path: tuple[str, ...], written: Settings, draw: object) -> bool:
    """Return whether a setting applies, and neither it nor anything around it has a value."""
    is_written = any(path[:length] in written for length in range(1, len(path) + 1))
    return not is_written and _applies(path, written, draw)


def _applies(path: tuple[str, ...], written: Settings, draw: object) -> bool:
    if path == LATENCY:
        return not written.get(("link", "recording"))
    if ("traffic", "calls") in written or ("traffic", "maelstrom") in written:
        return False
    if path == MACHINE:  # a generator names its own
        return ("traffic", "workload") not in written
    if path == BURSTS and THINK in written and not _may_be_slow(written[THINK]):
        return False
    if path in (THINK, BURSTS):
        return written.get(("traffic", "loop")) != "open" and not _draws_loop(draw)
    return True


def _may_be_slow(think: object) -> bool:
    """Return whether a burst at the usual pace could shorten this think time."""
    with suppress(FieldError):  # the parser reports it
        match parse_latency(think):
            case Constant(longest_us) | Uniform(_, longest_us):
                return longest_us > USUAL_THINK_US
    return True


def _draws_loop(draw: object) -> bool:
    if isinstance(draw, Mapping):
        return "traffic.loop" in draw or any(map(_draws_loop, draw.values()))
    return isinstance(draw, list) and any(map(_draws_loop, draw))
