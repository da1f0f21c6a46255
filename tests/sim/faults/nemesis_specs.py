"""Strategies for a nemesis's settings, and measures of the plans that it draws."""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st

from splitbrain.sim.faults.faults import Crash, CrashLoop, Disk, Pause, Recover, Resume, Target
from splitbrain.sim.faults.nemesis_spec import NemesisSpec
from splitbrain.sim.faults.plan import Plan

S = 1_000_000
NODES = ("n1", "n2", "n3", "n4", "n5")
RACKS = {"r1": ("n1", "n2"), "r2": ("n3", "n4"), "r3": ("n5",)}
ZONES = {"z1": ("n1", "n2", "n3"), "z2": ("n4", "n5")}
REGIONS = {"Dallas": NODES}
PLACES: dict[str, Any] = {"racks": RACKS, "zones": ZONES, "regions": REGIONS}
FOREVER = 10**18


def _within(groups: dict[str, tuple[str, ...]], nodes: tuple[str, ...]) -> dict[str, Any]:
    inside = {name: [one for one in members if one in nodes] for name, members in groups.items()}
    return {name: members for name, members in inside.items() if members}


def downtimes(plan: Plan) -> list[tuple[int, int, tuple[Target, ...]]]:
    """Return the intervals during which each fault keeps its targets down or paused."""
    found = []
    for fault in plan:
        if isinstance(fault, CrashLoop | Crash | Pause):
            end = fault.until_us if fault.until_us is not None else _opposite(plan, fault)
            found.append((fault.at_us, end, fault.targets))
        if isinstance(fault, Disk) and (fault.kind == "full" or _stays_down(fault)):
            found.append((fault.at_us, FOREVER, fault.targets))
    return found


def _stays_down(fault: Disk) -> bool:
    return fault.kind == "corrupt" and fault.detected


def _opposite(plan: Plan, fault: Crash | CrashLoop | Pause) -> int:
    kind = Resume if isinstance(fault, Pause) else Recover
    ends = [
        other.at_us
        for other in plan
        if isinstance(other, kind) and other.targets == fault.targets and other.at_us > fault.at_us
    ]
    return min(ends, default=FOREVER)


def most_hit(targets: tuple[Target, ...], nodes: tuple[str, ...]) -> int:
    """Return the maximum number of nodes that the targets select; ``leader`` is a sole role."""
    sizes = {"all": len(nodes), "node": 1}
    return sum(
        len(_within(PLACES[target.kind + "s"], nodes)[target.name])
        if target.kind in ("rack", "zone", "region")
        else (1 if target.name == "leader" else len(nodes))
        if target.kind == "role"
        else sizes.get(target.kind, target.count)
        for target in targets
    )


def most_down(plan: Plan, nodes: tuple[str, ...] = NODES) -> int:
    """A sweep line over all beginnings and ends; an end comes before a beginning at that time."""
    changes = []
    for start, end, targets in downtimes(plan):
        count = most_hit(targets, nodes)
        changes += [(start, 1, count), (end, 0, -count)]
    down = most = 0
    for _, _, change in sorted(changes):
        down += change
        most = max(most, down)
    return most


@st.composite
def specs(draw: st.DrawFn, mode: str) -> NemesisSpec:
    start = draw(st.integers(0, 10 * S))
    stop = start + draw(st.sampled_from([1, 2, 777, S - 1, S, 30 * S, 3600 * S]))
    heal = stop + draw(st.integers(0, 10 * S)) if mode == "liveness" else None
    return NemesisSpec(
        mode=mode,  # type: ignore[arg-type]
        intensity=draw(st.floats(0.01, 1)),
        budget=draw(st.integers(1, 30)),
        start_us=start,
        stop_us=stop,
        heal_at_us=heal,
        max_down=draw(st.none() | st.integers(0, 5)),
        sole_roles=("leader",),
    )


both_modes = specs("safety") | specs("liveness")
