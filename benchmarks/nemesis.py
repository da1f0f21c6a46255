"""Compare the CPU time that three fault strategies need to find seeded bugs.

`naive` adds `nemesis: {kinds: [crash, partition]}` to the bug's fault-free base scenario, `auto`
adds `nemesis: auto`, and `hand` is the bundled scenario for the bug. `none`, the base alone, is a
control. README.md describes the method.
"""

from __future__ import annotations

import json
import math
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from statistics import median

import click

from benchmarks import Measurement
from benchmarks._nemesis_population import BASE_OF, EXCLUDED, TUNING, sample
from benchmarks._nemesis_search import STRATEGIES, Failure, Result, Search, measure
from benchmarks._paired import machine, table

COMPARED = ("naive", "auto", "hand")
SAMPLE_SIZE, SAMPLE_SEED = 30, 1
QUICK_S = 2.0

Column = dict[str, Result]
"""One strategy's results, by seeded bug."""


def by_strategy(results: Sequence[Result]) -> dict[str, Column]:
    columns: dict[str, Column] = {}
    for result in results:
        columns.setdefault(result.search.strategy, {})[result.search.bug] = result
    return columns


def found(column: Column, within_s: float = math.inf) -> int:
    return sum(one.failures[0].cpu_s <= within_s for one in column.values() if one.failures)


def median_ratio(column: Column, hand: Column) -> float | None:
    """Divide the median cost by the hand-tuned one, over the bugs that both strategies tried."""
    if not (bugs := column.keys() & hand.keys()):
        return None
    ours, theirs = (median(one[bug].cost_s for bug in bugs) for one in (column, hand))
    return ours / theirs if math.isfinite(ours) and math.isfinite(theirs) else None


def _seconds(value: float) -> str:
    return f"{value:.2f}" if math.isfinite(value) else "–"


def _cell(result: Result | None) -> str:
    if result is None:
        return "n/a"
    text = str(len(result.failures)) if result.search.count else _seconds(result.cost_s)
    return f"{text} ({len(result.false_positives)})" if result.false_positives else text


def report(results: Sequence[Result]) -> str:
    """Format results that have the same cap and mode as a Markdown table with totals."""
    columns, search = by_strategy(results), results[0].search

    def total(label: str, value: Callable[[Column], object]) -> list[str]:
        return [f"**{label}**", *(str(value(column)) for column in columns.values())]

    def ratio(column: Column) -> str:
        value = median_ratio(column, columns["hand"])
        return "–" if value is None else f"{value:.2f}×"

    rows = [
        [f"`{bug}`", *(_cell(column.get(bug)) for column in columns.values())]
        for bug in dict.fromkeys(result.search.bug for result in results)
    ]
    rows.append(total(f"found within {search.cap_s:g} s", lambda c: f"{found(c)} of {len(c)}"))
    if search.cap_s > QUICK_S:
        rows.append(total(f"found within {QUICK_S:g} s", lambda c: found(c, QUICK_S)))
    if search.count:
        rows.append(total("failures", lambda c: sum(len(one.failures) for one in c.values())))
    label = "median, s per failure" if search.count else "median, s"
    rows.append(total(label, lambda c: _seconds(median(one.cost_s for one in c.values()))))
    if "hand" in columns:
        rows.append(total("median / hand", ratio))
    rows.append(total("false positives", lambda c: sum(len(r.false_positives) for r in c.values())))
    return table(["seeded bug", *columns], rows)


