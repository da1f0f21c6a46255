"""A run costs the same however deep the stack of its caller is."""

import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

import splitbrain as sb
from splitbrain.scenarios.runner import run_scenario

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux counts a thread's page faults"),
]


def page_faults():
    import resource

    return resource.getrusage(resource.RUSAGE_THREAD).ru_minflt


def page_faults_per_message(scenario, depth):
    if depth:
        return page_faults_per_message(scenario, depth - 1)
    before = page_faults()
    run = run_scenario(scenario, 1, trace=False)
    return (page_faults() - before) / run.cluster.delivered_count


def test_no_depth_makes_each_handler_map_new_memory():
    keys = {
        "protocol": "gossip",
        "nodes": 5,
        "parameters": {"mode": "push", "k": None},
        "duration": "100s",
    }
    publish = {"at": "0s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}
    scenario = sb.load({**keys, "workload": [publish]})
    run_scenario(scenario, 1, trace=False)  # imports what a run needs
    # tests/conftest.py has reserved the stack of this thread, so we need another.
    with ThreadPoolExecutor(1) as thread:
        depths = range(0, 200, 5)  # more than a chunk
        faults = thread.map(page_faults_per_message, [scenario] * len(depths), depths)
        assert max(faults) < 0.75
