"""Explains a failure: the property, the witness operations and the steps that led to it."""

from __future__ import annotations

import os
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import redirect_stderr, redirect_stdout, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain._runtime.stdout_alias import STDOUT_TO_STDERR
from splitbrain._runtime.text import pluralize
from splitbrain._runtime.watchdog import TimeUp
from splitbrain._user_warnings import warn_user
from splitbrain.report.explanation.amnesia import describe_amnesia
from splitbrain.report.explanation.app_state import with_app_state
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.causes import ignored_messages, with_causes
from splitbrain.report.explanation.chain import Chain
from splitbrain.report.explanation.changed_defaults import describe_changed_defaults
from splitbrain.report.explanation.clocks import describe_clocks
from splitbrain.report.explanation.exceptions import events_with_failed_step, with_exception
from splitbrain.report.explanation.locations import program_steps, with_locations
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.needed_faults import try_without_faults
from splitbrain.report.explanation.payloads import add_printable_parts
from splitbrain.report.explanation.selection import select_steps
from splitbrain.report.explanation.start_races import describe_start_race
from splitbrain.report.explanation.state import offending_state, replay_steps
from splitbrain.report.explanation.steps import StepWriter
from splitbrain.report.explanation.threads import with_threads
from splitbrain.report.explanation.witness import Witness, stored_witness, witness_of
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.violation_kinds import HUNG, failures
from splitbrain.scenarios.runner import repeat_run, run_scenario
from splitbrain.scenarios.runs.initial_states import initial_states as states_at_start
from splitbrain.sim.programs.refusals import Refusals
from splitbrain.sim.trace.replay import with_lasting_watched_logs
from splitbrain.sim.trace.validate import WIRE

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated

_MAX_RERUN_MESSAGES = 1_000_000  # a longer run was probably left unrecorded to save memory
_NOT_REPEATED = "The failure does not repeat when its seed runs again, so no steps are known"
_NO_TRACE = "The steps are not known, because there is no trace of this failure"
_NEEDS_CLOCKS = "With exact clocks, the same run does not have this failure"


def explain(
    run: RunResult, kind: str | None = None, *, rerun: bool = True, try_faults: bool = True
) -> Explanation | None:
    """Explain a run's earliest failure, or the one of ``kind``; return None if there is none.

    If ``rerun`` allows it, a run without a trace is repeated with one. With ``try_faults`` as well,
    the run is repeated with fewer faults, to find those that it needs. The result is cached.
    """
    failure = next((one for one in failures(run) if kind in (None, one[0])), None)
    if failure is None:
        return None
    kind, found = failure
    # An explanation that was made without trials must not answer a later call that wants them.
    try_faults = try_faults and bool(run.usage) and not run.nondeterminism
    key = Explanation, kind, try_faults
    if key not in run.known:
        recorded = _recorded(run, kind) if rerun else run
        known = _or_else(
            partial(
                _explain_recorded, run if recorded is None else recorded, kind, rerun, try_faults
            ),
            _verdict_only(run, kind, found),
        )
        if recorded is None:
            notes = tuple(_NOT_REPEATED if note == _NO_TRACE else note for note in known.notes)
            known = msgspec.structs.replace(known, notes=notes)
        if run.on == "simulator":
            refusals = run.cluster.get_or_create_shared_state(Refusals)
            if refused := refusals.describe(known.time_us):
                known = msgspec.structs.replace(known, notes=(*known.notes, refused))
        run.known[key] = known
    explanation: Explanation = run.known[key]
    return explanation


def explained_program_steps(run: RunResult, kind: str) -> list[int]:
    """Return the ids of the steps whose source lines `explain` can find only by a rerun."""
    witness, events = _witness_and_events(run, kind)
    selected = explain_witness(*with_app_state(run, witness, events, states_at_start(run)))
    return program_steps(run, [events[step.event] for step in selected.steps])


def _witness_and_events(run: RunResult, kind: str) -> tuple[Witness, LazyEvents]:
    events = events_with_failed_step(run)
    found = next(result for name, result in failures(run) if name == kind)
    witness = witness_of(run, kind, found, events)
    add_printable_parts(events, witness.details)
    return replace(witness, ignored=ignored_messages(run, kind, events)), events


