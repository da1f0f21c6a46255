"""Bounded model checking of a scenario, a protocol or a hand-built model."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Literal

from splitbrain._api.argument_validation import TimeLimit, Workers, seconds, worker_count
from splitbrain._api.errors import ArgumentError
from splitbrain._api.importable_names import drop_stale_code, reference, remember
from splitbrain._api.loading import assignments, dotted, load_with, with_kinds_named
from splitbrain._api.single_run import check_run_folder, save_run
from splitbrain._api.verdicts import CheckedResult
from splitbrain.scenarios.loader import (
    LIBRARY,
    ScenarioError,
    ScenarioLike,
    find,
    groups,
    load,
    read_raw,
)
from splitbrain.scenarios.model import AUTO, Scenario
from splitbrain.scenarios.process.core_protocols import core_protocol, registered_name
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.nondeterminism import NondeterminismMonitor
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.scenarios.process.shared_state import SHARED_STATE
from splitbrain.scenarios.process.user_methods import MethodCalls
from splitbrain.scenarios.process.wall_clock import WALL_CLOCK
from splitbrain.scenarios.runner import build, run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.unused_members import UNUSED_MEMBER, describe_unused_member
from splitbrain.scenarios.searches.named_kinds import classes_named, names_kinds
from splitbrain.scenarios.searches.portable_files import cluster_of
from splitbrain.search.model_checking import invariant
from splitbrain.search.model_checking.fault_bounds import FAULT_BOUNDS, with_fault_bounds
from splitbrain.search.model_checking.models import (
    DRAW_LEFT_OUT,
    bare_scenario,
    has_fifo_links,
    load_to_explore,
)
from splitbrain.search.model_checking.replay import Search, located_in, replay_path
from splitbrain.search.model_checking.scripts import confirmed_run, timing_along
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.explore import explorer
from splitbrain.sim.explore.iterative_bounds import explore_with_growing_bounds
from splitbrain.sim.explore.model import Model, OmittedCheck
from splitbrain.sim.explore.properties import Property, always
from splitbrain.sim.explore.result import CompletedBound, Exploration
from splitbrain.sim.explore.result import Path as StatePath
from splitbrain.sim.explore.state import State

Invariant = str | Callable[[State], object] | Property
"""A predicate on global states, its ``module:function`` reference, or a named property."""

_EARLY_TIMER = (
    "but only after a timer that may have fired early. If safety needs no timing, declare "
    "@sb.assumes(early_timers=True), or write that under a scenario's `assumptions`. For a lease, "
    "use `splitbrain fuzz`, which keeps time"
)
_PROTOCOL_OVERRIDES = frozenset({"nodes", "mistake"})  # the others need a scenario

MODEL_OPTIONS: Mapping[str, object] = {
    "crashes": None,
    "drops": None,
    "duplicates": None,
    "partitions": None,
    "lose_unsynced": None,
    "timeouts": None,
    "messages": None,
    "network": None,
    "clock": "still",
    "calls": None,
    "clients": 2,
    "seed": 1,
    "twins": (),
}
"""The options that derive a model from a scenario, with defaults, in the trace header's order."""


@dataclass(frozen=True, slots=True)
class ExploreResult(CheckedResult):
    """The result of `explore`. ``passed`` is True only if the verdict is `Ok`.

    Attributes:
        exploration: The verdict of each property, the bounds and the search statistics.
        left_out: The parts of the scenario that were not modelled, such as unsupported checks.
        run: The first counterexample as the simulated run of a script. If no script can stand for
            it, its ``on`` is ``"explorer"``, and it has one step per millisecond. None if there is
            no violation, or if a `Model` was given.
        folder: The folder that stores that run, or None.
    """

    exploration: Exploration
    left_out: tuple[str, ...] = ()
    run: RunResult | None = None
    folder: Path | None = None

    @property
    def verdict(self) -> Result:
        """The combined verdict of all properties; `Unknown` if a budget ran out first."""
        return self.exploration.verdict

    @property
    def exhausted(self) -> bool:
        """Whether every state within the bounds was visited."""
        return self.exploration.exhausted

    @property
    def paths(self) -> Mapping[str, StatePath]:
        """The executions that the search found, by property name. Print one to see its steps.

        For a violated property, the execution leads to the violation. For a ``sometimes`` or
        ``witness`` property, it leads to a state that satisfies the predicate.
        """
        return self.exploration.paths

    def __repr__(self) -> str:
        states = f"{self.exploration.unique:,} states"
        return f"<ExploreResult {self.verdict.verdict}, {states}: {self.verdict.why}>"

    def _repr_html_(self) -> str:
        return self.exploration._repr_html_()


