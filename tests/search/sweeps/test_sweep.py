"""Planning and running parameter sweeps, with any number of workers."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.search.sweeps.sweep import (
    CampaignError,
    Sweep,
    parse_vary,
    run_sweep,
    sweep_of,
)
from splitbrain.search.sweeps.sweep_store import Store
from splitbrain.sim.campaign.result_store import Row

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("link.loss=0%,1%,5%", ("link.loss", ("0%", "1%", "5%"))),
        ("nodes=3, 5", ("nodes", (3, 5))),
        ("a.b=[1, 2],[3]", ("a.b", ([1, 2], [3]))),
        ("faults.0.for=5s", ("faults.0.for", ("5s",))),
        ("x={a: 1},{a: 2}", ("x", ({"a": 1}, {"a": 2}))),
    ],
)
def test_values_are_read_as_in_a_file(text: str, expected: tuple[str, tuple[Any, ...]]) -> None:
    assert parse_vary(text) == expected


@pytest.mark.parametrize("text", ["", "link.loss", "=1", "link.loss=", "a=[1", "a={b: 1, b: 2}"])
def test_unreadable_values_are_refused(text: str) -> None:
    with pytest.raises(CampaignError, match="--vary"):
        parse_vary(text)


def test_every_combination_has_every_seed_the_last_setting_varying_quickest(
    planned: Sweep,
) -> None:
    jobs = list(planned.jobs())
    assert len(jobs) == len(planned) == 2 * 2 * 3
    assert [job.index for job in jobs] == list(range(12))
    assert [job.seed for job in jobs[:4]] == [1, 2, 3, 1]
    assert jobs[3].settings == {"link.loss": "0%", "parameters.interval": "500ms"}
    assert jobs[6].settings == {"link.loss": "10%", "parameters.interval": "1s"}


@pytest.mark.slow
def test_invalid_sweeps_are_rejected_before_any_run(scenario: Path) -> None:
    for vary, message in (
        ([("link.lost", ("1%",))], "link.lost"),
        ([("link.loss", ("1%", "2"))], "from 0 to 1"),
        ([("parameters.interval", ("1s", "fast"))], "fast"),
    ):
        with pytest.raises(ScenarioError, match=message):
            sweep_of(load(scenario), vary)
    for twice, message in (
        ([("nodes", (3, 4)), ("nodes", (5,))], "varied twice"),
        ([("nodes", (3, 3))], "the same value"),
        ([("nodes", ())], "at least one value"),
        ([("nodes", tuple(range(2, 60_000)))], "at most 100000"),
    ):
        with pytest.raises(CampaignError, match=message):
            sweep_of(load(scenario), twice)


@pytest.mark.slow
def test_rows_are_the_same_whatever_the_number_of_workers(planned: Sweep) -> None:
    alone = run_sweep(planned, workers=1)
    together = run_sweep(planned, workers=2)
    assert json.dumps(alone) == json.dumps(together)
    assert [row["job"] for row in alone] == list(range(12))


@pytest.mark.slow
def test_a_row_matches_a_direct_run_with_the_same_settings(planned: Sweep) -> None:
    from splitbrain.scenarios.loader import from_value
    from splitbrain.scenarios.reading.overrides import with_overrides
    from splitbrain.scenarios.runner import run_scenario

    row = run_sweep(planned)[7]
    settings = {"link.loss": "10%", "parameters.interval": "1s"}
    assert (row["settings"], row["seed"]) == (settings, 2)
    run = run_scenario(from_value(with_overrides(planned.raw, settings)), 2)
    assert row["metrics"] == run.metrics
    assert row["verdict"] == run.verdict.verdict


@pytest.mark.slow
def test_progress_is_reported_and_completed_jobs_are_skipped(planned: Sweep) -> None:
    first = run_sweep(planned)
    ran: list[Row] = []
    reported: list[tuple[int, int]] = []
    again = run_sweep(
        planned,
        done=first[2:],
        keep=ran.append,
        progress=lambda done, total: reported.append((done, total)),
    )
    assert again == first
    assert [row["job"] for row in ran] == [0, 1]
    assert reported == [(11, 12), (12, 12)]


def test_a_protocol_exception_affects_only_its_own_rows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "fragile_protocol.py").write_text(
        "from splitbrain.protocols.api import Context, NodeId, process\n\n"
        "@process\nclass Fragile:\n    me: NodeId\n    strength: int = 1\n\n"
        "    def on_start(self, ctx: Context) -> None:\n        1 // self.strength\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    text = "name: f\ntitle: f\nprotocol: fragile_protocol:Fragile\nnodes: 1\nduration: 1s\n"
    (tmp_path / "f.yaml").write_text(text)
    sweep = sweep_of(load(tmp_path / "f.yaml"), [("parameters.strength", (1, 0, 2))])
    rows = run_sweep(sweep)
    assert [row["verdict"] for row in rows] == ["unknown", "error", "unknown"]
    assert "ZeroDivisionError" in rows[1]["why"]
    with Store(tmp_path / "out", sweep, resume=False) as store:
        store.finish(rows)
    assert len(Store(tmp_path / "out", sweep, resume=True).done) == 2, "errors are tried again"
