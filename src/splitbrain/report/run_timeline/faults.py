"""The faults that took effect in a run, with the nodes that they really hit."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from splitbrain._runtime.text import pluralize
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    format_range,
    group_by,
    joined,
)
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.programs.output import UntracedDetails

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.faults.usage import Usage

_ENDED_BY = {"recover": "crash", "resume": "pause", "join": "leave"}
_VERBS = {
    "crash": ("crashes", "crash", "restarts", "restart"),
    "pause": ("pauses", "pause", "resumes", "resume"),
    "leave": ("leaves", "leave", "joins", "join"),
}
_STOPPING = (f.Crash, f.Recover, f.CrashLoop, f.Restart, f.Pause, f.Resume)
_NOUNS: dict[type[f.Fault], str] = {
    f.Partition: "partition",
    f.Disk: "disk fault",
    f.Slow: "slowdown",
    **dict.fromkeys((f.Link, f.Hold, f.OneMessage), "network fault"),
    **dict.fromkeys((f.ClockOffset, f.ClockDrift, f.ClockStep), "clock fault"),
}


@dataclass(slots=True)
class Stop:
    """A period in which a node was down, paused or absent."""

    node: str
    kind: str
    at_us: int
    until_us: int | None = None


def find_stops(run: RunResult) -> list[Stop]:
    """Return the nodes' stops, except those that only delay a command's start."""
    stops: list[Stop] = []
    current: dict[tuple[str, str], Stop] = {}
    delayed_starts = run.cluster.get_or_create_shared_state(UntracedDetails).delayed_starts
    for at, node, kind in run.cluster.lifecycle:
        has_started = at >= run.startup_us and (at, node) not in delayed_starts
        if kind in _VERBS and has_started and (node, kind) not in current:
            current[node, kind] = Stop(node, kind, at)
            stops.append(current[node, kind])
        if kind == "crash":  # a paused node that crashes never resumes
            current.pop((node, "pause"), None)
        elif stop := current.pop((node, _ENDED_BY.get(kind, "")), None):
            stop.until_us = at
    return stops


def fault_facts(
    run: RunResult, stops: Sequence[Stop], role_at: Callable[[str, int], str]
) -> Iterator[Fact]:
    """Yield each fault, followed by its repair if it had one."""

    def name(nodes: Sequence[str], at: int) -> str:
        roles = {node: role for node in nodes if (role := role_at(node, at))}
        others = format_nodes(node for node in nodes if node not in roles)
        return ", ".join(filter(None, [*(f"{n} ({role})" for n, role in roles.items()), others]))

    def with_repair(fault: Fact, text: str) -> Iterator[Fact]:
        yield fault
        if fault.until_us is not None and fault.until_us < run.end_us:
            yield Fact(fault.until_us, "repair", _describe_repairs, fault.nodes, text, fault)

    clean_stops = run.cluster.get_or_create_shared_state(UntracedDetails).clean_stops
    for key, same in group_by(stops, lambda s: (s.at_us, s.until_us, s.kind)).items():
        (at, until, kind), nodes = key, tuple(stop.node for stop in same)
        stop, restart = _VERBS[kind][len(nodes) > 1 :: 2]
        noun = kind.replace("leave", "departure")
        if kind == "crash" and all((at, node) in clean_stops for node in nodes):
            stop, noun = "stop cleanly" if len(nodes) > 1 else "stops cleanly", "clean stop"
        text = f"{name(nodes, at)} {stop}"
        fact = Fact(at, "fault", _describe_faults, nodes, text, key, until, noun)
        yield from with_repair(fact, f"{format_nodes(nodes)} {restart}")
    for node, (at, command) in run.cluster.admin_nodes.items():
        if run.cluster.startup.is_complete and at >= run.startup_us:
            text = f"{node} runs `{command}`"
            yield Fact(at, "fault", _describe_faults, (node,), text, node, None, "command")
    used = [(u, u.fault_with_actual_times) for u in run.usage if u.touched]
    releases = [fault.at_us for _, fault in used if isinstance(fault, f.Release)]
    facts = []
    for usage, fault in used:
        if fault is None or isinstance(fault, (*_STOPPING, f.Release)):
            continue
        ends = [fault.until_us] if fault.until_us and not isinstance(fault, f.OneMessage) else []
        ends += [at for at in releases if at >= fault.at_us and isinstance(fault, f.Hold)]
        text = _describe_fault(usage, partial(name, at=fault.at_us))
        fact = Fact(fault.at_us, "fault", _describe_faults, usage.targets, text, usage.index)
        fact.until_us, fact.label = min(ends, default=None), _NOUNS.get(type(fault), "node fault")
        facts.append(fact)
    for noun, alike in group_by(facts, lambda fact: fact.label).items():
        ending = "heals" if noun == "partition" else "ends"
        starts = sorted(fact.at_us for fact in alike)
        ends = sorted(fact.until_us or run.end_us for fact in alike)
        for fact in alike:
            end = fact.until_us or run.end_us
            active = bisect_left(starts, end) - bisect_left(ends, end)
            which = f" that began at {format_range([fact.at_us])}" * (active > 1)
            yield from with_repair(fact, f"the {noun}{which} {ending}")


def _describe_fault(usage: Usage, name: Callable[[Sequence[str]], str]) -> str:
    """Describe a fault without its times, naming the nodes that a role or a draw selected."""
    fault = usage.fault_with_actual_times
    if usage.groups:
        split = {node for side in usage.groups for node in side}
        bridge = format_nodes(node for node in usage.targets if node not in split)
        through = f", connected only through {bridge}" * bool(bridge)
        return f"partition: {' | '.join(map(name, usage.groups))}{through}"
    if usage.blocked and fault.shape == "one_way":
        senders = [node for nodes, _ in usage.blocked for node in nodes]
        receivers = [node for node in usage.blocked[0][1] if [node] != senders]
        return f"nothing gets from {name(senders)} to {name(receivers)}"
    chosen = ""
    if usage.targets and hasattr(fault, "targets"):
        fault = replace(fault, targets=f.node_targets(usage.targets))
    elif usage.targets and not isinstance(fault, f.Partition):
        chosen = f" (here {format_nodes(usage.targets)})"
    return describe(fault, times=False, seconds=True) + chosen


def fold_repair(repair: Fact) -> None:
    """Add a fault's duration to its text, so that its repair needs no line."""
    fault = repair.key
    assert isinstance(fault, Fact)
    down = "down " * (fault.label == "crash")
    fault.text += f", {down}for {duration(repair.at_us - fault.at_us)}"


def _describe_faults(facts: Sequence[Fact]) -> str:
    if len(facts) == 1:
        return facts[0].text
    counts = (
        pluralize(len(same), noun, "crashes" if noun == "crash" else "")
        for noun, same in group_by(facts, lambda fact: fact.label).items()
    )
    more = f"{facts[0].text}; {pluralize(len(facts) - 1, 'more fault')}"
    return first_fitting(joined(facts), *[more] * (len(facts) == 2), ", ".join(counts))


def _describe_repairs(facts: Sequence[Fact]) -> str:
    count = f"{len(facts)} faults end"
    are_distinct = len({one.text for one in facts}) == len(facts)
    return first_fitting(joined(facts), count) if are_distinct else count
