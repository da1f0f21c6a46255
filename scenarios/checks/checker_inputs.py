"""Convert a run's observations and faults into the records that checkers take as input.

Failure detectors emit ``Suspect(detector, peer)`` and ``Trust(detector, peer)``. These are matched
by class name, so any protocol that emits them can be checked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.sim.check.suspicion_timeline import PairRecord, Span
from splitbrain.sim.faults import faults as f

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult

Pair = tuple[str, NodeId, NodeId]
Change = tuple[int, bool, int]

DETECTOR_NEEDS = (
    'a failure detector: declare one with the parameter `detector: str = "NAME"`, and emit '
    "Suspect(detector, peer) and Trust(detector, peer)"
)


def is_bundled(scenario: Scenario) -> bool:
    """Return whether all nodes run bundled protocols, which are known to emit what checks read."""
    return all(cls.__module__.startswith("splitbrain.protocols.") for cls in scenario.kinds.classes)


def declared_detectors(parameters: Mapping[str, Any]) -> list[str]:
    """Return the names in a process's ``detector`` and ``detectors`` parameters."""
    several = parameters.get("detectors")
    entries = several if isinstance(several, (tuple, Mapping)) else ()
    names = [one[0] if isinstance(one, tuple) and one else one for one in entries]
    return [name for name in (*names, parameters.get("detector")) if isinstance(name, str)]


def _detectors(process: Any, *, intercepted: bool = False) -> dict[str, Any]:
    """Map the name of each declared detector to the process, or inner process, that runs it.

    An owner that handles ``Suspect`` may not pass it on, and then silence would look like accuracy.
    Its inner detectors are included only if ``intercepted`` is true.
    """
    spec = spec_of(type(process))
    own = {key: getattr(process, key, None) for key in ("detector", "detectors")}
    found = dict.fromkeys(declared_detectors(own), process)
    if intercepted or not any(kind.__name__ == "Suspect" for kind in spec.observations):
        for name in spec.inner:
            found |= _detectors(getattr(process, name), intercepted=intercepted)
    return found


def detector_names(run: RunResult) -> list[str]:
    """Return the names of the run's failure detectors, in order of first appearance."""
    return list(dict.fromkeys(name for _, name in _detector_hosts(run)))


def _detector_hosts(run: RunResult) -> Iterator[tuple[NodeId, str]]:
    """Yield (node, detector name) for each failure detector that a node runs.

    Detectors are discovered from the processes' fields and from the observations they emitted.
    """
    nodes = run.cluster.nodes
    declared = [(node, name) for node in nodes for name in _detectors(nodes[node].process)]
    emitted = [(node, name) for name, node, _ in _changes(run)]
    names, active = {name for _, name in declared}, {name for _, name in emitted}
    # A sole detector that is declared under one name and emits under another is not two detectors.
    if not (len(names) == len(active) == 1 and names != active):
        yield from declared
    yield from emitted


def pair_records(run: RunResult, start_us: int = 0) -> dict[str, list[PairRecord]]:
    """Return each failure detector's suspicion history for every (monitor, target) node pair.

    The pairs are in node order. If one node runs a detector, all nodes of the same node kind are
    treated as monitors for that detector.
    """
    changes, downs, kinds = _changes(run), down_times(run), run.scenario.kinds
    hosts = dict.fromkeys(_detector_hosts(run))
    kind_of = {node: kind.name for kind in kinds for node in kind.nodes}  # clients have none
    hosting = {(kind_of.get(node), name) for node, name in hosts}
    named: dict[tuple[str, NodeId], list[NodeId]] = {}
    for name, monitor, target in changes:
        named.setdefault((name, monitor), []).append(target)
    return {
        name: [
            _record(run, monitor, target, changes.get((name, monitor, target), []), downs, start_us)
            for monitor, node in run.cluster.non_byzantine_nodes.items()
            if (kind_of.get(monitor), name) in hosting
            for target in dict.fromkeys(
                (*_monitored(run, node.process, name), *named.get((name, monitor), ()))
            )
            if target != monitor and target not in run.cluster.byzantine
        ]
        for name in dict.fromkeys(name for _, name in hosts)
    }


def _monitored(run: RunResult, process: Any, detector: str) -> Sequence[NodeId]:
    """Return the nodes that a detector must monitor; by default, all of them."""
    host = _detectors(process, intercepted=True).get(detector, process)
    for field in ("monitors", "peers", "neighbours", "members", "nodes"):
        nodes = getattr(host, field, None)
        if isinstance(nodes, (tuple, frozenset, Mapping)) and (nodes or field == "peers"):
            known = [node for node in nodes if node in run.cluster.nodes]
            return known if isinstance(nodes, tuple) else sorted(known)
    return run.scenario.nodes


def _default_detector(run: RunResult, node: NodeId) -> str:
    host = run.cluster.nodes.get(node)
    return next(iter(() if host is None else _detectors(host.process)), "detector")


