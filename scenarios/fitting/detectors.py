"""Fits the checks of a detector's ``fuzz-*`` to a subclass's own estimators or pause guard."""

from __future__ import annotations

from collections.abc import Iterable
from copy import deepcopy
from fractions import Fraction
from math import ceil

from splitbrain._runtime.parameters import written_name
from splitbrain.protocols.derived_defaults import is_default
from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.scenarios.checks_auto.conditions import conditions_of
from splitbrain.scenarios.checks_auto.guarantees import Guarantee, guarantees_of
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_defaults import ClassDefault
from splitbrain.scenarios.process.detectors import parse_detectors
from splitbrain.scenarios.process.profiles import profile_of_kinds
from splitbrain.scenarios.reading.draw_syntax import NEEDS, Choices, parse_draw
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.scenario import read_scenario
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.sim.units import format_duration, parse_duration

_TIMELY = "timely-detection"
_PERFECT = "eventually-perfect"
_DETECTORS = "parameters.detectors"


def with_estimator_defaults(raw: Raw) -> Raw:
    """Write out the default durations of the estimators, so that they are scaled with the rest."""
    detectors = raw["parameters"]["detectors"]
    written = {name: _with_durations(name, options) for name, options in detectors.items()}
    raw = with_values(raw, {_DETECTORS: written})
    for dimension in parse_draw(raw["draw"]).values():
        if not isinstance(dimension, Choices):
            continue
        for settings in dimension.alternatives:
            for name in detectors:
                if options := settings.get(f"{_DETECTORS}.{name}"):
                    options |= _with_durations(name, options)  # in our copy of the data
    return raw


def _with_durations(name: str, options: Raw) -> Raw:
    ((_, estimator),) = parse_detectors({name: options})
    _, parameters = KINDS[options.get("use", name)]
    settings = getattr(estimator, "options", estimator)
    durations_us = {key: getattr(settings, key) for key in parameters if key.endswith("_us")}
    # A derived default follows the interval by itself.
    fixed_us = {key: us for key, us in durations_us.items() if us and not is_default(us)}
    return {written_name(key): format_duration(us) for key, us in fixed_us.items()} | options


def detection_factor(raw: Raw, defaults: Iterable[ClassDefault]) -> Fraction:
    """Return how much longer the crashes must last for the class's estimators to detect them."""
    scenario = _without_faults(raw, [default.key for default in defaults])
    own_us = max(guarantee.bound_us for guarantee in _detection_guarantees(scenario))
    bounds = (check[_TIMELY]["bound"] for check in raw["checks"] if _TIMELY in check)
    ratio = Fraction(own_us, max(map(parse_duration, bounds)))
    return Fraction(ceil(10 * ratio), 10)  # the times stay round


def timeout_factor(raw: Raw) -> Fraction:
    """Return how many times as long as ours the longest fixed timeout of the class is."""

    def longest_us(own_keys: list[str]) -> int:
        scenario = _without_faults(raw, own_keys)
        detectors = scenario.maker()(scenario.nodes[0]).detectors
        return max(
            (one.timeout_us for _, one in detectors if isinstance(one, FixedTimeout)), default=0
        )

    return Fraction(ceil(10 * Fraction(longest_us(["detectors"]), longest_us([]))), 10)


def with_own_gossip_detectors(raw: Raw, default: ClassDefault) -> Raw:
    """Demand that each of the class's estimators is eventually perfect, within our bound."""
    ours = raw["checks"][0][_PERFECT]
    checks = [{_PERFECT: {**ours, "detector": name}} for name, _ in default.value]
    return with_overrides(raw, {_DETECTORS: None, "checks": checks})


def with_own_detectors(raw: Raw, default: ClassDefault) -> Raw:
    """Replace the checks of our estimators by one for each of the class's, with a derived bound."""
    scenario = _without_faults(raw, [default.key])
    heard = format_duration(_heard_within_us(scenario))
    # An adaptive estimator may remember a fault for long, and may err until the next heartbeat.
    lenience = {"trust": heard, "memory": raw["duration"], "max_mistake": heard}
    checks = [
        {_TIMELY: {**guarantee.written_options, **lenience}}
        for guarantee in _detection_guarantees(scenario)
    ]
    # Some estimators must know the interval, so no seed may draw another one.
    pins: Raw = {"draw.interval": None, f"parameters.{default.key}": None, "checks": []}
    return {**with_overrides(_without_needed_checks(raw), pins), "checks": checks}


def _without_needed_checks(raw: Raw) -> Raw:
    """Let the aimed cases outlive our checks, which they change only for our own estimators."""
    raw = deepcopy(raw)
    for case in raw["draw"].get("bundled_aimed_cases", {}).get("one_of", ()):
        needs = case.get(NEEDS, {})
        case[NEEDS] = {path: one for path, one in needs.items() if not path.startswith("checks.")}
    return raw


def with_own_pause_guard(raw: Raw, default: ClassDefault) -> Raw:
    """Demand that the guard notices the pauses that exceed the class's limit by an interval."""
    limit = None if default.value is None else format_duration(default.value)
    raw = with_overrides(raw, {"draw.guard": None, f"parameters.{default.key}": limit})
    if default.value is None:
        return raw
    guard = format_duration(default.value + _heard_within_us(_without_faults(raw, [default.key])))
    timely = [index for index, check in enumerate(raw["checks"]) if _TIMELY in check]
    return with_values(raw, {f"checks.{index}.pause_guard": guard for index in timely})


def _without_faults(raw: Raw, own_keys: list[str]) -> Scenario:
    """Read only a scenario's nodes and links, with the class's defaults for ``own_keys``."""
    parameters = {key: value for key, value in raw["parameters"].items() if key not in own_keys}
    kept = {key: raw[key] for key in ("protocol", "nodes", "link", "duration")}
    return read_scenario({**kept, "parameters": parameters})


def _detection_guarantees(scenario: Scenario) -> list[Guarantee]:
    profile = profile_of_kinds(scenario.kinds)
    assert profile is not None
    guarantees = guarantees_of(scenario, profile, conditions_of(scenario))
    return [guarantee for guarantee in guarantees if guarantee.check == _TIMELY]


def _heard_within_us(scenario: Scenario) -> int:
    """Return the time within which a live node is heard: an interval, and a tenth for the links."""
    interval_us: int = scenario.maker()(scenario.nodes[0]).interval_us
    return interval_us * 11 // 10
