"""What a run came to, and the relations that the outcome of an edited starter must satisfy.

A relation is a function of an outcome that yields one line for each way in which it is broken.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from functools import cache
from math import isclose
from warnings import catch_warnings

import splitbrain as sb


@dataclass(frozen=True)
class Outcome:
    """A run, reduced to what a user reads first.

    Attributes:
        violated: The rules that the checks found violated.
        counts: The figures that do not depend on the unit of time.
        times: The figures in microseconds. One that the run could not measure is 0.
        timeline: The kinds of the timeline's entries.
        warnings: The warnings about the scenario's settings.
        messages: The number of messages that were delivered.
    """

    seed: int
    verdict: str
    why: str
    violated: frozenset[str]
    counts: dict[str, float]
    times: dict[str, float]
    timeline: frozenset[str] = field(repr=False)
    warnings: tuple[str, ...]
    messages: int


def outcome_of(scenario, seed):
    return _run(json.dumps(scenario), seed)


@cache  # most relations compare with the unedited starter
def _run(text, seed):
    with catch_warnings(action="ignore", category=UserWarning):  # the result has them too
        run = sb.run(json.loads(text), seed=seed, trace=False)
    result = run.to_json()
    violations = [check for check in result["checks"] if check["verdict"] == "violated"]
    warnings = [warning["message"] for warning in result.get("warnings", ())]
    counts, times = _figures(run.metrics)
    return Outcome(
        seed=seed,
        verdict=run.verdict.verdict,
        why=run.verdict.why,
        violated=frozenset(check["rule"] for check in violations),
        counts=counts,
        times={name: value or 0 for name, value in times.items()},
        timeline=frozenset(entry.kind for entry in run.timeline.entries),
        # The remark that no operation succeeded after a fault is about the faults, not a setting.
        warnings=tuple(warnings),
        messages=run.cluster.delivered_count,
    )


def _figures(metrics):
    counts, times = {}, {}
    for detector, qos in metrics.get("qos", {}).items():
        counts[f"mistakes of {detector}"] = qos["mistakes"]
        counts[f"missed by {detector}"] = qos["undetected"]
        times[f"detection time of {detector}"] = qos["t_d"] and qos["t_d"]["value"]
    for spread in metrics.get("gossip", {}).values():
        counts |= {"residue": spread["residue"], "traffic": spread["traffic"]}
        times["t_last"] = spread["t_last"]
    if elections := metrics.get("elections"):
        counts["leaders"] = elections["elected"]
        times["longest time without a leader"] = elections["leaderless"]["longest_us"]
    if operations := metrics.get("operations"):
        counts["succeeded"] = operations["ok"]
        counts["failed"] = operations["fail"] + operations["info"]
        times["median latency"] = operations["latency_us"]["p50"]
    if doubts := metrics.get("in-doubt"):
        counts |= {name: doubts[name] for name in ("committed", "aborted")}
        counts["still in doubt"] = doubts["still"]
        times["longest doubt"] = doubts["longest_us"]
    return counts, times


def holds(outcome):
    """Every check holds."""
    if outcome.verdict != "ok":
        yield f"the verdict is {outcome.verdict}: {outcome.why}"


def flawless(outcome):
    """Every check holds, and nothing happens that only a fault should cause."""
    yield from holds(outcome)
    flaws = ("mistakes", "missed", "residue", "failed", "aborted", "still in doubt")
    for name, count in outcome.counts.items():
        if count and name.startswith(flaws):
            yield f"{name}: {count} without a fault"
    if (leaders := outcome.counts.get("leaders", 1)) != 1:
        yield f"{leaders} leaders without a fault"


@dataclass(frozen=True)
class SameAs:
    """The outcome is that of ``original``, whose times are multiplied by ``factor``.

    Attributes:
        is_redrawn: Whether the edit changes which random number goes where, like another seed. A
            count may then differ by less than a factor of 2, and a time by less than 2.5.
            Otherwise counts are equal, and times differ only by their rounding to microseconds.
        ignored: The figures that are not compared.
    """

    original: dict
    factor: float = 1
    is_redrawn: bool = False
    ignored: tuple[str, ...] = ()

    def __call__(self, outcome):
        original = outcome_of(self.original, outcome.seed)
        assert original.verdict == "ok", f"the unedited scenario does not hold: {original}"
        yield from holds(outcome)
        for name in sorted(original.counts.keys() - self.ignored):
            expected, got = original.counts[name], outcome.counts.get(name, 0)
            if got != expected and not (self.is_redrawn and _within(2, expected, got)):
                yield f"{name}: {got} instead of {expected}"
        for name in sorted(original.times.keys() - self.ignored):
            expected, got = original.times[name] * self.factor, outcome.times.get(name, 0)
            is_equal = isclose(expected, got, rel_tol=0.001)
            if not is_equal and not (self.is_redrawn and _within(2.5, expected, got)):
                yield f"{name}: {got:.0f} µs instead of {expected:.0f} µs"
        for kind in sorted(original.timeline ^ outcome.timeline):
            change = "gains" if kind in outcome.timeline else "loses"
            yield f"the timeline {change} its entries of kind {kind}"


def _within(factor, one, other):
    return max(one, other) < factor * min(one, other)
