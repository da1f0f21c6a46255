"""The short report of a campaign: its verdict, what it tried or found, and the next commands."""

from __future__ import annotations

import re
import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import is_repetition, join_first, join_with_and, pluralize, truncate
from splitbrain.report.campaign import (
    describe_same_faults,
    format_crash_damage,
    format_seeds,
    not_tried_lines,
)
from splitbrain.report.explanation.brief import WIDTH, counterexample_lines, first_few, wrapped
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.many_runs import note_lines, warning_lines
from splitbrain.report.needed_options import needs_lines
from splitbrain.report.run_summary import VERDICT_LABELS, without_module
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import coloured
from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.reading.environments import describe_environment

Summary = Mapping[str, Any]
_MAX_NAMES = 6
_MAX_SEEDS = 5
_MAX_ROWS = 6
_MAX_FAULT_FAMILIES = 3
_MAX_UNREACHED = 3
_LABEL_WIDTH = 10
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
    summary: Summary,
    folder: Path,
    notes: Iterable[str] = (),
    *,
    metrics: bool = True,
    explained: str | None = None,
) -> Iterator[str]:
    """Yield the short report for the summary of a campaign stored in ``folder``.

    ``metrics`` says whether the campaign collected metrics, as a continuation must too.
    ``explained`` is the kind of failure that `first_failure_lines` has explained already.
    """
    if not (done := summary["seeds"]["done"]):
        yield f"{summary['scenario']}: no seed was run"
        return
    changes = [word for word in shlex.split(summary["command"])[1:] if word != "--set"]
    variant = f" with {', '.join(changes)}" if changes else ""
    yield from wrapped(f"{summary['scenario']}{variant}: {pluralize(done, 'seed')}")
    separator = [] if summary["verdict"] == "ok" else [""]  # a pass is too short for paragraphs
    yield from separator
    if failures := summary["failures"]:
        main_failure = most_frequent(failures, explained)
        if main_failure["kind"] != explained:
            yield from _counterexample(main_failure)
            yield ""
        yield from _failure_kinds(failures)
        yield from needs_lines(failures)
    else:
        yield from _verdict(summary)
        yield from wrapped(_activity(summary), "  ")
    yield from _inconclusive_seeds(summary)
    yield from note_lines(summary)
    yield from _warnings(summary)
    if not failures:  # coverage says what a pass is worth, and does not help with a failure
        for untested in _gaps(summary):
            yield from wrapped(untested, "  ")
    yield from notes
    yield from separator
    if failures and main_failure["kind"] != explained:
        yield _repeat_line(main_failure)
    yield from _next_steps(summary, shell.quote(str(folder)), metrics)


def first_failure_heading(failure: Summary) -> list[str]:
    """Return the lines that announce a campaign's first failure, before it is explained."""
    heading = wrapped(f"first failure, in seed {failure['seeds'][0]}: {failure['kind']}")
    rule = failure["kind"].partition(": ")[2]
    # The first clause is enough. The explanation has the details, and advice follows the cause.
    reason, *_ = re.split(r"[.;] |\n", failure["why"].removeprefix(f"{rule}: "))
    return [*heading, *wrapped(truncate(reason, 2 * WIDTH), "  ")]


def first_failure_lines(failure: Summary) -> Iterator[str]:
    """Yield the explanation of a campaign's first failure, and the command that repeats it."""
    yield from _counterexample(failure)
    yield ""
    yield _repeat_line(failure)


def most_frequent(failures: Sequence[Summary], explained: str | None) -> Summary:
    """Return the most frequent kind of failure. In a tie, prefer the one that is ``explained``."""
    return max(failures, key=lambda failure: (failure["count"], failure["kind"] == explained))


def _repeat_line(failure: Summary) -> str:
    return f"repeat:      {failure['run']}"


def _names(names: Sequence[str], limit: int = _MAX_NAMES) -> str:
    return join_first([*map(without_module, names)], limit)


def _names_within(names: Sequence[str], room: int) -> str:
    """List as many names as fit into ``room`` characters, but at least one, and count the rest."""
    lists = [_names(names, limit) for limit in range(_MAX_NAMES, 0, -1)]
    return next((text for text in lists if len(text) <= room), lists[-1])