def explore(
    system: str | Path | Mapping[str, Any] | Scenario | type[Any] | Model,
    *,
    invariants: Sequence[Invariant] = (),
    crashes: int | None = None,
    drops: int | None = None,
    duplicates: int | None = None,
    partitions: int | None = None,
    lose_unsynced: int | None = None,
    timeouts: int | Mapping[str, int] | None = None,
    messages: int | None = None,
    limits: Mapping[str, int] | None = None,
    ignore: Sequence[str] = (),
    twins: Sequence[str] = (),
    calls: int | None = None,
    clients: int = 2,
    network: Literal["multiset", "set", "fifo"] | None = None,
    clock: Literal["still", "earliest"] = "still",
    symmetry: bool = False,
    reduction: bool = False,
    strategy: Literal["bfs", "dfs", "iddfs", "walk", "pct"] = "bfs",
    depth: int | None = None,
    states: int = 5_000_000,
    time: TimeLimit = "10m",
    walks: int = 1000,
    bug_depth: int = 3,
    seed: int = 1,
    workers: Workers = 1,
    out: str | Path | None = None,
    **changes: Any,
) -> ExploreResult:
    """Model-check a small system: try every interleaving of messages, timers and faults.

    The model has no time, so the bounds below say which faults may occur. By default they allow
    those that a scenario of your own lists, and none for a bundled one. The search stops at the
    first violation. Ctrl-C stops it with the verdict `Unknown`.

    Args:
        system: What to check: a scenario, a protocol or a `Model`. A protocol is a class, a bundled
            name, ``module:Class``, or a dict with a class for each kind of node. It runs on three
            nodes, or on those of each kind with which `campaign` begins. If a core protocol has
            nothing to check on its own, its name, such as ``"2pc"``, means its demo. A `Model` has
            its own bounds, so do not pass the arguments from ``crashes`` to ``clock`` with it.
        invariants: Functions that must hold in every `State`, or properties such as `eventually`.
            They are checked in addition to the scenario's checks.
        crashes: The maximum number of crashes per execution.
        drops: The maximum number of dropped messages per execution.
        duplicates: The maximum number of duplicated messages per execution.
        partitions: The maximum number of partitions per execution.
        lose_unsynced: The maximum number of durable writes that a crash may undo.
        timeouts: How many timers may fire at each node: one number, or a number for each node id.
            By default, ``"bfs"`` searches four times, allowing 0, 1, 2 and then any number.
        messages: The maximum number of messages in flight.
        limits: Upper bounds on process fields, such as ``{"current_term": 2}``.
        ignore: Fields to ignore when comparing states.
        twins: Byzantine nodes: each runs as two copies under one identity.
        calls: The maximum number of operations per client. By default, every operation that the
            scenario lists is invoked, but repeated or generated ones stop at two per client.
        clients: The number of clients for generated traffic.
        network: How messages are delivered: once and in any order (``"multiset"``), any number of
            times (``"set"``), or once and in order on each link (``"fifo"``). The default is
            ``"fifo"`` if the scenario or protocol declares FIFO links, and else ``"multiset"``.
        clock: With ``"still"``, ``ctx.now()`` is always 0. With ``"earliest"``, it is the earliest
            time that is consistent with the timers that have fired.
        symmetry: Merge states that differ only by a permutation of the nodes.
        reduction: Use partial-order reduction.
        strategy: ``"bfs"`` finds a shortest counterexample; ``"walk"`` and ``"pct"`` are random.
        depth: The maximum number of steps per execution.
        states: The maximum number of distinct states.
        time: A wall-clock limit: seconds, or a string like ``"10m"``.
        walks: The number of executions for the random strategies.
        bug_depth: For ``"pct"`` (probabilistic concurrency testing), the depth of the bugs to look
            for: how many pairs of events must occur in a particular order to trigger one.
        seed: The seed for generated operations and the random strategies.
        workers: The number of processes for ``"bfs"``, or ``"auto"`` for one per CPU.
        out: A folder in which to store a counterexample as a replayable run.
        **changes: Scenario overrides, as for `load`. If ``system`` is a protocol, you can set
            ``nodes`` and ``mistake``.

    Returns:
        The verdict, with a counterexample if a property is violated.

    Raises:
        ArgumentError: If there is no property to check, or an option does not fit ``system``.
        ScenarioError: If the scenario is invalid.
        FieldError: If a bound is invalid, or options cannot be combined.
        ProtocolError: If a handler raises an exception.

    Example:
        >>> sb.explore("raft", timeouts=1, messages=3, limits={"current_term": 1}).passed
        True
    """
    options: dict[str, object] = {
        **MODEL_OPTIONS,
        "crashes": crashes,
        "drops": drops,
        "duplicates": duplicates,
        "partitions": partitions,
        "lose_unsynced": lose_unsynced,
        "timeouts": timeouts,
        "messages": messages,
        "network": network,
        "clock": clock,
        "calls": calls,
        "clients": clients,
        "twins": tuple(twins),
    }
    if isinstance(system, Model):
        has_other_options = bool(limits or ignore or changes) or out is not None
        checker = _checker_of_model(system, options, has_other_options)
    else:
        if out is not None:
            check_run_folder(Path(out))
        search = Search({**options, "seed": seed}, assignments(limits or {}), tuple(ignore))
        source = reference(system) if isinstance(system, type) else with_kinds_named(system)
        checker = checker_for(
            source, dotted(changes), search, has_invariants=bool(invariants), symmetry=symmetry
        )
    result = checker.checking(invariants, symmetry=symmetry).run(
        strategy=strategy,
        depth=depth,
        states=states,
        time_s=seconds(time),
        reduction=reduction,
        workers=worker_count(workers),
        walks=walks,
        seed=seed,
        bug_depth=bug_depth,
    )
    result.exploration.warn_if_pass_is_partial()
    return result if out is None else _save_counterexample(result, Path(out))


