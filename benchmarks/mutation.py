"""Count the automatic mutants of the textbook protocols that `nemesis: auto` notices.

Each mutant gets one campaign with a CPU budget. The unchanged protocols, such as raft-0, are the
control, and must pass. README.md describes the method.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TextIO

import click

from benchmarks import Measurement
from benchmarks._mutants import TEXTBOOK, Mutant, control, harmless, sample
from benchmarks._paired import machine, table
from benchmarks.compare.trees import ROOT, BenchmarkError, _environment

NOTICED = ("violation", "exception", "inconclusive", "hang")
SMOKE = ("two_phase_commit-1", "two_phase_commit-7", "two_phase_commit-21", "two_phase_commit-42")


@dataclass(frozen=True)
class Limits:
    """No seed starts after ``budget_s`` CPU seconds, and one that takes ``hang_s`` is abandoned."""

    budget_s: float = 3.0
    hang_s: float = 10.0
    max_seeds: int = 100_000


@dataclass(frozen=True)
class Result:
    """A mutant's campaign. The outcome is "pass" or one of `NOTICED`."""

    mutant: str
    change: str
    outcome: str
    seeds: int
    cpu_s: float
    why: str


def search(mutants: Sequence[Mutant], checkout: Path, limits: Limits) -> Iterator[Result]:
    """Run each mutant with the splitbrain of ``checkout``, and with this tree's scenario file.

    Raises:
        BenchmarkError: If a control does not pass, or a campaign cannot be run.
    """
    with TemporaryDirectory(prefix="splitbrain-mutants-") as folder:
        paths = [_write(mutant, Path(folder, mutant.name)) for mutant in mutants]
        command = [sys.executable, "-m", "benchmarks._mutation_search", str(checkout)]
        command += [json.dumps(asdict(limits)), *paths]
        env = _environment(checkout)
        with subprocess.Popen(command, cwd=ROOT, env=env, stdout=subprocess.PIPE) as worker:
            try:
                for mutant in mutants:
                    if not (line := worker.stdout.readline()):
                        raise BenchmarkError(
                            f"the worker exited without a result for {mutant.name}"
                        )
                    result = Result(mutant.name, mutant.change, **json.loads(line))
                    if mutant.is_control and result.outcome != "pass":
                        raise BenchmarkError(
                            f"expected the unchanged {mutant.protocol}.py to pass, got "
                            f"{result.outcome} after {result.seeds} seeds: {result.why}"
                        )
                    yield result
            finally:
                worker.terminate()


def _write(mutant: Mutant, folder: Path) -> str:
    folder.mkdir()
    (folder / f"{mutant.protocol}.py").write_text(mutant.source, encoding="utf-8")
    return str(shutil.copy(TEXTBOOK / f"{mutant.protocol}.yaml", folder))


def select(names: Collection[str]) -> list[Mutant]:
    """List the controls that the named mutants need, and then those. No names select all."""
    mutants = {mutant.name: mutant for mutant in sample()}
    if unknown := [name for name in names if name not in mutants]:
        raise click.UsageError(f"expected a mutant that --list prints, got {unknown[0]!r}")
    chosen = [mutant for name, mutant in mutants.items() if name in names or not names]
    return [*map(control, dict.fromkeys(mutant.protocol for mutant in chosen)), *chosen]


def _bugs(results: Sequence[Result], labels: Collection[str]) -> list[Result]:
    return [one for one in results if one.change and one.mutant not in labels]


def _mislabelled(results: Sequence[Result], labels: Collection[str]) -> list[Result]:
    return [one for one in results if one.mutant in labels and one.outcome in NOTICED]


