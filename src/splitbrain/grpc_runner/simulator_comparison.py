"""Compares simulated and real runs of a scenario and attributes their differences.

Each metric gets a mean and a confidence interval over several runs. Where the intervals are
disjoint, the scenario is simulated again with this machine's measured transport, fsync or CPU
latency. A latency that makes the intervals overlap is reported as the cause.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field, replace
from typing import Any

from splitbrain.grpc_runner.calibration import PARTS, Machine
from splitbrain.grpc_runner.measured_latencies import calibration_scenario, timings
from splitbrain.grpc_runner.runner import run_real
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.measures import MEASURES, Measure
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.stats import mean, student_interval
from splitbrain.sim.units import format_duration

Report = Callable[[int, int], None] | None
Phase = Callable[[str], AbstractContextManager[Report]]
"""A context manager factory that announces a named phase and yields its progress callback."""
MetricValues = dict[str, list[float]]
ASSUMPTIONS: Mapping[str, str] = {
    "transport": "messages take beyond the link latency",
    "sync": "an fsync takes",
    "service": "a step spends on the CPU",
}
"""Report wording for each latency that the simulator assumes to be zero by default."""
ALL = "all of these together"


COMPARED_MEASURES: Mapping[str, Measure] = {
    "elections": MEASURES["leaders_elected"],
    "no leader, in all": MEASURES["time_without_leader_s"],
    "several leaders": MEASURES["several_leaders_s"],
    "unavailable": MEASURES["unavailable_s"],
    "operations ok": MEASURES["requests_succeeded"],
    "latency, median": MEASURES["median_latency_s"],
    "latency, 90%": MEASURES["p90_latency_s"],
    "latency, 99%": MEASURES["p99_latency_s"],
}
"""The compared measures, under the names that ``--json`` gives them."""
COMPARED_METRICS: Mapping[str, Callable[[Mapping[str, Any]], float | None]] = {
    name: measure.read for name, measure in COMPARED_MEASURES.items()
}
"""The functions that extract them from a run's metrics. Times are in µs."""


@dataclass(frozen=True, slots=True)
class Sample:
    """A metric's values over independent runs, with their mean and 95% confidence interval."""

    values: tuple[float, ...]

    @property
    def mean(self) -> float:
        """The mean of the metric over the runs."""
        return mean(self.values) or 0.0

    @property
    def ends(self) -> tuple[float, float]:
        """The bounds of the Student's t interval; both equal the mean if there is no variance."""
        found = student_interval(self.values)
        return (self.mean, self.mean) if found is None else (max(0.0, found.low), found.high)

    def meets(self, other: Sample) -> bool:
        """Return whether the two confidence intervals overlap."""
        return self.ends[0] <= other.ends[1] and other.ends[0] <= self.ends[1]

    def to_json(self) -> dict[str, Any]:
        """Return the mean, confidence bounds and sample size as JSON data."""
        return {"mean": self.mean, "low": self.ends[0], "high": self.ends[1], "n": len(self.values)}


@dataclass(frozen=True, slots=True)
class Row:
    """One metric, compared between simulated and real runs.

    Attributes:
        because: The machine latency (transport, fsync or CPU) that explains why the real value
            differs. It is "" if the values agree, and None if no measured latency explains the gap.
        then: The metric's values in a simulation that includes the explaining latency, or all
            measured latencies if no single one suffices.
    """

    name: str
    simulated: Sample
    real: Sample
    because: str | None = ""
    then: Sample | None = None

    @property
    def is_time(self) -> bool:
        """Whether the values are durations in µs, and not counts."""
        return self.name not in COMPARED_MEASURES or COMPARED_MEASURES[self.name].unit == "s"

    @property
    def words(self) -> str:
        """What the report calls the metric, as that of a sweep does."""
        return COMPARED_MEASURES[self.name].words if self.name in COMPARED_MEASURES else self.name

    @property
    def explained(self) -> float:
        """The fraction of the gap between simulated and real means that calibration removes.

        A value above 1 means that the calibrated simulation overshoots the real mean.
        """
        if self.then is None or self.real.mean == self.simulated.mean:
            return 0.0
        gone = (self.then.mean - self.simulated.mean) / (self.real.mean - self.simulated.mean)
        return max(0.0, gone)


@dataclass(slots=True)
class Comparison:
    """The result of comparing simulated and real runs: verdict counts and one row per metric."""

    scenario: Scenario
    simulated: Counter[str] = field(default_factory=Counter)
    real: Counter[str] = field(default_factory=Counter)
    rows: list[Row] = field(default_factory=list)
    machine: Machine | None = None

    @property
    def same_verdicts(self) -> bool:
        """Whether all simulated and real runs had the same verdict."""
        return len(self.simulated) == 1 and list(self.simulated) == list(self.real)


