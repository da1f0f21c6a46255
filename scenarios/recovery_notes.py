"""Says what the check ``recovers`` left open in a run. None of it changes the verdict."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Literal, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.scenarios.checks import recovers, tolerance
from splitbrain.scenarios.checks.client_queues import answerable_calls
from splitbrain.scenarios.checks.connectivity import lasting_records
from splitbrain.scenarios.checks.failed_operations import has_succeeded
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.process.client_settings import ClientSettings
from splitbrain.scenarios.recovery_probe import silence, without_faults
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.traffic.schedule import ClientLoops
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.history.errors import HistoryError
from splitbrain.sim.history.from_simulation import call_to_op_key_value
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.units import format_duration

_MAX_NAMED = 3
Calls = list[OperationRecord]


class _Subject(NamedTuple):
    """Something that may not have recovered. A ``type`` is one type of operation on one key."""

    kind: Literal["server", "caller", "key", "type"]
    text: str


def recovery_notes(
    run: RunResult, has_final_outage: Callable[[RunResult], bool]
) -> tuple[str, ...]:
    """Return the notes on a finished run. This may simulate it once more, without faults.

    ``has_final_outage`` returns whether the run's timeline shows an outage that lasts until the
    end. If such a run passes, it always gets a note on that outage.
    """
    has_finding = any(name == recovers.NAME and result != "ok" for name, result in run.checks)
    if has_finding or run.verdict.verdict == "violated":
        return ()
    if run.probe_summary:  # it says more than the run's own calls can
        return _notes_on_late_transactions(run, has_final_outage)
    notes = _notes_on_calls(run) if recovers.is_enabled(run.scenario) else ()
    if notes and recovers.recovery_of(run) is not None:
        return notes
    if run.passed and has_final_outage(run):
        return (f"an outage lasts until the end of the run, but {_why_outage_is_allowed(run)}",)
    if _has_unchecked_lasting_faults(run):
        why = recovers.why_not_checked(run)
        return (f"service under the faults that last was not checked, because {why}",)
    return notes


def _notes_on_late_transactions(
    run: RunResult, has_final_outage: Callable[[RunResult], bool]
) -> tuple[str, ...]:
    if run.passed and has_final_outage(run):
        return (f"an outage lasts until the end of the run, but {run.probe_summary}",)
    if _lacks_late_success(run):
        return (f"no transaction succeeded after the last fault, but {run.probe_summary}",)
    is_as_expected = run.is_recovery_probed and not lasting_records(run)
    return () if is_as_expected else (run.probe_summary,)


def _why_outage_is_allowed(run: RunResult) -> str:
    recovery = recovers.recovery_of(run)
    if recovery is None:
        return f"service was not checked, because {recovers.why_not_checked(run)}"
    if run.is_recovery_probed:
        return "in a longer run it ends, or happens without the faults too"
    if recovery.core is not None and recovery.core.stranded_clients:
        clients = format_nodes(sorted(recovery.core.stranded_clients))
        return f"no service is owed to {clients}, which cannot reach all servers that may lead"
    return "`recovers` asks only that some client is served again, or too few calls failed to tell"


def _has_unchecked_lasting_faults(run: RunResult) -> bool:
    if not (tolerance.demands_majority_service(run.scenario) and recovers.is_enabled(run.scenario)):
        return False
    has_lasting = any(record.acted for record in lasting_records(run))
    return has_lasting and recovers.recovery_of(run) is None


def _notes_on_calls(run: RunResult) -> tuple[str, ...]:
    since_us = _last_disturbance_us(run)
    if since_us is None:
        return ()
    calls = operations_of(run)
    if not calls:
        return ()
    recovery = recovers.recovery_of(run)
    late = _unfinished_at(calls, since_us)
    if not any(map(has_succeeded, late)):
        return () if run.is_recovery_probed else tuple(_untested(run, calls, since_us))
    if recovery is None:
        return ()
    notes = list(_final_failures(run, recovery))
    if not notes:
        notes += _final_silence(run, late)
    if run.on == "simulator":
        notes += _stranded(run, recovery)
    return tuple(notes)


def is_recovery_untested(run: RunResult) -> bool:
    """Return whether a run's notes on recovery say only that it was not tested."""
    return bool(run.recovery_notes) and not run.probe_summary and _lacks_late_success(run)


def _lacks_late_success(run: RunResult) -> bool:
    since_us = _last_disturbance_us(run)
    if since_us is None:
        return False
    return not any(map(has_succeeded, _unfinished_at(operations_of(run), since_us)))


def _unfinished_at(calls: Calls, at_us: int) -> Calls:
    return [call for call in calls if call.outcome is None or (call.completed_us or 0) > at_us]


def _last_disturbance_us(run: RunResult) -> int | None:
    """Return when the last fault that had an effect was over, or began if it outlasts the run."""
    times_us = []
    for record in run.fault_records:
        if not record.disturbed or record.fault.is_background:
            continue
        if record.over_us is None or record.over_us > run.end_us:
            times_us.append(record.began_us)
        else:
            times_us.append(record.over_us)
    return max(times_us, default=None)


