"""Comparison of simulated and real runs, and machine calibration."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from splitbrain.cli import progress
from splitbrain.cli.real_cluster.calibrate import machine_table
from splitbrain.cli.real_cluster.compare import explain_row
from splitbrain.grpc_runner import simulator_comparison as comparison
from splitbrain.grpc_runner.calibration import Machine, read_machine
from splitbrain.grpc_runner.measured_latencies import Timings
from splitbrain.grpc_runner.simulator_comparison import Row, Sample, compare
from splitbrain.protocols.api import MS
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.links.latency import Constant, Empirical, Latency
from splitbrain.sim.validation import FieldError
from tests.cli.conftest import Splitbrain, folder, splitbrain

pytestmark = pytest.mark.moderate


__all__ = ["folder", "splitbrain"]  # fixtures

NONE = Constant(0)
RAW = {
    "name": "calm",
    "title": "Three servers and two clients",
    "protocol": "raft",
    "nodes": 3,
    "link": {"latency": "1ms..2ms"},
    "traffic": {
        "clients": 2,
        "think": "10ms",
        "keys": 10,
        "from": "1s",
        "client": {"timeout": "500ms"},
    },
    "checks": ["linearizable"],
    "duration": "3s",
}


def test_confidence_interval_overlap() -> None:
    """Of 10, 12, 14: mean 12, Student's t for 2 degrees 4.303, so 12 ± 4.303 · 2 / √3 = ± 4.97."""
    sample = Sample((10.0, 12.0, 14.0))
    assert sample.ends == pytest.approx((12 - 4.968, 12 + 4.968), abs=0.01)
    assert sample.meets(Sample((16.9, 16.9)))
    assert not sample.meets(Sample((17.1, 17.1)))