def score(results: Sequence[Result], labels: Collection[str]) -> list[Measurement]:
    """Count the noticed bugs. Controls and labelled mutants count neither as bugs nor as time."""
    bugs = _bugs(results, labels)
    outcomes = [one.outcome for one in bugs]
    noticed, cpu_s = sum(map(outcomes.count, NOTICED)), sum(one.cpu_s for one in bugs)
    of_all, mislabelled = f"of {len(bugs)}", _mislabelled(results, labels)
    return [
        Measurement("real bugs noticed", noticed, of_all),
        *(Measurement(f"  {outcome}", outcomes.count(outcome), of_all) for outcome in NOTICED),
        Measurement("CPU time on real bugs", round(cpu_s, 1), "s"),
        Measurement("real bugs noticed per CPU second", round(noticed / (cpu_s or 1), 2), "/s"),
        Measurement(
            "noticed, although labelled harmless",
            len(mislabelled),
            f"of {sum(one.mutant in labels for one in results)}",
            note=", ".join(one.mutant for one in mislabelled),
        ),
    ]


def report(results: Sequence[Result], labels: Collection[str]) -> str:
    """Format the score, and list the real bugs that survived and the labels that are in doubt."""
    rows = [[row.name, f"{row.value:g} {row.unit}"] for row in score(results, labels)]
    lines = [table(["measurement", "result"], rows), ""]
    for one in _bugs(results, labels):
        if one.outcome == "pass":
            lines.append(f"{one.mutant} survived {one.seeds} seeds; {one.change}")
    for one in _mislabelled(results, labels):
        lines.append(f"{one.mutant} is labelled harmless, but got {one.outcome}: {one.why}")
    return "\n".join(lines).rstrip()


def run(smoke: bool) -> list[Measurement]:
    """Measure the sample. A smoke test runs a fixed number of seeds, to pass on a slow machine."""
    labels = harmless()
    limits = Limits(budget_s=60, max_seeds=8) if smoke else Limits()
    return score(list(search(select(SMOKE if smoke else ()), ROOT, limits)), labels)


def _checkout(_: click.Context, __: click.Parameter, path: Path) -> Path:
    if not (path / "src" / "splitbrain").is_dir():
        raise click.BadParameter(f"expected a checkout with src/splitbrain, got {str(path)!r}")
    return path.resolve()


@click.command(help=__doc__ + "\nWithout MUTANTS, it measures the whole sample.")
@click.argument("names", nargs=-1, metavar="[MUTANTS]...")
@click.option("--list", "lists", is_flag=True, help="Print the mutants instead of running them.")
@click.option(
    "--checkout", type=click.Path(path_type=Path), default=ROOT, callback=_checkout,
    help="Measure this checkout (release 0.6 or later), with the working tree's mutants.",
)  # fmt: skip
@click.option(
    "--cap", type=click.FloatRange(0, min_open=True), default=Limits.budget_s, show_default=True,
    help="CPU seconds per mutant.",
)  # fmt: skip
@click.option(
    "--json", "log", type=click.File("a", encoding="utf-8", lazy=False),
    help="Append each result to this file, as a line of JSON.",
)  # fmt: skip
def main(names: Sequence[str], lists: bool, checkout: Path, cap: float, log: TextIO | None) -> None:
    mutants = select(names)
    if lists:  # without the labels, since this is how stale ones are repaired
        print("\n".join(f"{one.name}  {one.change}" for one in mutants if not one.is_control))
        return
    results: list[Result] = []
    try:
        labels = harmless()
        for result in search(mutants, checkout, Limits(cap)):
            results.append(result)
            line = f"{result.mutant}: {result.outcome}; {result.seeds} seeds, {result.cpu_s:.2f} s"
            print(line, file=sys.stderr, flush=True)
            if log:
                print(json.dumps(asdict(result)), file=log, flush=True)
    except BenchmarkError as error:
        raise click.ClickException(str(error)) from None
    finally:
        if any(result.change for result in results):
            print(f"{machine()}; {cap:g} CPU seconds per mutant.\n\n{report(results, labels)}")


if __name__ == "__main__":
    main(prog_name="python -m benchmarks.mutation")
