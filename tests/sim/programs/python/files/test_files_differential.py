import os
import subprocess
import sys

import pytest

if sys.platform != "linux":
    pytest.skip("simulated files behave like Linux", allow_module_level=True)

from tests.sim.programs import differential
from tests.sim.programs.host.harness import cluster_of
from tests.sim.programs.python.files.cases import CASES, populate, random_operations, tree

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", CASES)
def test_simulated_files_match_the_real_disk(name):
    (real, real_tree), (simulated, simulated_tree) = differential.file_outcomes(CASES[name])
    assert simulated == real
    assert simulated_tree == real_tree


@pytest.mark.parametrize(("crash", "sync"), [("kill", False), ("power", True), ("power", False)])
def test_random_trees_survive_unless_unsynced_at_a_power_loss(crash, sync, tmp_path):
    populate(tmp_path)
    found, left = [], []

    async def main():
        os.chdir(tmp_path)
        found.append(tree())
        random_operations(len(found), 60)
        left.append(tree())
        if sync:
            os.sync()

    with cluster_of(n1=main, crash=crash) as cluster:
        for _ in range(25):
            cluster.run_until(cluster.now + 1_000_000)
            cluster.crash("n1")
            cluster.recover("n1")
    assert len(left) == 25
    assert (found[1:] == left[:-1]) == (crash == "kill" or sync)


def test_files_match_on_every_python(every_interpreter):
    command = [every_interpreter, "-m", differential.__name__, "files"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.stdout == f"{len(CASES)} cases are equal\n", done.stderr
