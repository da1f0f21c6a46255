"""Prints a line for each search as it ends, and then the summary."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress
from math import inf

from benchmarks.compare.trees import BenchmarkError, resolve
from benchmarks.first_violation import report
from benchmarks.first_violation.searches import Search, bugs, correct_protocols
from benchmarks.first_violation.sides import Side, Tally, search_on, start_side

RELEASE_1_0 = "321c06e9"
_EXAMPLES = """\
examples:
  python -m benchmarks.first_violation passing              only the cost of a passing seed
  python -m benchmarks.first_violation raft reported        Raft's seeded bugs, and one sample
  python -m benchmarks.first_violation votes-twice --only new

Exits with 1 if the working tree has lost a bug, and with 2 if it could not be measured.
"""


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.first_violation",
        description="Compare the CPU seconds to the first violation with those of a commit.",
        epilog=_EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    names = "bugs, protocols, samples, or passing, bugs, seeded or changes (default: all)"
    parser.add_argument("names", nargs="*", help=names)
    parser.add_argument("--base", default=RELEASE_1_0, help="a commit (default: release 1.0)")
    parser.add_argument("--only", choices=("base", "new"), help="run one side")
    parser.add_argument("--seeds", type=int, default=200, help="limit per bug (default: 200)")
    parser.add_argument("--cpu", type=float, default=inf, help="limit per bug, in CPU seconds")
    parser.add_argument("--passing-seeds", type=int, default=60, help="default: 60")
    return parser


def _selected(searches: Iterable[Search], names: Sequence[str]) -> list[Search]:
    return [one for one in searches if not names or {one.name, *one.groups}.intersection(names)]


def _measure(sides: Sequence[Side], options: argparse.Namespace) -> dict[str, list[Tally]]:
    """Print each result, and return those of the bugs. Ctrl-C keeps what has been measured."""
    results: dict[str, list[Tally]] = {}
    print(report.line("", [side.name for side in sides]), flush=True)
    with suppress(KeyboardInterrupt):
        for search in _selected(correct_protocols(), options.names):
            search_on(sides, search, 1, inf)  # a warm-up, which includes the pilot
            tallies = search_on(sides, search, options.passing_seeds, inf)
            print(report.passing_line(search.name, tallies), flush=True)
        for search in _selected(bugs(), options.names):
            results[search.name] = search_on(sides, search, options.seeds, options.cpu)
            print(report.bug_line(search.name, results[search.name]), flush=True)
    return results


def main() -> int:
    """Run the searches that the command line names, or all."""
    parser = _parser()
    options = parser.parse_args()
    searches = [*correct_protocols(), *bugs()]
    for name in options.names:
        if not _selected(searches, [name]):
            parser.error(f"expected the name of a bug or of a group, but got {name!r}")
    if min(options.seeds, options.passing_seeds, options.cpu) <= 0:
        parser.error("expected --seeds, --cpu and --passing-seeds to be above 0")
    try:
        commits: list[str | None] = [] if options.only == "new" else [resolve(options.base)]
        if options.only != "base":
            commits.append(None)
        with ExitStack() as stack:
            sides = [stack.enter_context(start_side(commit)) for commit in commits]
            results = _measure(sides, options)
    except BenchmarkError as error:
        print(f"Error: {error}", file=sys.stderr)
        return 2
    for text in report.summary(results):
        print(text)
    return 1 if len(sides) == 2 and report.lost_bugs(results) else 0


if __name__ == "__main__":
    sys.exit(main())
