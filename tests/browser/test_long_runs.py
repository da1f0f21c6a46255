"""The viewer on long runs. ``python -m benchmarks viewer`` measures its speed."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.views.viewer.page import write_page
from splitbrain.views.viewer.run_loading import Source
from tests.browser.conftest import Open
from tests.sim.talkers import mesh, talkers

pytestmark = pytest.mark.slow


def source(events: int) -> Source:
    """Record a five-node run until it has the given number of events."""
    cluster = talkers(mesh(5), 1)
    header = {"version": "1", "scenario": None, "name": "talkers", "seed": 1, "code": ""}
    recorder = Recorder({**header, "nodes": list(cluster.nodes), "parameters": {}, "plan": []})
    cluster.attach_recorder(recorder)
    cluster.start()
    until_us = 0
    while recorder.next_id < events:
        until_us += SECOND
        cluster.run_until(until_us)
    return Source(b"".join((*recorder.lines(), recorder.footer_line(until_us))))


@pytest.mark.long
def test_a_hundred_thousand_events_are_shown_in_full(open_page: Open) -> None:
    page = open_page(source(100_000))
    page.evaluate("splitbrain.visit(60_000)")
    assert page.evaluate("splitbrain.run.whole")
    assert page.evaluate("splitbrain.event(splitbrain.cursor).id") == 60_000
    page.close()


@pytest.mark.long
def test_a_million_events_are_shown_in_part(open_page: Open, tmp_path: Path) -> None:
    data = write_page(source(1_000_000), tmp_path / "million.html", at={"event": 700_000})
    size = (tmp_path / "million.html").stat().st_size
    page = open_page(data, data={"at": {"event": 700_000}})
    assert data.about["count"] == 200_000
    assert size < 20_000_000
    assert page.evaluate("splitbrain.event(splitbrain.cursor).id") == 700_000
    assert "200,000 of 1,0" in page.inner_text("#title")
    assert page.evaluate("splitbrain.state('n1', splitbrain.cursor)") is not None
    page.close()
