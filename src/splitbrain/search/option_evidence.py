"""Estimates from passing and failing runs which options a failure needs.

Suppose that a run fails with snapshots, and passes without. That proves little: any change shifts
the schedule, and a rare failure then vanishes whatever it needs. So we weigh *hypotheses*, such as
"it needs nothing", "it needs snapshots and lease reads" or "it needs one of these two". Each says
that the failure never occurs in a run that lacks what it needs, and has an unknown rate in others.

One failure can thus refute a hypothesis. Otherwise its likelihood is that of the outcomes of the
runs which it allows to fail, averaged over all rates. The fewer passes a hypothesis has to put down
to luck, the likelier it is.

Options are numbers here, and this module runs nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import combinations
from math import comb, fsum, prod
from typing import NamedTuple

Options = frozenset[int]
_MAX_NEEDED = 3
_MIN_SPREAD = 0.003  # below this, the outcome of one more rerun would change little


class Need(NamedTuple):
    """The finding that a failure needs one option, or at least one of two."""

    options: tuple[int, ...]
    probability: float


class _Hypothesis(NamedTuple):
    options: Options
    is_either: bool = False  # otherwise the failure needs all of them

    def causes_in(self, on: Options) -> int:
        """Count the causes of the failure in a run. Runs with equally many share a rate."""
        return len(self.options & on) if self.is_either else int(self.options <= on)


@dataclass(slots=True)
class Sample:
    """Runs in which the failure has the same rate, given the options that it needs.

    Attributes:
        failures: The number of runs that had the failure, by their options.
        passes: The same for the runs that did not have it.
    """

    failures: Counter[Options] = field(default_factory=Counter[Options])
    passes: Counter[Options] = field(default_factory=Counter[Options])

    def outcomes(self, hypothesis: _Hypothesis, causes: int) -> tuple[int, int]:
        """Count the failures and the passes among the runs that had this number of causes."""
        failures, passes = (
            sum(count for on, count in runs.items() if hypothesis.causes_in(on) == causes)
            for runs in (self.failures, self.passes)
        )
        return failures, passes

    def likelihood(self, hypothesis: _Hypothesis) -> Fraction:
        """Return the chance of these outcomes, if every rate is equally likely."""
        likelihood = Fraction(1)
        max_causes = 2 if hypothesis.is_either else 1
        for causes in range(1, max_causes + 1):
            failures, passes = self.outcomes(hypothesis, causes)
            likelihood /= (failures + passes + 1) * comb(failures + passes, failures)
        return likelihood

    def rate(self, hypothesis: _Hypothesis, causes: int) -> float:
        """Estimate the chance that one more run fails, by Laplace's rule of succession."""
        failures, passes = self.outcomes(hypothesis, causes)
        return (failures + 1) / (failures + passes + 2)


class OptionEvidence:
    """The evidence that the runs so far give about one failure.

    Args:
        prior_odds: For each option, the odds that a failure needs it.
        causes: The options that may be one of two independent causes of a failure.
        first: The options of the first failing run. It was chosen because it failed, so it says
            nothing about the rate, and belongs to no sample.

    Attributes:
        seeds: The seeds of a campaign, each with its own faults.
        reruns: Variants of the first failing run, which share its faults.
    """

    def __init__(
        self, prior_odds: Mapping[int, Fraction], causes: Collection[int], first: Options
    ) -> None:
        self._prior_odds = prior_odds
        self._causes = Options(causes)
        self._first = first
        self.seeds = Sample()
        self.reruns = Sample()

    def needs(self, min_probability: float) -> list[Need]:
        """Return the options that the failure likely needs, or a pair of which it needs one."""
        posterior = self._posterior()
        suspects = _involved(posterior)

        def need(*options: int) -> Need:
            """Add up the hypotheses by which no run fails without these options."""
            others = Options(suspects).difference(options)
            chances = (p for one, p in posterior.items() if not one.causes_in(others))
            return Need(options, fsum(chances))

        likeliest = max(posterior, key=posterior.__getitem__)
        found = [need(*sorted(likeliest.options))] if likeliest.is_either else map(need, suspects)
        return [one for one in found if one.probability >= min_probability]

    def next_to_switch_off(self, sample: Sample, switchable: Collection[int]) -> Options | None:
        """Choose the options to switch off in the sample's next run; None if no run would help.

        The best choice is the one about whose outcome the hypotheses disagree most.
        """
        posterior = self._posterior()
        suspects = _involved(posterior)

        def suspicion(option: int) -> float:
            return fsum(p for one, p in posterior.items() if option in one.options)

        ranked = sorted((one for one in suspects if one in switchable), key=suspicion)
        choices = [
            *(Options(ranked[:count]) for count in range(len(ranked) + 1)),
            *(Options([option]) for option in ranked),
            *map(Options, combinations(ranked[-3:], 2)),
        ]
        rates = {one: (0.0, sample.rate(one, 1), sample.rate(one, 2)) for one in posterior}

        def spread(off: Options) -> float:
            """Return the variance, over the hypotheses, of the chance that the run fails."""
            on = Options(suspects) - off
            chances = [(p, rates[one][one.causes_in(on)]) for one, p in posterior.items()]
            mean = fsum(p * rate for p, rate in chances)
            return fsum(p * rate * rate for p, rate in chances) - mean * mean

        best = max(choices, key=spread)
        return best if spread(best) >= _MIN_SPREAD else None

    def _hypotheses(self) -> Iterator[_Hypothesis]:
        """Yield the hypotheses that no failure has refuted."""
        failing = [self._first, *self.seeds.failures, *self.reruns.failures]
        in_all = Options.intersection(*failing)
        for size in range(_MAX_NEEDED + 1):
            yield from (_Hypothesis(Options(some)) for some in combinations(sorted(in_all), size))
        in_some = Options().union(*failing)
        for pair in combinations(sorted(in_some & self._causes), 2):
            either = _Hypothesis(Options(pair), is_either=True)
            if all(map(either.causes_in, failing)):
                yield either

    def _posterior(self) -> dict[_Hypothesis, float]:
        """Return the probability of each hypothesis."""
        weights = {}
        for one in self._hypotheses():
            prior = prod((self._prior_odds[option] for option in one.options), start=Fraction(1))
            if one.is_either:
                prior /= 2  # two bugs that fail alike are rarer than one that needs two options
            weights[one] = prior * self.seeds.likelihood(one) * self.reruns.likelihood(one)
        highest = max(weights.values())  # the weights themselves may be too small for a float
        relative = {one: float(weight / highest) for one, weight in weights.items()}
        total = fsum(relative.values())
        return {one: weight / total for one, weight in relative.items()}


def _involved(hypotheses: Collection[_Hypothesis]) -> list[int]:
    return sorted({option for one in hypotheses for option in one.options})
