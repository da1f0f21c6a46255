"""Says what the check ``recovers`` left open in a run. None of it changes the verdict."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from typing import Literal, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.client_queues import answerable_calls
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
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.units import format_duration

_MAX_NAMED = 3
Calls = list[OperationRecord]


class _Subject(NamedTuple):
    """Something that may not have recovered. A ``type`` is one type of operation on one key."""

    kind: Literal["server", "caller", "key", "type"]
    text: str


def recovery_notes(run: RunResult) -> tuple[str, ...]:
    """Return the notes on a finished run. This may simulate it once more, without faults."""
    has_finding = any(name == recovers.NAME and found != "ok" for name, found in run.checks)
    if has_finding or run.verdict.verdict == "violated" or not recovers.is_enabled(run.scenario):
        return ()
    times_us = [
        record.began_us if record.over_us is None or record.over_us > run.end_us else record.over_us
        for record in run.fault_records
        if record.disturbed and not record.fault.is_background
    ]
    if not times_us or not (calls := operations_of(run)):
        return ()
    recovery, since_us = recovers.recovery_of(run), max(times_us)
    late = [call for call in calls if call.outcome is None or (call.completed_us or 0) > since_us]
    if not any(map(has_succeeded, late)):
        return () if run.is_recovery_probed else (*_untested(run, calls, since_us),)
    if recovery is None:
        return ()
    at_end = [*_final_failures(run, recovery)] or [*_final_silence(run, late)]
    return (*at_end, *(_stranded(run, recovery) if run.on == "simulator" else ()))


def _untested(run: RunResult, calls: Calls, since_us: int) -> Iterator[str]:
    """Say why a run in which nothing succeeded after ``since_us`` shows no recovery."""
    # An earlier call may have died with its server, so only the later ones count.
    if later := [call for call in calls if call.invoked_us >= since_us]:
        outcomes = recovers.describe_calls(run, later)
        yield f"recovery was not tested: no operation succeeded after the last fault ({outcomes})"
        return
    # With no call to serve, a liveness check that held is enough evidence of recovery.
    rules = (one for _, found in run.checks if found == "ok" for one in found.evaluated)
    if not any(rule.liveness and count for rule, count in rules):
        yield "recovery was not tested: no operation was invoked after the last fault"


def _final_failures(run: RunResult, recovery: recovers.Recovery) -> Iterator[str]:
    """Say why the types of operation that were failing at the end are no violation."""
    is_probed = run.is_recovery_probed and run.scenario.release.judges_end_of_recovery
    generated = run.cluster.get_or_create_shared_state(ClientLoops).latest_by_type()
    failing = sorted(recovery.final_failures(run).items(), key=lambda one: recovers.name_of(one[0]))
    for kind, calls in [one for one in failing if len(one[1]) >= recovers.MIN_FAILURES][
        :_MAX_NAMED
    ]:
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
    found = {
        subject: calls
        for subject, calls in _calls_by_subject(run, healed_us).items()
        if not any(map(has_succeeded, calls)) and _is_persistent(calls, healed_us, run.end_us)
    }
    if not found:
        return
    scenario, plan = without_faults(run)
    control: dict[_Subject, Calls] = {}
    with silence(), suppress(CannotRun):
        again = run_scenario(scenario, run.seed, trace=False, plan=plan, raises=False)
        control = _calls_by_subject(again, healed_us)
    named = [subject for subject in found if any(map(has_succeeded, control.get(subject, ())))]
    # If a key is stranded as a whole, its single types of operation add nothing.
    covered = {call.id for one in named if one.kind == "key" for call in found[one]}
    named = [one for one in named if one.kind != "type" or found[one][0].id not in covered]
    for subject in named[:_MAX_NAMED]:
        yield (
            f"{subject.text} has had no success since the last fault ended at "
            f"{format_duration(healed_us)} ({recovers.describe_calls(run, found[subject])}), "
            "although it has without the faults"
        )
    if more := len(named[_MAX_NAMED:]):
        yield f"the same holds for {pluralize(more, 'more server, client or key', 'more of them')}"


def _is_persistent(calls: Calls, healed_us: int, end_us: int) -> bool:
    """Return whether calls failed too often, or hung too long, to blame a broken connection."""
    waits_us = ((one.completed_us or end_us) - max(healed_us, one.invoked_us) for one in calls)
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
    return dict(sorted(groups.items(), key=lambda group: group[0].kind != "server"))
