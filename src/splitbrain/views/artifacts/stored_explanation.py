"""Loads the explanation of a stored failure, without importing or running user code."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from splitbrain._runtime import shell
from splitbrain.report.explanation.explainer import explain_stored
from splitbrain.report.explanation.model import Explanation
from splitbrain.scenarios.checks.violation_kinds import current_kind
from splitbrain.scenarios.runs.run_directory import RESULT, TRACE, read_result, trace_file
from splitbrain.search.campaign.campaign_directory import RERUNS_SKIPPED, SUMMARY
from splitbrain.search.campaign.stored_failures import is_campaign_folder
from splitbrain.search.shrinking.output import EXPLANATION, MINIMAL
from splitbrain.sim.trace.validate import check_header
from splitbrain.sim.validation import FieldError
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.initial_state import build_initial_states
from splitbrain.views.viewer.run_loading import source_of

_ALLOWED = "the folder of a failing run or campaign, or the output folder of `splitbrain shrink`"


class StoredFailure(NamedTuple):
    """One kind of failure of a campaign: a seed's explanation, or that of a shrunk ``folder``.

    If the campaign itself has shrunk the seed briefly, ``folder`` is the file of that scenario.
    With ``lacks_reruns``, the explanation has only what the seed's trace shows.
    """

    kind: str
    explanation: Explanation | None
    seed: int | None = None
    folder: str | None = None
    lacks_reruns: bool = False


def load_failures(path: str | Path) -> list[StoredFailure] | None:
    """Return each kind of failure in a campaign's folder, or in the output of shrinking it.

    A kind that was shrunk has the shrunk explanation. Returns None for any other path.

    Raises:
        FieldError: If a campaign failed, but stores no explanation.
    """
    path = Path(path)
    if not is_campaign_folder(path):
        is_other = (path / MINIMAL).exists() or (path / RESULT).exists()
        return None if is_other or any(path.glob(f"*/{RESULT}")) else _shrunk_kinds(path) or None
    shrunk = {one.kind: one for one in _shrunk_kinds(path / "minimal")}
    try:
        summary = json.loads((path / SUMMARY).read_bytes())
        found = [
            shrunk.get(kind := current_kind(one["kind"]))
            or StoredFailure(
                kind,
                msgspec.convert(one.get("explanation"), Explanation | None),
                one["seeds"][0],
                one.get("shrunk"),
                lacks_reruns=RERUNS_SKIPPED in one and bool(one["explanation"]),
            )
            for one in summary["failures"]
        ]
        if not found:
            return []
    except OSError, ValueError, LookupError, TypeError, AttributeError, msgspec.ValidationError:
        found = [*shrunk.values()]  # a killed campaign has no summary
    if not any(one.explanation for one in found):
        command = f"splitbrain shrink {shell.quote(str(path))}"
        hint = f"this campaign stores no explanation; run `{command}` first"
        raise FieldError(str(path), _ALLOWED, hint=hint)
    return found


def _shrunk_kinds(parent: Path) -> list[StoredFailure]:
    found = []
    for folder in sorted(file.parent for file in parent.glob(f"*/{MINIMAL}")):
        with suppress(FieldError):
            why = _shrunk_explanation(folder)
            found.append(StoredFailure(why.kind, why, folder=str(folder)))
    return found


def load_explanation(path: str | Path) -> Explanation | None:
    """Return the explanation of a stored run, or None if the run did not fail.

    A run that an earlier release stored is explained from its result and its trace.

    Args:
        path: A run's folder or trace file, or the output folder of ``shrink``.

    Raises:
        FieldError: If ``path`` is none of these, or its files are invalid.
        TraceError: If the trace is needed and is invalid.
    """
    path = Path(path)
    if not (path / RESULT).is_file() and (path / MINIMAL).is_file():
        return _shrunk_explanation(path)
    folder = path if (path / RESULT).is_file() else trace_file(path).parent
    result = read_result(folder) or {}
    if "verdict" not in result:
        raise FieldError(str(path), _ALLOWED, hint=f"{folder / RESULT} is missing or invalid")
    if result["verdict"] != "violated":
        return None
    with suppress(KeyError, msgspec.ValidationError):  # without reading the trace
        return Explanation.from_json(result["explanation"])
    with suppress(LookupError, TypeError, AttributeError):
        if (found := _computed_explanation(path, result)) is not None:
            return found
    raise FieldError(str(path), _ALLOWED, hint=f"{folder / RESULT} has no valid counterexample")


def _computed_explanation(path: Path, result: Mapping[str, Any]) -> Explanation | None:
    if path.is_dir() and not (path / TRACE).is_file():
        return explain_stored(result, (), {})
    source = source_of(path)
    initial_states = source.beginnings or build_initial_states(check_header(source.header()))
    return explain_stored(result, TraceLines.of(source.trace), initial_states)


def _shrunk_explanation(folder: Path) -> Explanation:
    try:
        return Explanation.from_json(json.loads((folder / EXPLANATION).read_bytes()))
    except OSError, ValueError, msgspec.ValidationError:
        command = f"splitbrain run {shell.quote(str(folder / MINIMAL))}"
        hint = f"it has no valid {EXPLANATION}; `{command}` repeats the failure and explains it"
        raise FieldError(str(folder), _ALLOWED, hint=hint) from None
