"""Convert a run's observations into the records that checkers take as input.

Failure detectors emit ``Suspect(detector, peer)`` and ``Trust(detector, peer)``. These are matched
by kind, so any protocol that emits them can be checked.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain._user_warnings import warn_user
from splitbrain.protocols.contract import declaration_of, field_of
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.inputs.deadlines import stable_from as stable_from
from splitbrain.sim.check.node_stops import collect_stops, spans_by_node
from splitbrain.sim.check.rumors import Rumor, collect_rumors
from splitbrain.sim.check.stream import NodeEvent, Record
from splitbrain.sim.check.suspicion_timeline import PairRecord, Span
from splitbrain.sim.check.suspicions import DetectorOutput, collect_detector_outputs
from splitbrain.sim.programs.output import UntracedDetails

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult

Pair = tuple[str, NodeId, NodeId]
"""A detector's name, the node that runs it (the monitor), and the node that it monitors."""

_COLLECTIONS = (tuple, frozenset, Mapping)
DETECTOR_NEEDS = (
    'a failure detector: declare one with the parameter `detector: str = "NAME"`, and emit '
    "Suspect(detector, peer) and Trust(detector, peer)"
)
GOSSIP_DETECTOR_NEEDS = (
    "a failure detector, but this protocol only spreads data; to detect failures by gossip, use "
    "the protocol gossip-heartbeat or swim"
)


def only_spreads_data(scenario: Scenario) -> bool:
    """Return whether all nodes run a bundled gossip protocol, which detects no failures."""
    package = "splitbrain.protocols.dissemination."
    return all(cls.__module__.startswith(package) for cls in scenario.kinds.classes)


def is_bundled(scenario: Scenario) -> bool:
    """Return whether all nodes run bundled protocols, which are known to emit what checks read."""
    return all(map(is_bundled_protocol, scenario.kinds.classes))


def declared_detectors(parameters: Mapping[str, Any]) -> list[str]:
    """Return the names in a process's ``detector`` and ``detectors`` parameters."""
    several = parameters.get("detectors")
    entries = several if isinstance(several, (tuple, Mapping)) else ()
    names = []
    for entry in entries:
        if isinstance(entry, tuple) and entry:  # the detector's name, then its settings
            names.append(entry[0])
        else:
            names.append(entry)
    names.append(parameters.get("detector"))
    return [name for name in names if isinstance(name, str)]


def _detectors(process: Any, *, intercepted: bool = False) -> dict[str, Any]:
    """Map the name of each declared detector to the process, or inner process, that runs it.

    A process that handles ``Suspect`` from its inner detectors might not emit it again, and they
    would then look accurate. So such detectors are included only if ``intercepted`` is true.
    """
    spec = spec_of(type(process))
    own = {key: field_of(process, key) for key in ("detector", "detectors")}
    hosts = dict.fromkeys(declared_detectors(own), process)
    handled = (declaration_of(cls).kind or cls.__name__ for cls in spec.observations)
    if spec.inner and (intercepted or "Suspect" not in handled):
        for name in spec.inner:
            hosts |= _detectors(getattr(process, name), intercepted=intercepted)
    return hosts


def detector_names(run: RunResult) -> list[str]:
    """Return the names of the run's failure detectors, in order of first appearance."""
    return list(dict.fromkeys(name for _, name in _detector_hosts(run, _changes(run))))


def _detector_hosts(run: RunResult, changes: Iterable[Pair]) -> Iterator[tuple[NodeId, str]]:
    """Yield (node, detector name) for each failure detector that a node runs.

    Detectors are discovered from the processes' fields and from the observations they emitted.
    """
    nodes = run.cluster.nodes
    declared = [(node, name) for node in nodes for name in _detectors(nodes[node].process)]
    emitted = [(node, name) for name, node, _ in changes]
    declared_names = {name for _, name in declared}
    emitted_names = {name for _, name in emitted}
    # A sole detector that is declared under one name and emits under another is not two detectors.
    is_renamed = len(declared_names) == len(emitted_names) == 1 and declared_names != emitted_names
    if not is_renamed:
        yield from declared
    yield from emitted


