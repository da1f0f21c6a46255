"""The model checker's entry point: search a model's states and check its properties."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import Literal, get_args

from splitbrain._runtime.gc_tuning import rare_gc
from splitbrain._runtime.text import pluralize
from splitbrain._user_warnings import warn_user
from splitbrain.sim.check.result import Result
from splitbrain.sim.explore.counterexample_paths import (
    fingerprints_on_path_to,
    path_from_encoded_states,
    path_from_fingerprints,
)
from splitbrain.sim.explore.limits import Budget, BudgetExhausted, Progress
from splitbrain.sim.explore.memories import state_space_of
from splitbrain.sim.explore.model import Model, OmittedCheck
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.property_checker import Discovery, PropertyChecker
from splitbrain.sim.explore.random_walks import Walks, run_pct_search, run_random_walks
from splitbrain.sim.explore.refusals import NotInModel, UntrackedCalls, UntrackedMemory
from splitbrain.sim.explore.result import Exploration, Path
from splitbrain.sim.explore.search import (
    SearchState,
    breadth_first_search,
    depth_first_search,
    iterative_deepening_search,
)
from splitbrain.sim.explore.verdicts import (
    has_handlers,
    obligation_of,
    verdict_for_counterexample,
    verdict_for_reached_goal,
    verdict_when_idle,
    verdict_when_nothing_found,
    verdict_when_unsupported,
)
from splitbrain.sim.validation import FieldError, unknown_name_error

Strategy = Literal["bfs", "dfs", "iddfs", "walk", "pct"]


def explore(
    model: Model,
    *,
    strategy: Strategy = "bfs",
    depth: int | None = None,
    states: int | None = None,
    time_s: float | None = None,
    reduction: bool = False,
    symmetry: bool | None = None,
    workers: int = 1,
    walks: int = 1000,
    seed: int = 1,
    bug_depth: int = 3,
    progress: Progress | None = None,
) -> Exploration:
    """Model-check ``model``, stopping at the first violation.

    If a limit is reached, properties that were not refuted are Unknown.

    Args:
        model: The system and its properties.
        strategy: Exhaustive ("bfs", "dfs", "iddfs") or randomized ("walk", "pct") search.
        depth: Maximum steps per execution; 100 by default for randomized search.
        states: Maximum number of distinct states.
        time_s: Wall-clock limit in seconds.
        reduction: Whether to use partial-order reduction.
        symmetry: Whether to use symmetry reduction; by default, if the model declares it.
        workers: Number of processes, for "bfs".
        walks: Number of executions, for randomized search.
        seed: RNG seed, for randomized search.
        bug_depth: PCT's parameter d, the number of ordering constraints that a bug needs.
        progress: Called periodically with the distinct states, transitions and depth so far.

    Raises:
        FieldError: If the options are incompatible.
    """
    _validate_options(model, strategy, depth, reduction, symmetry, workers)
    if workers > 1 and not hasattr(os, "fork"):
        warn_user("exploring with one worker, because this system cannot fork")
        workers = 1

    # With `continues`, the search also runs on from each state, beyond the model's bounds, to find
    # executions that never end (see `termination`).
    def search(model: Model, time_s: float | None, *, continues: bool) -> Exploration:
        if workers > 1:
            from splitbrain.sim.explore.parallel import explore_in_parallel

            budget = Budget(states, depth, time_s, progress)
            exploration = explore_in_parallel(model, workers, budget, continues=continues)
            if exploration is not None:
                return exploration
            time_s = None  # a worker found a violation: find its path without a time limit
        run = _Run(model, strategy, Budget(states, depth, time_s, progress), continues)
        run.walks = Walks(
            count=walks, steps=100 if depth is None else depth, seed=seed, bug_depth=bug_depth
        )
        is_symmetric = symmetry or (symmetry is None and model.symmetric)
        if (reduction or is_symmetric) and (read := _recorded_past(model)):
            # Both would merge executions that the property may tell apart by what it has recorded.
            name = "partial-order" if reduction else "symmetry"
            run.notes.append(f"{name} reduction is off, because a property reads {read}")
            return run.execute(reduction=False)
        if is_symmetric:
            from splitbrain.sim.explore.symmetry import Symmetry

            run.search.canonical = Symmetry(run.space).canonical_fingerprint
        return run.execute(reduction=reduction)

    def search_on_demand(
        model: Model, time_s: float | None, *, continues: bool
    ) -> tuple[Model, Exploration]:
        """Search again whenever a predicate reads something that the states lack."""
        while True:
            try:
                return model, search(model, time_s, continues=continues)
            except UntrackedCalls:
                model = model.but(tracks_calls=True)
            except UntrackedMemory as untracked:
                model = _with_memory(model, untracked.property_name)
            except NotInModel as error:
                if not error.property_name:
                    raise
                model = _without_property(model, error)

    model, bounded = search_on_demand(model, time_s, continues=False)
    passed_at_end = tuple(
        prop
        for prop in model.properties
        if prop.at_end and bounded.results[prop.name].verdict == "ok"
    )
    if not passed_at_end:
        return bounded
    # Continuing every state is slow and can only withdraw a pass, so it has a search of its own.
    left_s = None if time_s is None else round(max(time_s - bounded.time_s, 0), 1)
    _, continued = search_on_demand(model.but(properties=passed_at_end), left_s, continues=True)
    return _merge(bounded, continued)


def _with_memory(model: Model, name: str) -> Model:
    if not name:
        raise NotInModel(
            "state.memory is read by a predicate that does not see every step; in the model "
            "checker, only those of always and on_step have a memory"
        ) from None
    properties = [replace(p, remembers=True) if p.name == name else p for p in model.properties]
    return model.but(properties=tuple(properties))


def _recorded_past(model: Model) -> str:
    """Name what the model's states record of their past for the predicates, if anything."""
    if any(prop.remembers for prop in model.properties):
        return "state.memory"
    return "state.operations" if model.tracks_calls else ""


