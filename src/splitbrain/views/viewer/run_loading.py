"""Loads the viewer's input: a run's trace lines and its JSON result.

In-memory and stored runs are converted to the same form, so they produce identical pages.
"""

from __future__ import annotations

import gzip
import hashlib
import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from io import BufferedReader
from pathlib import Path
from typing import TYPE_CHECKING, Any, NotRequired, TypedDict

import msgspec

from splitbrain.protocols.contract import declaration_of
from splitbrain.report.explanation.on_demand import explain_if_failed
from splitbrain.report.run_timeline.record import RunRecord, record_run, untraced_of
from splitbrain.scenarios.runs.run_directory import RESULT, StoredRun, read_result, trace_file
from splitbrain.scenarios.runs.trace_header import header
from splitbrain.sim.cluster.recorder import Recorder, encode_json
from splitbrain.sim.trace.read import read_trace
from splitbrain.sim.validation import FieldError
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.initial_state import read_initial_states

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


type AnyRun = RunResult | StoredRun | Source | str | Path
"""Any input that the viewer accepts: an in-memory or stored run, a run folder or a trace file."""


MAX_TRACE_BYTES = 4 * 2**30
"""Maximum decompressed size of a trace, as a guard against decompression bombs."""


class Counterexample(TypedDict):
    """The part of a stored counterexample that the viewer needs: the time of the violation."""

    time_us: int


class CheckJson(TypedDict):
    """The result of one check, as stored in ``result.json``."""

    check: str
    verdict: str
    why: str
    counterexample: NotRequired[Counterexample]


class ContractJson(TypedDict):
    """The documented observation that a class stands for, and its own names for the fields."""

    kind: str
    fields: dict[str, str | None]


class ResultJson(TypedDict):
    """The fields of ``result.json`` that the viewer reads."""

    verdict: str
    why: str
    checks: list[CheckJson]
    notes: NotRequired[list[str]]
    faults: NotRequired[list[dict[str, Any]]]
    messages: NotRequired[dict[str, Any]]
    contracts: NotRequired[dict[str, ContractJson]]


_EMPTY_RESULT = {"verdict": "", "why": "", "checks": []}


@dataclass(frozen=True, slots=True)
class Source:
    """The viewer's input for one run.

    Attributes:
        trace: The decompressed trace. It has no events if the run was not recorded.
        result: The contents of ``result.json`` without artifact paths, if available.
        story: A description of the failure, shown only if there is no explanation.
        packed: The gzipped trace, if already available.
        beginnings: Stored initial node states (:mod:`splitbrain.views.viewer.initial_state`).
        file: The path of the trace, for error messages.
        narration: The narration of a run in progress, which has no result to derive it from.
        guarantees: The guarantees of a run in progress (:mod:`splitbrain.views.viewer.guarantees`).
        record: The run's record, if it is in memory. Otherwise it is read from the trace.
    """

    trace: bytes | TraceLines
    result: Mapping[str, Any] | None = None
    story: str = ""
    packed: bytes | None = None
    beginnings: Mapping[str, Any] = field(default_factory=dict)
    file: str = ""
    narration: Sequence[Mapping[str, Any]] | None = None
    guarantees: Mapping[str, Any] | None = None
    record: RunRecord | None = field(default=None, compare=False, repr=False)

    def header(self) -> dict[str, Any]:
        """Parse the trace header, which is its first line."""
        found: dict[str, Any] = msgspec.json.decode(TraceLines.of(self.trace).line(0)[1])
        return found


def source_of(run: AnyRun) -> Source:
    """Load the viewer's input from a run, a run folder or a trace file.

    Raises FieldError or TraceError if the trace is missing or unreadable.
    """
    if isinstance(run, Source):
        return run
    if isinstance(run, (str, Path)):
        file = trace_file(Path(run))
        return _from_file(file, read_result(file.parent))
    if isinstance(run, StoredRun):
        return _from_file(run.path, run.result)
    return _from_memory(run)