def describe_stray_output(run: RunResult, detector: str, checked: Container[str]) -> str:
    """Describe an output that may be ``detector``'s, but that no ``checked`` record contains."""
    if is_bundled(run.scenario):
        return ""
    changes = _changes(run)
    processes = (node.process for node in run.cluster.nodes.values())
    declared = {name for process in processes for name in _detectors(process, intercepted=True)}
    for name, monitor, _ in changes:
        if detector in declared and name not in declared and name not in checked:
            return (
                f"{monitor} emitted Suspect or Trust for the undeclared detector {name!r}, which "
                f"may be {detector!r}; use one name, or list both in the parameter `detectors`"
            )
    suspicions = [
        (monitor, target)
        for (name, monitor, target), outputs in changes.items()
        if name == detector and any(output.is_suspected for output in outputs)
    ]
    if suspicions and all(monitor == target for monitor, target in suspicions):
        return "every Suspect names the node that emitted it; expected the suspected node as `peer`"
    return ""


def pair_records(
    run: RunResult,
    start_us: int = 0,
    *,
    silent: bool = True,
    stream: Sequence[Record] | None = None,
) -> dict[str, list[PairRecord]]:
    """Return each failure detector's suspicion history for every (monitor, target) node pair.

    The pairs are in node order. If one node runs a detector, all nodes of the same node kind are
    treated as monitors for that detector.

    Args:
        run: The run whose detectors are read.
        start_us: The start of the time that the records cover.
        silent: Whether to include the pairs for which the detector emitted nothing. In a large
            cluster, those are most of the pairs.
        stream: Replaces the run's own stream, which has only the durable steps.
    """
    changes = _changes(run) if stream is None else _scan_for_changes(run, stream)
    downs = down_times(run)
    boots = boot_times(run)
    pauses = pause_times(run)
    resets = _resets_by_monitor(run, run.stream if stream is None else stream)
    emitted_targets: dict[tuple[str, NodeId], list[NodeId]] = {}  # by detector and monitor
    for name, monitor, target in changes:
        emitted_targets.setdefault((name, monitor), []).append(target)

    records: dict[str, list[PairRecord]] = {}
    for name, monitors in _monitors_by_detector(run, changes).items():
        records[name] = []
        for monitor in monitors:
            process = run.cluster.nodes[monitor].process
            targets = list(_monitored(run, process, name)) if silent else []
            targets += emitted_targets.get((name, monitor), ())
            for target in dict.fromkeys(targets):
                if target == monitor or target in run.cluster.byzantine:
                    continue
                outputs = sorted([*resets[monitor], *changes.get((name, monitor, target), ())])
                record = _record(run, monitor, target, outputs, downs, boots, start_us)
                if pauses[monitor]:
                    record = replace(record, monitor_pauses=tuple(pauses[monitor]))
                records[name].append(record)
    return records


def find_missed_crashes(run: RunResult) -> list[Pair]:
    """Return the pairs whose monitor is running at the end, and trusts a target that is down.

    Only declared detectors count: a node that merely emits ``Suspect`` may watch just a few peers.
    """
    lasting = [stop for stop in collect_stops(run.cluster.lifecycle) if stop.until_us is None]
    crashed = {stop.node for stop in lasting if stop.kind == "crash"}
    if not crashed:
        return []
    stopped = {stop.node for stop in lasting}
    changes = _changes(run)
    resets = _resets_by_monitor(run, run.stream) if changes else {}

    def is_suspected(pair: Pair) -> bool:
        outputs = [*changes.get(pair, ()), *resets.get(pair[1], ())]
        return bool(outputs) and max(outputs).is_suspected

    return [
        (name, monitor, target)
        for name, monitors in _monitors_by_detector(run, changes).items()
        for monitor in monitors
        if monitor not in stopped and name in _detectors(run.cluster.nodes[monitor].process)
        for target in _monitored(run, run.cluster.nodes[monitor].process, name, warns=False)
        if target in crashed and not is_suspected((name, monitor, target))
    ]


