"""What 2.0 stored keeps the copies of its snapshots' chunks, and an idle anti-entropy."""

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.migrations import migrate

pytestmark = pytest.mark.moderate

SIZE = {"nodes": 3, "duration": "2s", "checks": []}
SNAPSHOTS = {"snapshot_every": 5}


class MaySnapshot(RaftServer):
    pass


def chunk_timeout_us(release, **keys):
    scenario = sb.load({"protocol": "raft", **SIZE, "release": release, **keys})
    return scenario.maker()(scenario.nodes[-1]).options.chunk_timeout_us


@pytest.mark.parametrize(
    "keys",
    [
        {"parameters": SNAPSHOTS},
        {"node_parameters": {"n1": SNAPSHOTS}},
        {"workload": [{"at": "1s", "node": "n1", "invoke": "TakeSnapshot"}]},
        {"protocol": f"{__name__}:MaySnapshot"},
        {
            "protocol": {"monitor": "heartbeat", "store": "raft"},
            "nodes": {"monitor": 2, "store": 3},
            "parameters": {"store": SNAPSHOTS},
        },
    ],
)
def test_raft_that_may_send_a_snapshot_resends_with_every_heartbeat(keys):
    assert chunk_timeout_us("2.0", **keys) == 0
    assert chunk_timeout_us("2.1", **keys) is None


def test_raft_without_snapshots_gets_no_parameter():
    stored = {"protocol": "raft", **SIZE, "parameters": {"snapshot_every": 0}, "release": "2.0"}
    assert migrate(stored)["parameters"] == {"snapshot_every": 0}


def test_anti_entropy_without_a_workload_stays_idle():
    assert not sb.load({"protocol": "anti-entropy", **SIZE, "release": "2.0"}).workload
    assert sb.load({"protocol": "anti-entropy", **SIZE}).workload
