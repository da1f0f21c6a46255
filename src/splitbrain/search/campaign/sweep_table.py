"""Summarize a sweep per setting: verdict counts, and metric means with confidence intervals."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import Any, Protocol

from splitbrain._runtime.text import join_first, pluralize
from splitbrain.report.number_format import label_with_unit, unit_of
from splitbrain.report.table import columns
from splitbrain.scenarios.checks.metrics import METRICS
from splitbrain.search.campaign.errors import CampaignError
from splitbrain.search.campaign.seed_rows import flatten_metrics as flatten_metrics
from splitbrain.search.campaign.sweep import Sweep
from splitbrain.search.campaign.tally import VERDICTS as VERDICTS
from splitbrain.sim.campaign.result_store import Row
from splitbrain.sim.check.availability import PERCENTILE_SAMPLES
from splitbrain.sim.check.stats import Interval, mean, ratio_interval, student_interval

MIN_RELIABLE_SEEDS = 10
_FRESHNESS_METRICS = ("refused", "stale", "siblings")
_PROPORTIONS = ("p_a", "residue", "live_residue", "share", "goodput", *_FRESHNESS_METRICS)
_MAX_LISTED = 12
_DEFAULT_METRICS = (
    "t_d",
    "mistake_rate_per_s",
    "p_a",
    "residue",
    "traffic",
    "t_last",
    "bytes_per_node_s",
    "goodput",
    "ok_per_s",
    "final_ok_per_s",
    *_FRESHNESS_METRICS,
)
_OPERATION_METRICS = tuple(
    f"operations.{name}"
    for name in ("ok", "fail", "latency_us.p50", "latency_us.p99", "unavailable.total_us")
)
_MAX_FALLBACK_METRICS = 4


class _HasSeeds(Protocol):
    """Any object with a sweep's seeds: a planned sweep, or one loaded from disk."""

    @property
    def seeds(self) -> tuple[int, ...]: ...


@dataclass(frozen=True, slots=True)
class Cell:
    """A metric's mean and 95 % confidence interval under one setting, over ``n`` seeds.

    ``undetected`` counts the crashes that a mean detection time leaves out. ``has_negative`` is
    whether any run's value is below zero.
    """

    n: int
    mean: float | None
    interval: Interval | None
    undetected: int = 0
    has_negative: bool = False


@dataclass(frozen=True, slots=True)
class Point:
    """The verdict counts and metric statistics for one combination of settings."""

    settings: Mapping[str, Any]
    verdicts: Mapping[str, int]
    cells: Mapping[str, Cell]


def choose_metrics(rows: Iterable[Row], wanted: Sequence[str] = ()) -> list[str]:
    """Select the metrics to show: ``wanted``, or else the default metrics present in the rows.

    Rows without those show the main metrics of client operations, or else their first few metrics.

    Raises:
        CampaignError: If no run has a wanted metric. The message lists the available ones.
    """
    rows = list(rows)
    available = _available_metrics(rows)
    for path in wanted:
        if not any(has_metric(row, path) for row in rows):
            raise CampaignError(f"no run has the metric {path}{_alternatives(path, available)}")
    if wanted:
        return list(dict.fromkeys(wanted))
    return (
        [path for path in available if path.rpartition(".")[2] in _DEFAULT_METRICS]
        or [path for path in _OPERATION_METRICS if path in available]
        or available[:_MAX_FALLBACK_METRICS]
    )


def has_metric(row: Row, path: str) -> bool:
    """Return whether a run has a value for a metric."""
    return path in _values_by_path(row)


def missing_metric_notes(first: Row, wanted: Iterable[str]) -> Iterator[str]:
    """Yield a note for each wanted metric that the first run lacks. Later runs may have it."""
    for path in wanted:
        if not has_metric(first, path):
            alternatives = _alternatives(path, _available_metrics([first]))
            yield f"continuing, although the first run lacks the metric {path}{alternatives}"


def _alternatives(path: str, available: Sequence[str]) -> str:
    """End a sentence about a missing metric, and list the others, those of its family first."""
    parent, _, name = path.rpartition(".latency_us.")
    if name in PERCENTILE_SAMPLES and f"{parent}.ok" in available:
        needed = pluralize(PERCENTILE_SAMPLES[name], "successful operation")
        return (
            f": {name} needs at least {needed} in a run; add traffic, or use "
            f"{parent}.latency_us.max"
        )
    near = get_close_matches(path, available, n=1)
    hint = f"; did you mean {near[0]}?" if near else "."
    family = path.partition(".")[0]
    ordered = sorted(available, key=lambda other: other.partition(".")[0] != family)
    return f"{hint} Available metrics: {join_first(ordered, _MAX_LISTED) or 'none'}"


def other_metrics_hint(rows: Iterable[Row], shown: Sequence[str]) -> str:
    """Return a hint at the metrics that are not shown, or an empty string if there are none."""
    rows = list(rows)
    finished = [row for row in rows if row["verdict"] != "error"]
    if finished and not any(row["metrics"] for row in finished):
        return (
            "the scenario lists no metrics; add one with --set 'metrics=[NAME]', where NAME is one "
            f"of: {', '.join(METRICS.names)}"
        )
    others = [path for path in _available_metrics(rows) if path not in shown]
    if not others:
        return ""
    return (
        f"metrics not shown: {len(others)}; select them with --metric, as in --metric {others[0]}"
    )


def _available_metrics(rows: Iterable[Row]) -> list[str]:
    return list(dict.fromkeys(path for row in rows for path in flatten_metrics(row["metrics"])))


