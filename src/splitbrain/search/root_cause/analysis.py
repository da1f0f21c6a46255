"""Root-cause analysis: determine when a run's failure became inevitable, and why."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from splitbrain.search.root_cause.branched_runs import FailingRun, advance
from splitbrain.search.root_cause.deciding_event import Event, event_before
from splitbrain.search.root_cause.failure_rates import FailureRate
from splitbrain.search.root_cause.outcome_cache import OutcomeCache
from splitbrain.search.root_cause.search import DECIDING_RISE, Search
from splitbrain.sim.cluster.node import RunError

SCHEMA = "splitbrain.decided/1"
MAX_CONTINUATIONS = 2000
"""The default limit on continuations per analysis. A typical analysis needs about 150."""
Conclusion = Literal["event", "bound to fail", "shared", "gradual", "stopped", "not repeatable"]


@dataclass(frozen=True, slots=True)
class Point:
    """The estimated probability of failure at one time, ``time_us``, in a failing run.

    It is the failure rate of reruns that replay the run up to that time and then continue at
    random.

    A rate that was not measured is None.

    Attributes:
        all_anew: The rate when all randomness is resampled, including later faults.
        luck_anew: The rate when the faults are kept and all other randomness is resampled.
    """

    time_us: int
    all_anew: FailureRate | None
    luck_anew: FailureRate | None = None

    def to_json(self) -> dict[str, Any]:
        """Return a simulated time and the failure rates at that time as JSON-compatible data."""
        shares = {"all_anew": self.all_anew, "luck_anew": self.luck_anew}
        return {"us": self.time_us, **{k: v and v.to_json() for k, v in shares.items()}}


@dataclass(frozen=True, slots=True)
class Step:
    """An event that makes the failure more likely.

    It holds the failure rates of random reruns that branch off just before and just after the
    event.
    """

    event: Event
    before: Point
    after: Point

    @property
    def rise(self) -> float:
        """The estimated probability of failure just after this event, minus that just before it."""
        return _rise(self.before, self.after)

    def to_json(self) -> dict[str, Any]:
        """Return the event and the failure rates before and after it as JSON-compatible data."""
        parts = {name: getattr(self, name).to_json() for name in ("event", "before", "after")}
        return {**parts, "rise": self.rise}


@dataclass(frozen=True, slots=True)
class Decision:
    """The result of a root-cause analysis: which event, if any, made a failure nearly inevitable.

    That event is called the deciding event. The failure rate at a point in the run is the fraction
    of reruns that fail when they replay the run up to that point and then continue at random.

    Attributes:
        conclusion: "event" if one event decided the failure; "bound to fail" if it was likely from
            the start; "shared" if a few events together raise the failure rate by at least 0.5;
            "gradual" if many events each raise it a little; "stopped" if the budget ran out first.
        curve: The failure rates at the start, around candidate events, and at the failure.
        event: The deciding event. ``before`` and ``after`` are the rates around it.
        by: "faults" if the fault schedule decided, "luck" if other randomness did, None if unknown.
        span: For "gradual", the points between which the rate rises most.
        steps: Without a deciding event, the main contributing events in time order.
        stopped: The exhausted budget, if one ended the search.
    """

    run: FailingRun
    conclusion: Conclusion
    runs: int
    curve: tuple[Point, ...]
    event: Event | None = None
    before: Point | None = None
    after: Point | None = None
    by: Literal["luck", "faults"] | None = None
    span: tuple[Point, Point] | None = None
    steps: tuple[Step, ...] = ()
    stopped: str = ""

    @property
    def answer(self) -> str:
        """The `conclusion`, with "gradual" spelled "creeps up", which existing scripts expect."""
        return "creeps up" if self.conclusion == "gradual" else self.conclusion

    @property
    def rise(self) -> float:
        """How much the deciding event raises the failure probability, or 0 if none was found."""
        if self.before is None or self.after is None:
            return 0.0
        return _rise(self.before, self.after)

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data, with schema ``splitbrain.decided/1``."""
        run = self.run
        return {
            "schema": SCHEMA,
            "scenario": run.scenario.name,
            "seed": run.seed,
            "kind": run.kind,
            "failed_us": run.time_us,
            "conclusion": self.conclusion,
            "answer": self.answer,
            "event": self.event and self.event.to_json(),
            "before": self.before and self.before.to_json(),
            "after": self.after and self.after.to_json(),
            "rise": self.rise,
            "decided_by": self.by,
            "span": self.span and [point.to_json() for point in self.span],
            "steps": [step.to_json() for step in self.steps],
            "curve": [point.to_json() for point in self.curve],
            "runs": self.runs,
            "stopped_by": self.stopped or None,
        }