def _changes(run: RunResult) -> dict[Pair, list[Change]]:
    changes: dict[Pair, list[Change]] = {}
    for at, monitor, seen, event in run.observations:
        kind = type(seen).__name__
        if kind in ("Suspect", "Trust"):
            name = getattr(seen, "detector", None) or _default_detector(run, monitor)
            key = (name, monitor, seen.peer)  # type: ignore[attr-defined]
            changes.setdefault(key, []).append((at, kind == "Suspect", event))
    return changes


def down_times(run: RunResult) -> dict[NodeId, list[Span]]:
    """Return the intervals during which each node was down.

    If a node never recovers, its last interval extends past the end of the run.
    """
    downs: dict[NodeId, list[Span]] = {node: [] for node in run.cluster.nodes}
    since: dict[NodeId, int] = {}
    for at, node, kind in run.cluster.lifecycle:
        if kind == "crash":
            since[node] = at
        elif kind == "recover" and node in since:
            downs[node].append((since.pop(node), at))
    for node, at in since.items():
        downs[node].append((at, run.end_us + 1))
    return {node: [span for span in spans if span[0] < span[1]] for node, spans in downs.items()}


def _record(
    run: RunResult,
    monitor: NodeId,
    target: NodeId,
    changes: list[Change],
    downs: dict[NodeId, list[Span]],
    start_us: int,
) -> PairRecord:
    # A restarted monitor has lost its suspicions: it trusts the target until it emits Suspect.
    forgotten = [(end, False, -1) for _, end in downs[monitor]]
    changes = sorted([*forgotten, *changes], key=lambda change: change[0])
    spans = downs.get(target, [])
    crash = spans[-1][0] if spans and spans[-1][1] > run.end_us else None
    return PairRecord(
        monitor,
        target,
        min(start_us, run.end_us),
        run.end_us,
        transitions=tuple((at, suspected) for at, suspected, _ in changes),
        crash_us=crash,
        downs=tuple(spans[:-1] if crash is not None else spans),
        monitor_downs=tuple(downs[monitor]),
        event_ids=tuple(event for _, _, event in changes),
    )


def rumor_arrivals(run: RunResult) -> dict[str, list[tuple[int, str]]]:
    """Map each rumor to the (time, node) pairs at which nodes learned it."""
    informed: dict[str, list[tuple[int, str]]] = {}
    servers = set(run.scenario.nodes)
    for at, node, seen, _ in run.honest(run.settled):
        if type(seen).__name__ == "Learned" and node in servers:
            informed.setdefault(str(seen.rumor), []).append((at, node))  # type: ignore[attr-defined]
    return informed


def correct_nodes(run: RunResult) -> list[NodeId]:
    """Return the scenario's nodes that are not Byzantine."""
    return [node for node in run.scenario.nodes if node not in run.cluster.byzantine]


def stable_from(run: RunResult) -> int:
    """Return the time (µs) at which the last fault ends. Liveness deadlines start at this time.

    A permanent crash counts as ending immediately. A partition, pause or similar fault without a
    duration lasts until it is explicitly ended, or else until the end of the run. For a fault that
    is triggered by an event, the times observed in the run are used. A fault that duplicates
    messages lasts until the last duplicate can arrive.
    """
    fired = {usage.index: usage.fired for usage in run.usage if usage.fired is not None}
    timed = [fired.get(at, fault) for at, fault in enumerate(run.plan.faults)]
    plan = [fault for fault in timed if fault.after is None]
    ends = {usage.index: usage.used_up_us for usage in run.usage if usage.used_up_us is not None}
    return max(
        (
            ends[at] + getattr(fault, "by_us", 0)
            if at in ends
            else _fault_end(fault, plan, run.end_us)
            for at, fault in enumerate(timed)
            if fault.after is None
        ),
        default=0,
    )


def _fault_end(fault: f.Fault, plan: Sequence[f.Fault], end_us: int) -> int:
    if fault.until_us is not None:
        return fault.until_us + (fault.duplicate_us if isinstance(fault, f.Link) else 0)
    if isinstance(fault, _INSTANT_FAULTS) or (
        isinstance(fault, f.Disk) and fault.kind in _INSTANT_DISK_FAULTS
    ):
        return fault.at_us
    if isinstance(fault, f.OneMessage) and fault.in_flight:
        return fault.at_us + fault.by_us
    opposite = {f.Pause: f.Resume, f.Hold: f.Release}.get(type(fault))
    ends = [
        x.at_us for x in plan if opposite and isinstance(x, opposite) and x.at_us >= fault.at_us
    ]
    return min(ends, default=end_us)


_INSTANT_FAULTS = (f.Crash, f.Recover, f.Restart, f.Resume, f.Fire, f.Release, f.ClockStep, f.Twin)
_INSTANT_DISK_FAULTS = ("wipe", "corrupt")
