"""A sample of each distribution of latency, and draws from them."""

from __future__ import annotations

import random

from splitbrain.sim.links.latency import (
    Constant,
    Empirical,
    Exponential,
    Latency,
    LogNormal,
    Normal,
    Pareto,
    Shifted,
    Uniform,
)

N = 20_000

LAWS = [
    Constant(10_000),
    Uniform(30_000, 40_000),
    Uniform(3, 5),
    Normal(10_000, 2_000),
    Normal(10_000, 2_000, min_us=9_000),
    Normal(1_000, 1_000, min_us=3_500),  # draws again about 160 times on average: the bound bites
    Normal(10, 0, min_us=20),
    Exponential(20_000, min_us=1_000),
    Exponential(1),  # rounding is most of the law
    LogNormal(20_000, 0.5),
    LogNormal(20_000, 1.0, min_us=5_000),
    LogNormal(7, 0.0),
    Pareto(1_000, 4.0),
    Pareto(1_000, 1.0, cap_us=50_000),
    Pareto(1_000, 0.5, cap_us=50_000),
    Empirical((1_000, 2_000, 2_000, 9_000)),
    Shifted(Uniform(3_000, 5_000), -3_000),
    Shifted(Exponential(2_000), 500),
]


def draws(law: Latency, n: int = N, seed: int = 7) -> list[int]:
    draw = law.make_sampler(random.Random(seed))
    return [draw() for _ in range(n)]