def measure_machine(scenario: Scenario, progress: Report = None) -> Machine:
    """Measure this machine's latencies with a fault-free real run of the scenario."""
    return timings(
        run_real(calibration_scenario(scenario), 1, trace=False, progress=progress)
    ).machine()


def silent(what: str) -> AbstractContextManager[Report]:
    """Return a no-op context manager, used in place of a progress display."""
    return nullcontext()


def compare(
    scenario: Scenario, *, runs: int, seeds: int, machine: Machine | None, phase: Phase = silent
) -> Comparison:
    """Compare ``runs`` real runs of ``scenario`` with ``seeds`` simulated ones.

    ``machine`` calibrates the simulation; None leaves it uncalibrated.
    """
    metrics = tuple(dict.fromkeys((*scenario.metrics, "elections", "operations")))
    asked = replace(scenario, metrics=metrics)
    found = Comparison(scenario, machine=machine)
    known = asked if machine is None else replace(machine.under(scenario), metrics=metrics)
    with phase(f"simulating {seeds} seeds") as report:
        simulated = _collect_metrics(run_scenario, known, seeds, report, found.simulated)
    with phase(f"{runs} real runs of {format_duration(scenario.duration_us)}") as report:
        real = _collect_metrics(run_real, asked, runs, report, found.real)
    found.rows = [
        Row(name, Sample(tuple(simulated[name])), Sample(tuple(real[name])))
        for name in COMPARED_METRICS
        if simulated.get(name) and real.get(name)
    ]
    _explain(found, asked, seeds, phase)
    return found


def _collect_metrics(
    run: Callable[..., RunResult],
    scenario: Scenario,
    count: int,
    report: Report,
    verdicts: Counter[str],
) -> MetricValues:
    """Run the scenario with seeds 1 to ``count``, and return each metric's values.

    The verdicts of the runs are counted too.
    """
    found: MetricValues = {}
    for done in range(count):
        one = run(scenario, done + 1, trace=False, progress=_overall_progress(report, done, count))
        verdicts[one.verdict.verdict] += 1
        for name, read in COMPARED_METRICS.items():
            value = read(one.metrics)
            if value is not None:
                found.setdefault(name, []).append(float(value))
    return found


def _overall_progress(report: Report, done: int, count: int) -> Report:
    """Return a callback that maps one run's progress to the progress of all ``count`` runs."""
    if report is None:
        return None
    return lambda now, end: report(done * end + now, count * end)


def _explain(found: Comparison, asked: Scenario, seeds: int, phase: Phase) -> None:
    """Find which machine latency explains each gap between simulated and real metrics.

    The candidates are transport, fsync and CPU time, which the simulator ignores by default.
    """
    apart = [row for row in found.rows if not row.simulated.meets(row.real)]
    if not apart:
        return
    if found.machine is None:
        with phase("measuring this machine, to explain the differences") as report:
            found.machine = measure_machine(asked, report)
        tried = dict(_calibrated_metrics(asked, found.machine, seeds, phase))
    else:
        tried = {}
    found.rows = [_attribute_difference(row, tried) if row in apart else row for row in found.rows]


def _calibrated_metrics(
    asked: Scenario, machine: Machine, seeds: int, phase: Phase
) -> Iterator[tuple[str, MetricValues]]:
    """Simulate the scenario with the machine's measured latencies, and yield the metrics.

    Each latency (transport, fsync, CPU) is first applied alone, then all are applied together.
    """
    for name, parts in (*((part, (part,)) for part in machine.measured), (ALL, PARTS)):
        with phase(f"simulating with the measured {'machine' if name == ALL else name}") as report:
            known = replace(machine.under(asked, parts), metrics=asked.metrics)
            yield name, _collect_metrics(run_scenario, known, seeds, report, Counter())


def _attribute_difference(row: Row, tried: Mapping[str, MetricValues]) -> Row:
    """Record which measured latency best explains a metric's simulated-versus-real difference.

    If no single latency explains the difference, record the result of applying all of them.
    """
    found = {
        name: Sample(tuple(seen[row.name])) for name, seen in tried.items() if row.name in seen
    }
    all_parts = found.pop(ALL, None)
    met = [name for name, then in found.items() if then.meets(row.real)]
    if met:
        best = min(met, key=lambda name: abs(found[name].mean - row.real.mean))
        return replace(row, because=best, then=found[best])
    if all_parts is not None and all_parts.meets(row.real):
        return replace(row, because=ALL, then=all_parts)
    return replace(row, because=None, then=all_parts)
