"""Fuzzes the labelled classes, with a line for each campaign, and then prints the tables."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from itertools import product
from pathlib import Path

from benchmarks.changes import SEEDS, STARTS, all_cases
from benchmarks.changes.cases import Case
from benchmarks.changes.tables import SOON_S, comparison, summary
from benchmarks.changes.trials import (
    UNLIMITED,
    Trial,
    append_trial,
    compile_sources,
    fuzz_broken,
    fuzz_correct,
    read_trials,
)

_EXAMPLES = """examples:
  python -m benchmarks.changes broken --rows after.jsonl    # run it again to resume
  python -m benchmarks.changes safety --default --rows after.jsonl
  python -m benchmarks.changes correct --seeds 20
  python -m benchmarks.changes LeavesGaps general --starts 1001 2001 --seconds 30
  python -m benchmarks.changes --show after.jsonl
  python -m benchmarks.changes safety --compare before.jsonl after.jsonl
"""


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.changes",
        description="Fuzz the labelled classes.",
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("names", nargs="*", help="classes, samples, safety, liveness, broken or correct")
    add("--starts", type=int, nargs="+", help=f"default: {STARTS} if broken, and 1 if correct")
    add("--seconds", type=int, default=SOON_S, help="CPU limit if broken (%(default)s)")
    add("--seeds", type=int, default=SEEDS, help="number of seeds if correct (%(default)s)")
    add("--default", action="store_true", help="run the default campaign of each missed bug too")
    add("--all", action="store_true", help="list the rate of every bug, not only of the slow ones")
    add = parser.add_mutually_exclusive_group().add_argument
    add("--rows", type=Path, metavar="FILE", help="append each campaign that this file lacks")
    add("--show", type=Path, metavar="FILE", help="only print the tables of such a file")
    add("--compare", type=Path, nargs=2, metavar=("BEFORE", "AFTER"), help="only compare two")
    return parser


def _names_of(case: Case) -> set[str]:
    return {case.name, case.sample, case.label, case.kind}


def _measure(cases: Sequence[Case], options: argparse.Namespace) -> Iterator[Trial]:
    """Yield the trials start by start, so that an interrupted run has covered every class."""
    stored = read_trials(options.rows) if options.rows and options.rows.exists() else []
    known = {(trial.name, trial.start, trial.limit): trial for trial in stored}

    def trial_of(case: Case, start: int, limit: int) -> Trial:
        if (trial := known.get((case.name, start, limit))) is not None:
            return trial
        trial = (fuzz_broken if case.label == "broken" else fuzz_correct)(case, start, limit)
        if options.rows:
            append_trial(options.rows, trial)
        cost = f"{trial.cpu_s:5.1f} s, {trial.seeds} seeds from {start}"
        print(f"{case.name:<36}{trial.verdict:<9}{cost}", file=sys.stderr)
        return trial

    groups = (("broken", STARTS, options.seconds), ("correct", [1], options.seeds))
    for label, starts, limit in groups:
        labelled = [case for case in cases if case.label == label]
        for start, case in product(options.starts or starts, labelled):
            yield (trial := trial_of(case, start, limit))
            if options.default and label == "broken" and not trial.decides_default:
                yield trial_of(case, start, UNLIMITED)


def main() -> int:
    """Measure the classes that the command line names, or all. Return 1 if a correct one fails."""
    parser = _parser()
    options = parser.parse_args()
    names, cases = set(options.names), all_cases()
    if unknown := names.difference(*map(_names_of, cases)):
        parser.error(f"expected a class, a sample or a label, got {', '.join(sorted(unknown))}")
    if options.seconds <= 0 or options.seeds <= 0:
        parser.error("--seconds and --seeds must be positive")
    cases = [case for case in cases if not names or names & _names_of(case)]
    selected = {case.name for case in cases}

    def read(path: Path) -> list[Trial]:
        if not path.is_file():
            parser.error(f"expected a file that --rows has written, got {path}")
        return [trial for trial in read_trials(path) if not names or trial.name in selected]

    if options.compare:
        print(*comparison(*map(read, options.compare)), sep="\n")
        return 0
    trials = read(options.show) if options.show else list(_measure(cases, options))
    print(*summary(trials, lists_all=options.all), sep="\n")
    return int(any(trial.kind == "correct" and trial.verdict != "ok" for trial in trials))


if __name__ == "__main__":
    compile_sources()
    sys.exit(main())
