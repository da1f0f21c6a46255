"""Threaded programs with a seeded race, and their fixed versions."""

import threading
import time
from contextlib import nullcontext

ROUNDS = 20
FIRST, SECOND = threading.Lock(), threading.Lock()


def count(node, fixed: bool = False):
    node.app = state = {"count": 0, "finished": []}

    def work():
        for _ in range(ROUNDS):
            with FIRST if fixed else nullcontext():
                value = state["count"]
                state["count"] = value + 1  # the lost update
            time.sleep(0.001)
        state["finished"].append(True)

    for _ in range(2):
        threading.Thread(target=work).start()


def no_update_is_lost(state):
    apps = [p.app for p in state.processes if p.app and len(p.app["finished"]) == 2]
    return all(app["count"] == 2 * ROUNDS for app in apps)


def transfer(node, fixed: bool = False):
    node.app = {}

    def work(outer, inner):
        for _ in range(ROUNDS):
            with outer:
                node.app["holder"] = threading.current_thread().name
                with inner:  # the second lock
                    pass
            time.sleep(0.001)

    for name, locks in (
        ("a", (FIRST, SECOND)),
        ("b", (FIRST, SECOND) if fixed else (SECOND, FIRST)),
    ):
        threading.Thread(target=work, args=locks, name=name).start()


def has_app(state):
    return all(p.app is None or len(p.app) <= 1 for p in state.processes)


def scenario(program, invariant, **parameters):
    return {
        "protocol": program,
        "nodes": 3,
        "parameters": {"preemption": 0.02, **parameters},
        "faults": [{"at": "150ms", "for": "10ms", "pause": "n2", "optional": True}],
        "checks": [{"always": {"that": invariant}}],
        "duration": "500ms",
    }
