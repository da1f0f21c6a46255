"""The timeline of one seed: its load, the period with faults, and the healed phase after it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from splitbrain.scenarios.auto.pilot import Pilot
from splitbrain.scenarios.auto.sampling import Sampler
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.model import CheckSpec, Scenario
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic
from splitbrain.scenarios.traffic.spec import Traffic, WorkItem
from splitbrain.sim.check.detectors import STRONG_COMPLETENESS
from splitbrain.sim.check.liveness import PROGRESS
from splitbrain.sim.units import format_duration

_SHARE_UNCHANGED = 0.2
_MAX_REPEATS = 3  # times as many calls as the scenario has


@dataclass(frozen=True, slots=True)
class Needs:
    """What a scenario's checks need from a run in order to reach a verdict.

    Attributes:
        bound_us: The longest time bound, which runs from the end of the last fault.
        final_state: Whether a check looks at the end of the run, without saying how long the
            system may take to get there.
        late_operations: Whether operations must be invoked after the last fault.
        permanent_crash: Whether a node must crash for good.
        same_calls: Whether the user's code checks the run, and so may count on its operations.
        same_times: Whether a check counts on the scenario's own times.
    """

    bound_us: int
    final_state: bool
    late_operations: bool
    permanent_crash: bool
    same_calls: bool
    same_times: bool

    @classmethod
    def of(cls, specs: Iterable[CheckSpec]) -> Needs:
        """Derive the needs from the checks' parameters and obligations."""
        checks = [(CHECKS.find(spec.id), spec) for spec in specs]
        given = [{**check.parameters, **spec.parameters} for check, spec in checks]
        obligations = [one for check, _ in checks for one in check.obligations]
        opaque = any(not check.obligations or check.id == "finally" for check, _ in checks)
        unbounded = any(
            any(one.liveness for one in check.obligations) and not _bounds(parameters)
            for (check, _), parameters in zip(checks, given, strict=True)
        )
        return cls(
            bound_us=max((us for parameters in given for us in _bounds(parameters)), default=0),
            final_state=opaque or unbounded,
            late_operations=PROGRESS in obligations,
            permanent_crash=STRONG_COMPLETENESS in obligations,
            same_calls=opaque or any("that" in parameters for parameters in given),
            same_times=opaque or any(parameters.get("from_us") for parameters in given),
        )


def _bounds(parameters: dict[str, Any]) -> list[int]:
    return [parameters[name] for name in ("bound_us", "within_us") if name in parameters]


@dataclass(slots=True)
class Timeline:
    """The load and the phases of one seed. Faults start and end in [``start_us``, ``heal_us``].

    Attributes:
        changes: New values for sections of the scenario.
        calls_us: The times of the workload's operations, in order.
        clients: The number of traffic clients.
        first_us: The start of the load.
        last_us: The end of the load, or None if it lasts as long as the run.
    """

    first_us: int
    last_us: int | None
    calls_us: list[int]
    clients: int
    changes: dict[str, Any] = field(default_factory=dict)
    start_us: int = 0
    heal_us: int = 0
    duration_us: int = 0