def _monitors_by_detector(run: RunResult, changes: Iterable[Pair]) -> dict[str, list[NodeId]]:
    """Map each detector to the non-Byzantine nodes of the node kinds that run it."""
    # Clients are in no kind, so they all have the kind None.
    kind_of = {node: kind.name for kind in run.scenario.kinds for node in kind.nodes}
    kinds_by_detector: dict[str, set[str | None]] = {}
    for node, name in _detector_hosts(run, changes):
        kinds_by_detector.setdefault(name, set()).add(kind_of.get(node))
    return {
        name: [node for node in run.cluster.non_byzantine_nodes if kind_of.get(node) in kinds]
        for name, kinds in kinds_by_detector.items()
    }


def _resets_by_monitor(
    run: RunResult, stream: Sequence[Record]
) -> dict[NodeId, list[DetectorOutput]]:
    """Return a ``Trust`` for each restart, because a restarted monitor has lost its suspicions."""
    resets: dict[NodeId, list[DetectorOutput]] = {node: [] for node in run.cluster.nodes}
    for position, (at_us, node, seen, _) in enumerate(stream):
        if seen is NodeEvent.RECOVER:
            resets[node].append(DetectorOutput(position, at_us, is_suspected=False, event=-1))
    return resets


def boot_times(run: RunResult) -> dict[NodeId, tuple[int, ...]]:
    """Return the times at which each node booted."""
    boots: dict[NodeId, tuple[int, ...]] = dict.fromkeys(run.cluster.nodes, ())
    for at, node in run.cluster.boots:
        boots[node] = (*boots.get(node, ()), at)
    return boots


def _monitored(
    run: RunResult, process: Any, detector: str, *, warns: bool = True
) -> Sequence[NodeId]:
    """Return the nodes that a detector must monitor; by default, all of them."""
    host = _detectors(process, intercepted=True).get(detector, process)
    nodes = _declared_targets(host, warns)
    if nodes is None:
        nodes = _configured_targets(host)
    if nodes is None:
        return run.scenario.nodes
    known = [node for node in nodes if node in run.cluster.nodes]
    return known if isinstance(nodes, tuple) else sorted(known)


def _declared_targets(host: Any, warns: bool) -> Any:
    """Return the value of a declared ``monitors``, or of a state field of that name, or None."""
    cls = type(host)
    nodes = field_of(host, "monitors")
    if "monitors" in declaration_of(cls).fields:
        return (nodes,) if isinstance(nodes, str) else nodes
    if "monitors" not in spec_of(cls).fields or not (nodes and isinstance(nodes, _COLLECTIONS)):
        return None
    if warns:
        warn_user(
            f"{cls.__name__}.monitors is state, so a peer that it drops need not be detected. Make "
            'it a parameter, or confirm this with @sb.contract(monitors="monitors")'
        )
    return nodes


def _configured_targets(host: Any) -> Any:
    """Return the peers in a detector's parameters, or None.

    State is ignored: a detector that drops a peer from its state must still detect its crash.
    """
    spec = spec_of(type(host))
    stateless = copy(host)
    spec.write_fields(stateless, spec.initial_fields)  # a property may be computed from the state
    for field in ("monitors", "peers", "neighbours", "members", "nodes"):
        with suppress(Exception):  # such a property may not be defined before the first boot
            nodes = None if field in spec.fields else field_of(stateless, field)
            # An empty collection means "nobody" only in the parameter `peers`, and in the
            # `monitors` of a heartbeat detector. Otherwise the next field is tried.
            is_peers_parameter = field == "peers" and field in spec.params
            is_heartbeat_monitors = field == "monitors" and hasattr(type(host), "monitored_peers")
            may_be_empty = is_peers_parameter or is_heartbeat_monitors
            if isinstance(nodes, _COLLECTIONS) and (nodes or may_be_empty):
                return nodes
    return None


def _default_detector(run: RunResult, node: NodeId) -> str:
    host = run.cluster.nodes.get(node)
    names = [] if host is None else list(_detectors(host.process))
    return names[0] if names else "detector"


class _CachedChanges(NamedTuple):
    changes: dict[Pair, list[DetectorOutput]]
    observations: object  # kept alive, so that its id in the cache key cannot be reused


