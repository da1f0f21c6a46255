"""Fills in what a core protocol's scenario leaves out.

A scenario is *short* if it lacks ``nodes``, ``duration`` or a bound that a check requires, or has
``checks: auto``. Releases up to 0.8 refused all of these, so completion changes no earlier run.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from splitbrain.scenarios.checks.deadline_advice import deadline_us, round_up
from splitbrain.scenarios.completion.activity import (
    CLIENTS,
    activity_for,
    lacks_activity,
    needed_parameters,
)
from splitbrain.scenarios.completion.conditions import Conditions, conditions_of, repeats_until_end
from splitbrain.scenarios.completion.default_size import (
    default_duration_us,
    default_nodes,
)
from splitbrain.scenarios.completion.guarantees import CHECKS_WITH_BOUNDS, Guarantee, guarantees_of
from splitbrain.scenarios.completion.unbounded_checks import lacks_bound, split_entry, with_bound
from splitbrain.scenarios.model import AUTO, Completion, Omission, Scenario
from splitbrain.scenarios.process.core_protocols import CoreProtocol, core_of
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.reading.drawn_configurations import read_with_draw
from splitbrain.scenarios.reading.scenario import read_scenario
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError, FieldErrors

Raw = dict[str, Any]

_DRAFT_DURATION = "8760h"  # a year, in which every fault fits
_DRAFT_BOUND_US = 1
_REPETITIONS = 5  # of a fault that repeats until the end, in a run of the default duration
# The other checks with a time bound are inconclusive until it has expired.
_HOLD_EARLY = ("progress", "delivered-to-all", "atomic-commit")


def read_short(written: Raw, source: Path | None) -> Scenario:
    """Complete a short scenario and build it, or raise FieldErrors.

    Only a core protocol's scenario is completed. Another one is refused for what it lacks.
    """
    if not isinstance(written.get("protocol"), str):
        return read_with_draw(written, source)
    data = {key: value for key, value in written.items() if value is not None}
    data.setdefault("nodes", default_nodes(data))
    try:
        core = core_of(resolve(written["protocol"]).cls)
    except FieldError:
        # A core protocol may be misspelled, so report every error except for the missing keys.
        _read_draft(data, None, source)
        raise
    if core is None:
        return read_with_draw(written, source)
    try:
        return _complete(written, data, core, source)
    except FieldError as error:
        if written.get("nodes") is not None:
            raise
        raise FieldErrors(_with_default_nodes(one, data["nodes"]) for one in error.errors) from None


def _complete(written: Raw, data: Raw, core: CoreProtocol, source: Path | None) -> Scenario:
    is_auto = data.get("checks") == AUTO
    supplies_activity = is_auto and lacks_activity(data, core)
    if is_auto and (needed := needed_parameters(data, core)):
        data["parameters"] = {**data.get("parameters", {}), **needed}
    if supplies_activity and core.activity_key == "traffic":
        data["traffic"] = {"clients": CLIENTS}  # until we know more, for faults that name a client
    # The bounds decide the duration, and that decides the activity, on which a guarantee may rest.
    if "duration" not in data:
        data["duration"] = format_duration(_default_duration_us(data, core, source))
    draft = _read_draft(data, core, source)
    conditions = conditions_of(draft)
    if supplies_activity:
        data |= activity_for(draft, core, conditions)
        draft = _read_draft(data, core, source)

    guarantees = guarantees_of(draft, core, conditions)
    omitted: list[Omission] = []
    if is_auto:
        data["checks"], omitted = _auto_checks(guarantees, draft, conditions)
    elif "checks" in data:
        data["checks"] = _with_derived_bounds(data["checks"], guarantees)
    scenario = read_with_draw(data, source)
    assumed = {key: value for key, value in data.items() if value != written.get(key)}
    derived = _derived_checks(written.get("checks"), data.get("checks", []))
    raw = _without_untested_bounds(scenario, derived, conditions)
    completion = Completion(
        # The default name comes from the file's, which a sweep's workers do not know.
        written={"name": scenario.name, "title": scenario.title, **written},
        completed=raw,
        assumed={key: assumed[key] for key in sorted(assumed, key=_report_order)},
        omitted=tuple(omitted),
        derived_bounds=tuple(scenario.checks[index] for index in derived),
    )
    return replace(scenario, raw=raw, completion=completion)


def _report_order(key: str) -> int:
    return ("nodes", "duration", "parameters", "traffic", "workload", "checks").index(key)


def _with_default_nodes(error: FieldError, count: int) -> FieldError:
    """Say how to name the nodes, in an error that lists the default ones as the valid values."""
    if f"n{count}" not in error.allowed or error.hint:
        return error
    hint = f"the default nodes are n1 to n{count}; for other ids, add a line such as nodes: [a, b]"
    return FieldError(error.given, error.allowed, path=error.path, hint=hint)


# -- drafts ---------------------------------------------------------------------------------------


def _read_draft(data: Raw, core: CoreProtocol | None, source: Path | None) -> Scenario:
    """Validate all that the user wrote, with placeholders for what is still unknown."""
    draft = dict(data)
    checks = data.get("checks")
    if checks == AUTO:
        del draft["checks"]
    elif isinstance(checks, list):
        draft["checks"] = [_with_draft_bound(entry, core) for entry in checks]
    if "duration" not in data:
        draft["duration"] = _DRAFT_DURATION
        if isinstance(data.get("faults"), list):
            draft["faults"] = [_with_few_repetitions(entry) for entry in data["faults"]]
        if isinstance(data.get("nemesis"), Mapping) and "stop" not in data["nemesis"]:
            del draft["nemesis"]  # its faults would spread over the whole year
    return read_scenario(draft, source)


def _with_draft_bound(entry: Any, core: CoreProtocol | None) -> Any:
    """Fill in a bound that may be derived. The parser reports the lack of any other."""
    name, _ = split_entry(entry)
    is_derived = core is None or name in CHECKS_WITH_BOUNDS[core.registered]
    return with_bound(entry, _DRAFT_BOUND_US) if is_derived and lacks_bound(entry) else entry


def _with_few_repetitions(entry: Any) -> Any:
    if not repeats_until_end(entry):
        return entry
    count_key = "times" if "times" in entry and "message" not in entry else "repeat"
    return {**entry, count_key: _REPETITIONS}


def _default_duration_us(data: Raw, core: CoreProtocol, source: Path | None) -> int:
    draft = _read_draft(data, core, source)
    # The faults of `nemesis: auto` fill the duration, and it adds the time to recover by itself.
    if draft.nemesis == AUTO:
        draft = replace(draft, nemesis=None)
    conditions = conditions_of(draft)
    listed = [split_entry(entry)[0] for entry in _listed(data) if lacks_bound(entry)]
    guarantees = [
        replace(guarantee, is_in_auto=True) if guarantee.check in listed else guarantee
        for guarantee in guarantees_of(draft, core, conditions)
    ]
    duration_us = default_duration_us(draft, conditions, guarantees, "nemesis" in data)
    if isinstance(nemesis := data.get("nemesis"), Mapping) and "stop" not in nemesis:
        with suppress(FieldError):  # reported when the nemesis is parsed
            times_us = [parse_duration(nemesis.get(key, "0s")) for key in ("start", "heal_at")]
            duration_us += max(times_us)
    return duration_us


# -- checks ---------------------------------------------------------------------------------------


def _listed(data: Raw) -> list[Any]:
    checks = data.get("checks")
    return checks if isinstance(checks, list) else []


def _entry(guarantee: Guarantee) -> Any:
    if not guarantee.bound_us:
        return guarantee.check
    options = {"detector": guarantee.detector} if guarantee.detector else {}
    return with_bound({guarantee.check: options}, guarantee.bound_us)


def _auto_checks(
    guarantees: Iterable[Guarantee], draft: Scenario, conditions: Conditions
) -> tuple[list[Any], list[Omission]]:
    """Return the entries of ``checks``, and the guarantees that are left out."""
    chosen: dict[tuple[str, str], Guarantee] = {}  # by check and detector
    omitted: list[Omission] = []
    # A transaction's deadline counts from its start, if that is after the faults.
    first_call_us = min((item.at_us for item in draft.workload), default=0)
    start_us = max(conditions.faults_end_us, first_call_us)
    for guarantee in guarantees:
        if not guarantee.is_in_auto:
            continue
        why = guarantee.unless
        due_us = start_us + guarantee.bound_us
        is_too_short = guarantee.bound_us and due_us >= draft.duration_us
        # A protocol with nothing else to check keeps the check, which then asks for a longer run.
        has_safety = any(not other.bound_us for other in chosen.values())
        if not why and is_too_short and has_safety and not conditions.nemesis_us:
            needed = format_duration(round_up(due_us, digits=2))
            bound = format_duration(guarantee.bound_us)
            why = f"the run ends before its time bound of {bound}; that needs `duration: {needed}`"
        key = guarantee.check, guarantee.detector
        if not why:
            chosen[key] = guarantee
        elif key in chosen:
            omitted.append(Omission(f"the time bound of {guarantee.check}", why))
        else:
            of_detector = f" of {guarantee.detector}" if guarantee.detector else ""
            omitted.append(Omission(guarantee.check + of_detector, why))
    return [_entry(guarantee) for guarantee in chosen.values()], list(dict.fromkeys(omitted))


def _with_derived_bounds(entries: Sequence[Any], guarantees: Sequence[Guarantee]) -> list[Any]:
    """Add its bound to each listed check that requires one, or raise FieldErrors."""
    checks, errors = [], []
    for index, entry in enumerate(entries):
        if not lacks_bound(entry):
            checks.append(entry)
            continue
        name, options = split_entry(entry)
        detector = options.get("detector")
        known = [
            guarantee
            for guarantee in guarantees
            if guarantee.check == name and (not detector or guarantee.detector in ("", detector))
        ]
        reasons = [guarantee.unless for guarantee in known if guarantee.unless]
        if not reasons:
            checks.append(with_bound(entry, max(guarantee.bound_us for guarantee in known)))
            continue
        allowed = f'a duration, such as {name}: {{bound: "10s"}}'
        hint = f"add this key; it cannot be derived: {reasons[0]}"
        path = (index, name) if isinstance(entry, Mapping) else (index,)
        errors.append(FieldError(None, allowed, path=("checks", *path, "bound"), hint=hint))
    if errors:
        raise FieldErrors(errors)
    return checks


def _derived_checks(written: Any, entries: Sequence[Any]) -> list[int]:
    """Return the indexes of the checks with a derived bound, that could hold before it expires."""
    indexes = []
    for index, entry in enumerate(entries):
        name, options = split_entry(entry)
        is_derived = "bound" in options and (written == AUTO or lacks_bound(written[index]))
        if is_derived and name in _HOLD_EARLY:
            indexes.append(index)
    return indexes


def _without_untested_bounds(
    scenario: Scenario, derived: Sequence[int], conditions: Conditions
) -> Mapping[str, Any]:
    """Leave a derived bound out of the data if the run may end before it expires.

    A written bound may hold in such a run, and a derived one must not. Whoever loads this data,
    such as a replay or a campaign's worker, derives the bound again and gets the same verdict.
    """
    if not derived or conditions.nemesis_us:  # `nemesis: auto` runs until the bounds have expired
        return scenario.raw
    checks = list(scenario.raw["checks"])
    for index in derived:
        due_us = deadline_us(scenario, scenario.checks[index], conditions.faults_end_us)
        if conditions.has_open_end or due_us > scenario.duration_us:
            name, options = split_entry(checks[index])
            others = {key: value for key, value in options.items() if key != "bound"}
            checks[index] = {name: others} if others else name
            if not lacks_bound(checks[index]):  # an optional bound is derived only by `auto`
                return {**scenario.raw, "checks": AUTO}
    return {**scenario.raw, "checks": checks}