def _untested(run: RunResult, calls: Calls, since_us: int) -> Iterator[str]:
    """Say why a run in which nothing succeeded after ``since_us`` shows no recovery."""
    # An earlier call may have died with its server, so only the later ones count.
    later = [call for call in calls if call.invoked_us >= since_us]
    if any(map(has_succeeded, later)):  # at the very instant of the fault
        return
    if later:
        outcomes = recovers.describe_calls(run, later)
        yield f"recovery was not tested: no operation succeeded after the last fault ({outcomes})"
        return
    # With no call to serve, a liveness check that held is enough evidence of recovery.
    passed = [result for _, result in run.checks if result == "ok"]
    if not any(rule.liveness and count for result in passed for rule, count in result.evaluated):
        yield "recovery was not tested: no operation was invoked after the last fault"


def _final_failures(run: RunResult, recovery: recovers.Recovery) -> Iterator[str]:
    """Say why the types of operation that were failing at the end are no violation."""
    is_probed = run.is_recovery_probed and run.scenario.release.judges_end_of_recovery
    generated = run.cluster.get_or_create_shared_state(ClientLoops).latest_by_type()
    failures = recovery.final_failures(run)
    failing_types = [kind for kind in failures if len(failures[kind]) >= recovers.MIN_FAILURES]
    for kind in sorted(failing_types, key=recovers.name_of)[:_MAX_NAMED]:
        calls = failures[kind]
        outcome = "and this run cannot be extended to see whether that lasts"
        if is_probed and kind in generated:
            outcome = "but in a longer run that ends, or happens without the faults too"
        yield (
            f"every {recovers.name_of(kind)} failed from {format_duration(calls[0].invoked_us)} on "
            f"({recovers.describe_calls(run, calls)}), {outcome}"
        )


def _final_silence(run: RunResult, late: Calls) -> Iterator[str]:
    """Point out calls that have long been pending, if nothing has succeeded in the meantime."""
    traffic = run.scenario.traffic
    last_us = max(call.completed_us or 0 for call in late if has_succeeded(call))
    waiting = [call for call in answerable_calls(run, run.end_us) if call.outcome is None]
    since_us = max(last_us, min((call.invoked_us for call in waiting), default=run.end_us))
    if traffic and run.end_us - since_us > traffic.options.retry_interval_us:
        yield (
            f"no operation has succeeded since {format_duration(last_us)}, but a pending call is "
            "no failure; to see whether the service has stopped, raise `duration`"
        )


def _stranded(run: RunResult, recovery: recovers.Recovery) -> Iterator[str]:
    """Name the servers, clients and keys that keep failing, but succeed in a run without faults."""
    healed_us = recovery.healed_us
    failing = {
        subject: calls
        for subject, calls in _calls_by_subject(run, healed_us).items()
        if not any(map(has_succeeded, calls)) and _is_persistent(calls, healed_us, run.end_us)
    }
    if not failing:
        return
    scenario, plan = without_faults(run)
    control: dict[_Subject, Calls] = {}  # the calls of the same seed without faults
    with silence(), suppress(CannotRun):
        again = run_scenario(scenario, run.seed, trace=False, plan=plan, raises=False)
        control = _calls_by_subject(again, healed_us)
    named = [subject for subject in failing if any(map(has_succeeded, control.get(subject, ())))]
    # If a key is stranded as a whole, its single types of operation add nothing.
    keys = [subject for subject in named if subject.kind == "key"]
    covered = {call.id for key in keys for call in failing[key]}
    named = [
        subject
        for subject in named
        if subject.kind != "type" or failing[subject][0].id not in covered
    ]
    for subject in named[:_MAX_NAMED]:
        yield (
            f"{subject.text} has had no success since the last fault ended at "
            f"{format_duration(healed_us)} ({recovers.describe_calls(run, failing[subject])}), "
            "although it has without the faults"
        )
    if more := len(named[_MAX_NAMED:]):
        yield f"the same holds for {pluralize(more, 'more server, client or key', 'more of them')}"


def _is_persistent(calls: Calls, healed_us: int, end_us: int) -> bool:
    """Return whether calls failed too often, or hung too long, to blame a broken connection."""
    waits_us = ((call.completed_us or end_us) - max(healed_us, call.invoked_us) for call in calls)
    # A wait is too long if it covers more than half of the time after the faults.
    return len(calls) >= recovers.MIN_FAILURES or 2 * max(waits_us) > end_us - healed_us


def _calls_by_subject(run: RunResult, since_us: int) -> dict[_Subject, Calls]:
    """Group the calls that ended after a time, or never, by server, client and key."""
    servers = run.cluster.get_or_create_shared_state(ClientSettings).servers
    traffic = run.scenario.traffic
    clients = {*run.scenario.kinds.callers, *(traffic.names if traffic else ())}
    groups: dict[_Subject, Calls] = defaultdict(list)
    for call in answerable_calls(run, since_us):
        for server in servers.get(call.id, ()):
            groups[_Subject("server", f"server {server}")].append(call)
        noun = "client" if call.node in clients else "node"
        groups[_Subject("caller", f"{noun} {call.node}")].append(call)
        with suppress(HistoryError, TypeError):
            name, key, _ = call_to_op_key_value(call.call)
            if key is not None:
                groups[_Subject("key", f"the key {key!r}")].append(call)
                groups[_Subject("type", f"{name} of the key {key!r}")].append(call)
    servers_first = sorted(groups.items(), key=lambda group: group[0].kind != "server")
    return dict(servers_first)