def _changes(run: RunResult) -> dict[Pair, list[DetectorOutput]]:
    """Return each pair's suspicions. All checks and metrics of a run share the result."""
    # The cache key must change if the run continues, or if a copy of it has other observations.
    stamp = id(run.observations), len(run.observations), run.unstored, len(run.cluster.lifecycle)
    key = "suspicions", stamp
    if key not in run.known:
        run.known[key] = _CachedChanges(_scan_for_changes(run, run.stream), run.observations)
    cached: _CachedChanges = run.known[key]
    return cached.changes


def _scan_for_changes(run: RunResult, stream: Sequence[Record]) -> dict[Pair, list[DetectorOutput]]:
    changes: dict[Pair, list[DetectorOutput]] = {}
    for (detector, monitor, peer), outputs in collect_detector_outputs(stream).items():
        key = detector or _default_detector(run, monitor), monitor, peer
        changes[key] = sorted([*changes.get(key, ()), *outputs])
    return changes


def down_times(run: RunResult) -> dict[NodeId, list[Span]]:
    """Return the intervals during which each node was down.

    If a node never recovers, its last interval extends past the end of the run. A restart within
    one microsecond gives an empty interval.
    """
    return _stop_times(run, "crash")


def _stop_times(run: RunResult, kind: str) -> dict[NodeId, list[Span]]:
    spans = spans_by_node(collect_stops(run.cluster.lifecycle), (kind,), run.end_us + 1)
    return {node: spans.get(node, []) for node in run.cluster.nodes}


def crashed_nodes(run: RunResult) -> list[NodeId]:
    """Return the nodes that are down at the end, except commands that finished with status 0."""
    exits = run.cluster.get_or_create_shared_state(UntracedDetails).exits
    booted_us = {node: at for at, node in run.cluster.boots}
    finished = {
        node for (at, node), status in exits.items() if status == 0 and at >= booted_us.get(node, 0)
    }
    return [name for name, node in run.cluster.nodes.items() if not (node.up or name in finished)]


def _record(
    run: RunResult,
    monitor: NodeId,
    target: NodeId,
    changes: list[DetectorOutput],
    downs: dict[NodeId, list[Span]],
    boots: dict[NodeId, tuple[int, ...]],
    start_us: int,
) -> PairRecord:
    spans = downs.get(target, [])
    final_crash_us = None
    if spans:
        crashed_us, recovered_us = spans[-1]
        if recovered_us > run.end_us:  # the target never recovers
            final_crash_us = crashed_us
            spans = spans[:-1]
    first_boots = (
        min(boots[node], default=run.end_us) for node in (monitor, target) if node in boots
    )
    return PairRecord(
        monitor,
        target,
        min(start_us, run.end_us),
        run.end_us,
        transitions=tuple((change.at_us, change.is_suspected) for change in changes),
        crash_us=final_crash_us,
        downs=tuple(spans),
        monitor_downs=tuple(downs[monitor]),
        event_ids=tuple(change.event for change in changes),
        monitor_boots=boots[monitor],
        booted_us=max(first_boots),
    )


def rumor_arrivals(
    run: RunResult, rumors: Mapping[str, Rumor] | None = None
) -> dict[str, list[tuple[int, str]]]:
    """Map each rumor to the (time, node) pairs at which the scenario's nodes learned it.

    By default, the ``rumors`` are those of the durable steps.
    """
    if rumors is None:
        rumors = collect_rumors(run.honest(run.settled))
    servers = set(run.scenario.nodes)
    arrivals_by_rumor: dict[str, list[tuple[int, str]]] = {}
    for text, rumor in rumors.items():
        arrivals = [arrival for arrival in rumor.arrivals.values() if arrival.node in servers]
        if arrivals:
            arrivals_by_rumor[text] = [(arrival.at_us, arrival.node) for arrival in arrivals]
    return arrivals_by_rumor


def correct_nodes(run: RunResult) -> list[NodeId]:
    """Return the scenario's nodes that are not Byzantine."""
    return [node for node in run.scenario.nodes if node not in run.cluster.byzantine]


def pause_times(run: RunResult) -> dict[NodeId, list[Span]]:
    """Return the intervals during which each node was paused."""
    return _stop_times(run, "pause")
