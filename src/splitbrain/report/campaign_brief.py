"""The report of a campaign, which every front end prints. `campaign` adds details to it.

From the top: the heading, the story of a failure, the verdict, its limits, at most one remedy
and the next command.
"""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.remarks import Kind
from splitbrain._runtime.text import (
    after_repetition,
    is_repetition,
    join_first,
    join_with_and,
    pluralize,
    truncate,
)
from splitbrain.report.campaign_remarks import campaign_remarks, has_line_to_paste, shows_limits
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.narrative.brief import (
    WIDTH,
    cause_lines,
    first_few,
    story_lines,
    wrapped,
)
from splitbrain.report.many_runs import labelled_lines, note_lines, warning_lines
from splitbrain.report.needed_options import reported_needs
from splitbrain.report.remarks import Remarks
from splitbrain.report.run_summary import without_module
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import coloured
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.user_defined.own_liveness import NO_PERMANENT_CRASH
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.nemesis_auto.small_clusters import describe_sizes
from splitbrain.scenarios.reading.draw_syntax import SMALL_CLUSTERS
from splitbrain.scenarios.reading.environments import describe_environment
from splitbrain.sim.faults.faults import fault_family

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
    "fire": ("early timeout",),
    "clock_offset": ("clock offset",),
    "clock_step": ("clock step",),
    "clock_drift": ("clock drift",),
}
# The word by which the "not tried" line names a kind of fault, if it is not the kind's own name.
_HOW_TO_ALLOW_EARLY_TIMERS = {
    "class": "declare @sb.assumes(early_timers=True)",
    "scenario": "pass --set assumptions.early_timers=true",
}
_NOT_TRIED = {"clock-drift": "drift", "slow-disk": "disk", "crash-in-write": "disk"}
_CLOCK_FAULTS = ("clock_offset", "clock_step", "clock_drift")
_TRIED_BY = {
    "clock-skew": _CLOCK_FAULTS,
    "clock-step": _CLOCK_FAULTS,
    "clock-drift": _CLOCK_FAULTS,
    "slow-disk": ("disk:slow",),
    "reset": ("reset",),
}
"""For a kind of ``nemesis: auto``, the kinds in a campaign's coverage that take its place."""


def brief_report(
    summary: Summary,
    folder: Path,
    notes: Iterable[str] = (),
    *,
    metrics: bool = True,
    explained: str | None = None,
    scenario: Scenario | None = None,
) -> Iterator[str]:
    """Yield the report for the summary of a campaign stored in ``folder``.

    ``notes`` are further lines. ``metrics`` says whether the campaign collected metrics, as a
    continuation must too. ``explained`` is the kind of failure that `first_failure_lines` has
    explained already. ``scenario`` adds what that leaves unchecked.
    """
    yield from findings(summary, scenario, explained, notes)
    if not summary["seeds"]["done"]:
        return
    if summary["verdict"] != "ok":  # a pass is too short for paragraphs
        yield ""
    yield from next_commands(summary, folder, metrics=metrics, explained=explained)


def findings(
    summary: Summary,
    scenario: Scenario | None = None,
    explained: str | None = None,
    notes: Iterable[str] = (),
) -> Iterator[str]:
    """Yield `brief_report` without its shell commands, as Python shows a campaign."""
    if not (done := summary["seeds"]["done"]):
        yield f"{summary['scenario']}: no seed was run"
        return
    changes = [word for word in shlex.split(summary["command"])[1:] if word != "--set"]
    variant = f" with {', '.join(changes)}" if changes else ""
    yield from wrapped(f"{summary['scenario']}{variant}: {pluralize(done, 'seed')}")
    remarks = remarks_of(summary, scenario, explained)
    if failures := summary["failures"]:
        main_failure = most_frequent(failures, explained)
        if main_failure["kind"] != explained:
            yield from ("", *_story(main_failure), "")
        # A kind is named for the first rule that broke, but a broken guarantee matters more.
        for harm in [one for one in remarks.shown if one.kind is Kind.HARM and one.subject]:
            remarks.shown.remove(harm)
            yield from _failure_row("VIOLATED", remarks.text(harm))
        yield from _failure_kinds(failures)
    else:
        if doubt := summary.get("early_timeout"):
            yield from ("", "If a timeout may come early:", *_story(doubt), "")
        yield from _verdict(summary)
        if summary["verdict"] == "ok":
            yield from wrapped(_activity(summary), "  ")
        yield from _inconclusive_seeds(summary)
    yield from _warnings(summary)
    yield from limit_lines(_limits(summary, remarks))
    yield from notes
    if failures:
        yield from reported_needs(failures, may_offer=remarks.remedied is None)
    elif "same_faults" in summary:
        # More seeds would repeat the faults, so a failure rate would promise too much.
        yield describe_same_faults(summary)
    elif summary["verdict"] == "ok":
        # The upper end of the 95 % interval of the share of failing seeds.
        share = 100 * summary["failing"]["interval"]["high"]
        yield f"A bug that shows in fewer than {share:.2g}% of seeds may have been missed."
    yield from remarks.remedy_lines()


