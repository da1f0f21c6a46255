"""The short report of a campaign: what it tested or found, the verdict, and the next commands."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import is_repetition, join_first, pluralize
from splitbrain.report.campaign import format_crash_damage, format_seeds, not_tried_lines
from splitbrain.report.explanation.brief import counterexample_lines, first_few, wrapped
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.many_runs import note_lines, warning_lines
from splitbrain.report.run_summary import without_module
from splitbrain.report.table import coloured
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.registry import CHECKS

Summary = Mapping[str, Any]
_MAX_NAMES, _MAX_SEEDS, _MAX_ROWS, _LABEL = 6, 5, 6, 10
_FAULT_NOUNS: Mapping[str, tuple[str, ...]] = {
    "crash": ("crash", "crashes"),
    "partition": ("partition",),
    "pause": ("pause",),
    "hold": ("message hold",),
    "clock_offset": ("clock offset",),
    "clock_step": ("clock step",),
    "clock_drift": ("clock drift",),
}


def brief_report(
    summary: Summary, folder: Path, notes: Iterable[str] = (), *, metrics: bool = True
) -> Iterator[str]:
    """Yield the short report for the summary of a campaign stored in ``folder``.

    ``metrics`` says whether the campaign collected metrics, as a continuation must too.
    """
    if not (done := summary["seeds"]["done"]):
        yield f"{summary['scenario']}: no seed was run"
        return
    changes = [word for word in shlex.split(summary["command"])[1:] if word != "--set"]
    variant = f" with {', '.join(changes)}" if changes else ""
    yield from wrapped(f"{summary['scenario']}{variant}: {pluralize(done, 'seed')}")
    yield ""
    failures = summary["failures"]
    yield from _counterexample(failures[0]) if failures else _activity(summary)
    yield ""
    yield from _verdicts(summary)
    yield from note_lines(summary)
    if not failures:  # coverage says what a pass is worth, and does not help with a failure
        yield from _gaps(summary)
        for line in not_tried_lines(summary):
            yield from wrapped(line)
    yield from notes
    for warning in warning_lines(summary, "seed"):
        yield from wrapped(warning)
    yield ""
    yield from _next_steps(summary, shell.quote(str(folder)), metrics)


def _row(label: str, text: str, verdict: str = "") -> list[str]:
    first, *rest = wrapped(text, " " * _LABEL, "")
    return [coloured(verdict, label) + first[len(label) :], *rest]


def _names(names: Sequence[str]) -> str:
    return join_first([*map(without_module, names)], _MAX_NAMES)


def _activity(summary: Summary) -> Iterator[str]:
    coverage = summary["coverage"]
    families = Counter[str]()
    for kind, one in coverage["faults"].items():
        families[kind.partition(":")[0]] += one["bit"]
    faults = [
        pluralize(count, *_FAULT_NOUNS.get(family, (f"{family} fault",)))
        for family, count in (+families).most_common()
    ]
    yield from _row("faults", f"{', '.join(faults) or 'none'} took effect")
    if damage := coverage.get("crash_damage"):
        yield from _row("damage", format_crash_damage(damage))
    reached, never = len(coverage["handled"]), len(coverage["never_handled"])
    handlers = f"{reached} of {reached + never} handlers; " if reached + never else ""
    states = pluralize(coverage["states"]["distinct"], "abstract state")
    done, growth = summary["seeds"]["done"], coverage["states"]["growth"]
    if earlier := [point for point in growth if point[0] <= done / 2]:
        seeds, known = earlier[-1]
        new = coverage["states"]["distinct"] - known
        states += f", {new:,} of them new in the last {pluralize(done - seeds, 'seed')}"
    yield from _row("reached", handlers + states)
    for check, rules in summary.get("evaluated", {}).items():
        rule, count = next(iter(rules.items()), ("", 0))  # the required activity comes first
        if count:
            yield from _row("checked", f"{count:,} {_unit(check, rule)}")
            break


def _unit(check: str, rule: str) -> str:
    """Return the plural noun for a rule's instances. A summary has only the rule's id."""
    name = CheckName.parse(check).id
    known = CHECKS[name].obligations if name in CHECKS else ()
    units = (one.unit for one in known if one.id == rule and one.unit)
    return next(units, f"instances of {without_module(rule)}")


def _counterexample(failure: Summary) -> Iterator[str]:
    heading = f"seed {failure['seeds'][0]}"
    if why := failure.get("explanation"):
        yield from counterexample_lines(heading, Explanation.from_json(why))
    else:
        yield from wrapped(f"{heading}: {failure['why']}")
    if not (why and why.get("frames")):
        for place in failure.get("traceback", ())[-3:]:
            yield from wrapped(f"at {place}", "  ")


def _verdicts(summary: Summary) -> Iterator[str]:
    rows = []
    for failure in summary["failures"]:
        label = "ERROR" if "traceback" in failure else "VIOLATED"
        text = f"{format_seeds(failure, _MAX_SEEDS)}: {failure['kind']}"
        rows.append(_row(label, text, "violated"))
    yield from first_few(rows, _MAX_ROWS, "kinds of failure")
    counts = summary["verdicts"]
    if counts["ok"] and not summary["failures"]:
        checks = _names([*summary.get("evaluated", ())])
        yield from _row("ok", pluralize(counts["ok"], "seed") + (checks and f": {checks}"), "ok")
    reasons = [f"{format_seeds(reason, 3)}: {reason['why']}" for reason in summary["unknown"]]
    yield from first_few([_row("unknown", one, "unknown") for one in reasons], _MAX_ROWS, "reasons")
    why = summary.get("why", "")
    is_said = any(is_repetition(reason["why"], why) for reason in summary["unknown"])
    if summary["verdict"] == "unknown" and why and not is_said:
        yield from _row("unknown", f"as a whole: {why}", "unknown")


def _gaps(summary: Summary) -> Iterator[str]:
    coverage = summary["coverage"]
    gaps = {
        "faults that never took effect": coverage["faults_never_bit"],
        "faults never drawn": coverage["faults_never_drawn"],
        "never reached": [*coverage["roles_never"], *coverage["never_handled"]],
    }
    for check, rules in summary.get("evaluated", {}).items():
        gaps[f"never evaluated by {check}"] = [rule for rule, count in rules.items() if not count]
    lists = [wrapped(f"{what}: {_names(names)}") for what, names in gaps.items() if names]
    yield from first_few(lists, _MAX_ROWS, "lists")


def _next_steps(summary: Summary, folder: str, metrics: bool) -> Iterator[str]:
    if failures := summary["failures"]:
        yield f"repeat:      {failures[0]['run']}"
        repeatable = (one for one in failures if one.get("repeats", True))
        if any("explanation" in one or "shrink" in one for one in repeatable):
            yield shell.with_trust(f"minimize:    splitbrain shrink {folder}")
        yield shell.with_trust(f"after a fix: splitbrain fixed {folder}")
        return
    if summary["verdict"] == "ok":
        # The upper end of the 95 % interval of the share of failing seeds.
        share = 100 * summary["failing"]["interval"]["high"]
        yield f"A bug that shows in fewer than {share:.2g}% of seeds may have been missed."
        more = f"--out {folder} --new {9 * summary['seeds']['done']}"
        more += "" if metrics else " --no-metrics"
        yield shell.with_trust(f"more seeds: splitbrain campaign {summary['command']} {more}")
    elif summary["unknown"]:
        seed = summary["unknown"][0]["seeds"][0]
        yield shell.with_trust(f"see why: splitbrain run {summary['command']} --seed {seed}")
    if summary["verdict"] != "ok":
        yield f"folder:  {folder}"
