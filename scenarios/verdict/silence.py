"""Convicts a subclass that leaves calls unanswered, where its bundled class answers them.

Suppose that a subclass of a CRDT ignores every `Remove`. The replicas converge, and no check reads
a call that never completed. So we continue the run until its faults are over, end all loss, and
make such calls again. If they stay unanswered for the bound of ``recovers``, the subclass is
*silent*, and the bundled class gets the same faults and calls as a control:

    VIOLATED: recovers: each type of operation succeeds again once no fault prevents it
      IgnoresRemove gives no answer to remove at n1, n2 and n3: …

Under ``auto``, a type of operation that is always refused is treated in the same way.

A subclass may wait for more nodes than its bundled class does, as one that writes to all replicas.
So the longer runs leave out the faults that last, unless ``tolerates`` demands service under them.

Faults can wedge a correct protocol too, as one lost message wedges Ricart and Agrawala's. The
subclass may then merely have drawn other random numbers than the controls, so it must also be
silent with most of several other seeds.

Without a bundled class to compare with, an operation may be meant to have no reply. Such a run gets
a caveat.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import chain
from typing import NamedTuple, Self

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.advised_results import relaxation, with_relaxation
from splitbrain.scenarios.checks.inputs.connectivity import is_steady_loss, lasting_records
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.inputs.rerun_scope import scope_of
from splitbrain.scenarios.checks.inputs.unanswered_calls import (
    always_refused_calls,
    excused_nodes,
    is_answered,
    overdue_calls,
    received_calls,
)
from splitbrain.scenarios.checks.recovery import recovers, tolerance
from splitbrain.scenarios.checks.recovery.recovery_period import WITHOUT_CHECK, name_types
from splitbrain.scenarios.checks.recovery.service_limits import is_raft
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.schedule import ClientLoops
from splitbrain.scenarios.verdict.control import (
    MARGIN,
    ask_control,
    repeat,
    seeds_from,
    without_control,
)
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import (
    Simulation,
    Simulator,
    advance,
    ease,
    without_checks,
)
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Result
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

_MIN_UNANSWERED = 2  # one lost reply is no silence
# If faults wedge both classes alike with probability p, then the run is silent, no control is, and
# 5 of 7 repetitions are, with a probability below one in a thousand for the worst p.
_REPETITIONS = 7
_SILENT_REPETITIONS = 5
_TICKS = 256  # the steps of a wait
_TICKS_PER_ATTEMPT = 16
_ALLOW_SILENCE = relaxation("that is correct", WITHOUT_CHECK)

Calls = list[OperationRecord]


class _Trial(NamedTuple):
    """The outcomes of the calls in one longer run.

    Attributes:
        unserved: By type, the calls that stayed unanswered, or refused where that is no service.
        served: The types of which some call was served.
    """

    unserved: dict[type, Calls]
    served: set[type]


@dataclass
class Silence(Experiment):
    """Finds out whether a subclass is to blame for the ``suspects``.

    Attributes:
        suspects: The calls that are overdue, or whose type was always refused.
        must_succeed: The types for which a refusal is no service.
        end_us: When the run ended, before any extension in place.
        left_out: The lasting faults that need not be tolerated, by their place in the plan.
    """

    name = "silence"
    is_extension = True
    doubt = "some calls got no answer, or were always refused"
    suspects: Calls
    must_succeed: set[type]
    end_us: int
    left_out: set[int]

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the experiment if a subclass has left calls unserved at nodes that are running."""
        scenario = run.scenario
        if not (_is_checked(run) and _subclasses(scenario)):
            return None
        calls = [call for call in received_calls(run) if _has_control(scenario, call)]
        refused = [
            call
            for call in always_refused_calls(calls)
            if not recovers.may_always_refuse(scenario, type(call.call))
        ]
        suspects = _at_running_nodes(run, [*overdue_calls(run, calls), *refused])
        if not suspects:
            return None
        # An extension in place would complete the records themselves.
        suspects = [replace(call) for call in suspects]
        must_succeed = {type(call.call) for call in refused}
        return cls(suspects, must_succeed, run.end_us, _untolerated_faults(run))

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Make the calls again in longer runs, and record a violation in ``run`` if it is one."""
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        try:
            return self._compare(run, simulator)
        except RunError, FieldError:  # a protocol need not expect the calls that we repeat
            return self.skip("a longer run raises an exception")

    def _compare(self, run: RunResult, simulator: Simulator) -> Outcome:
        scenario = run.scenario
        bound_us = max(
            tolerance.default_bound_us(scenario), recovers.listed_bound_us(scenario) or 0
        )
        kept = (fault for index, fault in enumerate(run.initial_plan) if index not in self.left_out)
        again = replace(scenario, faults=Plan(tuple(kept)), nemesis=None)
        plan = again.faults if self.left_out else simulator.plan
        own = self._try(simulator, scenario, run.seed, bound_us, plan)
        silent = _repeatedly_unserved(own)
        if not silent:
            return Outcome("in a longer run, the calls are served")
        if known := [kind for kind in silent if kind in scope_of(run.cluster).unserved_types]:
            return self._convict(run, own, known, bound_us)

        # The other seeds get only a part of the bound, so a control that is nearly as slow acquits.
        wait_us = bound_us // MARGIN
        served: set[type] = set()

        def serves_some(control: Scenario, seed: int) -> bool:
            trial = self._try(simulator, control, seed, wait_us)
            served.update(trial.served)
            silent[:] = [kind for kind in silent if kind not in trial.unserved]
            return bool(silent)

        def is_silent(scenario: Scenario, seed: int) -> bool:
            unserved = self._try(simulator, scenario, seed, wait_us).unserved
            return any(kind in unserved for kind in silent)

        if ask_control(again, serves_some, run.seed).answer == "cannot-run":
            calls = [call for kind in silent for call in own.unserved[kind]]
            result = without_control(f"{_describe(calls)} was never served")
            recovers.set_result(run, result)
            return Outcome(result.why)
        silent[:] = [kind for kind in silent if kind in served]
        if not silent:
            return Outcome("the bundled class does not serve such calls either")

        other_seeds = seeds_from(run.seed + 1, _REPETITIONS)
        if repeat(again, is_silent, other_seeds, needed=_SILENT_REPETITIONS).answer != "passes":
            calls = [call for kind in silent for call in own.unserved[kind]]
            text = (
                f"{_describe(calls)} was never served, although the bundled class serves it; "
                "it may be chance, since several other seeds serve it too"
            )
            return Outcome(text, caveat=Caveat("calls-not-served", text))
        return self._convict(run, own, silent, bound_us)

    def _convict(self, run: RunResult, own: _Trial, silent: list[type], bound_us: int) -> Outcome:
        calls = [call for kind in silent for call in own.unserved[kind]]
        recovers.set_result(run, self._violation(run, calls, bound_us))
        text = "the bundled class serves calls that the subclass does not"
        return Outcome(text, details=dict.fromkeys(silent, "unserved"))

    # -- one longer run -------------------------------------------------------------------

    def _try(
        self,
        simulator: Simulator,
        scenario: Scenario,
        seed: int,
        wait_us: int,
        plan: Plan | None = None,
    ) -> _Trial:
        """Simulate a seed until its faults are over, and then repeat the suspects."""
        attempts: list[Calls] = []

        def script(simulation: Simulation) -> RunResult:
            advance(simulation, scenario.duration_us)
            _calm_down(simulation)
            attempts.extend(self._repeat_suspects(simulation, wait_us))
            return simulation.result()

        run = simulator.run_variant(without_checks(scenario), seed, script=script, plan=plan)
        calls = self._of_suspect_types(run)
        served = {type(call.call) for call in calls if self._is_served(call)}
        failed = [tries for tries in attempts if not any(map(self._is_served, tries))]
        open_ids = {call.id for call in chain(*failed)}
        open_ids |= {call.id for call in calls if call.outcome is None}
        # A client that still gets answers at the end is working off its queue.
        late = (
            call for call in run.history if (call.completed_us or 0) > run.end_us - wait_us // 4
        )
        busy = {call.node for call in late if self._is_served(call)}
        unserved: dict[type, Calls] = {}
        for call in _at_running_nodes(run, calls):
            is_refused_at_times = is_answered(call) and type(call.call) in served
            if call.id in open_ids and call.node not in busy and not is_refused_at_times:
                unserved.setdefault(type(call.call), []).append(call)
        return _Trial(unserved, served)

    def _of_suspect_types(self, run: RunResult) -> Calls:
        kinds = {type(suspect.call) for suspect in self.suspects}
        return [call for call in received_calls(run) if type(call.call) in kinds]

    def _repeat_suspects(self, simulation: Simulation, wait_us: int) -> Iterable[Calls]:
        """Repeat one suspect of each node and type until it is served, and return the attempts.

        The wait ends early once they are all served and no other call of these types is pending.
        """
        cluster = simulation.cluster
        run = simulation.result()
        latest = {(one.node, type(one.call)): one for one in _at_running_nodes(run, self.suspects)}
        attempts: dict[tuple[NodeId, type], Calls] = {key: [] for key in latest}
        pending = [call for call in self._of_suspect_types(run) if call.outcome is None]
        pending = _at_running_nodes(run, pending)
        for tick in range(_TICKS):
            waiting = [key for key in latest if not any(map(self._is_served, attempts[key]))]
            if not waiting and all(call.outcome for call in chain(pending, *attempts.values())):
                break
            # The calls take turns, because simultaneous transactions may abort each other.
            for turn, key in enumerate(latest):
                is_due = tick < _TICKS // 2 and (tick - turn) % _TICKS_PER_ATTEMPT == 0
                if is_due and key in waiting:
                    number = cluster.invoke(latest[key].node, latest[key].call)
                    attempts[key].append(cluster.history[number])
            cluster.run_until(cluster.now + wait_us // _TICKS)
        return attempts.values()

    def _is_served(self, call: OperationRecord) -> bool:
        return has_succeeded(call) if type(call.call) in self.must_succeed else is_answered(call)

    def _violation(self, run: RunResult, unserved: Calls, bound_us: int) -> Result:
        """Report the silent types, or if there is none, those that are always refused."""
        scenario = run.scenario
        unanswered = [call for call in unserved if not is_answered(call)]
        calls = unanswered or unserved
        kinds = {type(call.call) for call in calls}
        classes = _subclasses(scenario)
        name = classes[0].__name__ if len(classes) == 1 else "the changed protocol"
        absent = "loss or lasting faults" if self.left_out else "loss"
        evidence = (
            f"{_describe(calls)}, even if the run goes on for another {format_duration(bound_us)} "
            f"without {absent}: {recovers.describe_calls(run, calls)}. The bundled class "
            "serves such calls in this scenario"
        )
        if unanswered:
            answered = {(call.node, type(call.call)) for call in run.history if is_answered(call)}
            if any((call.node, type(call.call)) in answered for call in calls):
                evidence = f"some calls of {evidence}"
            why = f"{name} gives no answer to {evidence}"
            advice = _ALLOW_SILENCE
        else:
            why = f"{name} always refuses {evidence}"
            advice = recovers.allow_refusal(scenario, kinds)
        nodes = dict.fromkeys(call.node for call in calls)
        witnesses = [one for one in self.suspects if type(one.call) in kinds and one.node in nodes]
        shown = witnesses[:_MIN_UNANSWERED]  # an explanation may mark the step of either
        violation = Evidence().violate(
            recovers.RECOVERS, why, nodes, self.end_us, operations=shown, summary=why
        )
        return with_relaxation(violation, advice)


@dataclass
class MissingReplies(Experiment):
    """Gives a caveat for the types that never got a reply, and that no bundled class has."""

    name = "missing-replies"
    is_extension = True  # so that it sees the run as it has ended
    caveat: Caveat

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the caveat if there is such a type."""
        if not _is_checked(run):
            return None
        calls = received_calls(run)
        answered = {type(call.call) for call in calls if is_answered(call)}
        overdue = _at_running_nodes(run, overdue_calls(run, calls))
        kinds = {
            type(call.call)
            for call in overdue
            if type(call.call) not in answered and not _has_control(run.scenario, call)
        }
        if not kinds:
            return None
        text = f"no {name_types(kinds)} ever got a reply, so no check has seen its result"
        return cls(Caveat("calls-not-served", text))

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Return the caveat. There is nothing to simulate."""
        return Outcome(self.caveat.text, caveat=self.caveat)

    def skip(self, why: str) -> Outcome:
        """Return the caveat, which needs no simulator."""
        return Outcome(why, "skipped", self.caveat)


def _subclasses(scenario: Scenario) -> list[type]:
    return [cls for cls in scenario.kinds.classes if under_test(cls).is_subclass]


def _is_checked(run: RunResult) -> bool:
    """Return whether a run of the user's process classes has passed so far."""
    scenario = run.scenario
    if all(map(is_bundled_protocol, scenario.kinds.classes)) or scenario.kinds.has_programs:
        return False
    is_off = not scenario.checks or recovers.listed_bound_us(scenario) == recovers.OFF
    return not (is_off or is_violated(run))


