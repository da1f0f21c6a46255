"""Lets Hypothesis draw and shrink the faults of ``nemesis: auto``.

The example's seed drives the generator, and Hypothesis draws whether to keep each fault. Drawing
the generator's own choices would not shrink well: its smallest values give the shortest gaps, and
so the most faults.

The time scale is measured in a pilot run, once for each distinct ``link`` that is generated.
"""

from __future__ import annotations

from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from typing import NamedTuple

from hypothesis import strategies as st

from splitbrain._runtime.example_tally import record_not_tried
from splitbrain.scenarios.checks.user_defined.own_liveness import NO_PERMANENT_CRASH
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.nemesis_auto.generator import (
    AutoSettings,
    Generated,
    auto_settings,
    lacks_permanent_crash,
)
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.fault_model import fault_model
from splitbrain.sim.links.links import link_mapping
from splitbrain.sim.testing.hypothesis_internals import draw_keep
from splitbrain.sim.testing.strategies import Raw
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.testing.local_code import load


class _Latest(NamedTuple):
    """What the generator last produced, and from which inputs. Shrinking repeats these."""

    settings: AutoSettings | None
    seed: int
    generated: Generated


class AutoFaults:
    """Adds faults that end by ``until_us`` to the examples of one strategy.

    ``last_call_us`` is the latest time of a scripted call, or 0 if that is unknown. With
    ``may_lengthen``, some examples wait for the class's own times, and so end later.
    """

    def __init__(self, *, until_us: int, last_call_us: int, may_lengthen: bool) -> None:
        self._may_lengthen = may_lengthen
        self._until_us, self._last_call_us = until_us, last_call_us
        self._scenarios: dict[str, Scenario] = {}  # by the repr of their data
        self._settings: dict[int, AutoSettings] = {}  # by the id of an entry of `_scenarios`
        self._latest = _Latest(None, 0, Generated({}, 0))

    def with_assumed_link(self, raw: Raw) -> Raw:
        """Remove the loss and the latency that the assumptions rule out from a default link."""
        model = fault_model(self._base(raw))
        link = dict(link_mapping(raw["link"]))
        if not model.allows_loss:
            link.pop("loss", None)
        bound_us = model.assumptions.max_delay
        if bound_us is not None:
            max_latency_us = parse_duration(link["latency"].split("..")[-1])  # as in "1ms..5ms"
            if max_latency_us > bound_us:
                link["latency"] = format_duration(min(1000, bound_us))
        return {**raw, "link": link}

    def add_to(self, raw: Raw, seed: int, draw: st.DrawFn) -> Raw:
        """Return an example with more faults. Raises ScenarioError if it is invalid."""
        settings = self._settings_for(raw)
        if lacks_permanent_crash(settings.scenario):
            record_not_tried(NO_PERMANENT_CRASH)
        if self._latest.settings is not settings or self._latest.seed != seed:
            fresh = settings.generate(seed, may_lengthen=self._may_lengthen)
            self._latest = _Latest(settings, seed, fresh)
        generated, longer_us = deepcopy(self._latest.generated)  # the test may change its example
        until_us = self._until_us + longer_us
        in_time = (fault for fault in generated["faults"] if _end_us(fault) <= until_us)
        faults = [fault for fault in in_time if draw_keep(draw)]
        if longer_us:
            raw = {**raw, "duration": format_duration(parse_duration(raw["duration"]) + longer_us)}
        if "clocks" in generated and draw_keep(draw):
            raw = {**raw, "clocks": generated["clocks"]}
        link = raw["link"]
        if link_mapping(generated["link"]).get("fifo"):
            link = {**link_mapping(link), "fifo": True}
        return {**raw, "link": link, "faults": [*raw["faults"], *faults]}

    def _settings_for(self, raw: Raw) -> AutoSettings:
        base = self._base(raw)
        if id(base) not in self._settings:
            pilot = auto_settings(base).pilot
            # The generator places its faults within the scenario's duration.
            self._settings[id(base)] = AutoSettings(
                replace(base, duration_us=self._until_us), pilot
            )
        return self._settings[id(base)]

    def _base(self, raw: Raw) -> Scenario:
        """Load an example without the parts that shrink, or else its faults would keep changing."""
        base = {**raw, "link": _without(link_mapping(raw["link"]), "loss"), "faults": []}
        if "calls" in (traffic := raw.get("traffic") or {}):
            steady = _without(traffic, "calls")
            steady["client"] = _without(traffic.get("client", {}), "timeout")
            steady["until"] = format_duration(self._last_call_us or self._until_us)
            with suppress(ScenarioError):  # the machine's commands may need a script
                return self._load({**base, "traffic": steady})
        return self._load(base)

    def _load(self, raw: Raw) -> Scenario:
        if (key := repr(raw)) not in self._scenarios:
            self._scenarios[key] = load(raw)
        return self._scenarios[key]


def _end_us(fault: Raw) -> int:
    return parse_duration(fault.get("until", fault["at"]))


def _without(section: Raw, key: str) -> Raw:
    return {name: value for name, value in section.items() if name != key}
