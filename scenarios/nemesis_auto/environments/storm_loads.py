"""The load of a storm, whose calls race from its first moment."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.scenarios.nemesis_auto.environments.loads import LoadPlanner
from splitbrain.scenarios.nemesis_auto.timeline import (
    Timeline,
    draw_timeline,
    load_after_faults_us,
    quiet_period_us,
)
from splitbrain.scenarios.process.class_loading import invariant_of, is_bundled_protocol
from splitbrain.scenarios.runs.fitting_record import fitting_of, is_general_search
from splitbrain.scenarios.traffic.generators import KvGenerator
from splitbrain.sim.units import format_duration

_LENGTHS = (12, 18)  # in time scales
_AWAITED_PROPERTIES = ("eventually-always", "finally")
_SHARE_COLLIDING = 0.7  # of the general search's storms


class StormLoadPlanner(LoadPlanner):
    """Gives ``load`` the pace and the commands of a storm."""

    def plan(self) -> Timeline:
        """Change the load, and return the phases of the run."""
        load, scenario = self.load, self.load.scenario
        if self._may_pace_clients:
            line = self._race_clients()
        elif scenario.traffic is None and self._is_ours and not load.needs.late_operations:
            line = self._race_calls()
        else:
            line = draw_timeline(load, self.pilot, self.scale_us, vary_load=self._is_ours)
            heal_us = min(line.heal_us, line.start_us + max(_LENGTHS) * self.scale_us)
            line = replace(line, heal_us=heal_us)
        if scenario.traffic is not None:
            self._choose_commands()
            self._prefer_appends()
        return line

    def _one_of(self, *scales: float) -> int:
        return self.load.draw.time(self.scale_us * self.load.draw.choice(scales))

    def _timeline(self, start_us: int, heal_us: int, busy_us: int) -> Timeline:
        quiet_us = quiet_period_us(self.load, self.pilot, self.scale_us)
        if self.load.needs.final_state:  # exponential backoff waits as long as the faults lasted
            quiet_us = max(quiet_us, heal_us - start_us)
        planned_us = self.load.scenario.last_planned_end_us
        end_us = max(heal_us, busy_us, planned_us, *self.load.calls_us()) + quiet_us
        return Timeline(self.scale_us, start_us, heal_us, end_us)

    def _race_clients(self) -> Timeline:
        load, environment = self.load, self.environment
        think_us = self._one_of(0.2, 1, 3)
        if not environment.may_change("traffic.bursts"):
            think_us = max(think_us, self._longest_written_think_us())
        load.traffic_changes["think"] = f"1us..{format_duration(think_us)}"
        self._speed_up_links()
        self._vary_clients()
        if "clients" in load.traffic_changes:  # more would make the history costly to check
            load.traffic_changes["clients"] = load.draw.choice((2, 3, 3, 5))
        if self._may_pin_clients:
            load.traffic_changes["pinned"] = True
            self.names.append("pinned clients")
        heal_us = load.first_us + self._one_of(*_LENGTHS)
        # Every client must get to invoke an operation once the network is good again.
        tail_us = load_after_faults_us(load, self.pilot, self.scale_us) + 2 * think_us
        until_us = max(heal_us, load.scenario.last_planned_end_us) + tail_us
        load.stop_traffic(until_us)
        return self._timeline(0, heal_us, until_us)

    @property
    def _may_pin_clients(self) -> bool:
        """Whether the seed drew that, and no property of the user's may wait for their answers."""
        environment, checks = self.environment, self.load.scenario.checks
        awaited = (one.parameters["that"] for one in checks if one.id in _AWAITED_PROPERTIES)
        if not (environment.may_pin_clients and environment.may_change("traffic.pinned", "checks")):
            return False
        return all(is_bundled_protocol(invariant_of(one)) for one in awaited)

    def _prefer_appends(self) -> None:
        """Let the writes append, so that any later read shows a lost or a repeated one."""
        scenario, changes = self.load.scenario, self.load.traffic_changes
        fitting = fitting_of(scenario)
        lacks_append = fitting is not None and "append" in (*fitting.refused, *fitting.unserved)
        is_kv = scenario.traffic is not None and scenario.traffic.caller is KvGenerator
        may_change = is_kv and "think" in changes and self.environment.may_change("traffic.mix")
        if may_change and not lacks_append and (gets := self.load.draw.choice((0, 15, 50))):
            changes["mix"] = {"get": f"{gets}%", "append": f"{100 - gets}%"}

    def _race_calls(self) -> Timeline:
        load = self.load
        start_us = load.first_us
        is_drawn = is_general_search(load.scenario) and self.environment.may_change("workload")
        if is_drawn and load.draw.chance(_SHARE_COLLIDING):
            self._collide_first_calls(start_us)
        length_us = self._one_of(*_LENGTHS)
        if not is_general_search(load.scenario):
            # Most transactions abort in a storm. Those after it show what the others have left.
            span_us = (load.last_us or start_us) - start_us
            length_us = min(length_us, load.draw.time(span_us * load.draw.choice((0.4, 0.7))))
        return self._timeline(start_us, start_us + length_us, start_us)

    def _collide_first_calls(self, start_us: int) -> None:
        """Move each node's first call to the start. A protocol may decide once, and at once."""
        load, within_us = self.load, self._one_of(0.05, 0.2)
        nodes = [item.node for item in load.workload]
        load.workload = tuple(
            item
            if item.node in nodes[:index]
            else replace(
                item, at_us=min(item.at_us, start_us + int(load.draw.between(0, within_us)))
            )
            for index, item in enumerate(load.workload)
        )