def _untolerated_faults(run: RunResult) -> set[int]:
    """Return the places in the plan of the faults that last, unless ``tolerates`` covers them."""
    lasting = {record.index for record in lasting_records(run) if record.acted}
    if not lasting or tolerance.demands_commits(run.scenario):
        return set()
    if is_raft(run.scenario):
        is_tolerated = isinstance(tolerance.final_core(run), tolerance.Core)
    else:
        is_tolerated = tolerance.tolerance_of(run) != tolerance.NONE
    return set() if is_tolerated else lasting


def _has_control(scenario: Scenario, call: OperationRecord) -> bool:
    """Return whether a bundled class can take a call, in place of the classes that it reaches."""
    is_of_client = call.node not in scenario.nodes
    kinds = scenario.kinds.serving if is_of_client else scenario.kinds.at(call.node)
    bases = (under_test(kind.protocol.cls).base for kind in kinds)
    return all(
        base is not None and (is_of_client or type(call.call) in spec_of(base).operations)
        for base in bases
    )


def _at_running_nodes(run: RunResult, calls: Calls) -> Calls:
    excused = excused_nodes(run) if calls else ()
    return [call for call in calls if call.node not in excused]


def _calm_down(simulation: Simulation) -> None:
    """End the load and all loss, and simulate until the other faults are over."""
    cluster = simulation.cluster
    for loop in cluster.get_or_create_shared_state(ClientLoops).loops.values():
        loop.remaining = 0
    simulation.stop_faults_and_invariants()
    ease(simulation)
    cluster.network.stop_losing_messages()
    simulation.end_background_faults(lambda usage: is_steady_loss(usage.fault))
    ends_us = (record.over_us or 0 for record in simulation.result().fault_records)
    cluster.run_until(max([cluster.now, *ends_us]) + 1)


def _repeatedly_unserved(trial: _Trial) -> list[type]:
    """Return the unserved types, unless they have too few calls together."""
    count = sum(map(len, trial.unserved.values()))
    return [*trial.unserved] if count >= _MIN_UNANSWERED else []


def _describe(calls: Calls) -> str:
    """Name the types and nodes of some calls: "get or put at c1"."""
    nodes = sorted({call.node for call in calls})
    return f"{name_types({type(call.call) for call in calls})} at {format_nodes(nodes)}"
