"""Storing and resuming a sweep without overwriting or mixing results."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.search.sweeps.sweep import CampaignError, Sweep, run_sweep, sweep_of
from splitbrain.search.sweeps.sweep_store import Store
from splitbrain.sim.campaign.result_store import Row

pytestmark = pytest.mark.moderate


IDLE = """
from splitbrain.protocols.api import NodeId, process

@process
class Idle:
    me: NodeId
"""


@pytest.mark.slow
def test_a_resumed_sweep_matches_an_uninterrupted_one(planned: Sweep, tmp_path: Path) -> None:
    whole, broken = tmp_path / "whole", tmp_path / "broken"
    with Store(whole, planned, resume=False) as store:
        store.finish(run_sweep(planned, keep=store.append_row))

    with Store(broken, planned, resume=False) as store, pytest.raises(KeyboardInterrupt):

        def interrupt(row: Row) -> None:
            store.append_row(row)
            if row["job"] == 4:
                raise KeyboardInterrupt

        run_sweep(planned, keep=interrupt)
    with (broken / "rows.jsonl").open("a") as file:
        file.write('{"job": 5, "settings')  # cut off in the middle of a line

    with Store(broken, planned, resume=True) as store:
        assert [row["job"] for row in store.done] == [0, 1, 2, 3, 4]
        store.finish(run_sweep(planned, done=store.done, keep=store.append_row))
    assert (broken / "rows.jsonl").read_bytes() == (whole / "rows.jsonl").read_bytes()


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (b'"verdict"', b'"verdics"'),
        (b'"verdict":"', b'"verdict":"x'),
        (b'"why":"', b'"why":"\xff'),
        (b'"metrics"', b'"metric"'),
        (b'"failures"', b'"failuzes"'),
        (b'"job":0', b'"job":800'),
        (b'"seed":', b'"seed":7'),
        (b'"settings":{"', b'"settings":{"x'),
    ],
)
def test_a_damaged_row_is_run_again(old, new, planned: Sweep, tmp_path: Path) -> None:
    with Store(tmp_path / "out", planned, resume=False) as store:
        store.finish(run_sweep(planned)[:2])
    header, rows = store.path.read_bytes().split(b"\n", 1)
    assert old in rows.splitlines()[0]
    store.path.write_bytes(header + b"\n" + rows.replace(old, new, 1))
    assert [row["job"] for row in Store(tmp_path / "out", planned, resume=True).done] == [1]


def test_rows_are_written_immediately(planned: Sweep, tmp_path: Path) -> None:
    with Store(tmp_path / "out", planned, resume=False) as store:
        row: Row = {"job": 0, "verdict": "ok"}
        store.append_row(row)
        lines = store.path.read_text().splitlines()
        assert json.loads(lines[1]) == row


def test_the_sweep_digest_covers_the_code_of_varied_protocols(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from splitbrain.scenarios.runs.code_digest import code_digest

    monkeypatch.syspath_prepend(str(tmp_path))
    names = ("swept_one:Idle", "swept_two:Idle")
    for name in names:
        module = (tmp_path / name.partition(":")[0]).with_suffix(".py")
        module.write_text(IDLE)
    scenario = tmp_path / "idle.yaml"
    scenario.write_text(
        f"{{name: idle, title: Idle, protocol: '{names[0]}', nodes: 1, duration: 1s}}"
    )
    planned = sweep_of(load(scenario), [("protocol", names)])
    before = planned.digest
    module.write_text(module.read_text() + "# edited\n")
    code_digest.cache_clear()
    assert planned.digest != before


def test_results_are_neither_overwritten_nor_mixed(planned: Sweep, tmp_path: Path) -> None:
    with Store(tmp_path / "out", planned, resume=False):
        pass
    with pytest.raises(CampaignError, match="already contains results"):
        Store(tmp_path / "out", planned, resume=False)
    other = Sweep(planned.name, planned.raw, planned.vary, (1, 2), planned.source)
    with pytest.raises(CampaignError, match=r"results of another sweep.*cannot add values"):
        Store(tmp_path / "out", other, resume=True)
    with pytest.raises(CampaignError, match="holds other files and no sweep"):
        Store(tmp_path, planned, resume=False)