def decide(
    run: FailingRun,
    *,
    draws: int = 1,
    runs: int | None = None,
    seconds: float | None = None,
    file: Path | None = None,
    heard: Callable[[Search], None] = lambda search: None,
) -> Decision:
    """Search for the event that made a run's failure nearly inevitable.

    The search samples continuations: reruns that replay the start of the failing run and then make
    new random choices.

    Args:
        run: The failing run.
        draws: The seed for the random continuations.
        runs: The maximum number of continuations.
        seconds: The wall-clock limit.
        file: A cache of outcomes, from which a stopped search can resume.
        heard: A progress callback, called after each continuation.
    """
    answers = OutcomeCache(run, runs=runs, seconds=seconds, file=file)
    search = Search(answers, draws)
    answers.heard = lambda: heard(search)
    search.run()
    return decision(search)


def decision(search: Search) -> Decision:
    """Summarize the findings of a root-cause search, even if it stopped before finishing."""
    run, turn = search.answers.run, search.turn
    points = _points(run, search)
    curve, asked = tuple(points.values()), search.answers.asked
    if turn is not None:
        before, after = points[turn - 1], points[turn]
        about = event_before(run, turn), before, after, _decided_by(before, after)
        return Decision(run, "event", asked, curve, *about, stopped=search.stopped)
    if search.bound:
        return Decision(run, "bound to fail", asked, curve, stopped=search.stopped)
    steps = tuple(Step(event_before(run, at), points[at - 1], points[at]) for at in search.steps)
    if search.stopped:
        return Decision(run, "stopped", asked, curve, steps=steps, stopped=search.stopped)
    if sum(step.rise for step in steps) >= DECIDING_RISE:
        return Decision(run, "shared", asked, curve, steps=steps)
    return Decision(run, "gradual", asked, curve, span=steepest_span(curve), steps=steps)


def _points(run: FailingRun, search: Search) -> dict[int, Point]:
    """Collect the data that shows how the probability of failure develops during a failing run.

    The search estimated that probability for several values of n, by replaying the first n events
    and continuing at random. The result maps each n to its estimates and the simulated time after n
    events.
    """
    moments = sorted({*search.all_anew, *search.luck_anew})
    active, points = run.begin(), {}
    with closing(active.cluster):
        for moment in moments:
            with suppress(RunError):  # the protocol may raise at the last moment
                advance(active, moment)
            shares = search.all_anew.get(moment), search.luck_anew.get(moment)
            points[moment] = Point(active.cluster.now, *shares)
    return points


def _decided_by(before: Point, after: Point) -> Literal["luck", "faults"] | None:
    """Attribute the failure to the fault schedule ("faults") or to other randomness ("luck").

    The test uses random reruns that keep the original faults and branch off before the root-cause
    event. If these reruns still have a high failure rate, the faults are responsible.
    """
    if before.luck_anew is None:
        return None
    return "faults" if before.luck_anew.value >= _middle(before, after) else "luck"


def _middle(low: Point, high: Point) -> float:
    return (_value(low) + _value(high)) / 2


def _rise(before: Point, after: Point) -> float:
    return round(_value(after) - _value(before), 4)


def _value(point: Point) -> float:
    return 0.0 if point.all_anew is None else point.all_anew.value


def steepest_span(curve: Sequence[Point]) -> tuple[Point, Point]:
    """Return the start and end of the part of the run in which failure became much more likely.

    ``curve`` gives the probability of failure over time. The returned points enclose the middle
    half of its total rise: for a rise from 0 to 1, the part from 0.25 to 0.75.
    """
    points = [point for point in curve if point.all_anew is not None]
    initial_rate, final_rate = _value(points[0]), _value(points[-1])
    low, high = (initial_rate + part * (final_rate - initial_rate) for part in (0.25, 0.75))
    last = max(n for n, point in enumerate(points) if _value(point) <= low)
    return points[last], next(point for point in points[last:] if _value(point) >= high)
