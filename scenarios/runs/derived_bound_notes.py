"""The note for a user's subclass that misses a time bound which the loader has derived.

Suppose that a subclass of gossip contacts a peer only in every tenth cycle. It is correct, but it
misses the bound that was derived from `period` for the bundled class. We cannot tell it from a
subclass that never delivers, so the verdict stands, and the note shows how to allow more time.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain.scenarios.model import AUTO, CheckSpec, Scenario, split_entry
from splitbrain.scenarios.process.class_loading import is_bundled_protocol
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import format_flow

_EXAMPLE_FACTOR = 10


def derived_bound_remarks(
    scenario: Scenario, violations: Iterable[tuple[str, str]]
) -> Iterator[Remark]:
    """Yield the note, if any. Each violation is the name of a result and the id of its rule."""
    completion, cls = scenario.completion, scenario.right.classes[0]
    if completion is None or is_bundled_protocol(cls):
        return
    violated = list(violations)
    specs = [
        spec
        for spec, rules in completion.derived_checks
        if any(rule in rules and _is_result_of(spec, name) for name, rule in violated)
    ]
    if not specs:
        return
    written = completion.written["checks"]
    checks = [AUTO] if written == AUTO else list(written)
    for spec in specs:
        checks = _with_longer_bound(checks, spec)
    bounds = (f"{format_duration(spec.parameters['bound_us'])} for {spec.id}" for spec in specs)
    remedy = {"checks": format_flow(checks)}
    if not any(spec.parameters.get("detector") for spec in specs):
        remedy = {f"checks.{spec.id}.bound": _longer_bound(spec) for spec in specs}
    sentence = (
        f"the bound of {' and '.join(bounds)} assumes the timing of the bundled protocol. If "
        f"{cls.__name__} is slower by design, write a bound of your own, as in "
        f"`checks: {format_flow(checks)}`"
    )
    condition = "it needs more time by design (splitbrain derived this bound)"
    yield Remark(condition, Kind.RELAXATION, remedy=remedy, sentence=sentence)


def _longer_bound(spec: CheckSpec) -> str:
    return format_duration(_EXAMPLE_FACTOR * spec.parameters["bound_us"])


def _is_result_of(spec: CheckSpec, name: str) -> bool:
    """Return whether a check gave a result, whose name may add a detector or a rumor."""
    if detector := spec.parameters.get("detector"):
        return name in (spec.id, f"{spec.id}[{detector}]")
    return name.partition("[")[0] == spec.id


def _with_longer_bound(checks: list[Any], spec: CheckSpec) -> list[Any]:
    """Give the written entry of a check a longer bound, or add an entry with one."""
    bound = {"bound": _longer_bound(spec)}
    detector = spec.parameters.get("detector")
    for index, entry in enumerate(checks):
        name, options = split_entry(entry)
        is_same = name == spec.id and options.get("detector") in (None, detector)
        if is_same and "bound" not in options:
            return [*checks[:index], {name: {**options, **bound}}, *checks[index + 1 :]]
    return [*checks, {spec.id: {"detector": detector, **bound} if detector else bound}]
