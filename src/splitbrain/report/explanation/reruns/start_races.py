"""Finds out by experiment whether the order in which programs or threads started caused a failure.

That the seed passes in the usual order proves little, because any change of timing hides a rare
failure. So each trial draws new timings, and must fail in the suspected order and pass in the usual
one. If the order did not matter, all trials would agree with a probability of at most 4^-trials.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.programs.command.keys import CommandKeys
from splitbrain.sim.programs.start_order import StartOrder

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster

_TRIALS = 5
_GAP_US = 10_000  # long enough for a first message to arrive before its receiver boots
_THREADS = (
    "This is a start-up race: a thread continued before the thread that it had just started. The "
    "failure repeats in that order, and not if new threads run first, as they usually do. Set "
    "shared state before Thread.start(), or wait for an Event that the new thread sets"
)


def describe_start_race(
    run: RunResult, kind: str, rerun: Callable[..., RunResult | None]
) -> str | None:
    """Name the race behind a failure and its remedy. ``rerun(prepare=…)`` repeats the seed."""

    def fails(trial: int, settings: dict[str, object]) -> bool | None:
        """Return whether a trial fails in the same way, or None if it is inconclusive."""
        again = rerun(prepare=partial(_prepare, trial, settings))
        if again is not None and kind in dict(failures(again)):
            return True
        # Another exception may have ended the run before it could fail in this way.
        if again is None or again.end_us < run.end_us:
            return None
        return False

    suspects = list(_suspects(run)) if run.scenario.kinds.has_asyncio else []
    # Trial 0 keeps the run's own timings, and empty settings give the usual order.
    if not suspects or fails(0, {}) is not False:
        return None
    for settings, text in suspects:
        trials = range(1, _TRIALS + 1)
        if all(fails(trial, settings) and fails(trial, {}) is False for trial in trials):
            return text
    return None


def _prepare(trial: int, settings: dict[str, object], cluster: Cluster) -> None:
    vars(cluster.get_or_create_shared_state(StartOrder)).update(is_fixed=True, **settings)
    if trial:
        cluster.streams.reseed_for_branch(f"start {trial}", keep=("nemesis",))


def _suspects(run: RunResult) -> Iterator[tuple[dict[str, object], str]]:
    """Yield each unusual order in the run, as the settings of `StartOrder` that force it."""
    order = run.cluster.get_or_create_shared_state(StartOrder)
    if order.is_fixed:
        return
    booted = list(order.booted_us)  # in the order of the boots
    for index, nodes in enumerate(order.kinds):
        later = {node for others in order.kinds[index + 1 :] for node in others}
        early = next((node for node in booted if node in later), None)
        if early is None:
            continue
        in_time = booted[: booted.index(early)]
        if early not in run.cluster.startup.held:  # `ready` has decided that those come later
            in_time += run.cluster.startup.held
        if late := [node for node in nodes if node not in in_time]:
            kinds = [*order.kinds[:index], *order.kinds[index + 1 :], nodes]
            yield {"kinds": kinds, "gap_us": _GAP_US}, _describe_boots(run, early, late[0])
    if order.has_overtaken:
        yield {"creator_first": True}, _THREADS


def _describe_boots(run: RunResult, early: str, late: str) -> str:
    (early_kind,) = run.scenario.kinds.at(early)
    (late_kind,) = run.scenario.kinds.at(late)
    if all(issubclass(kind.protocol.cls, CommandKeys) for kind in (late_kind, early_kind)):
        remedy = f"give {late_kind.name} `ready`, or {early_kind.name} a `start_delay`"
    else:
        remedy = f"set `boot: 0s` for {late_kind.name}"
    return (
        f"This is a start-up race: {early} ({early_kind.name}) started before {late} "
        f"({late_kind.name}). The failure repeats if {late_kind.name} boots last, and not if the "
        f"kinds boot in the order listed. Make {early_kind.name} retry, or {remedy}"
    )
