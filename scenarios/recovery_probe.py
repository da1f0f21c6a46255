"""Extends a run to find out whether the system recovers, for the check ``recovers``.

Suppose that a store is down from 2 s to 3 s, and then refuses all writes because it finds its old
lock file. The run ends at 5 s, when reads have succeeded again but writes have not. That proves
nothing yet, since the check allows 60 s. So we continue the run until 63 s, and no write succeeds.
We then run it without the crash, and see that writes do succeed. Only now is there a violation:

    VIOLATED: recovers: each type of operation succeeds again once no fault prevents it
      At 63.000s: no append, cas or put succeeded within 1m of the end of the last fault at 3s: 186
        × the store is locked. Without the faults, such operations succeed. …

Most runs show their recovery by themselves. For the others, a *probe* continues the run under a
light load, until each type of operation has succeeded or the bound has passed. If a type still
fails, a *control* repeats the probe without faults. Types that had succeeded again but were failing
when the run ended get a probe of their own, whose bound starts at that end. That case is a
*relapse*. A type is *owed* if it has yet to show the success that a probe waits for.

A caller may examine a run's history and final state, so the probe works on a copy: the same seed,
simulated again. The caller gets the extended run only if the probe changes the verdict. A campaign
reads little but the verdict, and saves the copy's cost by probing in place. A property-based test
seldom reads the final state, so it snapshots the rest of the result and then probes in place too.
"""

from __future__ import annotations

import io
import warnings
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from copy import copy as shallow_copy
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol

from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.connectivity import is_steady_loss
from splitbrain.scenarios.checks.registry import evaluate_checks
from splitbrain.scenarios.checks.rerun_scope import scope_of
from splitbrain.scenarios.checks.tolerance import default_bound_us
from splitbrain.scenarios.checks.violation_kinds import error_as_violation, error_kind
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.client_nodes import UNREAD, FinalReads
from splitbrain.scenarios.traffic.light_load import LightLoad
from splitbrain.scenarios.traffic.schedule import ClientLoops
from splitbrain.sim.check.linearizable.activity import OBSERVED
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.programs.lifecycle import CannotRun

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

Probing = Literal["copy", "in-place", "snapshot", "never"]
"""Which run to extend, if one has not shown its recovery."""

_MIN_STEP_US = 10_000
_SUCCESSES_FOR_HISTORY = 20  # for a history check that has not yet seen a read after a write
_MAX_OTHER_SUCCESSES = 100  # after this many, the traffic is taken not to generate a type any more


class Simulation(Protocol):
    """The part of an ``ActiveRun`` that a probe uses."""

    cluster: Cluster

    def finish_startup(self) -> None: ...
    def stop_faults_and_invariants(self) -> None: ...
    def end_background_faults(self) -> None: ...
    def result(self) -> RunResult: ...


Body = Callable[[Simulation], RunResult]


class Execute(Protocol):
    """Sets up a run of the same seed, passes it to ``body`` and closes it."""

    def __call__(
        self, body: Body, *, bare: Scenario | None = None, faults: Plan | None = None
    ) -> RunResult:
        """``bare`` replaces the scenario, and runs without a trace or the caller's hook."""


class Probes(NamedTuple):
    """The probes that a finished run needs.

    Attributes:
        main: The probe for the types that have not succeeded since the faults, if there are any,
            and otherwise the one for a relapse.
        relapse: The probe for a relapse, if the run needs both.
    """

    main: RecoveryProbe | None = None
    relapse: RecoveryProbe | None = None


def run_and_probe_recovery(
    execute: Execute, simulate: Callable[[Any], RunResult], probing: Probing
) -> RunResult:
    """Execute a run, and extend it or a copy if it has not shown its recovery.

    Args:
        execute: Sets up the run, and later any copy of it.
        simulate: Simulates the run that was set up to its end, and checks it.
        probing: Which run to extend.
    """
    probes = Probes()

    def simulate_and_extend(run: Simulation) -> RunResult:
        # Only an open run can be extended, and `execute` closes it when this function returns.
        nonlocal probes
        result = simulate(run)
        probes = Probes(*RecoveryProbe.needed_by(result, probing))
        if probes.main is None:
            return result
        if probing == "in-place" and probes.relapse is None and not probes.main.starts_early:
            probes.main.extend(run, result)
            result.probe = probes.main
        elif probing == "snapshot":
            probes.main.extend_after_snapshot(run)
        return result

    result = execute(simulate_and_extend)
    if probes.main is None:
        return result

    is_extended = result.probe is not None
    if is_extended:
        result = probes.main.conclude(result, execute)
    else:
        result = probes.main.conclude_on_copy(execute)
    if probes.relapse is None or result.verdict.verdict == "violated":
        return result

    after_relapse = probes.relapse.conclude_on_copy(execute)
    casts_doubt = probes.relapse.is_cut_short and result.passed
    if after_relapse.verdict.verdict == "violated" or casts_doubt:
        return after_relapse
    return result