def _limits(summary: Summary, remarks: Remarks) -> Iterator[str]:
    """Yield what qualifies the verdict. ``fixed`` and pytest print whatever is added here."""
    yield from map(remarks.text, remarks.shown)
    yield from filter(has_line_to_paste, summary.get("notes", ()))
    if shows_limits(summary):
        yield from _gaps(summary)


def limits_of_pass(summary: Summary, scenario: Scenario) -> list[str]:
    """Return what `findings` says under a pass, for a caller that has its own rule for passing."""
    passed = {**summary, "verdict": "ok", "failures": []}
    return [*_limits(passed, remarks_of(passed, scenario, None))]


def limit_lines(limits: Iterable[str]) -> Iterator[str]:
    """Lay out the limits under a verdict."""
    for text in limits:
        yield from note_lines({"notes": [text]}) if has_line_to_paste(text) else wrapped(text, "  ")


def remarks_of(summary: Summary, scenario: Scenario | None, explained: str | None) -> Remarks:
    """Return the remarks of `findings`."""
    explained_kinds = [] if explained is None else [explained]
    if summary["failures"]:
        explained_kinds.append(most_frequent(summary["failures"], explained)["kind"])
    return campaign_remarks(summary, scenario, explained_kinds)


def next_commands(
    summary: Summary, folder: Path, *, metrics: bool, explained: str | None
) -> list[str]:
    """Return the one command to run next, after those that repeat or extend the story."""
    commands = [_next_step(summary, folder, metrics)]
    if failures := summary["failures"]:
        main_failure = most_frequent(failures, explained)
        if main_failure["kind"] != explained:
            commands.insert(0, _repeat_line(main_failure))
        if (main_failure.get("explanation") or {}).get("untold_steps"):
            commands.insert(-1, f"more steps:  splitbrain explain {shell.quote(str(folder))}")
    return commands


def _next_step(summary: Summary, folder: Path, metrics: bool) -> str:
    path = shell.quote(str(folder))
    if failures := summary["failures"]:
        repeatable = (failure for failure in failures if failure.get("repeats", True))
        if any("explanation" in failure or "shrink" in failure for failure in repeatable):
            return shell.with_trust(f"minimize:    splitbrain shrink {path}")
        return shell.with_trust(f"after a fix: splitbrain fixed {path}")
    command = shell.join(shell.with_mistake_option(shlex.split(summary["command"])))
    if doubt := summary.get("early_timeout"):
        return f"with that early timeout: {doubt['run']}"
    if (seed := summary.get("inconclusive_seed")) is not None:
        return shell.with_trust(f"see why: splitbrain run {command} --seed {seed}")
    if "same_faults" in summary:
        return shell.with_trust(f"generate faults: splitbrain fuzz {command} --set nemesis=auto")
    # Nine times as many new seeds make ten times as many in all.
    more = f"--out {path} --new {9 * summary['seeds']['done']}"
    if not metrics:
        more += " --no-metrics"
    return shell.with_trust(f"more seeds: splitbrain fuzz {command} {more}")


def first_failure_heading(failure: Summary) -> list[str]:
    """Return the lines that announce a campaign's first failure, before it is explained."""
    guarantee = failure.get("guarantee")
    headline = guarantee or failure["kind"]
    heading = wrapped(f"first failure, in seed {failure['seeds'][0]}: {headline}")
    # Unlike ``why``, this has neither the rule's title nor advice, which must follow the cause.
    reason = failure.get("happened", failure["why"])
    if guarantee:
        reason = f"first sign: {reason}"
    return [*heading, *wrapped(reason, "  ")]


