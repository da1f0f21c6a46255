"""The faults that took effect in a run, with the nodes that they really hit."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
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
    format_repeats,
    group_by,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.describe import FULL_DISK_CRASH, describe
from splitbrain.sim.faults.targets import TRIGGER

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord
    from splitbrain.sim.faults.records import FaultRecord
    from splitbrain.sim.faults.usage import Usage

RoleAt = Callable[[str, int], str]
"""Returns the role that a node has at a time, if it is worth naming."""

_ENDED_BY = {"recover": "crash", "resume": "pause", "join": "leave"}
# The verbs for the start and the end of an outage: of one node, and of several.
_VERBS = {
    "crash": (("crashes", "restarts"), ("crash", "restart")),
    "pause": (("pauses", "resumes"), ("pause", "resume")),
    "leave": (("leaves", "joins"), ("leave", "join")),
}
_MAX_NAMED_NODES = 3


@dataclass(slots=True)
class Stop:
    """A period in which a node was down, paused or absent. ``status`` is that of an exit."""

    node: str
    kind: str
    at_us: int
    until_us: int | None = None
    status: int | None = None


def find_stops(record: RunRecord) -> list[Stop]:
    """Return the nodes' stops, except those that only delay a command's start."""
    exits = sorted(record.programs.exits.items(), reverse=True)
    statuses: dict[str, int] = {}  # of the programs that have exited, and wait for an fsync
    stops = []
    for node, kind, at, until_us, ended_by in record.facts.stops:
        while exits and exits[-1][0][0] <= at:
            (_, program), statuses[program] = exits.pop()
        status = statuses.pop(node, None) if kind == "crash" else None
        is_delayed = (at, node) in record.programs.delayed_starts
        if at >= record.untraced.startup_us and not is_delayed:
            is_repaired = _ENDED_BY.get(ended_by) == kind  # a paused node may crash instead
            stops.append(Stop(node, kind, at, until_us if is_repaired else None, status))
    return stops


def stop_at(stops: Sequence[Stop], at: int) -> Stop | None:
    """Return the stop, among those of one node, that includes a time."""
    place = bisect_right(stops, at, key=lambda stop: stop.at_us)
    is_within = place > 0 and at < (stops[place - 1].until_us or at + 1)
    return stops[place - 1] if is_within else None


def cuts_at(record: RunRecord, at: int) -> list[FaultRecord]:
    """Return the partitions that are in effect at a time."""
    return [cut for cut in record.partitions if cut.is_in_force(at)]


def _name(role_at: RoleAt, nodes: Sequence[str], at: int) -> str:
    roles = {node: role for node in nodes if (role := role_at(node, at))}
    names = [f"{node} ({role})" for node, role in roles.items()]
    if rest := [node for node in nodes if node not in roles]:
        others = format_nodes(rest)
        if names and others == f"{len(rest)} nodes":
            return f"{', '.join(names)} and {len(rest)} more"
        names.append(others)
    return ", ".join(names)


def _outage_verbs(kind: str, nodes: int) -> tuple[str, str]:
    singular, plural = _VERBS[kind]
    return plural if nodes > 1 else singular


def word_faults(record: RunRecord, role_at: RoleAt) -> dict[int, str]:
    """Return the short words of each fault that began, by its index in the plan."""
    words = {}
    for usage in record.usage:
        name = partial(_name, role_at, at=usage.start_time_us)
        kind = usage.fault.stops
        if kind and usage.targets and not isinstance(usage.fault, f.Restart):
            stop, _ = _outage_verbs(kind, len(usage.targets))
            words[usage.index] = f"{name(usage.targets)} {stop}"
        else:
            words[usage.index] = _describe_fault(usage, name)
    return words


def fault_facts(
    record: RunRecord, stops: Sequence[Stop], role_at: RoleAt, is_detailed: bool
) -> Iterator[Fact]:
    """Yield each fault, followed by its repair if it had one, and the exits of programs.

    A partition that has blocked nothing is included only with ``is_detailed``, because in a
    playground a teacher may just have drawn it.
    """
    name, end_us = partial(_name, role_at), record.end_us

    def with_repair(fault: Fact, text: str) -> Iterator[Fact]:
        yield fault
        if fault.until_us is not None and fault.until_us < end_us:
            yield Fact(fault.until_us, "repair", _describe_repairs, fault.nodes, text, fault)

    for one in (stop for stop in stops if stop.status is not None):
        yield Fact(one.at_us, "exit", _describe_exits, (one.node,), key=one.status, data=one.status)
        if one.until_us is not None:
            yield Fact(one.until_us, "exit", _describe_restarts, (one.node,), is_minor=True)
    injected = (stop for stop in stops if stop.status is None)
    for key, same in group_by(injected, lambda s: (s.at_us, s.until_us, s.kind)).items():
        (at, until, kind), nodes = key, tuple(stop.node for stop in same)
        stop, restart = _outage_verbs(kind, len(nodes))
        noun = kind.replace("leave", "departure")
        if kind == "crash" and all((at, node) in record.programs.clean_stops for node in nodes):
            stop, noun = "stop cleanly" if len(nodes) > 1 else "stops cleanly", "clean stop"
        text = f"{name(nodes, at)} {stop}"
        fact = Fact(at, "fault", _describe_faults, nodes, text, key, until, noun, data=stop)
        yield from with_repair(fact, f"{format_nodes(nodes)} {restart}")
    for node, (at, command) in record.untraced.commands.items():
        if at >= record.untraced.startup_us:
            text = f"{node} runs `{command}`"
            yield Fact(at, "fault", _describe_faults, (node,), text, node, None, "command")
    facts = []
    for found in record.faults:
        usage, fault = found.usage, found.fault
        is_drawn_cut = is_detailed and bool(usage.groups or usage.blocked)
        is_shown_otherwise = fault.affects == "process" or isinstance(fault, f.Release)
        if is_shown_otherwise or not (found.acted or is_drawn_cut):
            continue
        text = _describe_fault(usage, partial(name, at=found.began_us))
        fact = Fact(found.began_us, "fault", _describe_faults, usage.targets, text, found.index)
        fact.label = fault.noun
        if usage.used_up_us is None:  # else its text says how many messages it lasted for
            fact.until_us = found.ended_us
        facts.append(fact)
        if found.left_down:
            yield _left_down_fact(found, stops)
    for noun, alike in group_by(facts, lambda fact: fact.label).items():
        ending = "heals" if noun == "partition" else "ends"
        starts = sorted(fact.at_us for fact in alike)
        ends = sorted(fact.until_us or end_us for fact in alike)
        for fact in alike:
            end = fact.until_us or end_us
            active = bisect_left(starts, end) - bisect_left(ends, end)
            which = f" that began at {format_range([fact.at_us])}" if active > 1 else ""
            yield from with_repair(fact, f"the {noun}{which} {ending}")


def _left_down_fact(found: FaultRecord, stops: Sequence[Stop]) -> Fact:
    """Say that the nodes which a full disk has crashed do not come back by themselves."""
    nodes = found.left_down
    crashed_us = max((stop.at_us for stop in stops if stop.node in nodes), default=found.began_us)
    stays = with_verb(nodes, "stays", "stay")
    text = f"{stays} down after the full disk; add a `recover` fault to restart"
    return Fact(crashed_us, "exit", joined, nodes, f"{text} {'it' if len(nodes) == 1 else 'them'}")


def is_fact_of(fact: Fact, usage: Usage) -> bool:
    """Return whether a fact of `fault_facts` describes this fault, given equal start times."""
    if not (usage.fault.stops or isinstance(usage.fault, f.Restart)):
        return fact.key == usage.index
    labels = ("pause",) if usage.fault.stops == "pause" else ("crash", "clean stop")
    return fact.label in labels and {*fact.nodes} == {*usage.targets}


def _describe_fault(usage: Usage, name: Callable[[Sequence[str]], str]) -> str:
    """Describe a fault without its times, naming the nodes that a role or a draw selected."""
    fault = usage.fault_with_actual_times
    if usage.groups:
        split = {node for side in usage.groups for node in side}
        bridge = format_nodes(node for node in usage.targets if node not in split)
        through = f", connected only through {bridge}" if bridge else ""
        return f"partition: {' | '.join(map(name, usage.groups))}{through}"
    if usage.blocked and fault.shape == "one_way":
        senders = [node for nodes, _ in usage.blocked for node in nodes]
        receivers = [node for node in usage.blocked[0][1] if [node] != senders]
        return f"nothing gets from {name(senders)} to {name(receivers)}"
    if isinstance(fault, f.Fire) and fault.type and not fault.skip and usage.targets:
        times_out = "times out" if len(usage.targets) == 1 else "time out"
        return f"{format_nodes(usage.targets)} {times_out} early ({fault.type})"
    chosen = ""
    if usage.has_failed_write:  # a traced command gets ENOSPC even without the option `enospc`
        fault = replace(fault, enospc=True)
    elif isinstance(fault, f.Disk) and fault.kind == "full" and usage.touched:
        fault, chosen = replace(fault, enospc=False), FULL_DISK_CRASH
    if isinstance(fault, f.Reset) and usage.targets and TRIGGER in usage.fault.src:
        fault = replace(fault, src=f.node_targets(usage.targets[-1:]))
    elif isinstance(fault, f.Reset) and usage.targets and TRIGGER in usage.fault.dst:
        fault = replace(fault, dst=f.node_targets(usage.targets[-1:]))
    elif usage.targets and hasattr(fault, "targets"):
        fault = replace(fault, targets=_as_targets(usage.targets))
    elif usage.targets and not isinstance(fault, f.Partition):
        chosen = f" (here {format_nodes(usage.targets)})"
    return describe(fault, times=False, seconds=True) + chosen


def _as_targets(nodes: Sequence[str]) -> f.Targets:
    """Return targets that name nodes briefly enough for the verb to fit on the line."""
    if len(nodes) <= _MAX_NAMED_NODES:
        return f.node_targets(nodes)
    return (f.Target("node", format_nodes(nodes), count=len(nodes)),)


def fold_repair(repair: Fact) -> None:
    """Add a fault's duration to its text, so that its repair needs no line."""
    fault = repair.key
    assert isinstance(fault, Fact)
    down = "down " if fault.label == "crash" else ""
    fault.ending = f", {down}for {duration(repair.at_us - fault.at_us)}"


