"""The lazy heap of TCP's timers, compared with a plain dict of deadlines."""

from functools import partial
from random import Random
from types import SimpleNamespace

import pytest

from splitbrain.sim.programs.host.net.deadlines import NEVER, Deadlines, Timers

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("seed", range(3))
def test_timers_expire_once_and_in_order_unless_they_are_stopped(seed):
    rng, clock = Random(seed), SimpleNamespace(now_us=0)
    deadlines = Deadlines(clock)
    connections = [Timers(deadlines) for _ in range(4)]
    running, expired = {}, []
    for _ in range(2000):
        key = number, name = rng.randrange(4), rng.choice("abc")
        action, delay_us = rng.choice(["start", "start", "stop", "ask", "run"]), rng.randrange(40)
        if action == "start":
            connections[number].start(name, delay_us, partial(expired.append, key))
            running[key] = clock.now_us + max(1, delay_us)
        elif action == "stop":
            connections[number].pop(name, None)
            running.pop(key, None)
        elif action == "ask":
            limit_us = rng.choice([NEVER, clock.now_us + delay_us])
            assert deadlines.earliest_us(limit_us) == min([limit_us, *running.values()])
        else:
            clock.now_us += delay_us // 4
            due = sorted(due_us for due_us in running.values() if due_us <= clock.now_us)
            deadlines.run_expired()
            assert [running.pop(one) for one in expired] == due
            expired.clear()