def _checker_of_model(
    model: Model, options: Mapping[str, object], has_other_options: bool
) -> ModelChecker:
    """Return a checker for a hand-built model, unless options for a scenario were given too."""
    # "multiset" is what the default network, None, means unless the links are FIFO.
    options = {**options, **{name: options[name] or None for name in FAULT_BOUNDS}}
    has_bounds = options not in (MODEL_OPTIONS, {**MODEL_OPTIONS, "network": "multiset"})
    if has_bounds or has_other_options:
        raise ArgumentError(
            "search bounds, scenario overrides and `out` cannot be passed together "
            "with a Model; set bounds on the model itself, as in "
            "model.but(crashes=1)"
        )
    return ModelChecker(model)


def _save_counterexample(result: ExploreResult, folder: Path) -> ExploreResult:
    """Store the counterexample, if there is one, and return the result with its folder."""
    if result.run is None:
        return result
    save_run(result.run, folder)
    return replace(result, folder=folder)


@dataclass(frozen=True, slots=True)
class ModelChecker:
    """A model to check, with the scenario and options needed to replay its counterexamples."""

    model: Model
    origin: tuple[Scenario, Search] | None = None
    name: str = "the model"
    ignored_faults: Sequence[str] = ()
    left_out: Sequence[str] = ()
    added_properties: Sequence[str] = ()

    @classmethod
    def of(
        cls,
        source: ScenarioLike,
        overrides: Mapping[str, Any],
        search: Search,
        *,
        symmetry: bool = False,
    ) -> ModelChecker:
        """Build the model of a scenario or a protocol.

        With ``symmetry``, the network never defaults to FIFO, which that reduction cannot handle.
        """
        drop_stale_code()
        scenario, ignored = _untimed_scenario(source, overrides)
        remember(scenario.raw)
        if search.options.get("network") is None:  # resolved here, so that the trace records it
            is_auto = overrides.get("nemesis", _nemesis_of(source)) == AUTO
            is_fifo = not symmetry and has_fifo_links(scenario, is_auto=is_auto)
            network = "fifo" if is_fifo else "multiset"
            search = replace(search, options={**search.options, "network": network})
        options, unmodelled = with_fault_bounds(search.options, _own_scenario(source, overrides))
        search = replace(search, options=options)
        model, left_out = search.model(scenario)
        model = model.but(omitted=(*model.omitted, *unmodelled))
        name = str(source) if isinstance(source, str | Path) else scenario.name
        return cls(model, (scenario, search), name, ignored, (*ignored, *left_out))

    def checking(self, invariants: Sequence[Invariant], *, symmetry: bool) -> ModelChecker:
        """Return a copy of this checker with additional invariants.

        Raises ArgumentError if the resulting model has no property to check.
        """
        model = self.model
        if symmetry and not model.symmetric:
            model = model.but(symmetric=_symmetric_nodes(model))
        model = with_invariants(model, invariants)
        if not model.properties:
            raise ArgumentError(_no_properties(self.name, model.omitted))
        added = [one.name for one in model.properties[len(self.model.properties) :]]
        return replace(self, model=model, added_properties=added)

    def run(
        self, on_completed: Callable[[CompletedBound], None] | None = None, **options: Any
    ) -> ExploreResult:
        """Search the state space, and replay the first counterexample as a run."""
        bounded = (
            self.model.timeouts is not None or options["depth"] or options["strategy"] != "bfs"
        )
        monitor = NondeterminismMonitor(self.model.nodes.values())
        reasons: dict[str, str] = {}  # why a pass says nothing, by rule
        try:
            with monitor.watch_clock(partial(reasons.setdefault, WALL_CLOCK)):
                if bounded:
                    found = explorer.explore(self.model, **options)
                else:
                    found = explore_with_growing_bounds(
                        self.model, on_completed=on_completed, **options
                    )
        finally:
            monitor.report()
        if (monitor.shared_state().names or monitor.may_read_clock) and self.origin is not None:
            reasons |= _outside_inputs_of(self.origin[0])
        outside = (OmittedCheck(rule, why, required=True) for rule, why in reasons.items())
        found = replace(found, omitted=(*found.omitted, *outside))
        if self.origin is not None:
            found = replace(found, omitted=(*found.omitted, *_unused_member_of(self.origin[0])))
        if self.origin is None:
            return ExploreResult(found, tuple(self.left_out))
        results = dict(found.results)
        runs: list[RunResult] = []
        for name, path in found.paths.items():
            if not isinstance(violation := results[name], Violated):
                continue
            timing = timing_along(self.origin[0], path)
            if runs and timing == "irrelevant":
                continue
            run = self._counterexample_run(found, name)
            # No script can test a further invariant or a deadline, so only a declaration excuses.
            is_safety = not (violation.obligation and violation.obligation.liveness)
            is_doubtful = timing == "undeclared" and is_safety and name not in self.added_properties
            if run.on != "simulator" and (timing == "needed" or is_doubtful):
                obligation = violation.obligation or Obligation(name, "states")
                results[name] = Evidence().undecided(obligation, f"{violation.why}, {_EARLY_TIMER}")
            else:
                runs.append(run)
        found = replace(found, results=results)
        return ExploreResult(found, tuple(self.left_out), runs[0] if runs else None)

    def _counterexample_run(self, found: Exploration, name: str) -> RunResult:
        """Return a property's counterexample as a script's run, or failing that, as a replay."""
        assert self.origin is not None
        scenario, search = self.origin
        path = found.paths[name]
        replayed = replay_path(scenario, search.within(found.bounds.get("timeouts")), path)
        # The scenario's checks know nothing of the further invariants.
        if name in self.added_properties or not replayed.checks:
            replayed.checks.insert(0, (name, located_in(replayed, found.results[name])))
            return replayed
        checks = [check for check, _ in replayed.checks]
        repeats = self.model.network == "set"
        confirmed = confirmed_run(scenario, path, checks, repeats_messages=repeats)
        return replayed if confirmed is None else confirmed


