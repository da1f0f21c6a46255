"""Repeating a recorded run, and comparing the new trace with the old one."""

from __future__ import annotations

import gc
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

import msgspec

from splitbrain._api.errors import ArgumentError
from splitbrain._api.importable_names import drop_stale_code
from splitbrain._api.shared_runs import unpack
from splitbrain._api.single_run import execute
from splitbrain._api.stored_code import importing_from
from splitbrain._api.trace_reruns import Monitor, rerun_in_recorded_environment, unmonitored
from splitbrain._version import __version__
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.command_executables import executable_changes
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.run_directory import StoredRun, read_run
from splitbrain.sim.check.result import Result, Verdict
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.programs.maelstrom.divergence import possible_causes
from splitbrain.sim.programs.program_files import trust_all_commands_scope
from splitbrain.sim.programs.refusals import Refusals
from splitbrain.sim.trace.diff import Divergence, diff
from splitbrain.sim.trace.read import Trace, iter_raw_lines, parse_trace, read_trace

if TYPE_CHECKING:
    from splitbrain.classroom.site.sharing import SharedRun

Outcome = Literal["identical", "same-events", "different-code", "different"]
_REAL_RANDOMNESS = "possible cause: this machine cannot hide the processor's RDRAND from servers"


class Comparison(NamedTuple):
    """A value of the recorded run, and that of its replay."""

    recorded: str | None
    replayed: str | None

    @property
    def is_same(self) -> bool:
        """Whether the two are equal."""
        return self.recorded == self.replayed


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplayResult:
    """The result of `replay`. It has no truth value; test ``reproduced``.

    Attributes:
        scenario: The name of the scenario.
        seed: The seed of the run.
        outcome: ``"identical"`` if nothing changed, ``"same-events"`` if only the code changed,
            ``"different-code"`` if the code and the events both changed, and ``"different"`` if
            only the events did. Then the trace was edited, or the protocol is nondeterministic.
        verdict: The verdict of the new run. A failure that repeats is `Violated`.
        recorded_verdict: The verdict of the recorded run, in one word; None if it was not stored.
        digest: The digests of the two traces, as ``recorded`` and ``replayed``.
        version: Likewise, the versions of splitbrain.
        code: Likewise, the digests of the code; None for a run shared from the browser lab, which
            also has no ``trace``, ``events`` or ``divergence``.
        trace: The path of the recorded trace.
        events: The number of its events.
        divergence: Where the traces first differ, or None. Its ``at`` is the id of that event, and
            its ``reason`` a sentence.
        changed_executables: How the programs differ from the recorded ones, one sentence each.
        unset_variables: The environment variables that had to be unset to get the same trace.
        possible_causes: What may have made the events differ although the code is the same.
        supposition: Which faults the check ``recovers`` has made to last; usually empty.
        notes: What the run's report says about the limits of its verdict.
    """

    scenario: str
    seed: int
    outcome: Outcome
    verdict: Result
    recorded_verdict: Verdict | None = None
    digest: Comparison
    version: Comparison
    code: Comparison | None = None
    trace: Path | None = None
    events: int | None = None
    divergence: Divergence | None = None
    changed_executables: tuple[str, ...] = ()
    unset_variables: tuple[str, ...] = ()
    possible_causes: tuple[str, ...] = ()
    supposition: str = ""
    notes: tuple[str, ...] = ()

    @property
    def verdict_changed(self) -> bool:
        """Whether the recorded run is known to have had another verdict."""
        return self.recorded_verdict not in (None, self.verdict.verdict)

    @property
    def reproduced(self) -> bool:
        """Whether the trace is identical, or only the version of splitbrain has changed.

        In the second case, the events and the verdict must be the same.
        """
        is_only_upgraded = self.outcome == "same-events" and not self.version.is_same
        return self.outcome == "identical" or (is_only_upgraded and not self.verdict_changed)

    def __bool__(self) -> bool:
        raise TypeError(
            f"ReplayResult has no truth value (its outcome is {self.outcome!r}); use .reproduced"
        )

    def __repr__(self) -> str:
        return f"<ReplayResult {self.scenario} seed {self.seed}: {self.outcome}>"


def replay(run: str | Path, *, trust: bool = False) -> ReplayResult:
    """Repeat a recorded run with the same scenario, seed and faults, and compare the traces.

    Args:
        run: A run's folder, a trace file, or a link or file from the browser lab. What the lab
            shared is unpacked under ``runs/``, and only its digest is compared.
        trust: Allow running the code that comes with the run, and the programs that it names.

    Returns:
        Whether and where the traces differ, and the verdict of the new run.

    Raises:
        ArgumentError: If the run cannot be replayed, for example because it ran in real time.
        FieldError: If there is no such run.
        TraceError: If its trace is damaged.
        ScenarioError: If its scenario is invalid, or needs code that is not trusted.
        RunError: If the protocol raises an exception that did not end the recorded run.

    Example:
        >>> _ = sb.run("mistake-never-trusts-again", out="stored")
        >>> again = sb.replay("stored")
        >>> again.reproduced, again.verdict.verdict
        (True, 'violated')
    """
    drop_stale_code()
    if (shared := unpack(str(run), partial(_require_trust, trust=trust))) is not None:
        with trust_all_commands_scope(trust):
            return replay_shared(*shared)
    return replay_stored(Path(run), trust=trust)


