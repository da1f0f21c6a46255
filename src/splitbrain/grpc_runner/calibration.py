"""Machine calibration: simulate a scenario with the latencies measured on a real machine.

    # machine.yaml, written by `splitbrain calibrate`
    transport: {empirical: [210us, 260us, 900us]}   # per message, on top of the link latency
    sync: {empirical: [3900us, 4200us, 9ms]}        # per fsync
    service: 350us                                  # CPU time per step

The values go into the scenario's ``link``, ``disk`` and ``service``, and thus into the trace, so
runs stay reproducible. Unmeasured values are omitted from the file and must be filled in by the
user.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from typing import Any

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.errors import Problem, ScenarioError
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.scenarios.reading.yaml_events import UnreadableError
from splitbrain.sim.links.latency import Empirical, Latency
from splitbrain.sim.links.latency_syntax import parse_latency
from splitbrain.sim.validation import FieldError, Fields

PARTS = ("transport", "sync", "service")
MISSING = "a latency; calibrate with a scenario that exercises it, or write 0ms to ignore it"
"""Validation message for a latency missing from a calibration file."""
SAMPLES = 200
"""Number of samples used to approximate the sum of link latency and transport overhead."""


@dataclass(frozen=True, slots=True)
class Machine:
    """A machine's transport, fsync and per-step CPU latencies; None where not measured."""

    transport: Latency | None
    sync: Latency | None
    service: Latency | None

    @property
    def measured(self) -> tuple[str, ...]:
        """The names of the latencies that were measured."""
        return tuple(name for name in PARTS if getattr(self, name) is not None)

    def to_value(self) -> dict[str, Any]:
        """Return the measured latencies as plain data in the calibration file format."""
        return {name: getattr(self, name).to_value() for name in self.measured}

    def under(self, scenario: Scenario, parts: Sequence[str] = PARTS) -> Scenario:
        """Return a copy of ``scenario`` that simulates this machine's measured latencies.

        ``parts`` selects which of the latencies (transport, sync, service) to apply.

        Unmeasured latencies are skipped. Region and graph topologies keep their link latencies,
        which dwarf the transport overhead.
        """
        if (draw := scenario.draw) is not None:

            def calibrated(template: Scenario, seed: int) -> Scenario:
                return replace(self.under(draw(template, seed), parts), metrics=template.metrics)

            return replace(scenario, draw=calibrated)
        raw = dict(scenario.raw)
        if "sync" in parts and self.sync is not None:
            raw["disk"] = {"sync": self.sync.to_value()}
        if "service" in parts and self.service is not None:
            raw["service"] = self.service.to_value()
        link = scenario.topology.common_link_spec
        if "transport" in parts and self.transport is not None and link is not None:
            slower = replace(link, latency=_sum(link.latency, self.transport))
            raw["link"] = slower.to_value()
        return replace(from_value(raw, scenario.source), drawn=scenario.drawn)


def _sum(one: Latency, other: Latency) -> Latency:
    """Approximate the sum of two latency distributions by sampling."""
    draws = one.make_sampler(Random(1)), other.make_sampler(Random(2))
    return Empirical(tuple(sorted(draws[0]() + draws[1]() for _ in range(SAMPLES))))


def read_machine(path: Path) -> Machine:
    """Load a calibration file; raise ScenarioError for bad YAML, FieldError for bad values."""
    try:
        document = read_yaml(path.read_bytes())
    except UnreadableError as stop:
        raise ScenarioError([Problem.of(stop.error, str(path), stop.place)]) from None
    if document.flaws:
        raise ScenarioError(Problem.of(one.error, str(path), one.place) for one in document.flaws)
    if not isinstance(document.value, Mapping):
        raise FieldError(
            str(path), f"a file with {', '.join(PARTS)}, as written by `splitbrain calibrate`"
        )
    fields = Fields(document.value, PARTS, "a calibration file")
    found = {name: fields.read_required(name, parse_latency, MISSING) for name in PARTS}
    try:
        return fields.build_or_raise_errors(lambda: Machine(**found))
    except FieldError as error:
        raise error.with_path_prefix(path.name) from None