def _outside_inputs_of(scenario: Scenario) -> dict[str, str]:
    """Simulate a seed, and return the reasons if nodes share a global or read the wall clock."""
    reasons = run_scenario(scenario, 1, trace=False).cluster.inconclusive
    return {rule: reasons[rule] for rule in (SHARED_STATE, WALL_CLOCK) if rule in reasons}


def _unused_member_of(scenario: Scenario) -> Iterator[OmittedCheck]:
    """Yield why a pass says nothing, if a subclass has a member that nothing can use."""
    with closing(build(scenario, 1)) as cluster:
        with cluster.get_or_create_shared_state(MethodCalls).watch():
            pass  # it finds the methods that no step can call
        if why := describe_unused_member(scenario, cluster):
            yield OmittedCheck(UNUSED_MEMBER, why, required=True)


def checker_for(
    source: ScenarioLike,
    overrides: Mapping[str, Any],
    search: Search,
    *,
    has_invariants: bool,
    symmetry: bool,
) -> ModelChecker:
    """Build the model of a scenario or a protocol.

    A core protocol's name means its demo, as it does for `run`, if the protocol alone has nothing
    to check, or if the overrides need a scenario.
    """
    core = core_protocol(source) if isinstance(source, str) and is_protocol(source) else None
    if core is None:
        return ModelChecker.of(source, overrides, search, symmetry=symmetry)
    of_protocol = {key: value for key, value in overrides.items() if key in _PROTOCOL_OVERRIDES}
    alone = ModelChecker.of(source, of_protocol, search, symmetry=symmetry)
    if of_protocol == overrides and (has_invariants or alone.model.properties):
        return alone
    if not alone.model.properties and search.options.get("calls") is None:
        # With all three transactions of the demo of 2pc, not even the first bound is completed.
        search = replace(search, options={**search.options, "calls": 1})
    return ModelChecker.of(core.demo, overrides, search, symmetry=symmetry)