def _require_trust(shared: SharedRun, file: str, *, trust: bool) -> None:
    if not trust:
        raise ArgumentError(
            f"{shared.name} comes with the code of its protocol, {file}, which was not run; if you "
            "trust it, pass trust=True"
        )


def replay_shared(
    path: Path, shared: SharedRun, simulate: Callable[[Scenario, int], RunResult] = execute
) -> ReplayResult:
    """Run the scenario at ``path``, and compare its digest with that of the ``shared`` run."""
    if shared.digest is None:
        raise ArgumentError(
            f"{shared.name} was shared before it was run, so there is no recorded run to "
            "replay; use `splitbrain run` instead"
        )
    scenario = replace(load_scenario(str(path)), metrics=())
    seed = scenario.seeds[0] if shared.seed is None else shared.seed
    again = simulate(scenario, seed)
    digest = Comparison(shared.digest, again.digest)
    version = Comparison(shared.version, __version__)
    outcome: Outcome = "identical"
    if not digest.is_same:
        outcome = "different" if version.is_same else "different-code"
    return ReplayResult(
        scenario=scenario.name,
        seed=seed,
        outcome=outcome,
        verdict=again.verdict,
        digest=digest,
        version=version,
        notes=tuple(again.notes),
    )


def replay_stored(
    run: Path,
    *,
    trust: bool,
    on_read: Callable[[StoredRun], None] = lambda stored: None,
    announce: Callable[[str], None] = lambda file: None,
    monitor: Monitor = unmonitored,
) -> ReplayResult:
    """Replay a run's folder or trace.

    ``on_read`` gets the stored run before it is repeated, and ``announce`` each trusted file before
    it is imported.
    """
    stored = read_run(run)
    on_read(stored)
    path, trace, result = stored.path, stored.trace, stored.result or {}
    events = len(trace.events)
    del stored
    if path.is_file():  # free the events (50 MB per million); they can be read again
        trace = replace(trace, events=())
    with importing_from(run, trust=trust, announce=announce):
        again, unset = rerun_in_recorded_environment(trace, path, monitor)
    recorder, name, seed = again.cluster.recorder, again.scenario.name, again.seed
    assert recorder is not None
    verdict, end = again.verdict, recorder.footer_line(again.end_us)
    if again.error is not None:  # the message of an exception means little without its type
        verdict = replace(verdict, why=f"{again.checks[0][0]}: {verdict.why}")
    is_maelstrom = "maelstrom" in again.scenario.kinds.protocols
    has_real_randomness = _has_real_randomness(again)
    supposition, notes = again.supposition, again.notes
    goes_on = again.calm is not None and again.calm.from_us == trace.end_us
    del again  # a long run takes as much memory as its trace
    gc.collect()

    found = None
    if recorder.digest != trace.digest:
        found = _divergence(trace, path, events, recorder, end)
    if found is not None and found.at == events and goes_on:  # the calm only adds to the events
        found = replace(found, at=None, b=None, chain_b=())
    code = Comparison(str(trace.header["code"]), str(recorder.header["code"]))
    version = Comparison(trace.header.get("version"), recorder.header["version"])
    changes = executable_changes(trace.header, recorder.header)
    outcome = _outcome(found, has_changed=bool(changes) or not (code.is_same and version.is_same))
    if outcome == "identical" and result.get("verdict") == verdict.verdict:
        notes = _stored_notes(result)
    causes = []
    if outcome == "different" and has_real_randomness:
        causes.append(_REAL_RANDOMNESS)
    if outcome == "different" and is_maelstrom:
        causes += possible_causes(path.parent)
    return ReplayResult(
        scenario=name,
        seed=seed,
        outcome=outcome,
        verdict=verdict,
        recorded_verdict=result.get("verdict"),
        digest=Comparison(trace.digest, recorder.digest),
        version=version,
        code=code,
        trace=path,
        events=events,
        divergence=found,
        changed_executables=tuple(changes),
        unset_variables=tuple(unset),
        possible_causes=tuple(causes),
        supposition=supposition,
        notes=tuple(notes),
    )


def _stored_notes(result: Mapping[str, Any]) -> list[str]:
    """Return a run's own notes. A replay keeps the faults as they are, so it may check less."""
    notes = result.get("notes")
    return [str(note) for note in notes] if isinstance(notes, list) else []


def _has_real_randomness(run: RunResult) -> bool:
    is_simulated = run.on == "simulator"
    return is_simulated and run.cluster.get_or_create_shared_state(Refusals).has_real_randomness


def _divergence(
    trace: Trace, path: Path, events: int, recorder: Recorder, end: bytes
) -> Divergence | None:
    """Find the first difference between a replay and the recorded ``trace``, stored at ``path``.

    As an optimization, the raw lines of both traces are compared before any events are parsed.
    """
    if not trace.events:
        pairs = zip(recorder.lines(), iter_raw_lines(path), strict=False)
        if events == recorder.next_id and all(
            one == other for one, other in islice(pairs, 1, None)
        ):
            replayed = parse_trace(islice(recorder.lines(), 1), "the replay")
            end_us = msgspec.json.decode(end)["end"]["t"]
            return diff(trace, replace(replayed, digest=recorder.digest, end_us=end_us))
        trace = read_trace(path)
    return diff(trace, parse_trace(chain(recorder.lines(), [end]), "the replay"))


def _outcome(found: Divergence | None, *, has_changed: bool) -> Outcome:
    if found is None:
        return "identical"
    if not has_changed:
        return "different"
    return "same-events" if found.at is None else "different-code"
