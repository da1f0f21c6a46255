"""``splitbrain shrink``: minimize a failing run, and save it as a scenario and a pytest file."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from splitbrain._runtime import shell
from splitbrain.cli.common import (
    announce_file,
    json_option,
    note,
    override_options,
    print_result,
    quiet_option,
    recorded_run,
    scenario_argument,
    trust_option,
    with_examples,
)
from splitbrain.cli.options import out_option, parse_overrides, time_option
from splitbrain.cli.progress import end_status, status
from splitbrain.report.table import table

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.search.shrinking.candidates import Case
    from splitbrain.sim.faults.plan import Plan

SCHEMA = "splitbrain.shrink/1"
TRIES = "tries.jsonl"


@with_examples(
    "splitbrain shrink runs/my-scenario-seed7-1a2b3c4d",
    "splitbrain shrink my-scenario.yaml --seed 7",
    "splitbrain shrink my-scenario.yaml --seed 7 --time 5m --out smallest",
    "splitbrain shrink raft-figure-8 --mistake commits-old-terms",
)
@scenario_argument("run", "RUNDIR|TRACE|NAME|FILE")
@click.option(
    "--seed",
    type=click.IntRange(0),
    metavar="N",
    help="Seed to use with a scenario. [default: its first failing seed]",
)
@click.option(
    "--kind",
    metavar="KIND",
    help="Failure kind to preserve. [default: the run's earliest]",
)
@override_options
@click.option(
    "--other-seeds",
    type=click.IntRange(0, 1000),
    metavar="N",
    default=5,
    show_default=True,
    help="Other seeds to try when a smaller scenario no longer fails.",
)
@click.option("--runs", type=click.IntRange(1), metavar="N", help="Stop after this many runs.")
@time_option("Stop after this time, such as 10m.")
@click.option(
    "--fresh",
    is_flag=True,
    help=f"Discard the cached results of earlier shrinking attempts (the file {TRIES}) and start "
    "over.",
)
@out_option("DIR", "Folder for the result. [default: minimal/ in the run's folder, or in runs/]")
@trust_option
@json_option
@quiet_option
def command(
    run: str,
    seed: int | None,
    kind: str | None,
    changes: tuple[str, ...],
    other_seeds: int,
    runs: int | None,
    time_s: float | None,
    fresh: bool,
    out: Path | None,
    trust: bool,
    as_json: bool,
    quiet: bool,
) -> None:
    """Minimize a failing run: remove the faults, operations and nodes it does not need to fail.

    Writes minimal.yaml, test_minimal.py, story.txt and explanation.json. Repeat the command to
    resume a stopped search.

    Exits with 0 if the run was shrunk, with 2 if it does not fail.
    """
    from splitbrain._api.failing_runs import RunInputs, guarded_imports
    from splitbrain._api.shrinking import minimize

    options: dict[str, Any] = {"seeds": other_seeds, "runs": runs, "seconds": time_s}
    if not (quiet or as_json):
        options["smaller"] = _show_progress
    with guarded_imports(run, trust=trust, announce=announce_file):
        scenario, plan, seed, folder = resolve_run_argument(run, seed, changes, "minimal")
        try:
            result = minimize(
                RunInputs(scenario, plan, seed), kind, out or folder, fresh=fresh, **options
            )
        except KeyboardInterrupt as error:
            for text in getattr(error, "__notes__", ()):
                note(f"\n{text}")
            raise
    if not (quiet or as_json):
        end_status()
    data = {
        "schema": SCHEMA,
        "kind": result.kind,
        "seed": result.seed,
        "complete": result.complete,
        "stopped_by": result.stopped_by,
        "before": {name: before for name, (before, _) in result.sizes.items()},
        "after": {name: after for name, (_, after) in result.sizes.items()},
        "runs": result.runs,
        "questions": result.candidates,
        "story": result.story,
        "explanation": result.explanation and result.explanation.to_json(),
        "files": result.files,
    }
    print_result(as_json, data, _lines(data))
    if not (result.complete or as_json):
        note(f"budget exhausted ({result.stopped_by}); repeat with a larger --runs or --time")


def resolve_run_argument(
    run: str, seed: int | None, changes: tuple[str, ...], what: str
) -> tuple[Scenario, Plan | None, int | None, Path]:
    """Resolve the RUN argument to a scenario, fault plan, seed and default output folder.

    For a stored run, the output folder is its subfolder named ``what``. For a scenario, it is a
    folder under ``runs/`` whose name ends with ``what``.
    """
    from splitbrain._api.failing_runs import run_inputs
    from splitbrain.scenarios.runs.run_directory import runs_folder

    inputs, path = run_inputs(run, seed, parse_overrides(changes)), recorded_run(run)
    if path is not None:
        return *inputs, (path if path.is_dir() else path.parent) / what
    number = "" if seed is None else f"-seed{seed}"
    return *inputs, runs_folder() / f"{inputs.scenario.name}{number}-{what}"


def _show_progress(asked: int, case: Case) -> None:
    """Show the size of the smallest failing scenario so far in the status line."""
    from splitbrain.scenarios.loader import from_value

    scenario = from_value(case.raw)
    calls = len(scenario.traffic.calls) if scenario.traffic is not None else 0
    left = {"fault": len(scenario.faults), "call": calls, "node": len(scenario.nodes)}
    words = [f"{many} {what}{'s' if many > 1 else ''}" for what, many in left.items() if many]
    status(f"{'1 try' if asked == 1 else f'{asked:,} tries'}: {', '.join(words)} left")


def _lines(result: dict[str, Any]) -> Iterator[str]:
    before, after, files = result["before"], result["after"], result["files"].values()
    yield f"{result['kind']}, seed {result['seed']}"
    yield ""
    rows = [[name, f"{before[name]:,}", f"{after[name]:,}"] for name in before]
    yield from table(("", "before", "after"), rows, right=(1, 2))
    yield from ("", *result["story"].split("\n"), "")
    yield from (f"file:   {path}" for path in files)
    minimal, test, *_ = files
    yield f"run:    splitbrain run {shell.quote(str(minimal))}"
    yield f"test:   python -m pytest {shell.quote(str(test))}"