class RecoveryProbe:
    """Extends a finished run until the ``owed`` types of operation succeed or the bound passes."""

    def __init__(
        self, first: RunResult, recovery: recovers.Recovery, owed: list[type], until_us: int
    ) -> None:
        self._first = first  # the run as it ended, before any extension
        self._recovery = recovery
        self._owed = owed
        self._end_us = first.end_us
        self._checks = first.checks
        self.delivered_count = first.cluster.delivered_count
        # A short bound may pass while the scenario's load happens not to invoke an owed type. So if
        # less than half of the bound is left, the probe's load starts as soon as the faults end.
        is_near = recovery.deadline_us - first.end_us < recovery.bound_us // 2
        self.starts_early = is_near and recovers.ANY not in owed
        self._start_us = recovery.healed_us if self.starts_early else first.end_us
        self._until_us = until_us
        self._is_for_relapse = isinstance(recovery, recovers.Relapse)
        self._control: RunResult | None = None
        self._extended: RunResult | None = None  # by `extend_after_snapshot`
        self._error: RunError | None = None
        self._is_valid = True
        self.is_cut_short = False  # whether an exception has left a listed check inconclusive

    @property
    def first(self) -> RunResult:
        """The run that the probe extends, or extends a copy of."""
        return self._first

    @classmethod
    def needed_by(cls, run: RunResult, probing: Probing) -> list[RecoveryProbe]:
        """Return the probes that a finished run needs: for a first success, and for a relapse."""
        if any(check.verdict == "violated" for _, check in run.checks):
            return []
        recovery = recovers.recovery_of(run)
        if recovery is None:
            return []

        release = run.scenario.release
        is_listed = recovers.listed_bound_us(run.scenario) is not None
        may_extend = probing != "never" and (is_listed or release.extends_runs)
        if not may_extend:
            if recovery.is_stalled(run, with_pending=False):
                # This probe ends where it starts. It serves only to run the control.
                return [cls(run, recovery, [recovers.ANY], until_us=run.end_us)]
            return []

        periods = [(recovery, recovery.owed_types(run))]
        if release.judges_end_of_recovery and (relapse := recovery.relapse(run)):
            periods.append(relapse)
        return [cls(run, period, owed, period.deadline_us) for period, owed in periods if owed]

    def extend(self, run: Simulation, result: RunResult) -> None:
        """Continue a run under the light load, and update its result."""
        self._error = self._continue(run, stops_early=True)
        later = run.result()
        result.end_us, result.unstored = later.end_us, later.unstored
        # A SimPy process may have injected another fault.
        healed_us = recovers.healed_at(replace(later, scenario=result.scenario))
        is_healed = healed_us == self._recovery.fault_end_us
        self._is_valid = is_healed and not isinstance(self._error, CannotRun)
        if self._is_valid and result.end_us > self._start_us:
            self._check_history_again(result)

    def extend_after_snapshot(self, run: Simulation) -> None:
        """Turn the result into a snapshot, and extend the run itself for `conclude_on_copy`."""
        first = self._first
        # Programs and SimPy processes add to the result when the run is closed.
        if first.scenario.kinds.has_programs or first.scenario.simpy:
            return
        if self.starts_early or self._until_us <= self._start_us:
            return
        self._extended = replace(first, checks=[*first.checks], known={}, stall="", probe=self)
        first.is_snapshot = True
        first.observations = [*first.observations]
        first.usage = [*map(shallow_copy, first.usage)]
        first.cluster = _snapshot_of(first.cluster)
        with silence():
            self.extend(run, self._extended)

    def conclude(self, result: RunResult, execute: Execute) -> RunResult:
        """Record the verdict of the check in an extended run that has been closed."""
        recovery = self._recovery
        if not self._is_valid:
            return result
        if self._error is not None and not self._control_raises_alike(self._error, execute):
            result.error = self._error
            result.checks = [error_as_violation(self._error, result.end_us)]
            return result
        failing = [] if self._error else recovery.failing_types(result, self._owed)
        excused = [
            kind
            for kind in failing
            if recovery.may_be_refused(result, kind)
            and recovery.fails_as_badly(self._run_control(execute), result, kind)
        ]
        failing = [kind for kind in failing if kind not in excused]
        result.is_recovery_probed = self._until_us > self._start_us
        is_implicit = recovers.listed_bound_us(result.scenario) is None
        if self._error is not None and not is_implicit:
            cause = repr(self._error.__cause__ or self._error)
            doubt = recovery.doubt_after_error(result, self._owed, cause)
            if doubt is not None:
                self.is_cut_short = True
                recovers.set_result(result, doubt)
                return result
        if self._is_for_relapse and not failing:  # keep the result for the initial recovery
            return result
        if is_implicit and not failing:  # a check that is not listed mostly passes silently
            is_served = not excused and self._error is None
            recovers.set_result(result, recovery.implicit_pass(result) if is_served else None)
        else:
            recovers.set_result(result, recovery.verdict(result, failing, excused))
        return result

    def _control_raises_alike(self, error: RunError, execute: Execute) -> bool:
        """Return whether the probe raises the same type of exception without the faults."""
        other = self._run_control(execute).error
        return other is not None and error_kind(other) == error_kind(error)

    def conclude_on_copy(self, execute: Execute) -> RunResult:
        """Probe a copy of the run. Return the copy if its verdict differs, and else the run."""
        first = self._first
        if self._until_us <= self._start_us:
            return self.conclude(first, execute)
        if self._extended is not None:
            self._extended.nondeterminism = first.nondeterminism
            is_recorded = True
            copy = self.conclude(self._extended, execute)
        else:
            # A run that has stalled is likely to fail, so record its copy at once.
            is_recorded = not self._is_for_relapse and self._recovery.is_stalled(
                first, with_pending=True
            )
            copy = self.repeat(
                execute, bare=None if is_recorded else without_checks(first.scenario)
            )
        if copy.verdict.verdict != "violated":
            first.is_recovery_probed |= copy.is_recovery_probed
            if not self._is_for_relapse:
                recovers.set_result(first, dict(copy.checks).get(recovers.NAME))
            if self.starts_early:  # the copy has had another load, so its other checks do not count
                return self._extend_if_inconclusive(execute)
            if copy.verdict.verdict == first.verdict.verdict:
                return first
        return copy if is_recorded else self.repeat(execute)

    def _extend_if_inconclusive(self, execute: Execute) -> RunResult:
        """Give the other checks the extension that they would get without a short bound."""
        first = self._first
        recovers_result = dict(first.checks)[recovers.NAME]
        default = replace(self._recovery, bound_us=default_bound_us(first.scenario))
        if first.passed or recovers_result.verdict != "ok":
            return first
        owed = default.owed_types(first)
        if not owed:
            return first
        result = RecoveryProbe(first, default, owed, default.deadline_us).conclude_on_copy(execute)
        if result.verdict.verdict != "violated":
            recovers.set_result(result, recovers_result)
        return result

    def repeat(self, execute: Execute, bare: Scenario | None = None) -> RunResult:
        """Simulate the extended run from its start. The other checks keep their results."""
        first = self._first

        def body(run: Simulation) -> RunResult:
            scope_of(run.cluster).stable_us = scope_of(first.cluster).stable_us
            self._advance(run)
            result = replace(run.result(), scenario=first.scenario, checks=list(self._checks))
            copy_measurements(first, result)
            for rule, why in first.cluster.inconclusive.items():
                if rule != UNREAD:
                    run.cluster.inconclusive[rule] = why
            self.extend(run, result)
            return result

        with silence():
            result = execute(body, bare=bare)
        result.probe = self
        return self.conclude(result, execute)

    def _run_control(self, execute: Execute) -> RunResult:
        """Run the probe without the faults."""
        # A system that tolerates faults that last must also tolerate a steady loss.
        is_lossless = self._recovery.core is not None

        def body(run: Simulation) -> RunResult:
            if is_lossless:
                run.cluster.network.stop_losing_messages()
            try:
                self._advance(run)
            except RunError as error:
                return replace(run.result(), error=error)
            raised = self._continue(run, stops_early=False)
            return replace(run.result(), error=raised)

        if self._control is None:
            bare, lasting = without_faults(self._first)
            if is_lossless:
                lasting = Plan(tuple(fault for fault in lasting if not is_steady_loss(fault)))
            with silence():
                self._control = execute(body, bare=bare, faults=lasting)
        return self._control

    def _advance(self, run: Simulation) -> None:
        run.cluster.start()
        run.finish_startup()
        run.cluster.run_until(max(run.cluster.now, self._start_us))

    def _continue(self, run: Simulation, *, stops_early: bool) -> RunError | None:
        """Simulate the light load until the deadline, and return the exception that ended it."""
        cluster = run.cluster
        deadline_us = self._until_us
        wanted = list(self._owed)  # shared with the load, so it is updated in place
        successes = 0
        failures_by_type = Counter[type]()

        # Whether a history check is inconclusive, and so could use more successful operations.
        is_idle = any(
            OBSERVED.id in check.counts and check.verdict == "unknown" for _, check in self._checks
        )
        has_load = bool(cluster.get_or_create_shared_state(ClientLoops).loops)
        min_successes = _SUCCESSES_FOR_HISTORY if is_idle and has_load else 0

        def note(call: OperationRecord) -> None:
            nonlocal successes
            if not self._recovery.is_shown_by(call):
                failures_by_type[type(call.call)] += 1
                return
            successes += 1
            if stops_early:
                wanted[:] = [kind for kind in wanted if kind not in (recovers.ANY, type(call.call))]

        def is_settled() -> bool:
            # If a wanted type has neither failed nor succeeded, nobody has invoked it.
            is_unasked = not any(failures_by_type[kind] for kind in wanted)
            has_answers = not wanted or (is_unasked and successes > _MAX_OTHER_SUCCESSES)
            if successes < min_successes:
                return False
            return has_answers and not cluster.get_or_create_shared_state(FinalReads).has_unread()

        run.stop_faults_and_invariants()
        cluster.on_complete.append(note)
        LightLoad(cluster, wanted, deadline_us, is_steady=self._is_for_relapse)
        try:
            while cluster.now < deadline_us and not (stops_early and is_settled()):
                # Steps grow with the time spent, so a long probe tests `is_settled` only a few
                # times.
                step_us = max(_MIN_STEP_US, (cluster.now - self._start_us) // 4)
                cluster.run_until(min(deadline_us, cluster.now + step_us))
        except RunError as error:
            return error
        return None

    def _check_history_again(self, result: RunResult) -> None:
        """Let the history checks see the late results, which may show that data was lost."""
        before = {name: check for name, check in self._checks if OBSERVED.id in check.counts}
        specs = tuple(spec for spec in result.scenario.checks if spec.id in before)
        if not specs:
            return
        after = evaluate_checks(replace(result, scenario=replace(result.scenario, checks=specs)))
        changed = {
            name: check
            for name, check in after
            if name in before and check.verdict not in ("unknown", before[name].verdict)
        }
        result.checks = [(name, changed.get(name, check)) for name, check in result.checks]


def _snapshot_of(live: Cluster) -> Cluster:
    """Copy a cluster's time, history and node states. It shares the rest, such as its network."""
    cluster = shallow_copy(live)
    cluster.engine = shallow_copy(live.engine)
    # Only a pending operation's record can still change.
    cluster.history = [record if record.outcome else replace(record) for record in live.history]
    cluster.inconclusive = {**live.inconclusive}
    cluster.warnings = [*live.warnings]
    cluster.nodes = {name: shallow_copy(node) for name, node in live.nodes.items()}
    for node in cluster.nodes.values():
        node.process = _copy_of_process(node.process)
        node.timers = {**node.timers}
    return cluster


def _copy_of_process(live: Any) -> Any:
    process = shallow_copy(live)  # the values of its fields are immutable
    for part in spec_of(type(live)).inner:
        setattr(process, part, _copy_of_process(getattr(live, part)))
    return process


def copy_measurements(first: RunResult, extended: RunResult) -> None:
    """Give an extended run the metrics, coverage and warnings of the run that it repeats."""
    extended.metrics = first.metrics
    extended.skipped_metrics = first.skipped_metrics
    extended.situations = first.situations
    extended.wall_s = first.wall_s
    extended.cluster.warnings[:] = first.cluster.warnings


def without_checks(scenario: Scenario) -> Scenario:
    """Return a scenario with the same events, whose runs evaluate nothing."""
    return replace(scenario, checks=(), metrics=(), sometimes={})


def without_faults(run: RunResult) -> tuple[Scenario, Plan]:
    """Return a run's scenario without checks, and only its background faults."""
    bare = without_checks(run.scenario)
    if any(usage.is_injected and not usage.is_repetition for usage in run.usage):
        bare = replace(bare, simpy=())
    return bare, Plan(tuple(fault for fault in run.initial_plan if fault.is_background))


@contextmanager
def silence() -> Iterator[None]:
    """Hide the warnings and prints of users' code, which the first run has shown."""
    with warnings.catch_warnings(action="ignore"), redirect_stdout(io.StringIO()):
        yield