@dataclass(frozen=True, slots=True)
class TimelinePlanner:
    """Draws timelines for a scenario whose time scale is ``scale_us``."""

    scenario: Scenario
    pilot: Pilot
    needs: Needs
    scale_us: int
    draw: Sampler

    def plan(self, *, vary_load: bool = True) -> Timeline:
        """Draw a timeline. Without ``vary_load``, only the run's duration may change."""
        scenario, draw, scale = self.scenario, self.draw, self.scale_us
        line = self._as_written()
        settle_us = scenario.duration_us // 2
        if line.last_us is not None:
            settle_us = scenario.duration_us - line.last_us
        length_us = min(scenario.duration_us, draw.time(scale * draw.log_uniform(8, 40)))
        varies = vary_load and not draw.chance(_SHARE_UNCHANGED)
        if varies:
            self._vary_clients(line)
        if varies and self._can_move_load():
            self._move_load(line, length_us)
        else:
            end_us = line.last_us or self.pilot.last_operation_us or scenario.duration_us
            line.start_us = draw.time(draw.uniform(line.first_us - length_us, end_us))
            line.start_us = max(0, min(line.start_us, end_us - length_us // 2))
        line.heal_us = min(line.start_us + length_us, self._latest_heal(line))
        if isinstance(scenario.traffic, MaelstromTraffic):  # the nodes are initialized before this
            line.start_us = max(line.start_us, line.first_us)
        line.start_us = min(line.start_us, max(0, line.heal_us - 2 * scale))
        quiet_us = self.needs.bound_us + 4 * scale
        if self.needs.final_state:
            quiet_us = max(quiet_us, 10 * scale, settle_us)
        line.duration_us = max(line.heal_us, line.last_us or 0) + quiet_us
        if self.needs.same_times or scenario.faults:
            listed_us = scenario.faults.last_end_us() + quiet_us
            line.duration_us = max(line.duration_us, scenario.duration_us, listed_us)
        line.duration_us = max(line.duration_us, *line.calls_us[-1:], 1)
        return line

    def _as_written(self) -> Timeline:
        scenario, traffic = self.scenario, self.scenario.traffic
        calls = _call_times(scenario.workload)
        times = [*calls[:1], *calls[-1:]]
        endless = False
        if traffic is not None:
            times += [call.at_us for call in (*traffic.calls, *traffic.also)]
            if not traffic.calls:
                times += [traffic.from_us, traffic.until_us or 0]
                endless = traffic.until_us is None
        last_us = None if endless or not times else min(max(times), scenario.duration_us)
        first_us = traffic.from_us if isinstance(traffic, MaelstromTraffic) else min(times or [0])
        return Timeline(first_us, last_us, calls, traffic.clients if traffic else 0)

    def _latest_heal(self, line: Timeline) -> int:
        if line.last_us is None:
            return self.scenario.duration_us
        if isinstance(self.scenario.traffic, MaelstromTraffic):  # it times its final reads itself
            return line.last_us
        if self.needs.late_operations:
            return max(line.last_us // 2, line.last_us - 2 * self.scale_us)
        return line.last_us + 6 * self.scale_us

    def _is_drawn(self, path: str) -> bool:
        """Return whether the scenario's ``draw`` section chose this setting or a part of it."""
        return any(
            f"{one}.".startswith(f"{path}.") or path.startswith(f"{one}.")
            for one in self.scenario.drawn
        )

    def _can_move_load(self) -> bool:
        """Return whether nothing but the load depends on the scenario's times."""
        scenario, traffic = self.scenario, self.scenario.traffic
        scripted = traffic is not None and bool(traffic.calls or traffic.also)
        # A denser load could overload nodes of limited capacity, which would not be their fault.
        limited = scenario.service is not None or scenario.inbox is not None
        has_load = traffic is not None or bool(scenario.workload) or not scenario.kinds.has_programs
        return has_load and not (scripted or limited or scenario.faults or self.needs.same_times)

    def _move_load(self, line: Timeline, length_us: int) -> None:
        """Fit the load into a period of faults at the start of the run."""
        scenario, traffic, draw = self.scenario, self.scenario.traffic, self.draw
        end_us = length_us + 2 * self.scale_us * self.needs.late_operations
        if isinstance(traffic, MaelstromTraffic):
            line.start_us = traffic.from_us
            end_us += traffic.from_us
        elif traffic is not None:
            line.changes["traffic"] = {**self._traffic(line), "from": 0}
        if traffic is not None and traffic.until_us is not None:
            line.changes["traffic"] = {**self._traffic(line), "until": format_duration(end_us)}
        if scenario.workload:
            fills = self.needs.late_operations and traffic is None
            share = 1 if fills else draw.log_uniform(0.25, 1)
            items = self._moved_workload(share * end_us / max(1, line.calls_us[-1]), end_us)
            line.calls_us = _call_times(items)
            line.changes["workload"] = [
                _with_times(raw, item)
                for raw, item in zip(scenario.raw["workload"], items, strict=True)
            ]
        if line.last_us is not None:
            line.last_us = end_us if traffic is not None else line.calls_us[-1]

    def _moved_workload(self, factor: float, end_us: int) -> list[WorkItem]:
        """Scale all times alike, which keeps the order of calls and keeps simultaneous ones so."""
        items = []
        for item in self.scenario.workload:
            at_us, every_us = round(item.at_us * factor), max(1, round(item.every_us * factor))
            times = item.times
            if item.every_us and times > 1 and not self.needs.same_calls:
                times = max(times, min(_MAX_REPEATS * times, 1 + (end_us - at_us) // every_us))
            items.append(WorkItem(at_us, item.invoke, {}, every_us=every_us, times=times))
        return items

    def _traffic(self, line: Timeline) -> dict[str, Any]:
        return dict(line.changes.get("traffic") or self.scenario.raw["traffic"])

    def _vary_clients(self, line: Timeline) -> None:
        """Vary the number and pace of the clients, and make their operations collide."""
        traffic = self.scenario.traffic
        if traffic is None or traffic.calls or traffic.also or self.needs.same_times:
            return
        if isinstance(traffic, MaelstromTraffic):
            varied = self._maelstrom_clients(traffic)
        elif traffic.loop == "closed" and traffic.operations is None:
            varied = self._closed_loop_clients(traffic)
        else:
            return
        chosen = {key: one for key, one in varied.items() if not self._is_drawn(f"traffic.{key}")}
        line.changes["traffic"] = {**self._traffic(line), **chosen}
        line.clients = chosen.get("clients", line.clients)

    def _maelstrom_clients(self, traffic: MaelstromTraffic) -> dict[str, Any]:
        if traffic.rate is None:
            return {}
        return {"rate": f"{max(1, round(60 * traffic.rate * self.draw.log_uniform(0.5, 3)))}/m"}

    def _closed_loop_clients(self, traffic: Traffic) -> dict[str, Any]:
        draw, scale, written = self.draw, self.scale_us, self.scenario.raw["traffic"]
        varied: dict[str, Any] = {}
        clients = traffic.clients
        # Faults and links may name clients, and a single client may be an assumption.
        if clients > 1 and not self.scenario.faults and "topology" not in self.scenario.raw:
            clients = varied["clients"] = draw.choice(range(2, max(6, clients) + 1))
        if self.scenario.service is None:
            think_us = draw.time(clients * scale * draw.log_uniform(0.05, 0.8))
            varied["think"] = f"1us..{format_duration(think_us)}"
        timeout_us = draw.time(max(4 * self.pilot.operation_us, scale * draw.log_uniform(0.3, 2)))
        if timeout_us < traffic.options.timeout_us and traffic.options.hedge_us is None:
            base_us = draw.time(scale / 20)
            backoff = {"base": format_duration(base_us), "cap": format_duration(10 * base_us)}
            impatient = {"timeout": format_duration(timeout_us), "backoff": backoff}
            varied["client"] = {**impatient, **(written.get("client") or {})}
        if traffic.machine == "kv" and not traffic.workload:
            varied["keys"] = min(traffic.keys, draw.choice((1, 1, 2, traffic.keys)))
            if "mix" not in written and draw.chance(0.4):
                varied["mix"] = {"get": "75%", "put": "25%"}
        return varied


def _with_times(entry: dict[str, Any], item: WorkItem) -> dict[str, Any]:
    repeats = {"every": format_duration(item.every_us), "times": item.times}
    return {**entry, "at": format_duration(item.at_us), **(repeats if "every" in entry else {})}


def _call_times(items: Iterable[WorkItem]) -> list[int]:
    return sorted(item.at_us + n * item.every_us for item in items for n in range(item.times))