def _verdict(summary: Summary) -> Iterator[str]:
    """State the verdict of a campaign without failures, in the words of a run's report."""
    verdict = summary["verdict"]
    label = VERDICT_LABELS[verdict]
    if verdict == "ok":
        room = WIDTH - len(f"{label}: ")
        detail = _names_within([*summary.get("evaluated", ())], room) or "no seed failed"
    else:
        detail = summary.get("why", "no seed failed")
    first, *rest = wrapped(f"{label}: {detail}")
    yield coloured(verdict, label) + first[len(label) :]
    yield from rest


def _activity(summary: Summary) -> str:
    """Say what the first check saw, and which faults took effect."""
    opening = _opening_of_activity(summary)
    counts = summary["coverage"]["faults"]
    limits = range(_MAX_FAULT_FAMILIES, 0, -1)
    lines = [f"{opening} under {_effective_faults(counts, limit)}" for limit in limits]
    return next((line for line in lines if len(wrapped(line, "  ")) == 1), lines[-1])


def _opening_of_activity(summary: Summary) -> str:
    for check, rules in summary.get("evaluated", {}).items():
        rule, count = next(iter(rules.items()), ("", 0))  # the required activity comes first
        if count:
            return f"checked {count:,} {_unit(check, rule)},"
    return "ran"


def _effective_faults(counts_by_kind: Mapping[str, Mapping[str, int]], limit: int) -> str:
    """Count the faults of the ``limit`` most frequent families, and the others together."""
    families = Counter[str]()
    for kind, counts in counts_by_kind.items():
        # The summary's key "bit" counts the faults that took effect.
        families[kind.partition(":")[0]] += counts["bit"]
    ranked = [(family, count) for family, count in families.most_common() if count > 0]
    named = ranked if len(ranked) <= limit + 1 else ranked[:limit]
    phrases = [
        pluralize(count, *_FAULT_NOUNS.get(family, (f"{family} fault",))) for family, count in named
    ]
    if others := sum(count for _, count in ranked[len(named) :]):
        phrases.append(pluralize(others, "other fault"))
    return join_with_and(phrases) if phrases else "no faults"


def _unit(check: str, rule: str) -> str:
    """Return the plural noun for a rule's instances. A summary has only the rule's id."""
    name = CheckName.parse(check).id
    known = CHECKS[name].obligations if name in CHECKS else ()
    units = (obligation.unit for obligation in known if obligation.id == rule and obligation.unit)
    return next(units, f"instances of {without_module(rule)}")


def _counterexample(failure: Summary) -> Iterator[str]:
    heading = f"seed {failure['seeds'][0]}"
    if explanation := failure.get("explanation"):
        yield from counterexample_lines(heading, Explanation.from_json(explanation))
    else:
        yield from wrapped(f"{heading}: {failure['why']}")
    if not (explanation and explanation.get("frames")):
        for place in failure.get("traceback", ())[-3:]:
            yield from wrapped(f"at {place}", "  ")
    if "environment" in failure:
        yield from wrapped(describe_environment(failure["environment"]), "  ")


def _failure_kinds(failures: Sequence[Summary]) -> Iterator[str]:
    rows = []
    for failure in failures:
        label = "ERROR" if "traceback" in failure else "VIOLATED"
        text = f"{format_seeds(failure, _MAX_SEEDS)}: {failure['kind']}"
        first, *rest = wrapped(text, " " * _LABEL_WIDTH, "")
        rows.append([coloured("violated", label) + first[len(label) :], *rest])
    yield from first_few(rows, _MAX_ROWS, "kinds of failure")


def _inconclusive_seeds(summary: Summary) -> Iterator[str]:
    """Give the reasons of inconclusive seeds, except one that the campaign's verdict gives."""
    stated = summary.get("why", "") if summary["verdict"] == "unknown" else ""
    reasons = [
        wrapped(f"inconclusive in {format_seeds(reason, 3)}: {reason['why']}", "  ")
        for reason in summary["unknown"]
        if not is_repetition(reason["why"], stated)
    ]
    yield from first_few(reasons, _MAX_ROWS, "reasons")