def _without_property(model: Model, error: NotInModel) -> Model:
    kept = tuple(prop for prop in model.properties if prop.name != error.property_name)
    omitted = OmittedCheck(error.property_name, str(error))
    return model.but(properties=kept, omitted=(*model.omitted, omitted))


def _merge(bounded: Exploration, continued: Exploration) -> Exploration:
    """Withdraw the passes that the search for endless executions did not confirm."""
    withdrawn = {
        name: result for name, result in continued.results.items() if result.verdict != "ok"
    }
    return replace(
        bounded,
        results={**bounded.results, **withdrawn},
        paths={**bounded.paths, **continued.paths},
        time_s=bounded.time_s + continued.time_s,
        exhausted=continued.exhausted,
        why_not_exhausted=continued.why_not_exhausted,
        interrupted=continued.interrupted,
    )


def _validate_options(
    model: Model,
    strategy: str,
    depth: int | None,
    reduction: bool,
    symmetry: bool | None,
    workers: int,
) -> None:
    if strategy not in get_args(Strategy):
        raise unknown_name_error(strategy, get_args(Strategy), "a strategy", ("strategy",))
    if strategy == "dfs" and depth is not None:
        hint = "for a depth-first search with a depth limit, use the strategy iddfs"
        raise FieldError(
            depth, "no depth limit when the strategy is dfs", path=("depth",), hint=hint
        )
    if symmetry and not model.symmetric:
        raise FieldError(
            True,
            "symmetry reduction only for a model that declares symmetric nodes",
            path=("symmetry",),
        )
    if workers < 1:
        raise FieldError(workers, "an integer, at least 1", path=("workers",))
    if workers > 1 and (strategy != "bfs" or reduction or symmetry or model.symmetric):
        allowed = "1 worker, or bfs without reduction and symmetry"
        raise FieldError(workers, allowed, path=("workers",))
    if reduction:
        from splitbrain.sim.explore.partial_order import check_reduction_supported

        check_reduction_supported(model, strategy)


