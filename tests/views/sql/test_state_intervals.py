"""The ``states`` table agrees with the live cluster."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import Context, Map, NodeId, durable, inner, process, volatile
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.views.sql.export import write
from splitbrain.views.sql.query import ask
from splitbrain.views.sql.state_intervals import FieldTracker
from splitbrain.views.viewer.initial_state import build_initial_states
from splitbrain.views.viewer.run_loading import source_of

pytestmark = pytest.mark.moderate


@process
class Store:
    me: NodeId
    owner: str = durable("")
    boots: Map[str, int] = durable(Map())
    warm: bool = volatile(False)

    def on_start(self, ctx: Context) -> None:
        self.warm = not self.boots
        self.owner = self.me
        self.boots = self.boots.set(f"boot{len(self.boots)}", 1)


@process
class Host:
    me: NodeId
    store: Store = inner(lambda outer: Store(me=outer.me))


SCENARIO = {
    "name": "host",
    "title": "A store inside a host that restarts",
    "protocol": f"{__name__}:Host",
    "nodes": 1,
    "duration": "3s",
    "faults": [{"at": "1s", "for": "1s", "crash": "n1"}],
}


def test_durable_fields_of_an_inner_process_survive_a_crash(tmp_path):
    run = run_scenario(from_value(SCENARIO), 1)
    store = run.cluster.nodes["n1"].process.store
    assert (store.owner, sorted(store.boots), store.warm) == ("n1", ["boot0", "boot1"], False)
    assert initial_states(run) == build_initial_states(run.cluster.recorder.header)
    write(source_of(run), tmp_path / "run.sqlite")
    query = "SELECT field, key, value FROM states WHERE from_s = 2 ORDER BY 1, 2"
    assert [row for part in ask(tmp_path / "run.sqlite", query) for row in part.rows] == [
        ("store.boots", "boot0", 1),
        ("store.boots", "boot1", 1),
        ("store.owner", None, "n1"),
        ("store.warm", None, 0),
    ]


def test_a_patched_entry_keeps_its_earlier_value_in_its_earlier_interval():
    rows = []
    tracker = FieldTracker("n1", {"fields": {"votes": {"t1": {"n2": 1}}}, "durable": []}, rows)
    tracker.boot(0.0, 0)
    tracker.change("votes", {"~set": {"t1": {"~": {"~set": {"n1": {"=": 0}}}}}}, 1.0, 1)
    tracker.end(2.0)
    assert [row[3:6] for row in rows] == [('{"n2":1}', 0.0, 1.0), ('{"n1":0,"n2":1}', 1.0, 2.0)]
