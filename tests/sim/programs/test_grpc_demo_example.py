import os
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.grpc_demo.disk import store

SCENARIO = Path(__file__).parents[3] / "examples/programs/grpc_demo_node/power-loss.yaml"
DIGESTS = """
import sys, splitbrain as sb
for seed in sys.argv[2:]:
    print(seed, sb.run(sys.argv[1], int(seed)).digest)
"""

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:the gRPC option")]


def verdicts(count, first=0, **parameters):
    scenario = sb.load(SCENARIO, parameters={"crash": "power", **parameters})
    seeds = range(first, first + count)
    return (sb.run(scenario, seed, trace=False, raises=False).verdict for seed in seeds)


@pytest.mark.parametrize("seeds", [3, pytest.param(300, marks=pytest.mark.long)])
def test_node_survives_power_loss(seeds):
    assert [verdict for verdict in verdicts(seeds) if not isinstance(verdict, sb.Ok)] == []


def test_missing_fsync_loses_a_write_only_on_power_loss():
    # In most seeds a node notices the loss before a client can, so start at one where none does.
    assert any("not linearizable" in verdict.why for verdict in verdicts(20, 1, fsync=False))
    assert all(isinstance(verdict, sb.Ok) for verdict in verdicts(2, fsync=False, crash="kill"))


def test_unsynced_data_directory_is_lost(monkeypatch):
    monkeypatch.setattr(store, "sync_ancestors", lambda path: None)
    assert any("data directory was replaced" in verdict.why for verdict in verdicts(20))


@pytest.mark.long
@pytest.mark.parametrize("count", [2, pytest.param(50, marks=pytest.mark.long)])
def test_digests_do_not_depend_on_process_or_seed_order(count):
    def digests(seeds, hash_seed):
        command = [sys.executable, "-c", DIGESTS, SCENARIO, *map(str, seeds)]
        output = subprocess.check_output(command, env={**os.environ, "PYTHONHASHSEED": hash_seed})
        return dict(line.split() for line in output.splitlines())

    forward = digests(range(count), "1")
    assert len(set(forward.values())) == count
    assert digests(reversed(range(count)), "2") == forward