def is_protocol(name: str) -> bool:
    """Return whether ``name`` refers to a protocol. A scenario of the same name has precedence."""
    if name in PROTOCOLS.names:
        return not any(name in names for names in groups().values())
    if names_kinds(name):
        return not Path(name).is_file()
    return ":" in name and not name.endswith((".yaml", ".yml"))


def _nemesis_of(source: ScenarioLike) -> object:
    if isinstance(source, str | Path):
        return None if is_protocol(str(source)) else read_raw(source).get("nemesis")
    return (source.raw if isinstance(source, Scenario) else source).get("nemesis")


def _own_scenario(source: ScenarioLike, overrides: Mapping[str, Any]) -> Scenario | None:
    """Load a scenario with its faults, unless they are those of a bundled one."""
    if isinstance(source, str) and is_protocol(source):
        return None
    file = find(source) if isinstance(source, str | Path) else getattr(source, "source", None)
    is_bundled = file is not None and file.resolve().is_relative_to(LIBRARY.resolve().parent)
    if is_bundled and not any(path.startswith(("faults", "nemesis")) for path in overrides):
        return None
    try:
        return load_with(source, overrides)
    except ScenarioError:  # a fault may name a node that the smaller model lacks
        return load_with(source, {path: overrides[path] for path in overrides if path != "nodes"})