class _Run:
    """A single-process run of the model checker."""

    def __init__(
        self, model: Model, strategy: Strategy, budget: Budget, continues: bool = False
    ) -> None:
        self.model, self.strategy, self.budget = model, strategy, budget
        self.space = state_space_of(model)
        self.checker = PropertyChecker(self.space, continues=continues)
        self.search = SearchState(self.space, self.checker, budget)
        self.walks = Walks()
        self.notes: list[str] = []
        self.reduction = self.interrupted = False

    def execute(self, *, reduction: bool) -> Exploration:
        """Search the state space and compute a verdict for each property."""
        self.budget.start_timer()
        self.reduction = reduction
        try:
            with rare_gc():
                self._search()
        except BudgetExhausted as spent:
            self.search.why_not = str(spent)
        except KeyboardInterrupt:
            self.search.why_not = "interrupted"
            self.interrupted = True
        self.space.locals.budget = Budget()  # reconstructing a path must not time out
        if self.checker.has_violation():
            broken = ", ".join(self.checker.violated)
            self.search.why_not = f"the search stopped at a violation of: {broken}"
        statistics = self._statistics()
        paths: dict[str, Path] = {}
        results = {
            prop.name: self._property_result(prop, statistics, paths)
            for prop in self.model.properties
        }
        return replace(statistics, results=results, paths=paths)

    def _search(self) -> None:
        if self.reduction:
            from splitbrain.sim.explore.partial_order import search_with_reduction

            self.notes += search_with_reduction(self.search)
        elif self.strategy == "walk":
            run_random_walks(self.search, self.walks)
        elif self.strategy == "pct":
            run_pct_search(self.search, self.walks)
        elif self.strategy == "dfs":
            depth_first_search(self.search)
        elif self.strategy == "iddfs":
            iterative_deepening_search(self.search)
        else:
            breadth_first_search(self.search)

    def _statistics(self) -> Exploration:
        """Return the search statistics as an `Exploration` without verdicts."""
        search, space = self.search, self.space
        facts: dict[str, object] = {}
        if self.strategy in ("walk", "pct"):
            facts |= {"walks": self.walks.done, "seed": self.walks.seed}
        if self.strategy == "pct":
            facts |= {
                "bug_depth": self.walks.bug_depth,
                "sources": self.walks.sources,
                "steps": self.walks.longest,
                "guarantee_per_walk": self.walks.detection_probability,
            }
        return Exploration(
            strategy=self.strategy,
            generated=space.generated,
            handled=space.handled,
            unique=len(search.parents),
            depth=search.depth,
            exhausted=not search.why_not,
            results={},
            paths={},
            bounds=self.model.bounds(),
            time_s=self.budget.elapsed_seconds(),
            bytes_per_state=search.bytes_per_state(),
            local_states=len(space.locals.known),
            handler_runs=space.locals.runs,
            messages=len(space.known_envelopes),
            refused=space.refused,
            timers_left=space.outcomes.timers_left,
            why_not_exhausted=search.why_not,
            notes=(*self.notes, *self.model.clock_notes(bundled=True)),
            facts=facts,
            interrupted=self.interrupted,
            omitted=self.model.omitted,
            warnings=self.model.warnings(),
        )

    # -- verdicts -----------------------------------------------------------------------------

    def _property_result(
        self, prop: Property, search: Exploration, paths: dict[str, Path]
    ) -> Result:
        """Return a property's verdict. If a path shows it, add that to ``paths``."""
        checker = self.checker
        if prop.kind == "eventually" and search.exhausted:
            result = self._check_liveness(prop, paths)
            idle = has_handlers(self.model) and not search.handled
            return verdict_when_idle() if idle and result.verdict == "ok" else result
        count = checker.counts[prop.name]
        discovery = checker.found.get(prop.name)
        if discovery is not None:
            path = self._reconstruct_path_to_discovery(prop.name, discovery)
            paths[prop.name] = path
            if prop.kind in ("sometimes", "witness"):
                return verdict_for_reached_goal(len(path.steps))
            rule = (discovery.rule or obligation_of(prop))._replace(title=prop.name)
            detail = f"{discovery.why}, after {pluralize(len(path.steps), 'step')}"
            return verdict_for_counterexample(rule, detail, path, 0 if discovery.rule else count)
        if self.reduction and not prop.stable and search.exhausted:
            return verdict_when_unsupported(
                prop,
                "partial-order reduction checks only stable and per-node properties (a "
                "stable property stays violated once it is violated); turn the reduction "
                "off to check this property",
            )
        if prop.name in checker.endless and search.exhausted:
            endless = checker.endless[prop.name]
            paths[prop.name] = self._reconstruct_path_to_discovery(prop.name, endless)
        return verdict_when_nothing_found(prop, count, self.model, search, checker.gaps)

    def _reconstruct_path_to_discovery(self, name: str, discovery: Discovery) -> Path:
        if name in self.walks.trails:
            return path_from_encoded_states(self.space, self.walks.trails[name])
        fingerprints = fingerprints_on_path_to(
            self.search.parents, self.search.fingerprint(discovery.code)
        )
        states = path_from_fingerprints(self.space, fingerprints, self.search.canonical)
        if discovery.step is not None and discovery.after is not None:
            states.append((discovery.step, discovery.after))
        return path_from_encoded_states(self.space, states)

    def _check_liveness(self, prop: Property, paths: dict[str, Path]) -> Result:
        from splitbrain.sim.explore.liveness import check_liveness

        if self.search.canonical is not None or self.model.view is not None or self.reduction:
            return verdict_when_unsupported(
                prop,
                "liveness cannot be checked with symmetry reduction, partial-order "
                "reduction or a view that ignores fields",
            )
        result, path = check_liveness(self.space, prop)
        if path is not None:
            paths[prop.name] = path
        return result
