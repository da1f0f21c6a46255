"""``splitbrain sweep``: run a scenario under every combination of some settings."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import click

from splitbrain._runtime import shell
from splitbrain.cli.common import (
    json_option,
    note,
    override_options,
    print_result,
    quiet_option,
    scenario_argument,
    trust_option,
    with_examples,
)
from splitbrain.cli.error_handling import INTERRUPTED, worst_exit_code
from splitbrain.cli.options import out_option, parse_overrides, time_option, worker_count_option
from splitbrain.cli.plot_options import plot_options
from splitbrain.cli.progress import end_status, status
from splitbrain.cli.seed_options import seeds_option
from splitbrain.cli.seed_runner import seed_time_option


@with_examples(
    "splitbrain sweep phi-vs-fixed-jitter --vary link.loss=0%,1%,5% --num-seeds 20",
    "splitbrain sweep raft-split-brain --vary nodes=3,5,7 --metric operations.latency_us.p99",
    "splitbrain sweep my-scenario.yaml --vary link.latency=5ms,50ms -o sweep --plot sweep.svg",
    "splitbrain sweep my-scenario.yaml --vary link.latency=5ms,50ms --out sweep --resume",
    common_options=("--vary", "--num-seeds", "--metric", "--set", "--out", "--plot", "--json"),
)
@scenario_argument("name")
@click.option(
    "--vary",
    multiple=True,
    metavar="PATH=A,B,…",
    help="A scenario setting and the values to try for it, such as link.loss=0%,1%,5%; may "
    "be repeated.",
)
@seeds_option(
    100_000,
    "Seeds for each combination. 5 means seed 5 only; all: the scenario's seeds.",
    default="all",
    show_default=True,
)
@click.option(
    "--metric",
    "metrics",
    multiple=True,
    metavar="PATH",
    help="Metric to compute and show, such as elections.leaderless.longest_us; may be repeated.",
)
@override_options
@worker_count_option()
@time_option("Stop at the first run that ends after this time, such as 10m.")
@seed_time_option
@trust_option()
@plot_options
@json_option
@out_option("DIR", "Folder for rows.jsonl, which gets one line per completed run.")
@click.option(
    "--resume",
    is_flag=True,
    help="Continue the sweep stored in --out.",
)
@click.option(
    "--plot",
    "figure",
    type=click.Path(dir_okay=False, path_type=Path),
    metavar="FILE",
    help="Plot the metrics against the settings in this file (.svg, .png, .pdf).",
)
@quiet_option
@click.pass_context
def command(
    ctx: click.Context,
    name: str,
    vary: tuple[str, ...],
    seeds: Sequence[int],
    metrics: tuple[str, ...],
    changes: tuple[str, ...],
    workers: int,
    time_s: float | None,
    seed_us: int,
    as_json: bool,
    out: Path | None,
    resume: bool,
    figure: Path | None,
    quiet: bool,
) -> None:
    """Run a scenario under every combination of settings, each with the same seeds.

    Prints the verdicts, and each metric's mean and 95 % confidence interval (Student's t). With
    --out, completed runs survive Ctrl-C.

    Exits with 0 if all checks of all runs hold, 1 if one is violated, 4 if one is inconclusive or
    --time ran out, 3 if a run raised an error.
    """
    from splitbrain._api.loading import load_with
    from splitbrain._api.sweeps import SweepRunner
    from splitbrain.cli.run_plots import check_plot_path
    from splitbrain.report.assumptions import completion_lines
    from splitbrain.report.many_runs import evidence_lines
    from splitbrain.search.campaign import sweep_table
    from splitbrain.search.campaign.sweep import parse_vary, sweep_of

    if resume and out is None:
        ctx.fail("--resume needs --out, the folder with the results to continue from")
    if figure is not None:
        check_plot_path(figure)
    settings = [parse_vary(text) for text in vary]
    if any(path == "seed" for path, _ in settings):
        ctx.fail("--vary seed: every combination runs with the same seeds; give them with --seeds")
    planned = sweep_of(load_with(name, parse_overrides(changes)), settings, seeds)
    runner, interrupted = SweepRunner(planned, out), False
    try:
        runner.run(
            workers,
            time_s=time_s,
            resume=resume,
            metrics=metrics,
            advise=(lambda text: None) if quiet else _advise,
            progress=None if quiet else _progress,
            seed_s=seed_us / 1e6,
            isolate=True,
        )
    except KeyboardInterrupt as error:
        interrupted = True
        for where in getattr(error, "__notes__", ()):
            note(where)
    if len(runner.rows) < len(planned):
        reason = "interrupted" if interrupted else "time limit reached"
        hint = "use --resume to continue" if out else "a sweep can be resumed only with --out DIR"
        note(f"\n{reason} after {len(runner.rows)} of {len(planned)} runs; {hint}")
    result = runner.result(metrics)
    rows, chosen = result.rows, result.metrics
    points = sweep_table.points(planned, rows, chosen)
    print_result(
        as_json,
        {**result.summary, **(planned.completion.to_json() if planned.completion else {})},
        [
            sweep_table.table(points, chosen),
            *evidence_lines(result.summary, "run"),
            *completion_lines(planned.completion),
        ],
    )
    if not as_json:
        if planned.completion and "duration" in planned.completion.assumed:
            changes = (*changes, f"duration={planned.raw['duration']}")  # as all points have it
        for line in _example_lines(rows, name, changes):
            note(line)
    if (remark := sweep_table.few_seeds_warning(points)) and not (as_json or quiet):
        note(remark)
    if not (metrics or as_json or quiet) and (hint := sweep_table.other_metrics_hint(rows, chosen)):
        note(hint)
    if figure is not None:
        from splitbrain.views.plots import plot_sweep

        note(str(plot_sweep(planned, points, chosen, figure)))
    for row in [row for row in rows if row["verdict"] == "error"][:3]:
        values = " ".join(f"{path}={value}" for path, value in row["settings"].items())
        note(f"seed {row['seed']} {values}: {row['why']}")
    ctx.exit(INTERRUPTED if interrupted else worst_exit_code([result.summary["verdict"]]))


def _example_lines(
    rows: Sequence[Mapping[str, Any]], name: str, changes: Sequence[str]
) -> Iterator[str]:
    """Yield the reason of the first violated and the first unknown run, and how to repeat each."""
    from splitbrain.scenarios.reading.overrides import format_assignment

    for verdict in ("violated", "unknown"):
        row = next((row for row in rows if row["verdict"] == verdict), None)
        if row is None:
            continue
        words = ["splitbrain", "run", name, "--seed", str(row["seed"])]
        varied = [format_assignment(path, value) for path, value in row["settings"].items()]
        for change in (*changes, *varied):
            words += ["--set", change]
        yield f"first {verdict} run: {row['why']}"
        yield f"  repeat it: {shell.with_trust(shell.join(words))}"


def _advise(text: str) -> None:
    end_status()
    note(text)


def _progress(done: int, total: int) -> None:
    """Report how many of the sweep's runs have finished.

    A terminal is updated continuously. Otherwise a line is printed after every 10 % of the runs.
    """
    if sys.stderr.isatty() or done * 10 // total > (done - 1) * 10 // total:
        status(f"{done} of {total} runs")
    if done == total:
        end_status()
