"""Build the result row of one seed, from its run or from the error that ended it.

A row is one line of ``seeds.jsonl``, with these keys::

    seed, verdict, why       the verdict is ok, violated, unknown or error
    drawn                    the drawn settings, if any
    failures                 each with kind and why; a violation also has check, rule and time_us,
                             and an error has traceback
    evaluated                instances evaluated, by check and rule
    undecided                the check and rule of each inconclusive result, if any
    untested                 the check, rule and why of each required rule that a check which held
                             did not test, if any
    properties               for each of the user's predicates, the comparisons that cannot be true
    methods                  for each method of the user's classes: null if it ran, and otherwise
                             why it cannot run, or "" if it could have
    unreached_lines          the lines that did not run, of the other methods and of callers
    required_code            if we chose the faults and calls: what some seed must still reach
    excepted                 the rules that ``replicated-log`` left out, if any
    tolerated                those that it let a class with guessed names break, if any
    broken_rules             if it first failed by a rule that is no guarantee: all such rules that
                             failed, the guarantee that broke later or "", and the flags
                             disjoint_quorums and is_only_failure
    deaths                   what the first thread and the first one-shot client died of, if any
    caveats                  what the run did not check, each with kind and text; the next three
                             keys are counted as caveats too
    compacted                true if ``raft-logs`` held by assuming that a log has a snapshot
    stuck_follower           the note of a check of logs that held only because it has no bound
    unfair_bound             why a missed time bound was withdrawn, if one was
    answers                  under ``fuzz-any``, for each operation: its calls, how many were ok,
                             and the reasons of its refusals, unless the class may refuse it
    callers                  under another search, how many callers started, if the class has any
    deferred                 true if a check is unfinished; counted in the summary's seeds.deferred
    nemesis                  if there is a nemesis, the number of its faults that took effect
    vacuous                  true if the run was unknown only for lack of activity
    is_fault_free            true if ``nemesis: auto`` left this seed without faults
    environment              if the seed drew one, what is unusual about it, in words
    is_storm                 true if that environment is a storm
    early_timers             the note that the failure needs an early timer, if a rerun shows it
    slow_recovery            the check that took longest to be met and its took_us, if that was long
    episodes                 if the seed played some: their steps, and their unconfirmed finds
    script                   if they found the failure: its scenario, which the other keys describe
    early_timeout            a failure with its script, if that needs an early timeout and the class
                             does not say whether it tolerates those
    spans_crash, reads_back  if a node recovered after a success: whether a later operation
                             succeeded, and whether one returned earlier data
    warnings                 each with category and message, and module and line if known;
                             of_program is true for those of a run of programs, and of_setup for
                             those about the setup, which are not Python warnings
    metrics                  values by dotted path; times in µs
    faults                   for each kind of fault: how many were planned, how many took effect,
                             and how many effects they had
    crash_damage             if a node with a disk crashed: the number of such crashes, and of
                             those that lost unsynced data and that tore a write
    handled, roles           handlers called, enum values reached
    states, new_states       abstract states reached; those that no lower seed reached
    delivered                messages handled
"""

from __future__ import annotations

import traceback
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.error_attribution import innermost, is_user_code
from splitbrain._runtime.watchdog import TimeUp
from splitbrain.scenarios.checks.inputs.client_queues import warn_of_client_queues
from splitbrain.scenarios.checks.violation_kinds import HUNG, error_kind
from splitbrain.search.campaign.coverage import Probe, faults_of
from splitbrain.search.campaign.tally import evidence_fields
from splitbrain.sim.campaign.result_store import Row
from splitbrain.sim.cluster.disk import CrashDamage

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


WORKER_DIED = "error: its worker died"
NOT_RERUN = (HUNG, WORKER_DIED, "error: ProgramError (spin)", "error: ProgramError (budget)")
"""Failure kinds that could stall or kill the process that repeats them."""


