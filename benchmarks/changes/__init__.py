"""Measures how soon ``splitbrain fuzz module:Class`` finds a bug, and whether correct classes hold.

``python -m benchmarks changes`` measures everything. ``python -m benchmarks.changes --help`` shows
how to select classes, and how to store and compare results. All labels are model-labelled.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product

import splitbrain as sb
from benchmarks import Measurement
from benchmarks.changes.cases import Case, read_cases, read_protocol_cases
from benchmarks.changes.tables import (
    SOON_S,
    bugs_of,
    by_kind,
    default_share,
    found_by_default,
    share_within,
)
from benchmarks.changes.trials import UNLIMITED, Trial, fuzz_broken, fuzz_correct

# Never tune the search on these: it would come to fit their first seeds, and the figures would no
# longer predict anything. Pass others with --starts.
STARTS = (41_000_001, 52_000_001, 63_000_001)
SEEDS = 100  # for a correct class
SMOKE = ("UnlocksOnlyOnCommit", "ResendsCommitsSooner")  # a broken class and a correct one


def all_cases() -> list[Case]:
    """Return every labelled class."""
    # At the top, this import would run the module twice under `python -m …raft_variants`.
    from benchmarks.changes.raft_variants import VARIANTS

    variants = [
        Case(one.path, "variants", "correct" if one.is_safe else "safety", one.settings)
        for one in VARIANTS
    ]
    return [*read_cases(), *variants, *read_protocol_cases()]


def _found(trials: Sequence[Trial]) -> Iterator[Measurement]:
    bugs = bugs_of(trials)
    for kind, group in by_kind(bugs).items():
        name, share = f"{kind} bugs found within {SOON_S} CPU s", share_within(group, SOON_S)
        yield Measurement(name, 100 * share, f"% of {len(group)}")
        if (by_default := default_share(group, found_by_default(trials))) is not None:
            name = f"{kind} bugs found by the default campaign"
            yield Measurement(name, 100 * by_default, f"% of {len(group)}")
    for bug in bugs:
        yield Measurement(bug.name, bug.rate, "finds/CPU s", note=f"seconds: {bug.times}")


def _held(trials: Sequence[Trial]) -> Measurement:
    others = [f"{trial.name}: {trial.verdict}" for trial in trials if trial.verdict != "ok"]
    return Measurement(
        "correct classes that hold",
        len(trials) - len(others),
        f"of {len(trials)}",
        target="all",
        ok=not others,
        note=", ".join(others),
    )


def _aimed(cases: Sequence[Case]) -> Measurement:
    expected = {"broken": "violated", "correct": "ok"}
    agrees = {
        case.name: sb.run(dict(case.aimed), trace=False).verdict.verdict == expected[case.label]
        for case in cases
        if case.aimed is not None
    }
    others = ", ".join(name for name in agrees if not agrees[name])
    name = "aimed scenarios that confirm the label"
    return Measurement(name, sum(agrees.values()), f"of {len(agrees)}", note=others)


def run(smoke: bool) -> list[Measurement]:
    """Run the benchmark."""
    cases = [case for case in all_cases() if not smoke or case.name in SMOKE]
    starts, seeds = (STARTS[:1], 1) if smoke else (STARTS, SEEDS)
    bugs = [case for case in cases if case.label == "broken"]
    broken = []
    for start, case in product(starts, bugs):
        broken.append(fuzz_broken(case, start, SOON_S))
        if not (smoke or broken[-1].decides_default):
            broken.append(fuzz_broken(case, start, UNLIMITED))
    correct = [fuzz_correct(case, 1, seeds) for case in cases if case.label == "correct"]
    return [*_found(broken), _held(correct), _aimed(cases)]
