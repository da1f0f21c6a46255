"""Malformed observations are errors for bundled protocols and are skipped for custom ones."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from splitbrain.protocols.api import Context, NodeId, observation, process
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.trace.validate import TraceError
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.rumor_spread import gossip_figure
from splitbrain.views.plots.single_run_results import view
from splitbrain.views.viewer.page import page

pytestmark = pytest.mark.moderate


SCENARIO = {
    "name": "crash",
    "title": "One crashes",
    "protocol": "heartbeat",
    "parameters": {"detectors": {"phi": {}}},
    "nodes": ["n1", "n2", "n3"],
    "duration": "5s",
    "faults": [{"at": "2s", "crash": "n3"}],
}


@observation
class Learned:
    lesson: int


@process
class Pupil:
    me: NodeId
    peers: tuple[NodeId, ...]

    def on_start(self, ctx: Context) -> None:
        ctx.observe(Learned(lesson=1))


def changed(folder: Path, old: str, new: str) -> Path:
    """Write a trace with a corrupted event and a valid checksum."""
    run = run_scenario(from_value(SCENARIO), 1)
    recorder = Recorder()
    assert run.cluster.recorder is not None
    lines = b"".join(run.cluster.recorder.lines())[:-1]
    recorder.pending = [msgspec.Raw(lines.replace(old.encode(), new.encode()))]
    recorder.next_id = run.cluster.recorder.next_id
    recorder.write(folder / "changed.jsonl", run.end_us)
    return folder / "changed.jsonl"


@pytest.mark.parametrize(
    ("old", "new", "says"),
    [
        ('"$":"Suspect","detector"', '"$":"Suspect","by"', "observe.detector', given nothing"),
        ('"peer":"n3"', '"peer":3', "observe.peer', given 3, allowed: a string"),
        ('"nodes":["n1","n2","n3"]', '"nodes":["n2","n3"]', "field 'node', given 'n1'"),
    ],
)
def test_malformed_observation_of_bundled_protocol_is_rejected(
    tmp_path: Path, old: str, new: str, says: str
) -> None:
    path = changed(tmp_path, old, new)
    for look in (view, page):
        with pytest.raises(TraceError, match=r"changed.jsonl, line \d+: bad ") as refused:
            look(path)
        assert says in str(refused.value)


def test_custom_protocol_may_reuse_observation_names() -> None:
    name = f"{__name__}:Pupil"
    small = {key: SCENARIO[key] for key in ("name", "title", "nodes", "duration")}
    run = run_scenario(from_value({**small, "protocol": name}), 1)
    assert page(run).startswith("<!doctype html>")
    with pytest.raises(PlotError, match="no rumor was learned"):
        gossip_figure(view(run))
