"""The two operations that every experiment is built from: extend a run, or run a variant."""

from __future__ import annotations

import io
import warnings
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass, field, replace
from typing import Literal, Protocol

from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.user_methods import MethodCalls
from splitbrain.scenarios.runs.result import CalmPeriod, RunResult
from splitbrain.scenarios.traffic.client_nodes import UNREAD
from splitbrain.scenarios.verdict.last_calls import ask_until_served
from splitbrain.scenarios.verdict.snapshots import turn_into_snapshot
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.faults.usage import Usage

Probing = Literal["copy", "in-place", "snapshot", "never"]
"""Which run a caller allows to be extended; see ``run_scenario``."""
Target = Literal["in-place", "snapshot", "copy", "bare-copy"]
"""Which run `Simulator.extend` continues."""


class Simulation(Protocol):
    """The part of an ``ActiveRun`` that experiments use."""

    scenario: Scenario
    seed: int
    cluster: Cluster

    @property
    def awaits_trigger(self) -> bool: ...
    def finish_startup(self) -> None: ...
    def stop_faults(self) -> None: ...
    def stop_faults_and_invariants(self) -> None: ...
    def end_background_faults(self, selects: Callable[[Usage], bool]) -> None: ...
    def result(self) -> RunResult: ...
    def close(self, result: RunResult) -> None: ...


class Extension(Protocol):
    """The continuation of a run from the time ``start_us`` on, which is usually its end."""

    start_us: int

    def continue_run(self, simulation: Simulation, result: RunResult) -> None:
        """Simulate on, and bring ``result`` up to date."""


Script = Callable[[Simulation], RunResult]
"""Simulates a run that has been set up, from time 0."""
Checking = Callable[[RunResult, "Simulator"], RunResult]
"""Checks a finished run, and returns the run to show."""


@dataclass(kw_only=True)
class Simulator(ABC):
    """Simulates the further runs that one run calls for. The runner implements the set-up.

    The attributes are the arguments of ``run_scenario``. ``trace`` and ``prepare`` apply only to
    runs that the caller may be shown.

    A finished run stays open until another is needed, so that its first extension can continue it.
    """

    trace: bool = True
    plan: Plan | None = None
    prepare: Callable[[Cluster], None] | None = None
    probing: Probing = "copy"
    supposes: bool = True
    progress: Callable[[int, int], None] | None = None
    raises: bool = False
    _open: tuple[Simulation, RunResult] | None = field(default=None, init=False)

    @abstractmethod
    def execute(self, scenario: Scenario, seed: int, script: Script) -> RunResult:
        """Set up a run, pass it to ``script`` and close it."""

    @abstractmethod
    def simulate(self, simulation: Simulation) -> RunResult:
        """Simulate a run until its scenario ends."""

    @abstractmethod
    def measure(self, run: RunResult) -> None:
        """Compute the metrics of a run, if `simulate` has just brought it to its end."""

    def run(self, scenario: Scenario, seed: int, check: Checking) -> RunResult:
        """Simulate a scenario, and pass the open run to ``check``."""

        def script(simulation: Simulation) -> RunResult:
            finished = self.simulate(simulation)
            self._open = simulation, finished
            shown = check(finished, self)
            self.close()
            return shown

        return self.execute(scenario, seed, script)

    def close(self) -> None:
        """Close the open run, if there is one. Two runs of programs cannot be open at once."""
        if self._open is not None:
            simulation, result = self._open
            self._open = None
            simulation.close(result)

    def is_open(self, run: RunResult) -> bool:
        """Return whether a run can still be continued."""
        return self._open is not None and self._open[1] is run

    def open_simulation(self, run: RunResult) -> Simulation:
        """Return the simulation of a run that is open."""
        assert self._open is not None and self.is_open(run)
        return self._open[0]

    def can_snapshot(self, run: RunResult) -> bool:
        """Return whether a run can be continued without a change to its result."""
        # Programs and SimPy processes add to the result when the run is closed.
        is_complete = not (run.scenario.kinds.has_programs or run.scenario.simpy)
        return self.is_open(run) and is_complete and not self.trace

    # -- the two operations ---------------------------------------------------------------

    def extend(self, run: RunResult, extension: Extension, target: Target) -> RunResult:
        """Return a run that has gone on past its end. Its checks are still those of ``run``.

        With ``"in-place"``, that is ``run`` itself, which must be open. With ``"snapshot"``, the
        open run goes on too, but ``run`` keeps the history and the nodes' states of its own end.
        A ``"copy"`` is the same seed, simulated again. A ``"bare-copy"`` has the same events, but
        is cheaper and not fit to be shown: it has no trace and no monitors.
        """
        if target in ("copy", "bare-copy"):
            return self._extend_copy(run, extension, is_shown=target == "copy")
        simulation = self.open_simulation(run)
        if target == "in-place":
            extended = run
            _continue(simulation, extension, run)
        else:
            extended = replace(run, checks=[*run.checks], known={}, stall="")
            turn_into_snapshot(run)
            with silence():
                _continue(simulation, extension, extended)
        self.close()
        extended.nondeterminism = run.nondeterminism
        return extended

    def run_variant(
        self,
        scenario: Scenario,
        seed: int,
        *,
        check: Checking | None = None,
        script: Script | None = None,
        plan: Plan | None = None,
        is_shown: bool = False,
    ) -> RunResult:
        """Run another scenario or seed from time 0.

        Args:
            scenario: The variant.
            seed: Its seed.
            check: What to do with the finished run.
            script: Simulates it, if it is not checked. By default, it runs to its scenario's end.
            plan: Its faults, if they are not those of the scenario.
            is_shown: Whether it may replace the caller's run, and so gets the caller's options.
        """
        self.close()
        if is_shown:
            simulator = replace(self, progress=None, raises=False)
        else:  # only its verdict is read, so it is as cheap as a run can be
            simulator = type(self)(trace=False, plan=plan, probing="in-place")
        with silence():
            if check is not None:
                return simulator.run(scenario, seed, check)
            return simulator.execute(scenario, seed, script or simulator.simulate)

    def _extend_copy(self, run: RunResult, extension: Extension, *, is_shown: bool) -> RunResult:
        def script(simulation: Simulation) -> RunResult:
            scope_of(simulation.cluster).stable_us = scope_of(run.cluster).stable_us
            advance(simulation, extension.start_us, run.calm)
            copy = replace(simulation.result(), scenario=run.scenario, checks=[*run.checks])
            _copy_findings(run, copy)
            _continue(simulation, extension, copy)
            return copy

        scenario = run.scenario if is_shown else without_checks(run.scenario)
        return self.run_variant(
            scenario, run.seed, script=script, plan=self.plan, is_shown=is_shown
        )