def _describe_faults(facts: Sequence[Fact]) -> str:
    if len(facts) == 1:
        return joined(facts)
    counts = []
    for noun, same in group_by(facts, lambda fact: fact.label).items():
        count = sum(len(fact.nodes) if fact.data else 1 for fact in same)  # stops count per node
        counts.append(pluralize(count, noun, "crashes" if noun == "crash" else ""))
    wordings = [joined(facts)] if len({fact.text for fact in facts}) > 1 else []
    if facts[0].data and len({(frozenset(fact.nodes), fact.data) for fact in facts}) == 1:
        times = "twice" if len(facts) == 2 else f"{len(facts)} times"
        wordings.append(f"{format_nodes(facts[0].nodes)} {facts[0].data} {times}")
    elif len(facts) == 2:
        wordings.append(f"{joined(facts[:1])}; 1 more fault")
    return first_fitting(*wordings, ", ".join(counts))


def _describe_repairs(facts: Sequence[Fact]) -> str:
    count = f"{len(facts)} faults end"
    are_distinct = len({one.text for one in facts}) == len(facts)
    return first_fitting(joined(facts), count) if are_distinct else count


def _describe_exits(facts: Sequence[Fact]) -> str:
    listed = "; ".join(
        f"{with_verb(nodes_of(same), 'exits', 'exit')} with status {status}{format_repeats(same)}"
        for status, same in group_by(facts, lambda fact: fact.data).items()
    )
    return first_fitting(
        listed, with_verb(nodes_of(facts), "exits", "exit") + format_repeats(facts)
    )


def _describe_restarts(facts: Sequence[Fact]) -> str:
    return with_verb(nodes_of(facts), "restarts", "restart") + format_repeats(facts)
