"""The lines that reports on many runs share: the verdict, notes, warnings and counts."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from splitbrain._runtime.text import pluralize, wrap
from splitbrain.report.explanation.narrative.brief import wrapped
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import WIDTH, coloured

_MAX_WARNINGS = 10
_MAX_RULES = 8
VERDICT_LABELS = {"ok": "HOLDS", "violated": "VIOLATED", "unknown": "INCONCLUSIVE"}
_LABELS = {**VERDICT_LABELS, "error": "ERROR"}


def evaluation_lines(summary: Mapping[str, Any], unit: str) -> Iterator[str]:
    """Yield how often each rule was evaluated. ``unit`` is the word for one run."""
    checks = {check: rules for check, rules in summary.get("evaluated", {}).items() if rules}
    if checks:
        yield ""
        yield f"evaluated, in all {unit}s:"
    for check, rules in checks.items():
        counts = [f"{rule}={count:,}" for rule, count in rules.items() if count]
        if len(counts) > _MAX_RULES:
            # Show only the first count: a check begins with the activity that it needs to pass.
            counts[1:] = [f"and {len(counts) - 1} more rules, which --json lists"]
        yield from wrap(f"{check}: {', '.join(counts) or 'nothing'}", WIDTH, "  ")
        if never := ", ".join(rule for rule, count in rules.items() if not count):
            yield from wrap(f"never evaluated: {never}", WIDTH, "    ")


def warning_lines(summary: Mapping[str, Any], unit: str) -> Iterator[str]:
    """Yield a line for each warning, with the number of runs that gave it."""
    warned = summary.get("warnings", ())
    for warning in warned[:_MAX_WARNINGS]:
        message = " ".join(warning["message"].split())
        runs = pluralize(warning["count"], unit)
        yield f"warning: {message} ({runs}, first seed {warning['seed']})"
    if len(warned) > _MAX_WARNINGS:
        yield f"and {len(warned) - _MAX_WARNINGS} more warnings, which --json lists"


def verdict_lines(summary: Mapping[str, Any], unit: str = "run") -> Iterator[str]:
    """Yield the overall verdict of a sweep or of several seeds, with its notes and warnings."""
    verdict, counts = summary["verdict"], summary["verdicts"]
    yield from labelled_lines(verdict, summary["why"])
    if verdict == "unknown" and 0 < counts["ok"] == sum(counts.values()):
        yield "  each run is ok by itself, but an overall ok also needs the runs to test enough"
    yield from note_lines(summary)
    for line in warning_lines(summary, unit):
        yield from wrap(one_line(line), WIDTH, "  ")


def labelled_lines(verdict: str, text: str) -> list[str]:
    """Put the coloured word for a verdict before a text, as in ``HOLDS: linearizable``."""
    label = _LABELS[verdict]
    first, *rest = wrapped(f"{label}: {text}")
    return [coloured(verdict, label) + first[len(label) :], *rest]


def note_lines(result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the notes of a run's result or of a summary, which belong right under the verdict."""
    for note in result.get("notes", ()):
        if note != result.get("why"):
            text, colon, line_to_paste = note.partition(":\n")
            yield from wrap(f"note: {one_line(text + colon.strip())}", WIDTH, "  ")
            if line_to_paste:  # wrapping would break it
                yield f"      {one_line(line_to_paste)}"
