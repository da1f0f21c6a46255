"""Lists the settings that a subclass's campaign of ``checks: auto`` did not vary.

Suppose that a subclass of the Raft server loses its sessions in a snapshot. A file with
``nemesis: auto`` and ``checks: auto`` passes it, because all of its seeds have the default options,
with which no server takes a snapshot. So the pass gets a note, which says what all seeds had in
common and gives the command that runs the protocol's fuzzing scenario with the class.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import join_with_and, join_with_or, pluralize
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.model import has_auto
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.reading.draw_syntax import parse_draw
from splitbrain.scenarios.traffic.workload import operations_of
from splitbrain.sim.faults.faults import fault_family

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario

# Each has the names of a summary's coverage, and then those of ``nemesis: auto``.
_CLOCK_FAULTS = frozenset(
    ("clock_offset", "clock_step", "clock_drift", "clock-skew", "clock-step", "clock-drift")
)
_DISK_FAULTS = frozenset(("disk", "slow-disk", "crash-in-write"))


def unvaried_settings(scenario: Scenario, summary: Mapping[str, Any]) -> dict[str, str]:
    """Describe what all seeds had in common, by topic.

    The result is empty unless a subclass of a core protocol passed a campaign of ``checks: auto``.
    """
    cls = scenario.right.classes[0]
    tested = under_test(cls)
    completion = scenario.completion
    is_auto = completion is not None and has_auto(completion.written.get("checks"))
    is_search = scenario.name == f"fuzz-{tested.family}"
    if summary["verdict"] != "ok" or is_search or not (is_auto and tested.is_subclass):
        return {}
    coverage = summary["coverage"]
    dimensions = parse_draw(scenario.raw.get("draw")).values()
    drawn = {path.partition(".")[0] for dimension in dimensions for path in dimension.paths}
    faults = set(map(fault_family, coverage["faults"]))
    faults.update(summary.get("auto_nemesis", {}).get("faults", ()))
    handled = {name.rpartition(".")[2] for name in coverage["handled"]}

    found = {}
    if drawn.isdisjoint(("parameters", "node_parameters")):
        found["options"] = "the same options"
    if "nodes" not in drawn:
        found["nodes"] = pluralize(len(scenario.nodes), "node")
    # Drawn assumptions may let `nemesis: auto` set a seed's clocks, which is no fault.
    may_set_clocks = scenario.clocks or not drawn.isdisjoint(("clocks", "assumptions"))
    if not may_set_clocks and faults.isdisjoint(_CLOCK_FAULTS):
        found["clocks"] = "exact clocks"
    may_delay_writes = scenario.disk_sync is not None or "disk" in drawn
    if spec_of(cls).durable and not may_delay_writes and faults.isdisjoint(_DISK_FAULTS):
        found["disks"] = "perfect disks"
    if uncalled := [name for name in operations_of(cls) if name not in handled]:
        found["operations"] = f"no call of {join_with_or(uncalled)}"
    return found


def unvaried_note(scenario: Scenario, unvaried: Mapping[str, str]) -> str:
    """Return the note for the result of `unvaried_settings`. Its last line is the command."""
    return (
        f"every seed had {join_with_and([*unvaried.values()])}. The protocol's fuzzing scenario "
        f"varies more, so test your class with it too:\n{_fuzz_command(scenario)}"
    )


def _fuzz_command(scenario: Scenario) -> str:
    from splitbrain.search.shrinking.output import import_paths  # it imports the shrinker

    name = scenario.raw["protocol"]
    if name.startswith("__main__:"):  # a notebook's class, which no other process can import
        return f"sb.campaign({name.partition(':')[2]})"
    command = shell.join(["splitbrain", "fuzz", name])
    if folders := import_paths({"protocol": name}, Path()):
        return shell.with_variable("PYTHONPATH", os.pathsep.join(folders), command)
    return command