def _from_file(file: Path, result: Mapping[str, Any] | None) -> Source:
    packed, trace = _read_trace_file(file)
    if trace is None or not _has_valid_checksum(trace):
        # Parsing every line is slow, so it is done only if the quick checks fail. It raises a
        # detailed TraceError if the trace is invalid. Otherwise, the trace is shown as it is.
        read_trace(file)
        trace = trace or TraceLines.of(b"")
    known = result or {}
    summary = {key: value for key, value in known.items() if key not in ("artifacts", "story")}
    try:
        msgspec.convert(summary or _EMPTY_RESULT, ResultJson)
    except msgspec.ValidationError as why:
        allowed = "the object that `splitbrain run --json` prints"
        raise FieldError(str(file.parent / RESULT), allowed, hint=str(why)) from None
    initial = read_initial_states(file.parent, known.get("digest"))
    return Source(trace, summary or None, str(known.get("story", "")), packed, initial, str(file))


def _read_trace_file(file: Path) -> tuple[bytes | None, TraceLines | None]:
    """Read a trace file and return (gzipped bytes, decompressed lines).

    The bytes are None if the file is not gzipped. Both values are None if the file cannot be read.
    """
    try:
        with file.open("rb") as lines:
            if lines.peek(2)[:2] != b"\x1f\x8b":
                return None, TraceLines.joined(_read_chunks(file, lines))
        with gzip.open(file) as unpacked:
            trace = TraceLines.joined(_read_chunks(file, unpacked))
        return file.read_bytes(), trace
    except OSError, EOFError, zlib.error:
        return None, None


def _read_chunks(file: Path, unpacked: gzip.GzipFile | BufferedReader) -> Iterator[bytes]:
    total = 0
    while piece := unpacked.read(2**20):
        total += len(piece)
        if total > MAX_TRACE_BYTES:
            raise FieldError(str(file), f"a trace of at most {MAX_TRACE_BYTES:,} bytes")
        yield piece


def _has_valid_checksum(trace: TraceLines) -> bool:
    """Return whether the checksum in the trace's last line matches the preceding lines."""
    start, end = trace.last()
    if not end.startswith(b'{"end":'):
        return False
    digest = hashlib.blake2b(digest_size=16)
    for part in trace.parts(0, start):
        digest.update(part)
    return digest.hexdigest().encode() in end


def _from_memory(run: RunResult) -> Source:
    recorder = run.cluster.recorder
    if recorder is None:
        recorder = Recorder(header(run.scenario, run.seed, run.initial_plan))
    trace = TraceLines.joined(recorder.iter_trace_chunks(run.end_us))
    record = None if run.cluster.recorder is None else record_run(run)
    return Source(trace, explained_result(run), record=record)


def explained_result(run: RunResult) -> dict[str, Any]:
    """Return the run's result as JSON data, with its timeline and any explanation."""
    explanation = explain_if_failed(run)
    result = run.to_json() | {"timeline": run.timeline.to_json()}
    # The round trip through JSON gives the same data as reading a stored run does.
    encoded = encode_json(msgspec.to_builtins(untraced_of(run)))
    if untraced := msgspec.json.decode(encoded):
        result["untraced"] = untraced
    if contracts := _contracts(run):
        result["contracts"] = contracts
    if explanation is not None:
        result["explanation"] = explanation.to_json()
    return result


def _contracts(run: RunResult) -> dict[str, ContractJson]:
    """Return what the observed classes have declared, so that the viewer need not import them."""
    classes = dict.fromkeys(type(seen) for _, _, seen, _ in run.observations)
    return {
        cls.__name__: {"kind": declared.kind or cls.__name__, "fields": dict(declared.fields)}
        for cls in classes
        if (declared := declaration_of(cls)).kind or declared.fields
    }


def first_failure_summary(run: RunResult) -> str:
    """Describe the run's first failure as text, or return "" if it did not fail."""
    return str(explain_if_failed(run) or "")
