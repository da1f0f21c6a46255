"""Translates the key ``script`` into the faults and the calls that play it.

Holds keep every message between the servers back, and each of the `moves` gets a time of its own.
When the holds end, a calm follows. The runtime sees only ordinary faults, so a script needs none.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.checks_auto.unbounded_checks import with_awaited_end
from splitbrain.scenarios.model import AUTO, SCRIPT, Completion, Scenario
from splitbrain.scenarios.process.client_settings import NO_TRAFFIC
from splitbrain.sim.faults.moves import CLIENTS, LATENCY_US, OWN, Move, Script, parse_script
from splitbrain.sim.units import format_duration, parse_positive_duration
from splitbrain.sim.validation import FieldError, FieldErrors, Path

Raw = dict[str, Any]

DEFAULT_TIME_SCALE_US = SECOND // 4
_SCALES_OF_CALM = 30


def read_script(written: Raw, read: Callable[[Raw], Scenario]) -> Scenario:
    """Build a scenario with ``read``, after translating its script, if it has one.

    Raises:
        FieldErrors: With the paths of the data as it was written.
    """
    data = {key: value for key, value in written.items() if key != SCRIPT}
    if written.get(SCRIPT) is None:
        return read(data)
    script = _parse(written)
    faults = [(move, fault) for move in script.moves for fault in move.faults]
    calls = [(move, call) for move in script.moves for call in move.calls]
    data = _with_defaults(data, script)
    if isinstance(data["workload"], list):
        data["workload"] = [*(call for _, call in calls), *data["workload"]]

    def read_holding(links: Sequence[object]) -> Scenario:
        holds = [{"at": "0s", "hold": ends, "optional": True} for ends in links]
        entries = [_as_entry(fault, script) for fault in (*holds, *(one for _, one in faults))]
        try:
            return read({**data, "faults": entries})
        except FieldError as error:
            moves: dict[str, Sequence[Move | None]] = {
                "faults": [*[None] * len(holds), *(move for move, _ in faults)],
                "workload": [move for move, _ in calls],
            }
            raise FieldErrors(_as_written(one, written, moves) for one in error.errors) from None

    scenario = read_holding(["all"])
    if further := [*_further_links(script, scenario)]:  # only now are all the names known
        scenario = read_holding(["all", *further])
    awaited = with_awaited_end(scenario.raw)
    if written.get("duration") is None and awaited != scenario.raw:
        scenario = replace(read(awaited), completion=scenario.completion)
    as_written = {"name": scenario.name, "title": scenario.title, **written}
    completion = scenario.completion or Completion(as_written, scenario.raw, {}, ())
    completion = replace(completion, written=as_written, completed=scenario.raw)
    return replace(scenario, completion=completion)


def _parse(written: Raw) -> Script:
    hint = "a script says all that happens; to search instead, remove `script`"
    errors = [
        FieldError(key, "either this key or `script`", path=(key,), hint=hint)
        for key in ("faults", "nemesis")
        if written.get(key)
    ]
    try:
        script = parse_script(written[SCRIPT])
    except FieldError as error:
        raise FieldErrors([*errors, *error.with_path_prefix(SCRIPT).errors]) from None
    if errors:
        raise FieldErrors(errors)
    return script


def _with_defaults(data: Raw, script: Script) -> Raw:
    """Add what a script assumes: fast links, no other load, and a calm."""
    data = {key: value for key, value in data.items() if value is not None}
    link = data.get("link", {})
    if isinstance(link, Mapping):
        data["link"] = {"latency": format_duration(LATENCY_US), **link}
    try:
        scale_us = parse_positive_duration(data.get("time_scale"))
    except FieldError:  # it is absent, or is reported with the other keys
        scale_us = DEFAULT_TIME_SCALE_US
    duration = format_duration(script.end_us + _SCALES_OF_CALM * scale_us)
    return {"checks": AUTO, "traffic": NO_TRAFFIC, "workload": [], "duration": duration, **data}


def _as_entry(fault: Raw, script: Script) -> Raw:
    """End a fault that would last with the script, and let it be optional if that is."""
    lasts = "hold" in fault or ("message" in fault and "in_flight" not in fault)
    ending = {"until": format_duration(script.end_us)} if lasts else {}
    return {**fault, **ending, **({"optional": True} if script.is_optional else {})}


def _further_links(script: Script, scenario: Scenario) -> Iterator[Raw]:
    if OWN in script.holds:
        yield from ({"from": node, "to": node} for node in scenario.nodes)
    if CLIENTS in script.holds and scenario.traffic is not None:
        yield {"between": ["all", [*scenario.traffic.names]]}


def _as_written(
    error: FieldError, written: Raw, moves: Mapping[str, Sequence[Move | None]]
) -> FieldError:
    """Point an error in the translated data at the user's line. ``moves`` has each entry's move."""
    path: Path = error.path
    match path:
        case ("checks",) if written.get("checks") is None:  # `auto` was our choice
            return FieldError(None, error.allowed, path=path, hint="add this key")
        case (str(section), int(index), *rest) if section in moves:
            if index >= len(moves[section]):
                path = (section, index - len(moves[section]), *rest)
            elif (move := moves[section][index]) is None:
                path = (SCRIPT,)
            else:
                keys = [key for key in reversed(rest) if key in move.line]
                path = (SCRIPT, *move.path, *keys[:1])
    return FieldError(error.given, error.allowed, path=path, hint=error.hint)