def _untimed_scenario(
    source: ScenarioLike, overrides: Mapping[str, Any]
) -> tuple[Scenario, list[str]]:
    """Load a scenario without its timed faults and clocks, and describe what was removed."""
    nodes = overrides.get("nodes")
    if isinstance(source, str) and is_protocol(source):
        if others := [path for path in overrides if path not in _PROTOCOL_OVERRIDES]:
            raise ArgumentError(
                f"overriding {others[0]} needs a scenario, but {source} is a protocol; pass "
                "a scenario that uses this protocol"
            )
        if names_kinds(source):
            nodes = _nodes_of_kinds(source, nodes)
        return bare_scenario(source, 3 if nodes is None else nodes, overrides.get("mistake")), []
    if isinstance(source, str | Path):
        by_kind = read_raw(source).get("nodes")
        if isinstance(nodes, int) and isinstance(by_kind, Mapping) and "protocol" not in overrides:
            kinds = ", ".join(f"{kind}: {ids}" for kind, ids in by_kind.items()).replace("'", "")
            raise ArgumentError(
                f"{source} has several kinds of nodes, so a count of {nodes} is "
                f"ambiguous; write --set 'nodes={{{kinds}}}' with fewer nodes of each "
                "kind, instead of one total"
            )
        return load_to_explore(str(source), assignments(overrides))
    raw = source.raw if isinstance(source, Scenario) else source
    untimed: dict[str, Any] = {"faults": [], "nemesis": None, "clocks": {}}
    hint = "the bounds crashes, drops, duplicates and partitions stand for them"
    removed = [f"the scenario's {key}: {hint}" for key in untimed if raw.get(key)]
    if raw.get("draw"):
        removed.append(DRAW_LEFT_OUT)
    return load_with(source, {**overrides, **untimed, "metrics": [], "draw": None}), removed


def _nodes_of_kinds(name: str, nodes: Any) -> Any:
    """Return the given nodes of each kind, or else those of the smallest cluster that is fuzzed."""
    smallest = cluster_of(parse_kinds(classes_named(name)), 3, is_given=False)["nodes"]
    if isinstance(nodes, int):
        counts = ",".join(f"{kind}={count}" for kind, count in smallest.items())
        raise ArgumentError(
            f"the protocol has several kinds of node, so a count of {nodes} is ambiguous; give one "
            f"for each kind, as in --nodes {counts} (in Python, nodes={smallest})"
        )
    return smallest if nodes is None else nodes


def with_invariants(model: Model, invariants: Sequence[Invariant]) -> Model:
    """Return a model with further properties, given as functions, references or properties."""
    properties = (_property(one, number) for number, one in enumerate(invariants, 1))
    return model.but(properties=(*model.properties, *properties))


def _property(given: Invariant, number: int) -> Property:
    if isinstance(given, str):
        return invariant(given)
    if isinstance(given, Property):
        return given
    name = getattr(given, "__name__", "")
    return always(name if name.isidentifier() else f"invariant {number}", given)


def _symmetric_nodes(model: Model) -> tuple[str, ...]:
    """Return the largest group of interchangeable nodes, for symmetry reduction.

    Nodes are interchangeable if they run the same process class, are not Byzantine and receive no
    client operations.
    """
    uncalled = [n for n in model.nodes if n not in model.byzantine and not model.operations.get(n)]
    classes = [type(model.nodes[node]) for node in uncalled]
    commonest = max(classes, key=classes.count, default=None)
    nodes = tuple(node for node in uncalled if type(model.nodes[node]) is commonest)
    if len(nodes) < 2:
        raise ArgumentError(
            "symmetry reduction needs at least two nodes that receive no calls from the "
            "workload; turn symmetry reduction off, or send operations to fewer nodes"
        )
    return nodes


def _no_properties(name: str, omitted: Sequence[OmittedCheck]) -> str:
    lines = [f"{name} has no property that the model checker can check"]
    lines += [f"not explored: {one.text}" for one in omitted]
    if (registered := registered_name(name)) in PROTOCOLS and is_protocol(name):
        stems = [path.stem for path in sorted(LIBRARY.glob("*.yaml"))]
        if examples := [
            s for s in stems if not s.startswith("beyond-") and load(s).protocol == registered
        ]:
            lines.append(f"explore a scenario with checks, such as {', '.join(examples[:3])}")
    lines.append(
        "give --invariant module:function (in Python, invariants=[function]), "
        "or add a check such as always to the scenario"
    )
    return "\n  ".join(lines)