def _continue(simulation: Simulation, extension: Extension, result: RunResult) -> None:
    simulation.cluster.get_or_create_shared_state(MethodCalls).begin_probe()
    extension.continue_run(simulation, result)


def advance(simulation: Simulation, until_us: int, calm: CalmPeriod | None = None) -> None:
    """Start a run, and simulate it until a time, through its start-up and perhaps its calm."""
    cluster = simulation.cluster
    cluster.start()
    simulation.finish_startup()
    if calm is not None and calm.from_us < until_us:
        cluster.run_until(max(cluster.now, calm.from_us))
        begin_calm(simulation)
    cluster.run_until(max(cluster.now, until_us))


def begin_calm(simulation: Simulation) -> None:
    """End the triggers, what was generated, and the load. This does not depend on the checks."""
    simulation.stop_faults()
    ease(simulation)
    ask_until_served(simulation.cluster)


def ease(simulation: Simulation) -> None:
    """End those of the lasting losses, delays and slowdowns that the calm ends."""
    scenario = simulation.scenario
    if "loss" in scenario.ends_in_calm:
        simulation.cluster.network.stop_losing_messages()
    simulation.end_background_faults(
        lambda usage: scenario.is_ended_by_calm(usage.fault, usage.is_injected)
    )


def _copy_findings(run: RunResult, copy: RunResult) -> None:
    """Give a copy the metrics, coverage and warnings of the run that it repeats."""
    copy.metrics = run.metrics
    copy.skipped_metrics = run.skipped_metrics
    copy.situations = run.situations
    copy.wall_s = run.wall_s
    copy.early_end_us = run.early_end_us
    copy.calm = run.calm
    copy.cluster.warnings[:] = run.cluster.warnings
    for rule, why in run.cluster.inconclusive.items():
        if rule != UNREAD:
            copy.cluster.inconclusive[rule] = why


def without_checks(scenario: Scenario) -> Scenario:
    """Return a scenario with the same events, whose runs evaluate nothing."""
    return replace(scenario, checks=(), metrics=(), sometimes={})


def without_injections(run: RunResult) -> Scenario:
    """Return a run's scenario for a control: without checks, or SimPy processes that add faults."""
    bare = without_checks(run.scenario)
    if any(usage.is_injected and not usage.is_repetition for usage in run.usage):
        return replace(bare, simpy=())
    return bare


@contextmanager
def silence() -> Iterator[None]:
    """Hide the warnings and prints of users' code, which the first run has shown."""
    with warnings.catch_warnings(action="ignore"), redirect_stdout(io.StringIO()):
        yield