def first_failure_lines(failure: Summary) -> Iterator[str]:
    """Yield the explanation of a campaign's first failure, and the command that repeats it."""
    yield from _story(failure, said=" ".join(" ".join(first_failure_heading(failure)).split()))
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
    if verdict == "ok":
        room = WIDTH - len("HOLDS: ")
        detail = _names_within([*_held_checks(summary)], room) or "no seed failed"
    else:
        detail = summary.get("why", "no seed failed")
    yield from labelled_lines(verdict, detail)


def _held_checks(summary: Summary) -> Iterator[str]:
    """Name the checks of a pass. One that only some seeds drew says nothing about the others."""
    done = summary["seeds"]["done"]
    for check in summary.get("evaluated", ()):
        count = summary.get("runs_by_check", {}).get(check, done)
        # Unless `recovers` is listed, the seeds that pass it do not report it.
        is_in_all = count == done or check == recovers.NAME
        yield check if is_in_all else f"{check} (checked in {pluralize(count, 'seed')} only)"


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
    """Count the faults of the ``limit`` most frequent families, and the others together.

    Crashes are always among those, since a reader would otherwise conclude that there were none.
    """
    families = Counter[str]()
    for kind, counts in counts_by_kind.items():
        # The summary's key "bit" counts the faults that took effect.
        families[fault_family(kind)] += counts["bit"]
    ranked = [(family, count) for family, count in families.most_common() if count > 0]
    named = ranked if len(ranked) <= limit + 1 else ranked[:limit]
    if families["crash"] and "crash" not in dict(named):
        named[-1] = ("crash", families["crash"])
    phrases = [
        pluralize(count, *_FAULT_NOUNS.get(family, (f"{family} fault",))) for family, count in named
    ]
    if others := families.total() - sum(count for _, count in named):
        phrases.append(pluralize(others, "other fault"))
    return join_with_and(phrases) if phrases else "no faults"


def _unit(check: str, rule: str) -> str:
    """Return the plural noun for a rule's instances. A summary has only the rule's id."""
    name = CheckName.parse(check).id
    known = CHECKS[name].obligations if name in CHECKS else ()
    units = (obligation.unit for obligation in known if obligation.id == rule and obligation.unit)
    return next(units, f"instances of {without_module(rule)}")


def _story(failure: Summary, said: str = "") -> Iterator[str]:
    """Yield what happened in the first seed of a kind of failure, and its cause.

    What the heading has ``said`` already is left out.
    """
    heading = f"seed {failure['seeds'][0]}"
    if "shrunk" in failure:
        heading += ", shrunk,"
    if explanation := failure.get("explanation"):
        found = Explanation.from_json(explanation)
        if found.property not in said:
            yield from wrapped(f"{heading} violates: {found.property}")
        announced = failure.get("happened", "")
        reason = after_repetition(found.happened, announced if announced in said else "")
        # The heading of an unanswered operation has said the same in other words.
        is_unanswered = said and found.is_missed_deadline and found.operations
        if is_unanswered or is_repetition(found.happened, said):
            reason = ""
        yield from story_lines(found, reason=reason)
        yield from cause_lines(found)
    else:
        yield from wrapped(f"{heading}: {failure['why']}")
    if not (explanation and explanation.get("frames")):
        for place in failure.get("traceback", ())[-3:]:
            yield from wrapped(f"at {place}", "  ")
    if "environment" in failure:
        yield from wrapped(describe_environment(failure["environment"]), "  ")
    if "early_timers" in failure:
        yield from wrapped(failure["early_timers"], "  ")
    for note in failure.get("arguments", ()):
        yield f"  {one_line(note)}"  # wrapping would break the line to write


def _failure_kinds(failures: Sequence[Summary]) -> Iterator[str]:
    rows = []
    for failure in failures:
        label = "ERROR" if "traceback" in failure else "VIOLATED"
        text = f"{format_seeds(failure, _MAX_SEEDS)}: {failure['kind']}"
        rows.append(_failure_row(label, text))
    yield from first_few(rows, _MAX_ROWS, "kinds of failure")


