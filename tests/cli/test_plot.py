"""``splitbrain plot``: default kinds, output paths and invalid options."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


pytest.importorskip("matplotlib")

TINY_DETECTORS = """\
name: watched
title: A crash is noticed
protocol: heartbeat
parameters: {interval: 200ms, detectors: {fixed: {use: fixed, timeout: 500ms}}}
nodes: 3
faults: [{at: 1s, crash: n3}]
metrics: [qos]
duration: 3s
seeds: [1, 2, 3]
"""


@pytest.fixture
def watched(folder: Path) -> Path:
    path = folder / "watched.yaml"
    path.write_text(TINY_DETECTORS)
    return path


@pytest.fixture
def run(splitbrain: Splitbrain, watched: Path) -> Path:
    return Path(json.loads(splitbrain("run", watched, "--json").stdout)["artifacts"]["folder"])


@pytest.mark.slow
def test_the_default_plot_is_written_beside_the_trace(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("plot", run)
    assert (done.exit_code, done.stdout.strip()) == (0, str(run / "suspicion.svg"))
    assert (run / "suspicion.svg").stat().st_size > 1000


@pytest.mark.slow
def test_a_kind_can_be_chosen_and_a_trace_named(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("plot", run / "trace.jsonl.gz", "--kind", "timeline")
    assert done.stdout.strip() == str(run / "timeline.svg")
    output = json.loads(splitbrain("plot", run, "--kind", "timeline", "--json").stdout)
    assert output == {"schema": "splitbrain.plot/1", "figure": str(run / "timeline.svg")}


@pytest.mark.slow
def test_a_scenario_is_run_first(splitbrain: Splitbrain, watched: Path, run: Path) -> None:
    asked = ("--kind", "spacetime", "--window", "900ms..1300ms")
    assert splitbrain("plot", watched, *asked).stdout.strip() == "watched-spacetime.svg"
    splitbrain("plot", run, *asked)
    assert Path("watched-spacetime.svg").read_bytes() == (run / "spacetime.svg").read_bytes()


@pytest.mark.slow
def test_a_campaign_is_plotted_as_a_cdf(splitbrain: Splitbrain, watched: Path) -> None:
    splitbrain("campaign", watched, "--seeds", 3, "--workers", 1, "--out", "many")
    done = splitbrain("plot", "many", "--metric", "qos.fixed.t_d")
    assert (done.exit_code, done.stdout.strip()) == (0, "many/cdf.svg")
    text = Path("many/cdf.svg").read_text()
    assert "time to detect a crash (s)" in text and "3 seeds" in text


@pytest.mark.slow
def test_plotting_a_stored_sweep_matches_its_plot_option(
    splitbrain: Splitbrain, watched: Path
) -> None:
    vary = ("--vary", "link.latency=1ms,20ms", "--seeds", "1..3", "--workers", 1)
    splitbrain("sweep", watched, *vary, "--out", "many", "--plot", "then.svg")
    assert splitbrain("plot", "many").stdout.strip() == "many/sweep.svg"
    assert Path("many/sweep.svg").read_bytes() == Path("then.svg").read_bytes()
    splitbrain("plot", "many", "--kind", "cdf", "--metric", "qos.fixed.t_d")
    assert "link.latency=20ms" in Path("many/cdf.svg").read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--pair", "n1"], "expected MONITOR:TARGET"),
        (["--pair", "n1:n9"], "no detector reported on n1 → n9"),
        (["--kind", "gossip"], "no rumor"),
        (["--out", "x.bmp"], "must end in"),
        (["--window", "5"], "expected START..END"),
        (["--window", "9s..10s"], "the run, which lasts from 0s to 3s"),
        (["--kind", "spacetime", "--window", "0s..3s", "--only", "type=Vote"], "no message"),
        (["--only", "kin=drop"], "kin"),
        (["--kind", "cdf"], "is one run"),
        (["--seed", "3"], "is a finished run"),
    ],
)
def test_invalid_options_exit_with_2(
    splitbrain: Splitbrain, run: Path, arguments: list[str], message: str
) -> None:
    done = splitbrain("plot", run, *arguments)
    assert (done.exit_code, done.stdout) == (2, "")
    assert message in done.stderr


def test_a_damaged_trace_is_refused(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "trace.jsonl").write_text("{}\n")
    done = splitbrain("plot", folder)
    assert done.exit_code == 2
    assert "line 1" in done.stderr


@pytest.mark.slow
def test_invalid_kinds_metrics_and_campaign_folders_are_rejected(
    splitbrain: Splitbrain, watched: Path
) -> None:
    splitbrain("campaign", watched, "--seeds", 2, "--workers", 1, "--out", "many")
    assert "expected one of: cdf, sweep" in splitbrain("plot", "many", "--kind", "roles").stderr
    assert "no run has the metric t_d" in splitbrain("plot", "many", "--metric", "t_d").stderr
    Path("many/campaign.json").write_text("{")
    assert "the results cannot be read" in splitbrain("plot", "many").stderr


@pytest.mark.slow
def test_size_resolution_title_and_footer_are_options(splitbrain: Splitbrain) -> None:
    from PIL import Image

    plot = ("plot", "two-phase-coordinator-crash")
    splitbrain(*plot, "--size", "12.7x7.62cm", "--dpi", "40", "-o", "small.png")
    with Image.open("small.png") as image:
        assert image.size == (200, 120)
    splitbrain(*plot, "--title", "Blocking", "--no-footer", "-o", "bare.svg")
    drawn = Path("bare.svg").read_text(encoding="utf-8")
    assert "Blocking" in drawn and "seed 1" not in drawn
    splitbrain(*plot, "-o", "paper.pdf")
    pdf = Path("paper.pdf").read_bytes()
    assert b"/FontFile2" in pdf and b"/Type3" not in pdf
