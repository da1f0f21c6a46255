"""Prints a line for each labelled class as it is measured, and then the summary."""

from __future__ import annotations

import argparse

from benchmarks.changes import SEEDS, all_cases, measure, summary


def main() -> None:
    """Measure the classes that the command line names, or all."""
    parser = argparse.ArgumentParser(description="Fuzz the labelled subclasses.")
    parser.add_argument("names", nargs="*", help="classes, samples or labels (default: all)")
    parser.add_argument("--seeds", type=int, help="default: 300 if broken, and 100 if correct")
    options = parser.parse_args()
    names = set(options.names)
    cases = [
        case for case in all_cases() if not names or names & {case.name, case.sample, case.label}
    ]
    if not cases:
        parser.error(f"no class, sample or label among {options.names}")
    outcomes = []
    for case in cases:
        outcomes.append(one := measure(case, options.seeds or SEEDS[case.label]))
        print(f"{case.name:<36}{case.label:<9}{one.cpu_s:5.1f} s  {one.why}", flush=True)
    for row in summary(outcomes):
        print(f"{row.name:<52}{row.value:5.3g} {row.unit}  {row.note}")


if __name__ == "__main__":
    main()