def _explain_recorded(run: RunResult, kind: str, rerun: bool, try_faults: bool) -> Explanation:
    witness, events = _witness_and_events(run, kind)
    if rerun and _needs_clock_errors(run, kind):
        clocks, notes = tuple(describe_clocks(run.scenario)), (*witness.notes, _NEEDS_CLOCKS)
        witness = replace(witness, clocks=clocks, notes=notes)
    # Pass a copy of the scenario. Given the original, `_rerun` would call `repeat_run`, which
    # reuses what the check `recovers` found in this run.
    repeat = partial(_rerun, run, kind, replace(run.scenario), trace=False)
    if rerun and (race := describe_start_race(run, kind, repeat)):
        witness = replace(witness, notes=(race, *witness.notes))
        if run.error is not None:
            run.error.is_start_race = True
    if rerun and try_faults and kind != HUNG:
        witness = replace(witness, trials=try_without_faults(run, kind, witness.time_us, repeat))
    if amnesia := describe_amnesia(run, witness):
        witness = replace(witness, notes=(*witness.notes, amnesia))
    with_other = partial(_rerun, run, kind, trace=False)
    if rerun and (defaults := describe_changed_defaults(run, witness, with_other)):
        witness = replace(witness, notes=(*witness.notes, defaults))
    selected = explain_witness(*with_app_state(run, witness, events, states_at_start(run)))
    # An exception's stack already names its line, and raising must not run the code again.
    repeat_with = partial(_rerun, run, kind, run.scenario, trace=True)
    tracer = repeat_with if rerun and run.error is None and not run.nondeterminism else None
    located = _or_else(partial(with_locations, selected, run, events, tracer), selected)
    located = _or_else(partial(with_causes, located, run, events, witness.trials.needless), located)
    return with_threads(with_exception(located, run), run)


def _verdict_only(run: RunResult, kind: str, found: Violated) -> Explanation:
    check = next(name for name, result in run.checks if result is found)
    time_us = found.counterexample.time_us
    return Explanation(
        check=check, kind=kind, property=f"{check} holds", happened=found.why, time_us=time_us
    )


def _or_else(compute: Callable[[], Explanation], partial_result: Explanation) -> Explanation:
    """Fall back on what is known. Runs hold arbitrary values, and a verdict must never be lost."""
    try:
        return compute()
    except Exception as error:
        why = f"This explanation is incomplete because of {error!r}; please report that"
        warn_user(why, RuntimeWarning)
        return msgspec.structs.replace(partial_result, notes=(*partial_result.notes, why))


def explain_stored(
    result: Mapping[str, Any], lines: Iterable[bytes], initial_states: Mapping[str, Any]
) -> Explanation | None:
    """Return the explanation in a ``result.json``, or compute one if it predates explanations.

    ``lines`` are the lines of the run's trace, which are read only in the second case.
    """
    with suppress(KeyError, msgspec.ValidationError):
        return Explanation.from_json(result["explanation"])
    if result.get("verdict") != "violated":
        return None
    events = LazyEvents(lines)
    witness = stored_witness(result, events)
    return None if witness is None else explain_witness(witness, events, initial_states)


def _recorded(run: RunResult, kind: str) -> RunResult | None:
    """Return a recorded run with the same failure if possible, or None if it does not repeat."""
    again = _rerun(run, kind, run.scenario, trace=True) if run.cluster.recorder is None else None
    if again is None:
        return run
    return again if kind in dict(failures(again)) else None


def _needs_clock_errors(run: RunResult, kind: str) -> bool:
    if not run.scenario.clocks:
        return False
    exact = replace(run.scenario, clocks={})
    again = _rerun(run, kind, exact, trace=False, plan=run.initial_plan)
    return again is not None and kind not in dict(failures(again))


