"""Node clocks: offsets affect now(), and drift also affects timers."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import (
    SECOND,
    NodeId,
)
from tests.sim.talkers import Heard, mesh, talkers


def test_a_clock_offset_shows_in_now_and_drift_also_in_timers() -> None:
    cluster = talkers(mesh(2), every_us=SECOND)
    local: list[tuple[int, int]] = []

    def note(t: int, n: NodeId, o: Any) -> None:
        if isinstance(o, Heard) and n == "n2":
            local.append((t, o.local))

    cluster.observers.append(note)
    clock = cluster.nodes["n2"].ensure_clock()
    clock.jump_by(0, 7 * SECOND)
    clock.add_drift(0, 100_000)  # gains 10 %
    cluster.start()
    cluster.run_until(20 * SECOND)
    for t, shown in local:
        assert shown == 7 * SECOND + t + t // 10
    # n2's own period of 1 s of its clock is 1 / 1.1 s of true time.
    sent = cluster.nodes["n1"].process.last["n2"]
    assert sent == 1
    assert len(cluster.nodes["n1"].process.seen) in (21, 22)
