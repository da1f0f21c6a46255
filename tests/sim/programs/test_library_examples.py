"""The examples on published libraries, which ``make test-slow`` installs."""

import gc
import os
import shutil
import subprocess
import sys
from contextlib import closing
from functools import partial
from importlib.util import find_spec
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain._runtime import hash_seed
from splitbrain.scenarios.runner import begin
from tests.sim.programs.new_processes import in_new_processes

EXAMPLES = Path(__file__).parents[3] / "examples/programs"
ELECTION = EXAMPLES / "aioraft_election/election.yaml"
SNAPSHOT = EXAMPLES / "pysyncobj_counter/snapshot.yaml"
RETRIES = EXAMPLES / "aiohttp_service/retries.yaml"
POWER_LOSS = EXAMPLES / "grpc_demo_node/power-loss.yaml"

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        not all(map(find_spec, ("aioraft", "pysyncobj", "aiohttp"))),
        reason="needs examples/programs/requirements.txt",
    ),
]


@pytest.fixture(autouse=True)
def pinned_children(monkeypatch, tmp_path):
    monkeypatch.setenv(hash_seed.VARIABLE, str(hash_seed.DEFAULT))
    monkeypatch.chdir(tmp_path)


def splitbrain(*words, **variables):
    command = [sys.executable, "-m", "splitbrain", *map(str, words)]
    return subprocess.run(
        command, env=os.environ | variables, stdout=subprocess.PIPE, encoding="utf-8", check=False
    ).stdout


def test_two_leaders_are_reported_with_rpcs_and_log_lines():
    report = splitbrain("run", ELECTION, "--seed", 133, "--verbose")
    assert "VIOLATED" in report and "RequestVote #1 response {term: 2 vote_granted: true}" in report
    assert "LEADER(n2:7000, term=3)" in report and "LEADER(n3:7000, term=3)" in report


def fuzz_and_shrink(scenario):
    small = sb.shrink(sb.campaign(scenario, 500, stop_after=1)).run()
    return small.verdict.verdict, small.end_us


@pytest.mark.long
def test_general_campaign_finds_and_shrinks_two_leaders():
    [(verdict, end_us)] = in_new_processes(fuzz_and_shrink, [ELECTION])
    assert verdict == "violated" and end_us < sb.load(ELECTION).duration_us


@pytest.mark.long
def test_lost_write_replays_and_disappears_with_a_fix():
    assert "VIOLATED" in splitbrain("run", SNAPSHOT, "--seed", 23, "--out", "run")
    assert "IDENTICAL" in splitbrain("replay", "run", "--trust")
    package = shutil.copytree(Path(find_spec("pysyncobj").origin).parent, "fixed/pysyncobj")
    source, test = Path(package, "syncobj.py"), "leaderCommitIndex >"
    fixed = source.read_text().replace(f"if {test}", f"if 'prevLogIdx' in message and {test}")
    source.write_text(fixed)
    assert "HOLDS" in splitbrain("run", SNAPSHOT, "--seed", 23, PYTHONPATH="fixed")


def test_retried_writes_need_deduplication():
    found = sb.campaign(RETRIES, 50, stop_after=1, parameters__deduplicate=False)
    assert found.verdict.verdict == "violated"
    assert sb.campaign(RETRIES, 8).passed


def digest(scenario, seed):
    return sb.run(scenario, seed).digest


@pytest.mark.long
@pytest.mark.parametrize(
    "scenario", [ELECTION, SNAPSHOT, RETRIES, POWER_LOSS], ids=lambda path: path.stem
)
def test_digests_do_not_depend_on_process_worker_count_or_seed_order(scenario):
    forward = in_new_processes(partial(digest, scenario), range(50))
    backward = in_new_processes(partial(digest, scenario), reversed(range(50)), workers=2)
    assert len(set(forward)) == 50 and backward[::-1] == forward


def blocks_after(seed):
    sb.run(ELECTION, seed, trace=False)
    if seed % 50 == 0:
        gc.collect()
    return sys.getallocatedblocks()


@pytest.mark.long
def test_memory_does_not_grow_over_300_seeds():
    blocks = in_new_processes(blocks_after, range(301))
    assert blocks[300] < 1.01 * blocks[50]
    assert max(blocks[200:]) < 1.1 * max(blocks[:100])


def blocks_each_second(seconds):
    with closing(begin(sb.load(ELECTION, duration=f"{seconds}s"), 1, recorder=None).cluster) as run:
        blocks = []
        for second in range(1, seconds + 1):
            run.run_until(second * sb.SECOND)
            blocks.append(sys.getallocatedblocks())
    return blocks


@pytest.mark.long
def test_memory_does_not_grow_in_a_long_run():
    """Elections have no history and constant state. Garbage is collected about every 15 s."""
    [blocks] = in_new_processes(blocks_each_second, [100])
    assert max(blocks[50:]) < 1.05 * max(blocks[:50])