def _rerun(run: RunResult, kind: str, scenario: Scenario, **options: Any) -> RunResult | None:
    """Run a scenario with the seed of ``run``, unless that is too costly or fails.

    What it prints is discarded. Logging stays enabled, because a program's log is part of its run.
    """
    affordable = kind != HUNG and run.cluster.delivered_count <= _MAX_RERUN_MESSAGES
    if run.on != "simulator" or not affordable:
        return None
    try:
        with (
            warnings.catch_warnings(action="ignore"),
            open(os.devnull, "w", encoding="utf-8", errors="replace") as nowhere,
            redirect_stdout(STDOUT_TO_STDERR),
            redirect_stderr(nowhere),
            slow_run_notice.rerunning(),
        ):
            if scenario is run.scenario:
                return repeat_run(run, **options)
            return run_scenario(replace(scenario, metrics=()), run.seed, raises=False, **options)
    except (KeyboardInterrupt, TimeUp):
        raise
    except BaseException:
        # Users' code may fail in any way when it runs again, even by `pytest.fail` or `sys.exit`.
        return None


def explain_witness(
    witness: Witness, events: LazyEvents, initial_states: Mapping[str, Any]
) -> Explanation:
    """Select the steps that explain a witness. They have no locations yet."""
    explanation = Explanation(
        check=witness.check,
        kind=witness.kind,
        property=witness.property,
        happened=witness.happened,
        time_us=witness.time_us,
        nodes=witness.nodes,
        operations=witness.operations,
        notes=witness.notes,
    )
    if not events:
        return msgspec.structs.replace(explanation, notes=(*witness.notes, _NO_TRACE))
    return _or_else(partial(_with_steps, explanation, witness, events, initial_states), explanation)


def _with_steps(
    explanation: Explanation,
    witness: Witness,
    events: LazyEvents,
    initial_states: Mapping[str, Any],
) -> Explanation:
    initial_states = with_lasting_watched_logs(initial_states)
    found = Candidates(witness, events, initial_states)
    chain = Chain(found)
    chosen = select_steps(found, chain)
    changes, state = replay_steps(found, chosen, initial_states)
    faults, unlisted = _describe_faults(found, chosen)
    notes = (*explanation.notes, found.backlog.note) if found.backlog else explanation.notes
    steps = tuple(map(StepWriter(found, chain, changes).step, chosen))
    return msgspec.structs.replace(
        explanation,
        happened=explanation.happened + _link_loss(found, chain),
        steps=steps,
        faults=tuple(faults),
        state=offending_state(found, state),
        notes=(*notes, *_caveats(found, chosen, faults, unlisted)),
        needless_faults=len(witness.trials.needless),
        is_missed_deadline=witness.liveness,
    )


def _describe_faults(found: Candidates, chosen: list[int]) -> tuple[list[str], int]:
    """Describe the faults that matter, and count those whose part is not known.

    Where no rerun has decided it, a fault is taken to matter if it affected one of the steps.
    """
    trials = found.witness.trials
    behind = [found.fault_behind(found.events[number]) for number in chosen]
    if found.backlog:
        first = found.backlog.first
        behind += found.faults.slowdowns(first, found.events[first["cause"]]["t"])
    described, unlisted = [*found.witness.clocks], 0
    for fault in found.faults.began:
        if fault["fault"] in trials.needless:
            continue
        if fault["fault"] in trials.needed or fault in behind:
            described.append(found.faults.describe(fault))
        elif not trials.is_complete and found.faults.has_found_target(fault):
            unlisted += 1
    # A fault that never began can be needed too, since a deadline counts from the last fault.
    began = {fault["fault"] for fault in found.faults.began}
    described += (text for index, text in sorted(trials.needed.items()) if index not in began)
    return described, unlisted


def _link_loss(found: Candidates, chain: Chain) -> str:
    """Name the last message that a node missed because of a lossy link, since no fault shows it."""
    for drop in map(found.facts, chain.lost_on_link):
        what, event = drop.trigger or "a message", drop.event
        return f", after the link lost {what} from {event['src']} to {event['node']}"
    return ""


def _caveats(
    found: Candidates, chosen: list[int], faults: list[str], unlisted: int
) -> Iterator[str]:
    """Say what is known about the faults that are not listed."""
    shown = [found.events[number] for number in chosen]
    if note := found.witness.trials.note:
        yield note
    elif unlisted:
        verb = "does" if unlisted == 1 else "do"
        yield f"{pluralize(unlisted, 'earlier fault')} {verb} not appear in these steps"
    elif faults or found.faults.has_stopped_a_node:  # no fault event precedes a real kill
        return
    elif not any(e["kind"] in WIRE or found.earlier_fates(e) for e in shown):
        yield "No injected fault preceded the violation"