def _failure_row(label: str, text: str) -> list[str]:
    first, *rest = wrapped(text, " " * _LABEL_WIDTH, "")
    return [coloured("violated", label) + first[len(label) :], *rest]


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
        yield f"no data on a disk was lost in {pluralize(damage['crashes'], 'crash', 'crashes')}"


def _unseen_events(coverage: Summary) -> list[str]:
    """Name the user's events that never occurred, with their receiver if there are several."""
    all_unseen = coverage["never_handled"]
    unseen: list[str] = coverage.get("own_never_handled", all_unseen)  # since 1.1
    classes = {name.partition(".")[0] for name in (*coverage["handled"], *all_unseen)}
    return unseen if len(classes) > 1 else [name.partition(".")[2] for name in unseen]


def not_tried_lines(summary: Summary, *, is_brief: bool = False) -> Iterator[str]:
    """Say which faults and cluster sizes a campaign without failures has left out."""
    # A scenario can list or draw faults of a kind that its nemesis leaves out.
    counts = summary.get("coverage", {}).get("faults", {})
    effective = {kind for kind, count in counts.items() if count["bit"]}  # "bit": took effect
    lacking = {
        kind: keys
        for kind, keys in summary.get("auto_nemesis", {}).get("not_tried", {}).items()
        if effective.isdisjoint(_TRIED_BY.get(kind, ()))
    }
    if lacking and not summary["failures"]:
        names = [_NOT_TRIED.get(kind, kind) for kind in lacking]
        if "clock-skew" in lacking and "clock-drift" in lacking:
            names = ["clock", *(name for name in names if name in ("disk", "reset"))]
        keys = dict.fromkeys(key for assumptions in lacking.values() for key in assumptions)
        what = join_with_and([*dict.fromkeys(names)])
        advice = "" if is_brief else f"; add assumptions {', '.join(keys)} (see docs/nemesis.md)"
        yield f"not tried: {what} faults{advice}"
    if summary.get("auto_nemesis", {}).get("no_permanent_crash") and not summary["failures"]:
        yield f"not tried: {NO_PERMANENT_CRASH}"
    if not summary["failures"]:
        for wait in summary.get("auto_nemesis", {}).get("times_not_tried", ()):
            yield f"not tried: {wait}"
    where = summary.get("auto_nemesis", {}).get("no_early_timers")
    if where and not (summary["failures"] or "episodes" in summary):
        advice = _HOW_TO_ALLOW_EARLY_TIMERS[where]
        yield f"not tried: early timers; if safety needs no timing, {advice}"
    untried = summary.get("auto_nemesis", {}).get("sizes_not_tried", {})
    sizes = {} if summary["failures"] else untried
    if "only" in sizes:
        nodes = pluralize(sizes["only"][0], "node")
        yield f"not tried: any other size than {nodes}; `draw` can vary `nodes`"
    if "dropped" in sizes:
        yield f"not tried: {describe_sizes(*sizes['dropped'])}"
    if "switched_off" in sizes:
        clusters = describe_sizes(*sizes["switched_off"])
        settings = f"--set draw.{SMALL_CLUSTERS}=true, or draw__{SMALL_CLUSTERS}=True in Python"
        yield f"not tried: {clusters}; pass {settings}"
    # A pass with twins reads like one against any Byzantine node, but no validation was needed.
    if "twin" in counts and not summary["failures"]:
        yield "not tried: forged or invalid messages; a twin equivocates, but follows the protocol"


def describe_same_faults(summary: Summary) -> str:
    """Say that the seeds of a campaign without a nemesis did not differ in their faults."""
    count = summary["same_faults"]
    if count == 0:
        return "No seed had any faults, because the scenario lists none and has no nemesis."
    faults = "fault" if count == 1 else f"{count:,} faults"
    return f"Every seed had the same {faults}, because the scenario has no nemesis."


def format_seeds(group: Summary, limit: int) -> str:
    """Format a seed count and the first ``limit`` seeds, such as ``3 seeds (5, 8, …)``."""
    more = ", …" if group["count"] > limit else ""
    listed = ", ".join(map(str, group["seeds"][:limit]))
    return f"{pluralize(group['count'], 'seed')} ({listed}{more})"