def _values_by_path(row: Row) -> dict[str, float]:
    """Return a run's metrics. Those of its only detector also get paths such as ``qos.t_d``.

    Each protocol gives its detector another name, so only such a path can compare protocols.
    """
    detectors = list(row["metrics"].get("qos", {}).values())
    unnamed = flatten_metrics(detectors[0], "qos.") if len(detectors) == 1 else {}
    return unnamed | flatten_metrics(row["metrics"])


def points(sweep: _HasSeeds, rows: Iterable[Row], metrics: Sequence[str]) -> list[Point]:
    """Aggregate the rows into one `Point` per combination of settings, in sweep order."""
    grouped: dict[int, list[Row]] = {}
    for row in sorted(rows, key=lambda row: int(row["job"])):
        grouped.setdefault(row["job"] // len(sweep.seeds), []).append(row)
    return [_point(group, metrics) for group in grouped.values()]


def _point(rows: Sequence[Row], metrics: Sequence[str]) -> Point:
    verdicts = {name: sum(row["verdict"] == name for row in rows) for name in VERDICTS}
    found = [_values_by_path(row) for row in rows]
    cells = {}
    for path in metrics:
        values = [run_metrics[path] for run_metrics in found if path in run_metrics]
        cell = _per_mistake(path, found) or Cell(len(values), mean(values), _interval(path, values))
        cell = replace(cell, has_negative=any(value < 0 for value in values))
        total = sum(one.get(_sibling(path, "undetected"), 0) for one in found)
        cells[path] = replace(cell, undetected=round(total)) if path.endswith(".t_d") else cell
    return Point(rows[0]["settings"], verdicts, cells)


def _sibling(path: str, name: str) -> str:
    return f"{path.rpartition('.')[0]}.{name}"


def _per_mistake(path: str, runs: Sequence[Mapping[str, float]]) -> Cell | None:
    """Pool a detector's T_MR, T_M or T_G over the runs; return None for any other metric.

    These are times per mistake. A mean of the runs' values would leave out the runs without a
    mistake, which are the detector's best.
    """
    name, terms = path.rpartition(".")[2], []
    keys = [_sibling(path, key) for key in ("mistakes", "observed_us", "p_a")]
    if name not in ("t_mr", "t_m", "t_g"):
        return None
    for run in runs:
        if all(key in run for key in keys):
            mistakes, observed_us, p_a = (run[key] for key in keys)
            wrong_us = run.get(path, 0) * mistakes
            total_us = {"t_mr": observed_us, "t_g": p_a * observed_us, "t_m": wrong_us}[name]
            terms.append((total_us, mistakes))
    if not (mistakes := sum(count for _, count in terms)):
        return None
    interval = ratio_interval(terms)
    interval = interval and replace(interval, low=max(0.0, interval.low))
    return Cell(len(terms), sum(us for us, _ in terms) / mistakes, interval)


def _interval(path: str, values: Sequence[float]) -> Interval | None:
    """Compute Student's t confidence interval, clamped to [0, 1] for proportions."""
    found = student_interval(values)
    if found is None or path.rpartition(".")[2] not in _PROPORTIONS:
        return found
    return replace(found, low=max(0.0, found.low), high=min(1.0, found.high))


def few_seeds_warning(found: Iterable[Point]) -> str:
    """Return a warning if a confidence interval uses too few seeds, or else an empty string."""
    counts = [cell.n for point in found for cell in point.cells.values() if cell.interval]
    fewest = min(counts, default=MIN_RELIABLE_SEEDS)
    if fewest >= MIN_RELIABLE_SEEDS:
        return ""
    return (
        f"confidence intervals from {fewest} seeds are "
        f"rough: try --seeds 1..{2 * MIN_RELIABLE_SEEDS}"
    )


def to_json(sweep: Sweep, found: Sequence[Point]) -> dict[str, Any]:
    """Return the sweep summary as plain data, with schema ``splitbrain.sweep/1``."""
    return {
        "schema": "splitbrain.sweep/1",
        "scenario": sweep.name,
        "seeds": list(sweep.seeds),
        "points": [
            {
                "settings": dict(point.settings),
                "verdicts": dict(point.verdicts),
                "metrics": {path: _cell_json(cell) for path, cell in point.cells.items()},
            }
            for point in found
        ],
    }


def _cell_json(cell: Cell) -> dict[str, Any]:
    interval = cell.interval.to_json() if cell.interval else None
    undetected = {"undetected": cell.undetected} if cell.undetected else {}
    return {"n": cell.n, "mean": cell.mean, "interval": interval, **undetected}


# -- as text ----------------------------------------------------------------------------------


def table(found: Sequence[Point], metrics: Sequence[str]) -> str:
    """Format the sweep summary as text, with a block per metric and a line per setting."""
    lines: list[str] = []
    for path in metrics:
        lines += [label_with_unit(path), *columns(_line(point, path) for point in found), ""]
    lines += [
        "verdicts",
        *columns([_format_settings(p.settings), _counts(p.verdicts)] for p in found),
    ]
    return "\n".join(lines)


def _line(point: Point, path: str) -> list[str]:
    cell, scale = point.cells[path], unit_of(path)[0]
    n = f"n={cell.n}"
    if cell.undetected > 0:
        n += f", without {cell.undetected:,} undetected"
    if cell.mean is None:
        return [_format_settings(point.settings), "no data", "", n]
    shown = "no interval"
    if cell.interval is not None:
        shown = f"[{cell.interval.low * scale:.6g}, {cell.interval.high * scale:.6g}]"
    return [_format_settings(point.settings), f"{cell.mean * scale:.6g}", shown, n]


def _format_settings(settings: Mapping[str, Any]) -> str:
    return "  ".join(f"{path}={value}" for path, value in settings.items()) or "default settings"


def _counts(verdicts: Mapping[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in verdicts.items() if count)
