"""A small sweep."""

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.search.sweeps.sweep import Sweep, sweep_of

SCENARIO = """
name: swept
title: A detector on lossy links, and a crash
protocol: heartbeat
parameters: {interval: 1s, detectors: {timeout: {use: fixed, timeout: 2500ms}}}
nodes: 3
link: {latency: 10ms..20ms, loss: 1%}
faults: [{at: 20s, crash: n3}]
checks: [strong-completeness: {bound: 5s}]
metrics: [qos]
duration: 30s
seeds: [1, 2, 3]
"""


VARY = (("link.loss", ("0%", "10%")), ("parameters.interval", ("1s", "500ms")))


@pytest.fixture
def scenario(tmp_path: Path) -> Path:
    path = tmp_path / "swept.yaml"
    path.write_text(SCENARIO)
    return path


@pytest.fixture
def planned(scenario: Path) -> Sweep:
    return sweep_of(load(scenario), VARY)
