"""Puts a seed together: its cluster, its load and its faults, and a record of its environment."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
from dataclasses import replace
from typing import Any, NamedTuple

from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.model import ENVIRONMENTS, split_entry
from splitbrain.scenarios.nemesis_auto.faults import draw_faults
from splitbrain.scenarios.nemesis_auto.pacing import draw_load, shortened
from splitbrain.scenarios.nemesis_auto.planner import Planner
from splitbrain.scenarios.nemesis_auto.rules.hosts import host_faults, rewrite_crashes
from splitbrain.scenarios.nemesis_auto.setup import Setup
from splitbrain.scenarios.nemesis_auto.waits import with_paused_leaders, with_waits
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.traffic.spec import WorkItem
from splitbrain.sim.check.liveness import PROGRESS
from splitbrain.sim.faults.faults import Crash, Fault, Target
from splitbrain.sim.links.links import link_mapping
from splitbrain.sim.units import format_duration

_SETTINGS = "bundled_environment_settings"
_RECORDED = ("nodes", "clocks", "node_parameters", "link")  # the load and the faults need no record


class Drawn(NamedTuple):
    """The ``sections`` that a seed replaces, the ``faults`` that it adds, and their ``names``.

    ``longer_us`` is the part of the seed's duration that it owes to waits.
    """

    sections: Raw
    faults: Sequence[Fault]
    names: Sequence[str]
    longer_us: int


def draw_seed(setup: Setup) -> Drawn:
    """Draw the load and the faults of a profile."""
    setup = with_paused_leaders(setup)
    scenario, profile, first_state = setup.scenario, setup.profile, copy(setup.rng)
    load, line = draw_load(setup)
    faults, names, line, pauses_leaders = draw_faults(setup, load, line)
    if pauses_leaders and not profile.has_environment:
        # The same stream gives the same calls and times, so the faults still suit them.
        paused = replace(profile, pauses_leaders=True)
        load, _ = draw_load(replace(setup, profile=paused, rng=first_state))
    if profile.kind in ("plain", "quiet") and not profile.keeps_load:
        load = shortened(setup, load, line)
    waiting = Planner(setup, load, line, setup.draw).fork("waits", faults)
    load, line, faults, longer_us = with_waits(waiting)
    clocks: Raw = {}
    if not profile.is_storm:
        clocks, faults = host_faults(Planner(setup, load, line, setup.draw), faults)
    if profile.kind == "burst":
        faults = rewrite_crashes(Planner(setup, load, line, setup.draw), faults)
    if profile.kind == "fault-free":  # it keeps the times that it would have had
        clocks, faults = {}, []
    if is_general_search(scenario):
        faults = _sparing_one_call(faults, load.workload)

    sections: Raw = {"clocks": clocks} if clocks else {}
    link = link_mapping(scenario.raw.get("link"))
    if setup.model.assumptions.fifo and not link.get("reorder"):
        link = sections["link"] = {**link, "fifo": True}
    if load.latency:
        sections["link"] = {**link, "latency": load.latency}
    sections |= load.to_value()
    sections["time_scale"] = format_duration(setup.scale_us)
    sections["duration"] = format_duration(line.duration_us)
    names = [*names, *load.names] if profile.is_storm else [*load.names, *names]
    return Drawn(sections, faults, names, longer_us)


def _sparing_one_call(faults: Sequence[Fault], calls: Sequence[WorkItem]) -> list[Fault]:
    """Remove the crash that meets the first call, if every call would find its node down."""

    def is_down(fault: Fault, call: WorkItem) -> bool:
        if not isinstance(fault, Crash) or call.at_us < fault.at_us:
            return False
        is_over = fault.until_us is not None and fault.until_us <= call.at_us
        return not is_over and Target("node", str(call.node)) in fault.targets

    if calls and all(any(is_down(fault, call) for fault in faults) for call in calls):
        return [fault for fault in faults if not is_down(fault, calls[0])]
    return list(faults)


def environment_sections(raw: Raw, before: Mapping[str, Any], record: Raw) -> Raw:
    """Return the ``checks`` that are fair in a seed's environment, and ``drawn`` with its record.

    ``before`` is the seed's data without the environment.
    """
    changed = {key: raw[key] for key in _RECORDED if raw.get(key) != before.get(key)}
    written = raw.get("checks") or []
    checks = [_after_faults(check) for check in written]
    if _has_pinned_clients(raw) and not _has_pinned_clients(before):
        # Demand no service, because the leader may end up where no pinned client asks.
        checks = [one for one in checks if split_entry(one)[0] not in (PROGRESS.id, recovers.NAME)]
        checks = changed["checks"] = [*checks, {recovers.NAME: {"bound": "off"}}]
    else:
        changed |= {f"checks.{n}": check for n, check in enumerate(checks) if check != written[n]}
    drawn = {**(raw.get("drawn") or {}), ENVIRONMENTS: record}
    if changed:  # so that no report takes them for the user's overrides
        drawn[_SETTINGS] = {"one_of": [changed]}
    return {"checks": checks, "drawn": drawn}


def _has_pinned_clients(raw: Mapping[str, Any]) -> bool:
    traffic = raw.get("traffic")
    return isinstance(traffic, Mapping) and bool(traffic.get("pinned"))


def _after_faults(check: Any) -> Any:
    """Let the bound of ``progress`` count only once the network is good again."""
    name, options = split_entry(check)
    if name != PROGRESS.id or "from" not in options:
        return check
    return {name: {key: value for key, value in options.items() if key != "from"}}
