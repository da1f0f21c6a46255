"""Says what the calm and the check ``recovers`` found or left open, without simulating anything.

A note reports an experiment's outcome, or the run's own calls. A *caveat* is the part of a note
that says what was not checked. Neither changes the verdict.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import NamedTuple

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import pluralize
from splitbrain.scenarios.checks.inputs.client_queues import answerable_calls
from splitbrain.scenarios.checks.inputs.connectivity import lasting_records
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.recovery import recovers, tolerance
from splitbrain.scenarios.checks.stores.histories import operations_of
from splitbrain.scenarios.checks.unknown_bounds import SLOW_RECOVERY
from splitbrain.scenarios.runs.caveats import SERVICE_CAVEATS, Caveat
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.runs.idle_faults import idle_fault_caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.exceeded_assumptions import describe_exceeded_assumption
from splitbrain.scenarios.verdict.experiment import NOT_OWED, Name, Outcome, is_violated
from splitbrain.sim.check.result import notes_in_facts
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration

_MAX_NAMED = 3
Calls = list[OperationRecord]


class _Note(NamedTuple):
    text: str
    caveat: Caveat | None = None
    kind: Kind = Kind.LIMIT

    @classmethod
    def of(cls, caveat: Caveat) -> _Note:
        return cls(caveat.text, caveat)

    @classmethod
    def untested(cls, text: str) -> _Note:
        return cls.of(Caveat("recovery-not-tested", text))

    def after(self, fact: str) -> _Note:
        return _Note(f"{fact}, but {self.text}", self.caveat)


class Notes:
    """Writes the notes on a run from the outcomes of its experiments."""

    def __init__(self, run: RunResult, outcomes: Mapping[Name, Outcome]) -> None:
        self._run = run
        self._outcomes = outcomes
        self._late = outcomes.get("late-transactions", NOT_OWED)
        probes = (outcomes.get("recovery", NOT_OWED), outcomes.get("relapse", NOT_OWED))
        self._probes = [outcome for outcome in probes if outcome.is_extended]

    def sentences(self) -> tuple[str, ...]:
        """Return the text of each note."""
        return tuple(note.text for note in self._all(only_caveats=False))

    def remarks(self) -> Iterator[Remark]:
        """Yield the notes as remarks."""
        outcomes = self._outcomes.values()
        with_remedies = {outcome.caveat: outcome.remarks for outcome in outcomes if outcome.caveat}
        for note in self._all(only_caveats=False):
            if note.caveat is None:
                yield Remark(note.text, note.kind)
            elif remarks := with_remedies.get(note.caveat):
                yield from remarks
            elif note.caveat == self._late.caveat:  # the timeline has the rest of that note
                yield Remark(note.caveat.text, Kind.LIMIT, sentence=note.text)
            else:
                yield Remark(note.text, Kind.LIMIT)

    def has_recovered(self) -> bool:
        """Return whether ``recovers`` demanded service after a fault, and got all of it."""
        if self._has_finding() or any(one.kind in SERVICE_CAVEATS for one in self.caveats()):
            return False
        if self._since_us is None or not recovers.is_enabled(self._run.scenario):
            return False
        if self._late.is_extended:
            return True
        if recovers.recovery_of(self._run) is None:
            return False
        if self._probes:  # a finding is about a type that was excused
            return not any(finding for probe in self._probes for finding in probe.details.values())
        return self.is_service_back()

    def caveats(self) -> tuple[Caveat, ...]:
        """Return the distinct caveats. They seldom need the timeline, which is costly."""
        notes = self._all(only_caveats=True)
        return tuple(dict.fromkeys(note.caveat for note in notes if note.caveat))

    @property
    def late_summary(self) -> str:
        """A clause on the late transactions, or on why none ran. It says more than the calls."""
        late = self._late
        if late.is_extended:
            return late.text
        return late.caveat.text if late.caveat else ""

    @property
    def on_early_timers(self) -> str:
        """The sentence that says that a violation needs an early timer, if a rerun has shown it."""
        remarks = self._outcomes.get("early-timers", NOT_OWED).remarks
        return str(remarks[0]) if remarks and is_violated(self._run) else ""

    def is_recovery_untested(self) -> bool:
        """Return whether nothing has succeeded since the faults, nor in a late transaction."""
        return not self.late_summary and self._lacks_late_success()

    def is_service_back(self) -> bool:
        """Return whether a call of the run itself has shown a recovery that nothing contests."""
        if self._has_finding() or self.late_summary or self._since_us is None:
            return False
        return not self._lacks_late_success()

    def _all(self, *, only_caveats: bool) -> list[_Note]:
        reach = self._outcomes.get("rumor-reach", NOT_OWED)
        if reach.replacement is not None:
            return [_Note(reach.text, kind=Kind.PREMISE)]
        return [*self._on_calm(), *self._on_service(only_caveats)]

    def _on_calm(self) -> Iterator[_Note]:
        """Say why the run is longer than planned, what took unusually long, and what never came."""
        calm, control = (self._outcomes.get(name, NOT_OWED) for name in ("calm", "control"))
        for remark in (*calm.remarks, *control.remarks):
            yield _Note(remark.reason, kind=remark.kind)
        for text in notes_in_facts((result for _, result in self._run.checks), SLOW_RECOVERY):
            yield _Note(text, kind=Kind.OUTCOME)

    def _on_service(self, only_caveats: bool) -> list[_Note]:
        if self._has_finding():
            exceeded = "" if only_caveats else describe_exceeded_assumption(self._run)
            return [
                _Note(one, kind=Kind.PREMISE) for one in (self.on_early_timers, exceeded) if one
            ]
        if self.late_summary:
            notes = self._on_late_transactions(only_caveats)
        else:
            notes = self._on_recovery(only_caveats)
        stated = [note.caveat for note in notes]
        caveats = dict.fromkeys(outcome.caveat for outcome in self._outcomes.values())
        caveats[idle_fault_caveat(self._run.excused_faults)] = None
        return notes + [_Note.of(one) for one in caveats if one and one not in stated]

    def _has_finding(self) -> bool:
        """Return whether the verdict already says what is wrong."""
        checks = self._run.checks
        is_open = any(name == recovers.NAME and result != "ok" for name, result in checks)
        return is_open or is_violated(self._run)

    def _on_late_transactions(self, only_caveats: bool) -> list[_Note]:
        note = _Note(self.late_summary, self._late.caveat)
        if only_caveats:
            return [note]
        if self._ends_in_outage():
            return [note.after("an outage lasts until the end of the run")]
        if self._lacks_late_success():
            return [note.after("no transaction succeeded after the last fault")]
        if note.caveat:
            return [note]
        return [note._replace(kind=Kind.DETAIL)] if lasting_records(self._run) else []

    def _on_recovery(self, only_caveats: bool) -> list[_Note]:
        run = self._run
        if is_general_search(run.scenario) and not recovers.is_enabled(run.scenario):
            return []  # the class has said what it promises, and that need not include an answer
        recovery = recovers.recovery_of(run)
        notes = self._on_calls(recovery) if recovers.is_enabled(run.scenario) else []
        if notes and recovery is not None:
            return notes
        reason = self._why_outage_is_allowed(recovery)
        if (reason.caveat or not only_caveats) and self._ends_in_outage():
            return [reason.after("an outage lasts until the end of the run")]
        if recovery is None and _must_serve_under_lasting_faults(run):
            why = recovers.why_not_checked(run)
            text = f"service under the faults that last was not checked, because {why}"
            return [_Note.of(Caveat("service-not-checked", text))]
        return notes

    def _ends_in_outage(self) -> bool:
        """Return whether a run holds although its timeline shows an outage until the end."""
        run = self._run
        latencies_us = (
            (call.completed_us or 0) - call.invoked_us
            for call in run.history
            if has_succeeded(call)
        )
        fastest_us = min(latencies_us, default=0)
        is_served = all(  # most runs need not build the timeline
            has_succeeded(call) if call.outcome else run.end_us - call.invoked_us < fastest_us
            for call in run.history
        )
        return not is_served and run.passed and run.has_final_outage

    def _why_outage_is_allowed(self, recovery: recovers.Recovery | None) -> _Note:
        if recovery is None:
            return _Note.of(Caveat.unchecked_service(recovers.why_not_checked(self._run)))
        if self._probes:
            unserved = [outcome for outcome in self._probes if any(outcome.details.values())]
            outcome, *_ = unserved or self._probes
            return _Note(outcome.text, outcome.caveat)
        if recovery.core is not None and recovery.core.stranded_clients:
            clients = format_nodes(sorted(recovery.core.stranded_clients))
            text = f"{clients} cannot reach all servers that may lead, and so need not be served"
            return _Note.of(Caveat("service-not-owed", text))
        for outcome in self._outcomes.values():
            if outcome.caveat is not None:
                return _Note.of(outcome.caveat)
        if any(map(recovery.is_shown_by, self._run.history)):
            return _Note("some call succeeded after the faults, and `recovers` asks no more")
        return _Note.untested("recovery was not tested: too few calls followed the last fault")

    def _on_calls(self, recovery: recovers.Recovery | None) -> list[_Note]:
        run = self._run
        since_us = self._since_us
        if since_us is None or not self._calls:
            return []
        if self._lacks_late_success():
            texts = () if self._probes else _why_untested(run, self._calls, since_us)
            return [*map(_Note.untested, texts)]
        if recovery is None:
            return []
        notes = [*self._final_failures(recovery)]
        if not notes:
            for text in _final_silence(run, _unfinished_at(self._calls, since_us)):
                notes.append(_Note(text) if self._probes else _Note.untested(text))
        stranded = [*self._outcomes.get("stranded", NOT_OWED).details.values()]
        notes += map(_Note, stranded[:_MAX_NAMED])
        if more := len(stranded[_MAX_NAMED:]):
            others = pluralize(more, "more server or client", "more of them")
            notes.append(_Note(f"the same holds for {others}"))
        return notes

    def _final_failures(self, recovery: recovers.Recovery) -> Iterator[_Note]:
        """Say why the types of operation that were failing at the end are no violation."""
        failures = recovery.final_failures(self._run)
        failing = [kind for kind in failures if len(failures[kind]) >= recovers.MIN_FAILURES]
        for kind in sorted(failing, key=recovers.name_of)[:_MAX_NAMED]:
            calls = failures[kind]
            since = format_duration(calls[0].invoked_us)
            outcomes = recovers.describe_calls(self._run, calls)
            fact = f"every {recovers.name_of(kind)} failed from {since} on ({outcomes})"
            probe = next((outcome for outcome in self._probes if kind in outcome.details), None)
            if probe is None and self._run.probe is not None:
                continue  # these failures are the extension's own
            if probe is None:
                yield _Note.untested(
                    f"{fact}, and this run cannot be extended to see whether that lasts"
                )
            elif finding := probe.details[kind]:
                yield _Note(finding, probe.caveat).after(fact)
            else:
                yield _Note("in a longer run one succeeds").after(fact)

    @cached_property
    def _calls(self) -> Calls:
        return operations_of(self._run)

    @cached_property
    def _since_us(self) -> int | None:
        return _last_disturbance_us(self._run)

    def _lacks_late_success(self) -> bool:
        if self._since_us is None:
            return False
        return not any(map(has_succeeded, _unfinished_at(self._calls, self._since_us)))


def _must_serve_under_lasting_faults(run: RunResult) -> bool:
    if not (tolerance.demands_majority_service(run.scenario) and recovers.is_enabled(run.scenario)):
        return False
    return any(record.acted for record in lasting_records(run))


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


def _why_untested(run: RunResult, calls: Calls, since_us: int) -> Iterator[str]:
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