def run(smoke: bool) -> list[Measurement]:
    """Measure the default sample, or one easy bug for a smoke test."""
    bugs = ["votes-for-any-log"] if smoke else sample(SAMPLE_SIZE, SAMPLE_SEED)
    searches = [Search(bug, one, 2.0 if smoke else 20.0) for bug in bugs for one in COMPARED]
    columns = by_strategy([measure(search) for search in searches if search.is_possible])
    return [
        Measurement(
            f"seeded bugs found by {strategy}",
            found(column),
            f"of {len(column)}",
            ratio=median_ratio(column, columns["hand"]),
            to="the median CPU time of hand",
            target="80 %" if strategy == "auto" and not smoke else "",
            ok=found(column) >= 0.8 * len(column) if strategy == "auto" and not smoke else None,
            note=f"{found(column, QUICK_S)} within {QUICK_S:g} s",
        )
        for strategy, column in columns.items()
    ]


def _stored_results(path: Path) -> Iterator[Result]:
    for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else ():
        row = json.loads(line)
        failures = [Failure(**one) for one in row["failures"]]
        yield Result(Search(**row["search"]), row["seeds"], failures, row["false_positives"])


def _known_bugs(_: click.Context, __: click.Parameter, names: Sequence[str]) -> Sequence[str]:
    for name in names:
        if name in EXCLUDED:
            raise click.BadParameter(f"{name} is excluded, because it {EXCLUDED[name]}")
        if name not in BASE_OF:
            raise click.BadParameter(f"expected a seeded bug with a base scenario, got {name!r}")
    return names


@click.command(help=__doc__ + "\nWithout BUGS or --tuning, it draws a sample of the population.")
@click.argument("bugs", nargs=-1, callback=_known_bugs)
@click.option("--tuning", is_flag=True, help="Measure the bugs that the generator was tuned on.")
@click.option("--size", default=SAMPLE_SIZE, show_default=True, help="The size of the sample.")
@click.option("--seed", default=SAMPLE_SEED, show_default=True, help="The seed of the sample.")
@click.option("--without", multiple=True, callback=_known_bugs, help="A bug not to draw.")
@click.option(
    "--strategy", "-s", "strategies", type=click.Choice(STRATEGIES), multiple=True,
    default=COMPARED, show_default=True, help="A strategy to measure.",
)  # fmt: skip
@click.option(
    "--cap", type=click.FloatRange(0, min_open=True), default=20.0, show_default=True,
    help="CPU seconds per bug and strategy.",
)  # fmt: skip
@click.option("--first-seed", default=1, show_default=True, help="Each campaign's first seed.")
@click.option("--count", is_flag=True, help="Count the failures within the cap, for less noise.")
@click.option(
    "--json", "log", type=click.Path(dir_okay=False, path_type=Path),
    help="Append each result to this file, as a line of JSON.",
)  # fmt: skip
@click.option("--resume", is_flag=True, help="Reuse the matching results in the --json file.")
def main(
    bugs: Sequence[str],
    tuning: bool,
    size: int,
    seed: int,
    without: Sequence[str],
    strategies: Sequence[str],
    cap: float,
    first_seed: int,
    count: bool,
    log: Path | None,
    resume: bool,
) -> None:
    if resume and log is None:
        raise click.UsageError("--resume needs --json, the file with the earlier results")
    try:
        bugs = [*bugs, *(TUNING if tuning else ())] or sample(size, seed, without)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    searches = [Search(bug, one, cap, first_seed, count) for bug in bugs for one in strategies]
    if not (searches := [search for search in dict.fromkeys(searches) if search.is_possible]):
        raise click.UsageError(
            "hand needs a bundled scenario, but only unit tests catch these bugs"
        )
    stored = {one.search: one for one in _stored_results(log)} if resume and log else {}
    results: list[Result] = []
    try:
        for search in searches:
            results.append(result := stored.get(search) or measure(search))
            line = f"{search.bug}, {search.strategy}: {_cell(result)}; {result.seeds} seeds"
            print(line, file=sys.stderr, flush=True)
            if log and search not in stored:
                with log.open("a", encoding="utf-8") as file:
                    print(json.dumps(asdict(result)), file=file)
    finally:
        if results:
            print(f"{machine()}.\n\n{report(results)}")


if __name__ == "__main__":
    main(prog_name="python -m benchmarks.nemesis")
