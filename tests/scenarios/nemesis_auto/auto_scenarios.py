"""Scenarios with ``nemesis: auto``, and the faults that it draws for them."""

import os
from asyncio import sleep

from splitbrain.scenarios.loader import from_value

SEEDS = range(1, 41)

RAFT = {
    "name": "store",
    "title": "Store",
    "protocol": "raft",
    "nodes": 3,
    "link": {"latency": "1ms..20ms"},
    "traffic": {"clients": 3, "think": "100ms", "machine": "kv", "keys": 2},
    "nemesis": "auto",
    "checks": ["replicated-log", "linearizable", {"progress": {"bound": "2s"}}],
    "duration": "4s",
}


def drawn(value, seeds=SEEDS):
    scenario = from_value(value)
    return [scenario.for_seed(seed) for seed in seeds]


async def rewrite(node):
    node.app = os.path.getsize("/data/x") if os.path.exists("/data/x") else 1
    while True:
        with open("/data/x", "w") as file:
            file.write("x")
        await sleep(0.1)


def is_not_empty(state):
    return all(process.app != 0 for process in state.processes)


PROGRAM = {
    "protocol": rewrite,
    "nodes": 1,
    "parameters": {"crash": "kill"},
    "nemesis": "auto",
    "checks": [{"always": {"that": is_not_empty}}],
    "duration": "1s",
}
