"""Loads the explanation of a stored failure, without importing or running user code."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec

from splitbrain._runtime import shell
from splitbrain.report.explanation import explain_stored
from splitbrain.report.explanation.model import Explanation
from splitbrain.scenarios.runs.run_directory import RESULT, TRACE, read_result, trace_file
from splitbrain.search.shrinking.output import EXPLANATION, MINIMAL
from splitbrain.sim.trace.validate import check_header
from splitbrain.sim.validation import FieldError
from splitbrain.views.viewer.initial_state import build_initial_states
from splitbrain.views.viewer.run_loading import source_of
from splitbrain.views.viewer.trace_lines import TraceLines

_ALLOWED = "the folder of a failing run, or the output folder of `splitbrain shrink`"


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
    if (path / "campaign.json").is_file():
        hint = f"this is a campaign; run `splitbrain shrink {shell.quote(str(path))}` first"
        raise FieldError(str(path), _ALLOWED, hint=hint)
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
    except (OSError, ValueError, msgspec.ValidationError):
        command = f"splitbrain run {shell.quote(str(folder / MINIMAL))}"
        hint = f"it has no valid {EXPLANATION}; `{command}` repeats the failure and explains it"
        raise FieldError(str(folder), _ALLOWED, hint=hint) from None