def result_fields(run: RunResult) -> Row:
    """Build the result fields of a run that finished."""
    warn_of_client_queues(run)
    damage = run.cluster.get_or_create_shared_state(CrashDamage)
    counts = {"crashes": damage.crashes, "lost": damage.lost, "torn": damage.torn}
    return {
        **evidence_fields(run),
        "metrics": run.metrics,
        "faults": faults_of(run.usage, run.fault_records),
        **({"crash_damage": counts} if damage.crashes else {}),
        "delivered": (run.probe or run.cluster).delivered_count,  # without an extension
    }


def count_steps(rows: Iterable[Row]) -> int:
    """Count the messages that some seeds handled and the steps of their episodes."""
    return sum(row.get("delivered", 0) + row.get("episodes", {}).get("steps", 0) for row in rows)


def flatten_metrics(metrics: Mapping[str, Any], prefix: str = "") -> dict[str, float]:
    """Flatten nested metrics to numbers keyed by dotted path, dropping confidence intervals."""
    found: dict[str, float] = {}
    for name, value in metrics.items():
        path = f"{prefix}{name}"
        if isinstance(value, Mapping):
            single = value.get("value")
            if isinstance(single, (int, float)):
                found[path] = float(single)
            else:
                found.update(flatten_metrics(value, f"{path}."))
        elif isinstance(value, (int, float)) and not isinstance(value, bool):
            found[path] = float(value)
    return found


def error_row(error: TimeUp | Exception, limit_s: float) -> Row:
    """Build the result fields of a run that raised an exception or exceeded ``limit_s``."""
    if isinstance(error, TimeUp):
        return error_fields(HUNG, f"the run timed out after {limit_s:g} s", _traceback(error))
    return exception_fields(error)


def exception_fields(error: Exception) -> Row:
    """Build the result fields of a run that raised ``error``."""
    return error_fields(error_kind(error), f"{type(error).__name__}: {error}", _traceback(error))


def error_fields(kind: str, why: str, places: list[str]) -> Row:
    """Build the result fields of a run that ended in an error."""
    failure = {"kind": kind, "why": why, "traceback": places}
    nothing: Row = {"metrics": {}, "faults": {}, "delivered": 0}
    return {"verdict": "error", "why": why, "failures": [failure], **nothing}


def hung_row(seed: int, places: list[str]) -> Row | None:
    """Build the result row for a seed whose worker hung and was killed.

    Return None if no stack trace of the worker is available.
    """
    if not places:
        return None
    why = "the run hung and could not be interrupted, so its worker was killed"
    return {"seed": seed, **error_fields(HUNG, why, places), **coverage_fields(Probe(()))}


def worker_died_row(seed: int) -> Row:
    """Build the row of a seed whose worker died on every attempt."""
    why = "the worker process died on every attempt: killed, out of memory, or crashed"
    return {"seed": seed, **error_fields(WORKER_DIED, why, []), **coverage_fields(Probe(()))}


def coverage_fields(probe: Probe) -> Row:
    """Build the fields that list the handlers, roles and states that a run reached."""
    states = probe.states
    return {
        "handled": sorted(probe.handled),
        "roles": sorted(probe.roles),
        "states": len(states),
        "new_states": states,
    }


def _traceback(error: BaseException) -> list[str]:
    """Format an exception's traceback so that it ends at the frame responsible for the error.

    If any frames are in protocol code, only those are shown.

    Frames name modules and files but no directories, so they are the same on every machine.
    """
    frames = [
        (frame.f_code.co_filename, f"{frame.f_globals.get('__name__', '?')}:{line}, in {name}")
        for frame, line in traceback.walk_tb(innermost(error).__traceback__)
        if (name := frame.f_code.co_name)
    ]
    places = [place for file, place in frames if is_user_code(file)]
    blamed = Path(getattr(error, "place", "")).name
    if blamed and not (places and places[-1].endswith(blamed[blamed.index(":") :])):
        places.append(blamed)
    return places or [place for _, place in frames]
