"""Adapts the general search, which a class of no family gets, to its operations and its links."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from splitbrain.protocols.assumptions import needed_kinds
from splitbrain.scenarios.checks.declared_checks import declared_in
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.draw_syntax import DRAWN_CALLS
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.scenario import read_scenario
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.scenarios.searches.guessed_checks import guess_checks
from splitbrain.scenarios.traffic.drawn_calls import operations_in, sample_calls
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError, unknown_name_error

EXPECTED = "a class that states a property"
HOW_TO_DECLARE = """\
say what must hold, as a function of the cluster's state:
  def agreement(state):
      return len({p.decision for p in state.values()} - {None}) <= 1
  @sb.contract(always=[agreement])
  @sb.process
  class ...
A store, a failure detector, gossip and atomic commit need none; see docs/nemesis.md#families"""
_SCALES_FOR_SAMPLE = 7  # the last of the sample calls comes after six
_SYSTEM = ("parameters", "node_parameters")


def has_checks(changes: Mapping[str, Any]) -> bool:
    """Return whether there is anything to check about the ``protocol`` of these overrides."""
    kinds = parse_kinds(changes["protocol"])
    return bool("checks" in changes or declared_in(kinds) or guess_checks(kinds))


def with_sample_calls(raw: Raw, scale_us: int, changes: Mapping[str, Any]) -> Raw:
    """Give the search a few calls for its pilots. Each seed draws its own, unless the user has."""
    system = {path: one for path, one in changes.items() if path.partition(".")[0] in _SYSTEM}
    kinds = read_scenario(with_overrides(raw, system)).kinds
    if kinds.named:
        for needed in sorted(needed_kinds(kinds.classes) - {"all", *kinds.named}):
            what = "in `needs_back`, a kind of node"
            raise unknown_name_error(needed, ("all", *kinds.named), what, ("protocol",))
    if "workload" not in changes and operations_in(kinds):
        with suppress(FieldError):  # there is no such override, or the loader reports it
            given_us = parse_duration(changes.get("duration"))
            scale_us = min(scale_us, max(1, given_us // _SCALES_FOR_SAMPLE))
        raw = {**raw, "workload": sample_calls(kinds, scale_us)}
    is_ours = "workload" in raw and not any(path.startswith("workload.") for path in changes)
    return raw if is_ours else with_values(raw, {}, without=[f"draw.{DRAWN_CALLS}"])


def within_max_delay(raw: Raw, max_delay_us: int) -> Raw:
    """Make the links fast enough for a synchronous protocol, and remove the disks' delay."""
    fastest = format_duration(max(1, max_delay_us // 50))
    latencies = [f"{fastest}..{format_duration(max(1, max_delay_us * n // 10))}" for n in (2, 9)]
    draw = {**raw["draw"], "link.latency": latencies, "disk": None}
    return {**raw, "link": {"latency": latencies[0]}, "draw": draw}
