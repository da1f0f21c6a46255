"""Time to check transaction isolation, for list-append and read-write register histories.

The reported memory is the process's peak, including the history itself.
"""

from __future__ import annotations

import time
from random import Random
from resource import RUSAGE_SELF, getrusage
from typing import Any

from benchmarks import Measurement
from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.history import History, Operation

TARGET_S = 60.0  # for 100,000 list-append transactions
CLIENTS, KEYS, WRITES = 20, 10, 32  # a key is retired after WRITES writes


def store(count: int, *, lists: bool) -> History:
    """Generate the history of a store that executes transactions serially."""
    rng = Random(1)
    free = [0] * CLIENTS
    planned = []
    for number in range(count):
        client = min(range(CLIENTS), key=free.__getitem__)
        start = free[client] + rng.randrange(1, 5)
        moment = start + rng.randrange(20)
        free[client] = end = moment + rng.randrange(20)
        planned.append((moment, number, client, start, end))
    held: dict[int, Any] = {}
    wrote = dict.fromkeys(range(KEYS), 0)
    done = []
    for _, number, client, start, end in sorted(planned):
        steps = []
        for index in range(rng.randint(1, 4)):
            key = rng.choice([*wrote])
            if rng.random() < 0.5:
                steps.append(("r", key, held.get(key)))
                continue
            value = 4 * number + index
            steps.append(("append" if lists else "w", key, value))
            held[key] = (*held.get(key, ()), value) if lists else value
            wrote[key] += 1
            if wrote[key] == WRITES:
                del wrote[key]
                wrote[len(held) + KEYS + number] = 0
        completed = tuple(steps)
        invoked = tuple((name, key, None if name == "r" else value) for name, key, value in steps)
        call = ("txn", None, invoked, completed)
        done.append(Operation(number, f"c{client}", start, end, "ok", *call))
    return History.of(done, unit="event", model="txn")


def run(smoke: bool) -> list[Measurement]:
    """Measure the CPU seconds of each isolation check."""
    rows = []
    for count, lists, target in ((20_000, False, 0.0), (100_000, True, TARGET_S)):
        count //= 100 if smoke else 1
        history = store(count, lists=lists)
        for isolation in ("serializable", "strict-serializable"):
            began = time.process_time()
            result = check_consistency(history, consistencies=[isolation])[isolation]
            seconds = time.process_time() - began
            assert result.verdict == "ok", result
            name = f"{count:,} transactions of {'lists' if lists else 'registers'}, {isolation}"
            note = f"{getrusage(RUSAGE_SELF).ru_maxrss // 1024} MB"
            aim = (f"≤ {target:g} s", seconds <= target) if target else ("", None)
            rows.append(Measurement(name, seconds, "s", target=aim[0], ok=aim[1], note=note))
    return rows
