"""Explaining a failure."""

from __future__ import annotations

import os

from splitbrain._api.errors import ArgumentError
from splitbrain.report import explanation
from splitbrain.report.explanation.model import Explanation
from splitbrain.scenarios.checks.violation_kinds import current_kind, failures
from splitbrain.scenarios.runs.result import RunResult


def explain(run: RunResult | str | os.PathLike[str], kind: str | None = None) -> Explanation | None:
    """Explain why a run failed: the property, the conflicting operations and the causal steps.

    A run without a trace is repeated with one.

    Args:
        run: A run, its folder, or the output folder of `shrink`.
        kind: Which failure to explain, if several checks failed. The default is the earliest, which
            is the only one that a folder stores.

    Returns:
        The explanation, or None if the run did not fail.

    Raises:
        ArgumentError: If the run failed, but not with ``kind``.
        FieldError: If ``run`` is a path, but not that of a run.

    Example:
        ::

            run = sb.run("two-phase-decision-lost", mistake="decision-not-forced")
            print(sb.explain(run))
    """
    kind = None if kind is None else current_kind(kind)
    if isinstance(run, RunResult):
        kinds = [name for name, _ in failures(run)]
        found = explanation.explain(run, kind)
    elif isinstance(run, str | os.PathLike):
        from splitbrain.views.artifacts.stored_explanation import load_explanation

        found = load_explanation(os.fspath(run))
        kinds = [] if found is None else [found.kind]
    else:
        raise ArgumentError(f"run: expected a RunResult or a folder, got {type(run).__name__}")
    if kinds and kind not in (None, *kinds):
        raise ArgumentError(f"kind: expected one of {', '.join(map(repr, kinds))}, got {kind!r}")
    return found
