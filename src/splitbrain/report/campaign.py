"""Text report of a fuzzing campaign: failures, metrics and coverage."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import join_with_and, pluralize
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.many_runs import evidence_lines
from splitbrain.report.metric_labels import label_with_unit
from splitbrain.report.needed_options import needs_lines
from splitbrain.report.number_format import percent, statistic, unit_of
from splitbrain.report.table import coloured, table
from splitbrain.scenarios.checks.own_liveness import NO_PERMANENT_CRASH
from splitbrain.scenarios.reading.environments import describe_environment
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.sim.units import format_duration

MAX_EXPLAINED_KINDS = 3
"""The number of failure kinds that a report of many seeds explains in full."""
_MAX_METRICS = 24
_MAX_POINTS = 8
# The word by which the "not tried" line names a kind of fault, if it is not the kind's own name.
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


def report(summary: Mapping[str, Any], folder: Path, notes: Iterable[str] = ()) -> Iterator[str]:
    """Yield the report lines for the summary of a campaign stored in ``folder``."""
    yield from _head(summary)
    explained = [kind for kind in summary["failures"] if "explanation" in kind]
    for kind in summary["failures"]:
        yield ""
        yield from _failure_lines(kind, is_explained=kind in explained[:MAX_EXPLAINED_KINDS])
    if needs := [*needs_lines(summary["failures"])]:
        yield from ("", *needs)
    for reason in summary["unknown"]:
        yield ""
        yield f"{coloured('unknown')}: {format_seeds(reason, 3)}: {reason['why']}"
    yield from evidence_lines(summary, "seed")
    yield from _metrics(summary["metrics"])
    yield from _coverage_conditions(summary.get("situations", {}), summary["seeds"]["done"])
    yield from _coverage(summary["coverage"])
    yield from not_tried_lines(summary)
    if "same_faults" in summary and not summary["failures"]:
        yield f"{describe_same_faults(summary)} To generate faults, add --set nemesis=auto."
    yield from notes
    yield ""
    yield f"folder: {folder}"
    if summary["failures"]:
        yield shell.with_trust(f"verify a fix: splitbrain fixed {shell.quote(str(folder))}")
    if explained or any("shrink" in kind for kind in summary["failures"]):
        yield shell.with_trust(f"shrink each kind: splitbrain shrink {shell.quote(str(folder))}")


def _failure_lines(failure: Mapping[str, Any], *, is_explained: bool) -> Iterator[str]:
    """Describe one kind of failure by its first seed."""
    yield f"{coloured('violated', failure['kind'])}: {format_seeds(failure, len(failure['seeds']))}"
    explanation = failure["explanation"] if is_explained else {}
    if explanation:
        yield from explanation_lines(f"  seed {failure['seeds'][0]}:", explanation, "    ")
    else:
        yield f"  {failure['why']}"
    if not explanation.get("frames"):
        yield from (f"  at {place}" for place in failure.get("traceback", ())[-3:])
    if "environment" in failure:
        yield f"  {describe_environment(failure['environment'])}"
    if "drawn" in failure:
        yield f"  seed {failure['seeds'][0]} drew: {format_settings(failure['drawn'])}"
    yield f"  repeat: {failure['run']}"
    if "decided" in failure:  # since 0.2
        yield f"  root cause: {failure['decided']}"


def not_tried_lines(summary: Mapping[str, Any], *, is_brief: bool = False) -> Iterator[str]:
    """Say which faults ``nemesis: auto`` or twins left out of a campaign without failures."""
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
        advice = f"add assumptions {', '.join(keys)} (see docs/nemesis.md)"
        if is_brief:
            advice = "--verbose says how to add them"
        yield f"not tried: {what} faults; {advice}"
    if summary.get("auto_nemesis", {}).get("no_permanent_crash") and not summary["failures"]:
        yield f"not tried: {NO_PERMANENT_CRASH}"
    # A pass with twins reads like one against any Byzantine node, but no validation was needed.
    if "twin" in counts and not summary["failures"]:
        yield "not tried: forged or invalid messages; a twin equivocates, but follows the protocol"


def describe_same_faults(summary: Mapping[str, Any]) -> str:
    """Say that the seeds of a campaign without a nemesis did not differ in their faults."""
    count = summary["same_faults"]
    if count == 0:
        return "No seed had any faults, because the scenario lists none and has no nemesis."
    faults = "fault" if count == 1 else f"{count:,} faults"
    return f"Every seed had the same {faults}, because the scenario has no nemesis."


def explanation_lines(heading: str, stored: Mapping[str, Any], indent: str) -> Iterator[str]:
    """Yield a stored explanation, indented under ``heading``, and then an empty line."""
    yield heading
    yield from (line and indent + line for line in Explanation.from_json(stored).lines())
    yield ""


def _head(summary: Mapping[str, Any]) -> Iterator[str]:
    counts = summary["verdicts"]
    seeds = summary["seeds"]
    if not seeds["done"]:
        yield f"{summary['scenario']}: no seed was run"
        return
    verdicts = ", ".join(f"{count:,} {coloured(name)}" for name, count in counts.items() if count)
    which = seeds["which"] if len(seeds["which"]) <= 60 else f"{seeds['which'][:57]}…"
    yield f"{summary['scenario']}: {pluralize(seeds['done'], 'seed')} ({which}): {verdicts}"
    share = summary["failing"]["share"]
    interval = summary["failing"]["interval"]
    if interval is not None:
        between = f"{percent(interval['low'])} to {percent(interval['high'])}"
        yield f"failing: {percent(share)}, 95 % confidence interval {between}"
    if auto := summary.get("auto_nemesis"):
        scale = format_duration(auto["time_scale_us"])
        kinds = ", ".join(auto["faults"])
        if variations := auto.get("variations"):
            kinds += f"; also {', '.join(variations)}"
        if (role := auto.get("leader_role")) and role != "leader":
            kinds += f"; the leader's role is {role}"
        yield f"nemesis: auto, time_scale {scale}: {kinds or 'no fault fits the assumptions'}"


def format_seeds(group: Mapping[str, Any], limit: int) -> str:
    """Format a seed count and the first ``limit`` seeds, such as ``3 seeds (5, 8, …)``."""
    more = ", …" if group["count"] > limit else ""
    listed = ", ".join(map(str, group["seeds"][:limit]))
    return f"{pluralize(group['count'], 'seed')} ({listed}{more})"


def format_crash_damage(counts: Mapping[str, int]) -> str:
    """Say how many crashes lost data, since the others do not test how a node repairs its data."""
    crashes = pluralize(counts["crashes"], "crash", "crashes")
    lost = counts["lost"]
    torn = counts["torn"]
    return f"of {crashes} of a node with a disk, {lost:,} lost data and {torn:,} tore a write"


def _metrics(metrics: Mapping[str, Mapping[str, Any]]) -> Iterator[str]:
    if not metrics:
        return
    header = ("metric", "n", "mean", "95 % interval", "p5", "median", "p95", "max")
    shown = list(metrics.items())[:_MAX_METRICS]
    rows = [
        [label_with_unit(path), f"{metric['n']:,}", *_statistics_cells(path, metric)]
        for path, metric in shown
    ]
    yield ""
    yield from table(header, rows, right=range(1, len(header)))
    if len(metrics) > len(shown):
        yield f"  and {len(metrics) - len(shown)} more in summary.json"
    # Chen's metrics: detection time, mistake recurrence time, mistake duration and good period.
    if any(path.endswith((".t_d", ".t_mr", ".t_m", ".t_g")) for path, _ in shown):
        yield "  detector times are per seed, and leave out undetected crashes and seeds without a"
        yield "  mistake; to pool the seeds, run the scenario with the metric qos-over-seeds"


def _statistics_cells(path: str, metric: Mapping[str, Any]) -> list[str]:
    scale = unit_of(path)[0]
    interval = metric["interval"]
    between = "–"
    if interval is not None:
        between = f"{statistic(interval['low'] * scale)} to {statistic(interval['high'] * scale)}"
    values = [statistic(metric[name] * scale) for name in ("p5", "p50", "p95", "max")]
    return [statistic(metric["mean"] * scale), between, *values]


def _coverage_conditions(conditions: Mapping[str, Mapping[str, int]], seeds: int) -> Iterator[str]:
    """Tabulate how many runs reached each coverage condition.

    A coverage condition is a situation listed under the scenario's ``sometimes`` key.
    """
    rows = []
    for name, reached in conditions.items():
        share = (
            percent(reached["seeds"] / seeds) if reached["seeds"] else coloured("unused", "never")
        )
        is_partly_reached = reached["steps"] > 1 and not reached["seeds"]
        steps = f"{reached['most_steps']} of {reached['steps']} steps" if is_partly_reached else ""
        rows.append([f"{reached['seeds']:,}", share, name, steps])
    if rows:
        yield ""
        yield from table(("seeds", "share", "coverage condition", ""), rows, right=(0, 1))


def _coverage(coverage: Mapping[str, Any]) -> Iterator[str]:
    if coverage["faults"]:
        header = ("faults", "planned", "took effect", "affected", "seeds")
        rows = [
            [kind, *(f"{counts[key]:,}" for key in ("planned", "bit", "touched", "seeds_bit"))]
            for kind, counts in coverage["faults"].items()
        ]
        yield ""
        yield from table(header, rows, right=range(1, 5))
    if damage := coverage.get("crash_damage"):
        yield format_crash_damage(damage)
    yield ""
    if coverage["handled"] or coverage["never_handled"]:
        yield f"handlers reached: {_format_reached(coverage['handled'], coverage['never_handled'])}"
    if coverage["roles"] or coverage["roles_never"]:
        yield f"roles reached:    {_format_reached(coverage['roles'], coverage['roles_never'])}"
    yield f"abstract states:  {_growth(coverage['states'])}"
    for name, what in _COVERAGE_GAPS.items():
        if coverage[name]:
            yield f"{what}: {coloured('unused', ', '.join(coverage[name]))}"


_COVERAGE_GAPS = {
    "faults_never_bit": "faults that never took effect",
    "faults_never_drawn": "faults never drawn",
    "never_handled": "handlers never reached",
    "roles_never": "roles never reached",
}
"""Report label for each kind of coverage gap, by its key in the campaign summary."""


def _format_reached(reached: Mapping[str, int], never: Sequence[str]) -> str:
    return f"{len(reached)} of {len(reached) + len(never)}"


def _growth(states: Mapping[str, Any]) -> str:
    growth = states["growth"][-_MAX_POINTS:]
    if not growth:
        return "0"
    curve = ", ".join(f"{total:,} after {seeds:,}" for seeds, total in growth)
    last_seeds, _ = growth[-1]
    noun = "seed" if last_seeds == 1 else "seeds"
    return f"{states['distinct']:,} ({curve} {noun})"
