"""All-reduce time, mean time to failure (MTTF) and goodput of simulated training jobs.

A derived reference must be met within 2 %, and a published one within its rounding. The whole 95 %
confidence interval must also be narrower than 2 % of the value.

The one-node model is also checked against the message-level job, with the same 100 failures. Their
goodput and each kind of loss must agree within one percentage point.

The published values are projections by Kokolis et al. (HPCA 2025), not measurements of a job. They
and the paper's failure rate come from secondary sources, and were not checked against its full
text.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import exp, expm1
from random import Random
from statistics import fmean
from typing import Any

from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.check.stats import student_interval
from splitbrain.sim.check.training import LOSSES

_TOLERANCE = 0.02
_META_RATE = 6.5
_META = "Kokolis et al., HPCA 2025"
_META_SETUP = "6.5 failures per 1,000 machine-days, 8 GPUs each; instant detection and replacement"


def _metrics(name: str, changes: dict[str, Any], runs: int = 1) -> list[dict[str, Any]]:
    scenario = scenario_of(name, {**changes, "checks": []})
    (family,) = scenario.metrics
    return [run_scenario(scenario, seed + 1, trace=False).metrics[family] for seed in range(runs)]


def _mttf_s(gpus: int, rate: float = _META_RATE) -> float:
    return 86_400_000 / (gpus / 8 * rate)


def _jobs(failures: int, gpus: int, rate: float, **parameters: str) -> list[dict[str, Any]]:
    """Simulate about ``failures`` failures in independent runs, under the formulas' assumptions."""
    ideal = {"gpus": gpus, "failure_rate": rate, "spares": 0, "repair": 0, "heartbeat_timeout": 0}
    runs = max(20, failures // 10_000)
    duration = f"{failures / runs * _mttf_s(gpus, rate):.0f}s"
    return _metrics(
        "training-cluster", {"parameters": ideal | parameters, "duration": duration}, runs
    )


def compare(source: Source, name: str, reference: float, samples: Sequence[float]) -> Row:
    """Compare a mean with a reference, which is published if ``source`` has a rounding error."""
    ours, interval = fmean(samples), student_interval(samples)
    low, high = (interval.low, interval.high) if interval else (ours, ours)
    name += " (published)" if source.rounding else " (derived)"
    row = source.row(name, reference, ours, source.rounding or _TOLERANCE * reference)
    note = f"{row.assumption}; 95 % interval {low:.5g} to {high:.5g} from {len(samples)} runs"
    return replace(row, ok=row.ok and high - low < _TOLERANCE * ours, assumption=note)


def all_reduce_rows() -> Iterator[Row]:
    """Time a collective whose cost is mostly bandwidth, and one whose cost is mostly latency."""
    for ranks, megabytes, latency_us in ((8, 4_000, 3), (16, 100, 500)):
        changes = {
            "nodes": ranks,
            "node_parameters": {},
            "parameters.gradient_mb": megabytes,
            "link": {"latency": f"{latency_us}us", "bandwidth": "450GB/s"},
            "duration": "200ms",
        }
        source = Source("Patarasuk, Yuan, JPDC 69(2), 2009", f"450 GB/s, {latency_us} µs per hop")
        times = [one["mean_us"] / 1e3 for one in _metrics("all-reduce-straggler", changes, 3)]
        expected = 2 * (ranks - 1) * (megabytes / ranks / 450 + latency_us / 1e3)
        yield compare(source, f"{megabytes:,} MB over {ranks} ranks, ms", expected, times)


def mttf_rows() -> Iterator[Row]:
    """Measure the training time between interruptions."""
    # The exact 0.22535 h is 0.16 % from rounding to 0.22; two standard errors must be below that.
    sizes = ((16_384, 1.8, 0.05, 80_000), (131_072, 0.23, 0.005, 1_700_000))
    for gpus, published, rounding, failures in sizes:
        hours = [one["mttf_us"] / 3.6e9 for one in _jobs(failures, gpus, _META_RATE, restart="0s")]
        name, source = f"MTTF of {gpus:,} GPUs, h", Source(_META, _META_SETUP)
        yield compare(replace(source, rounding=rounding), name, published, hours)
        yield compare(source, name, _mttf_s(gpus) / 3_600, hours)


def effective_time_rows(failures: int = 20_000) -> Iterator[Row]:
    """Measure the effective training time ratio (ETTR) of 16,000 GPUs."""
    source = Source(_META, f"{_META_SETUP}; non-blocking checkpoints, restart in 5 min")
    rate = 60 / _mttf_s(16_000)
    for minutes, published, rounding in ((60, 0.7, 0.05), (5, 0.93, 0.005)):
        jobs = _jobs(
            failures, 16_000, _META_RATE, checkpoint_every=f"{minutes}m", save="0s", restart="5m"
        )
        name, ours = f"ETTR, checkpoint every {minutes} min", [one["goodput"] for one in jobs]
        yield compare(replace(source, rounding=rounding), name, published, ours)
        yield compare(source, name, exp(-rate * 5) * rate * minutes / expm1(rate * minutes), ours)


def goodput_rows(
    intervals_s: Sequence[int] = (289, 578, 1_155, 2_311, 4_621), failures: int = 15_000
) -> Iterator[Row]:
    """Measure goodput around Young's optimal checkpoint interval, 1,155 s."""
    mttf_s = 11_124
    source = Source(
        "Daly, FGCS 22(3), 2006", "MTTF 3.09 h as for Llama 3, save 1 min, restart 5 min"
    )
    for every_s in intervals_s:
        rate = _mttf_s(16_384, 1) / mttf_s
        jobs = _jobs(
            failures, 16_384, rate, checkpoint_every=f"{every_s}s", save="1m", restart="5m"
        )
        expected = every_s / (mttf_s * exp(300 / mttf_s) * expm1((every_s + 60) / mttf_s))
        name = f"goodput, checkpoint every {every_s:,} s"
        yield compare(source, name, expected, [one["goodput"] for one in jobs])


def both_models(
    outages: Sequence[tuple[float, Sequence[int]]], detection: str, duration_s: int
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Run ``training-job`` and its coarse model under the same (time in s, machines) outages."""
    timed = [(f"{at_s:.3f}s", machines) for at_s, machines in outages]
    faults = [{"at": at, "for": "20s", "crash": [f"w{m + 1}" for m in ms]} for at, ms in timed]
    calls = [
        {"at": at, "node": "n1", "invoke": "FailMachines", "with": {"machines": ms}}
        for at, ms in timed
    ]
    parameters = {
        "gpus": 32,
        "spares": 1,
        "failure_rate": 0,
        "repair": "20s",
        "checkpoint_every": "20s",
        "save": "1s",
        "restart": "5s",
        # On average, the timeouts began half a heartbeat or step before the failure.
        "heartbeat_timeout": "2500ms",
        "collective_timeout": "29s",
    }
    common = {"parameters.detection": detection, "duration": f"{duration_s}s"}
    (detailed,) = _metrics("training-job", {"faults": faults, **common})
    (coarse,) = _metrics(
        "training-cluster", {"parameters": parameters, "workload": calls, **common}
    )
    return detailed, coarse


def validation_rows(failures: int = 100) -> Iterator[Row]:
    """Compare the coarse model with the message-level one, to one percentage point of the run."""
    rng = Random(1)
    domains = ([0], [1], [2], [3], [0, 1], [2, 3])
    outages = [(150 * (n + 0.1 + 0.8 * rng.random()), domains[n % 6]) for n in range(failures)]
    source = Source("the message-level model", f"4 ranks, 1 spare, the same {failures} failures")
    for detection in ("heartbeat", "timeout"):
        models = both_models(outages, detection, 150 * failures + 60)
        detailed, coarse = ({"goodput": one["goodput"], **one["lost"]} for one in models)
        for key in ("goodput", *LOSSES):
            name = f"by {detection}: {key}, % (derived)"
            yield source.row(name, 100 * detailed[key], 100 * coarse[key], 1.0)
