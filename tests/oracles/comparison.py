"""Compare what an oracle computes with what splitbrain reports, over a list of runs."""

from dataclasses import dataclass, field

import pytest


def seed_ranges(sample, ci, rare=()):
    """Return the parameters of a family's fixture: the seeds that each tier runs.

    The sample also has the `rare` seeds, which show something that its first seeds do not.
    """
    return [
        pytest.param([*range(sample), *rare], id="sample", marks=pytest.mark.smoke),
        pytest.param(range(ci), id="ci", marks=pytest.mark.slow),
        pytest.param(range(ci, 6 * ci), id="long", marks=pytest.mark.long),
    ]


@dataclass
class Finding:
    """What an oracle finds out about the instances of a property in one run.

    Attributes:
        violations: For each instance that failed, the first time at which it was wrong.
        held: The number of instances that held.
        owed: The number of instances that are open, because the run ended before their deadline.
    """

    violations: list = field(default_factory=list)
    held: int = 0
    owed: int = 0

    def __add__(self, other):
        violations = self.violations + other.violations
        return Finding(violations, self.held + other.held, self.owed + other.owed)

    @property
    def verdict(self):
        """A check holds if it judged something and nothing is still owed."""
        if self.violations:
            return "violated"
        return "ok" if self.held and not self.owed else "unknown"


def assert_none(disagreements):
    """Fail with the seeds of the (run, description) pairs, and the first run's scenario."""
    if disagreements:
        lines = [f"seed {run.experiment.seed}: {text}" for run, text in disagreements[:20]]
        count, scenario = f"{len(disagreements)} disagreements:", str(disagreements[0][0])
        pytest.fail("\n".join([count, *lines, scenario]), pytrace=False)


def assert_figures(runs, oracle, reported):
    """Assert that two functions of a run agree, on runs that do not all give the same figure."""
    figures = [(run, oracle(run), reported(run)) for run in runs]
    assert_none(
        [
            (run, f"expected {expected}, reported {actual}")
            for run, expected, actual in figures
            if actual != (None if expected is None else pytest.approx(expected, rel=1e-9))
        ]
    )
    assert len({repr(expected) for _, expected, _ in figures}) > 1, "the figure never varies"


def assert_verdicts(runs, check, oracle):
    """Assert that a check gives the oracle's verdicts, on runs that include passes and failures."""
    findings = [(run, oracle(run), run.checks[check]) for run in runs]
    assert_none(
        [
            (run, f"expected {finding.verdict} from {finding}, reported {result}")
            for run, finding, result in findings
            if result.verdict != finding.verdict
        ]
    )
    assert {"ok", "violated"} <= {finding.verdict for _, finding, _ in findings}


def assert_dates(runs, check, oracle):
    """Assert that a check dates each violation at a time when an instance first went wrong."""
    dates = [
        (run, finding.violations, run.checks[check].counterexample.time_us)
        for run in runs
        if (finding := oracle(run)).violations and run.checks[check].verdict == "violated"
    ]
    assert_none(
        [
            (run, f"expected one of {sorted(set(expected))}, reported {actual}")
            for run, expected, actual in dates
            if actual not in expected
        ]
    )
    assert dates, "no run violates the check"
