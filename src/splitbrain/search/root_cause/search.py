"""Search for the event that made a run's failure nearly inevitable: the deciding event.

A continuation is a rerun that replays the failing run up to some point and then makes new random
choices. The search looks for the point at which the failure rate of continuations jumps.

The rate is measured at the start of the run, and is 1 at the failure. Probabilistic bisection
samples the most informative point between them until one event remains. Independent continuations
then measure the rates just before and after that event. If it explains only part of the rise, the
search continues in the rest of the run.

An event is deciding if the rate rises there by at least `DECIDING_RISE`, to more than
`INEVITABLE_RATE`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from math import sqrt

from splitbrain.search.root_cause.change_point import gaps, posterior_median
from splitbrain.search.root_cause.failure_rates import FailureRate
from splitbrain.search.root_cause.outcome_cache import BudgetExhausted, OutcomeCache

INEVITABLE_RATE = 0.7
"""The failure rate of continuations above which a failure counts as inevitable."""
DECIDING_RISE = 0.5
"""The minimum increase in failure rate for an event to count as deciding."""
CONCLUSIVE_RISE = 0.8
"""An increase in failure rate so large that no other event is searched for."""
MIN_SEARCHED_RISE = 0.35
"""The minimum increase in failure rate for a span of events to be searched."""
CONTRIBUTING_RISE = 0.25
"""The minimum increase in failure rate for an event to count as contributing."""
INITIAL_SAMPLES, MIN_SAMPLES, MAX_SAMPLES = 16, 30, 200
"""Sample sizes: at the start of the run, and the minimum and maximum around a candidate event."""
EVENT_BUDGET = 20_000
"""A budget of simulated events per measurement, within which short runs may take more samples."""
_SAMPLE_BATCH = 10
_ATTEMPTS = 3
_BISECTION_SAMPLES = 50
"""The number of samples after which bisection settles on the most probable event."""
_ACCEPT_PROBABILITY, _NEGLIGIBLE_PROBABILITY = 0.9, 0.02


@dataclass(slots=True)
class Search:
    """The state of a search for the deciding event, which made a run's failure nearly inevitable.

    The search samples continuations: reruns that replay the start of the failing run and then make
    new random choices.

    A moment is a branch point, counted in events; see `splitbrain.search.root_cause.branched_runs`.

    Attributes:
        draws: The seed for the random continuations.
        compares: Whether to measure also with unchanged faults, to attribute the failure.
        all_anew: Failure rates by moment, with all randomness resampled, including later faults.
        luck_anew: Failure rates by moment, with the faults unchanged.
        turn: The moment just after the deciding event, or None if there is none.
        found: The moment just after each candidate event that was measured.
        left: The number of remaining candidate events.
        stopped: The exhausted budget, if one ended the search.
    """

    answers: OutcomeCache
    draws: int = 1
    compares: bool = True
    all_anew: dict[int, FailureRate] = field(default_factory=dict)
    luck_anew: dict[int, FailureRate] = field(default_factory=dict)
    turn: int | None = None
    found: list[int] = field(default_factory=list)
    left: int = 0
    stopped: str = ""
    _answers: dict[int, FailureRate] = field(default_factory=dict)  # all samples, by moment
    _measured: dict[int, FailureRate] = field(default_factory=dict)

    def run(self) -> None:
        """Search for the event that made the failure nearly inevitable.

        The search ends when it finds the event, shows that there is none, or exhausts its budget.
        """
        try:
            self.measure(0, INITIAL_SAMPLES)
            if not self.bound:
                self._find()
            self._compare()
        except BudgetExhausted as spent:
            self.stopped = str(spent)

    @property
    def bound(self) -> bool:
        """Whether the failure was nearly inevitable from the start of the run."""
        return 0 in self.all_anew and self.all_anew[0].value > INEVITABLE_RATE

    @property
    def steps(self) -> list[int]:
        """The 1-based positions in the run of the events that made failure much more likely."""
        return [
            after
            for after in sorted(self.found)
            if self.rise((after - 1, after)) >= CONTRIBUTING_RISE
        ]

    # -- sampling -----------------------------------------------------------------------------

    def measure(self, moment: int, runs: int) -> None:
        """Estimate the probability of failure after the first ``moment`` events of the failing run.

        This adds ``runs`` samples to the estimate. Each replays those events and continues at
        random. All positions in the run use the same seeds (common random numbers), so a difference
        between two adjacent positions is caused by the event between them.
        """
        if moment == self.answers.run.moments:
            return
        share = self._measured.get(moment, FailureRate(0, 0))
        for number in range(share.runs, share.runs + runs):
            share = share.with_one(self._fails(moment, f"measured {number}"))
        self.all_anew[moment] = self._measured[moment] = share

    def _sample(self, moment: int) -> None:
        """Replay the first ``moment`` events, continue with a new seed, and record the outcome."""
        self._fails(moment, f"asked at {moment}, {self._runs(moment)}")

    def _runs(self, moment: int) -> int:
        return self._answers[moment].runs if moment in self._answers else 0

    def _fails(self, moment: int, name: str, *, faults: bool = True) -> bool:
        fails = self.answers.fails((faults, moment, f"{self.draws}/{name}"))
        if faults:
            self._answers[moment] = self._answers.get(moment, FailureRate(0, 0)).with_one(fails)
        return fails

    # -- searching ----------------------------------------------------------------------------

    def _find(self) -> None:
        """Search for the event that made the failure nearly inevitable.

        If the best candidate explains too little of the rise in failure rate, search for further
        events.
        """
        end = self.answers.run.moments
        self.all_anew[end] = self._answers[end] = FailureRate(1, 1)
        spans = [(0, end)]
        for _ in range(_ATTEMPTS):
            span = max(spans, key=self.rise, default=(0, 0))
            if self.rise(span) < MIN_SEARCHED_RISE:
                break
            after = self._narrow(*span)
            self.measure(after - 1, MIN_SAMPLES)
            self.measure(after, MIN_SAMPLES)
            self.found.append(after)
            if self.rise((after - 1, after)) >= CONCLUSIVE_RISE:
                self.turn = after
                return
            spans.remove(span)
            spans += [(span[0], after - 1), (after, span[1])]
            if self._may_decide(after) and max(map(self.rise, spans), default=0) < DECIDING_RISE:
                break
        by_rise = sorted(self.found, key=lambda after: -self.rise((after - 1, after)))
        self.turn = next((after for after in by_rise if self._decides(after)), None)

    def _narrow(self, first: int, last: int) -> int:
        """Bisect a range of events to find the event at which the failure rate most likely jumps.

        Return the position just after that event.
        """
        samples = 0
        while True:
            here = ((m, share) for m, share in self._answers.items() if first <= m <= last)
            found = gaps(sorted(here))
            best = max(found, key=lambda gap: gap.probability)
            self.left = sum(
                gap.events for gap in found if gap.probability > _NEGLIGIBLE_PROBABILITY
            )
            if best.events == 1 and (
                best.probability >= _ACCEPT_PROBABILITY or samples >= _BISECTION_SAMPLES
            ):
                return best.last
            gap, at = (
                (best, (best.first + best.last) // 2)
                if samples >= _BISECTION_SAMPLES
                else posterior_median(found)
            )
            if gap.events > 1:
                at = min(max(at, gap.first + 1), gap.last - 1)
            else:  # both sides were sampled: pick the one with fewer samples
                sides = [m for m in (gap.first, gap.last) if m < self.answers.run.moments]
                at = min(sides, key=self._runs)
            self._sample(at)
            samples += 1

    def rise(self, span: Sequence[int]) -> float:
        """Return how much the probability of failure grows between two positions in the run.

        ``span`` holds the earlier and the later position, each counted in events from the start.
        """
        return self.all_anew[span[1]].value - self.all_anew[span[0]].value

    def _may_decide(self, after: int) -> bool:
        return (
            self.rise((after - 1, after)) >= DECIDING_RISE
            and self.all_anew[after].value > INEVITABLE_RATE
        )

    def _decides(self, after: int) -> bool:
        """Test whether the event just before position ``after`` made the failure nearly inevitable.

        More reruns are sampled until the answer is statistically significant.
        """
        max_samples = max(MAX_SAMPLES, EVENT_BUDGET // self.answers.run.moments)
        while self.all_anew[after - 1].runs < max_samples:
            margins = [
                (
                    self.rise((after - 1, after)) - DECIDING_RISE,
                    self._error_margin(after - 1, after),
                ),
                (self.all_anew[after].value - INEVITABLE_RATE, self._error_margin(after)),
            ]
            if min(excess - error for excess, error in margins) > 0:
                break
            if min(excess + error for excess, error in margins) < 0:
                break
            self.measure(after - 1, _SAMPLE_BATCH)
            self.measure(after, _SAMPLE_BATCH)
        return self._may_decide(after)

    def _error_margin(self, *moments: int) -> float:
        """Return the error margin of one failure rate, or of the difference between two rates.

        The margin is three standard deviations.
        """
        end = self.answers.run.moments
        return 3 * sqrt(sum(self.all_anew[m].variance for m in moments if m != end))

    def _compare(self) -> None:
        """Measure the failure rates of reruns that keep the original fault schedule.

        This shows whether the faults or other randomness caused the failure.
        """
        if self.turn is None or not self.compares or self.answers.run.scenario.nemesis is None:
            return
        for moment, runs in ((0, 10), (self.turn - 1, 20), (self.turn, 10)):
            fails = [self._fails(moment, f"measured {n}", faults=False) for n in range(runs)]
            self.luck_anew[moment] = FailureRate(sum(fails), runs)