def _warnings(summary: Summary) -> Iterator[str]:
    """Yield the warnings. Those about a program share one line, since each node repeats them."""
    listed = summary.get("warnings", [])
    of_program = [warning for warning in listed if warning.get("of_program")]
    is_summarized = len(of_program) > 1
    if is_summarized:
        listed = [warning for warning in listed if not warning.get("of_program")]
    for line in warning_lines({"warnings": listed}, "seed"):
        yield from wrapped(line, "  ")
    if is_summarized:
        count = f"{len(of_program):,} warnings about the program (see --verbose)"
        yield truncate(f"  {count}, such as: {one_line(of_program[0]['message'])}", WIDTH)


def _gaps(summary: Summary) -> Iterator[str]:
    """Yield what the seeds left untested.

    The full report adds the rules that did not apply, and the faults that further seeds will draw.
    """
    coverage = summary["coverage"]
    evaluated = summary.get("evaluated", {})
    yield from not_tried_lines(summary, is_brief=True)
    idle_checks = [check for check, rules in evaluated.items() if rules and not any(rules.values())]
    if recovers.NAME in idle_checks:  # unless it is listed, the seeds that pass it do not report it
        idle_checks.remove(recovers.NAME)
    gaps = {
        "checks that were never evaluated": idle_checks,
        "faults that never took effect": coverage["faults_never_bit"],
    }
    yield from (f"{what}: {_names(names)}" for what, names in gaps.items() if names)
    if roles := coverage["roles_never"]:
        yield f"roles never reached: {_names(roles, _MAX_UNREACHED)}"
    if events := _unseen_events(coverage):
        yield f"messages, timers and calls that never occurred: {_names(events, _MAX_UNREACHED)}"
    damage = coverage.get("crash_damage")
    if damage and not damage["lost"]:
        yield format_crash_damage(damage)


def _unseen_events(coverage: Summary) -> list[str]:
    """Name the user's events that never occurred, with their receiver if there are several."""
    all_unseen = coverage["never_handled"]
    unseen: list[str] = coverage.get("own_never_handled", all_unseen)  # since 1.1
    classes = {name.partition(".")[0] for name in (*coverage["handled"], *all_unseen)}
    return unseen if len(classes) > 1 else [name.partition(".")[2] for name in unseen]


def _next_steps(summary: Summary, folder: str, metrics: bool) -> Iterator[str]:
    if failures := summary["failures"]:
        repeatable = (failure for failure in failures if failure.get("repeats", True))
        if any("explanation" in failure or "shrink" in failure for failure in repeatable):
            yield shell.with_trust(f"minimize:    splitbrain shrink {folder}")
        yield shell.with_trust(f"after a fix: splitbrain fixed {folder}")
        return
    command = shell.join(shell.with_mistake_option(shlex.split(summary["command"])))
    if summary["verdict"] == "ok":
        if "same_faults" in summary:
            # More seeds would repeat the faults, so a failure rate would promise too much.
            yield describe_same_faults(summary)
            generating = f"splitbrain fuzz {command} --set nemesis=auto"
            yield shell.with_trust(f"generate faults: {generating}")
            yield f"folder:          {folder}"
            return
        # The upper end of the 95 % interval of the share of failing seeds.
        share = 100 * summary["failing"]["interval"]["high"]
        yield f"A bug that shows in fewer than {share:.2g}% of seeds may have been missed."
        # Nine times as many new seeds make ten times as many in all.
        more = f"--out {folder} --new {9 * summary['seeds']['done']}"
        if not metrics:
            more += " --no-metrics"
        yield shell.with_trust(f"more seeds: splitbrain fuzz {command} {more}")
        return
    if "same_faults" in summary:
        yield f"{describe_same_faults(summary)} Try --set nemesis=auto."
    if (seed := summary.get("inconclusive_seed")) is not None:
        yield shell.with_trust(f"see why: splitbrain run {command} --seed {seed}")
    yield f"folder:  {folder}"