def pretend(monkeypatch: pytest.MonkeyPatch, machine: Machine) -> None:
    """Replace real runs by simulations calibrated to ``machine``."""

    def run_real(scenario: Any, seed: int, trace: bool, progress: Any) -> Any:
        known = replace(machine.under(scenario), metrics=scenario.metrics)
        return run_scenario(known, seed + 1000, trace=trace, progress=progress)

    monkeypatch.setattr(comparison, "run_real", run_real)
    monkeypatch.setattr(comparison, "measure_machine", lambda scenario, progress: machine)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize(
    "part",
    ["sync", *(pytest.param(part, marks=pytest.mark.slow) for part in ("transport", "service"))],
)
def test_difference_is_attributed_to_the_responsible_latency(
    part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    laws: dict[str, Latency] = {"transport": NONE, "sync": NONE, "service": NONE}
    machine = Machine(**{**laws, part: Constant(2 * MS)})
    pretend(monkeypatch, machine)
    found = compare(from_value(RAW), runs=3, seeds=3, machine=None)
    rows = {row.name: row for row in found.rows}
    assert found.same_verdicts
    assert rows["latency, median"].because == part
    assert rows["elections"].because == ""
    known = compare(from_value(RAW), runs=3, seeds=3, machine=machine)
    assert {row.because for row in known.rows} == {""}


@pytest.mark.slow
def test_unexplained_difference_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    pretend(monkeypatch, Machine(NONE, Constant(5 * MS), NONE))
    monkeypatch.setattr(
        comparison, "measure_machine", lambda scenario, progress: Machine(NONE, NONE, NONE)
    )
    found = compare(from_value(RAW), runs=3, seeds=3, machine=None)
    (row,) = [row for row in found.rows if row.name == "latency, median"]
    assert row.because is None


@pytest.mark.parametrize(
    ("then_ms", "told"),
    [
        (None, "differs; no measured latency explains it"),
        (10, "differs; no measured latency explains it"),
        (15, "explains 50% of it: 15ms"),
        (25, "explains more than all of it: 25ms"),
    ],
)
def test_how_much_of_a_difference_is_explained(then_ms: int | None, told: str) -> None:
    def always(ms: int) -> Sample:
        return Sample((ms * 1000.0,) * 2)

    then = None if then_ms is None else always(then_ms)
    row = Row("latency, median", always(10), always(20), None, then)
    assert told in explain_row(row)


def test_calibration_applies_to_a_scenario_and_round_trips(folder: Path) -> None:
    machine = Machine(Constant(500), Empirical((1000, 3000)), Constant(200))
    known = machine.under(from_value(RAW))
    assert known.disk_sync == machine.sync and known.service == machine.service
    link = known.topology.common_link_spec
    assert link is not None and 1500 <= link.latency.expected_us <= 2500
    assert from_value(known.raw).raw == known.raw
    path = folder / "machine.yaml"
    path.write_text(json.dumps(machine.to_value()))
    assert read_machine(path) == machine
    path.write_text("{sync: 1ms, synk: 2ms}")
    with pytest.raises(FieldError, match="did you mean 'sync'"):
        read_machine(path)
    path.write_text("sync: 1ms\nservice: [2ms}")
    with pytest.raises(ScenarioError, match=":2:14: given '}'"):
        read_machine(path)


def test_unmeasured_latency_is_omitted_instead_of_zero(
    splitbrain: Splitbrain, folder: Path
) -> None:
    """Regression: an unmeasured fsync latency was written and simulated as 0."""
    machine = Timings(transport=(300, 500) * 5, sync=(4_000,), service=(100.0,)).machine()
    assert sorted(machine.to_value()) == ["service", "transport"]
    assert machine.under(from_value(RAW)).disk_sync == from_value(RAW).disk_sync
    assert any(re.search("fsync +not measured", x) for x in machine_table(machine))
    (folder / "calm.yaml").write_text(json.dumps(RAW))
    (folder / "machine.yaml").write_text(json.dumps(machine.to_value()))
    done = splitbrain("run", "calm.yaml", "--machine", "machine.yaml")
    assert done.exit_code == 2
    assert "machine.yaml.sync: given nothing" in done.stderr and "write 0ms" in done.stderr


@pytest.mark.slow
def test_comparison_reports_progress(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pretend(monkeypatch, Machine(NONE, NONE, NONE))
    times = count()
    monkeypatch.setattr(progress, "_SILENT_S", 1)
    monkeypatch.setattr(progress._lines, "__defaults__", (lambda: next(times),))
    (folder / "calm.yaml").write_text(json.dumps(RAW))
    words = ("compare", "calm.yaml", "--runs", "2", "--seeds", "2")
    told = splitbrain(*words).stderr
    assert re.search(r"2 real runs of 3s: 50% \(3s of 6s run\), \d+ s left", told), told
    assert splitbrain(*words, "--quiet").stderr == splitbrain(*words, "--json").stderr == ""


@pytest.mark.slow
def test_run_takes_a_machine(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "calm.yaml").write_text(json.dumps({**RAW, "metrics": ["operations"]}))
    (folder / "machine.yaml").write_text("{transport: 0ms, sync: 5ms, service: 0ms}")
    medians = []
    for more in ([], ["--machine", "machine.yaml"]):
        told = json.loads(splitbrain("run", "calm.yaml", "--json", *more).stdout)
        medians.append(told["metrics"]["operations"]["by_operation"]["put"]["latency_us"]["p50"])
    assert medians[1] - medians[0] > 9_000  # a write takes two syncs, one after the other
    refused = splitbrain("run", "calm.yaml", "--on", "grpc", "--machine", "machine.yaml")
    assert (refused.exit_code, "--on grpc runs on this one" in refused.stderr) == (2, True)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_calibrate_and_compare_on_real_processes(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "calm.yaml").write_text(json.dumps(RAW))
    assert splitbrain("calibrate", "calm.yaml", "-q").exit_code == 0
    machine = read_machine(folder / "machine.yaml")
    assert 50 < machine.sync.expected_us < 1_000 * MS
    assert 20 < machine.service.expected_us < 100 * MS
    done = splitbrain("compare", "calm.yaml", "--runs", "2", "--seeds", "3", "--json")
    told = json.loads(done.stdout)
    assert (done.exit_code, told["same_verdicts"]) == (0, True)
    figures = {one["figure"]: one for one in told["figures"]}
    assert (
        figures["latency, median"]["real"]["mean"] > figures["latency, median"]["simulated"]["mean"]
    )
