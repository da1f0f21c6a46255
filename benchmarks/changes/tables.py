"""Summarizes trials, and compares two sets of them, in Markdown for the manual."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from textwrap import shorten
from typing import NamedTuple

from benchmarks.changes.trials import DEFAULT_SEEDS, UNLIMITED, Trial

SOON_S = 10
SLOW_S = 3


class Bug(NamedTuple):
    """A broken class with its trials, in the order of their starting seeds."""

    name: str
    kind: str
    trials: Sequence[Trial]

    @property
    def finds(self) -> int:
        """The number of trials that found it."""
        return sum(trial.has_failed for trial in self.trials)

    @property
    def rate(self) -> float:
        """The finds per CPU second. The time of the trials that missed it counts too."""
        return self.finds / sum(trial.cpu_s for trial in self.trials)

    @property
    def times(self) -> str:
        """The CPU seconds of each trial, with a dash for a miss."""
        return ", ".join(f"{one.cpu_s:.1f}" if one.has_failed else "–" for one in self.trials)


def bugs_of(trials: Iterable[Trial]) -> list[Bug]:
    """Group the trials of the broken classes by class, with the hardest bug first."""
    groups: dict[tuple[str, str], list[Trial]] = {}
    for trial in sorted(trials, key=lambda trial: trial.start):
        if trial.kind != "correct" and trial.limit != UNLIMITED:
            groups.setdefault((trial.name, trial.kind), []).append(trial)
    bugs = [Bug(name, kind, group) for (name, kind), group in groups.items()]
    return sorted(bugs, key=lambda bug: (bug.rate, bug.name))


def by_kind(bugs: Sequence[Bug]) -> dict[str, Sequence[Bug]]:
    """Return the safety bugs, the liveness bugs and all, leaving out a group that is empty."""
    groups = {kind: [bug for bug in bugs if bug.kind == kind] for kind in ("safety", "liveness")}
    return {kind: group for kind, group in {**groups, "all": bugs}.items() if group}


def share_within(bugs: Sequence[Bug], seconds: float) -> float:
    """Return the share of the bugs' trials that ended in a find within ``seconds`` of CPU time."""
    trials = [trial for bug in bugs for trial in bug.trials]
    return sum(trial.has_failed and trial.cpu_s <= seconds for trial in trials) / len(trials)


def found_by_default(trials: Iterable[Trial]) -> dict[tuple[str, int], bool]:
    """Say for each bug and start whether the default campaign finds it, if that is known."""
    return {
        (trial.name, trial.start): trial.has_failed and trial.seeds <= DEFAULT_SEEDS
        for trial in trials
        if trial.kind != "correct" and trial.decides_default
    }


def default_share(bugs: Sequence[Bug], found: Mapping[tuple[str, int], bool]) -> float | None:
    """Return the share of default campaigns that find their bug, or None if some have not run."""
    results = [found.get((trial.name, trial.start)) for bug in bugs for trial in bug.trials]
    return None if None in results else results.count(True) / len(results)


def summary(trials: Sequence[Trial], *, lists_all: bool = False) -> Iterator[str]:
    """Yield the shares, the slow bugs or all, and the verdicts of the correct classes."""
    if bugs := bugs_of(trials):
        found = found_by_default(trials)
        yield from _shares(bugs, found)
        yield from _rates([bug for bug in bugs if lists_all or bug.rate < 1 / SLOW_S])
        for (name, start), is_found in sorted(found.items()):
            if not is_found:
                yield f"The default campaign from seed {start} misses `{name}`."
    for trial in trials:
        # This may be a fault of splitbrain's, which would flatter the figures.
        if trial.kind != "correct" and trial.verdict == "error":
            why = shorten(trial.why, 60)
            yield f"`{trial.name}` was found by an exception from seed {trial.start}: {why}"
    if correct := [trial for trial in trials if trial.kind == "correct"]:
        others = [trial for trial in correct if trial.verdict != "ok"]
        yield f"{len(correct) - len(others)} of {len(correct)} campaigns of correct classes hold."
        for trial in others:
            yield f"* `{trial.name}` from seed {trial.start}: {trial.verdict}; {trial.why}"


def _shares(bugs: Sequence[Bug], found: Mapping[tuple[str, int], bool]) -> Iterator[str]:
    header = ["kind", "bugs", f"found within {SLOW_S} s", f"found within {SOON_S} s"]
    rows = [
        [
            kind,
            len(group),
            _percent(share_within(group, SLOW_S)),
            f"**{_percent(share_within(group, SOON_S))}**",
            sum(bug.finds == len(bug.trials) for bug in group),
            sum(bug.finds == 0 for bug in group),
            "not run" if (share := default_share(group, found)) is None else _percent(share),
        ]
        for kind, group in by_kind(bugs).items()
    ]
    header += ["bugs found from every start", "from none", "found by the default campaign"]
    return _table(header, rows)


def _rates(bugs: Sequence[Bug]) -> Iterator[str]:
    header = ["class", "kind", "finds per CPU second", "CPU seconds from each start"]
    return _table(
        header, [[f"`{one.name}`", one.kind, f"{one.rate:.2f}", one.times] for one in bugs]
    )


def comparison(before: Sequence[Trial], after: Sequence[Trial]) -> Iterator[str]:
    """Yield the shares of both, and the bugs that only one found, for the trials that both have."""

    def key(trial: Trial) -> tuple[str, int, int]:
        return trial.name, trial.start, trial.limit

    shared = set(map(key, before)) & set(map(key, after))
    old = bugs_of(trial for trial in before if key(trial) in shared)
    new = {bug.name: bug for bug in bugs_of(trial for trial in after if key(trial) in shared)}
    yield (
        f"The files have {len(before)} and {len(after)} campaigns. "
        f"{len(shared)} agree in class, start and limit, and are compared.\n"
    )
    shares = [
        [
            kind,
            len(group),
            _percent(share_within(group, SOON_S)),
            _percent(share_within([new[bug.name] for bug in group], SOON_S)),
        ]
        for kind, group in by_kind(old).items()
    ]
    yield from _table(["kind", "bugs", f"found within {SOON_S} s before", "after"], shares)
    changes = [
        [f"`{bug.name}`", _change(bug, new[bug.name]), bug.times, new[bug.name].times]
        for bug in old
        if bug.finds != new[bug.name].finds
    ]
    yield from _table(["class", "change", "CPU seconds before", "after"], changes)


def _change(old: Bug, new: Bug) -> str:
    if new.finds == 0:
        return "**lost**"
    if old.finds == 0:
        return "**gained**"
    return "found more often" if new.finds > old.finds else "found less often"


def _percent(share: float) -> str:
    return f"{100 * share:.0f} %"


def _table(header: Sequence[str], rows: Sequence[Sequence[object]]) -> Iterator[str]:
    if not rows:
        return
    yield f"| {' | '.join(header)} |"
    yield "|---" * len(header) + "|"
    for row in rows:
        yield f"| {' | '.join(map(str, row))} |"
    yield ""
