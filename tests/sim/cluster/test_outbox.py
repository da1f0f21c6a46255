"""A step's messages are sent only after its writes are fsynced."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import MS
from tests.sim.talkers import Due, mesh, talkers


@pytest.mark.parametrize("crashes", [False, True])
def test_response_is_sent_after_fsync_and_lost_in_an_earlier_crash(
    crashes: bool,
) -> None:
    cluster = talkers(mesh(2))
    cluster.nodes["n2"].ensure_disk().sync_us = lambda: 30 * MS
    cluster.start()
    asks_us = cluster.nodes["n1"].timers[Due()].due
    cluster.run_until(asks_us + 34 * MS)  # 5 ms to n2, which notes the ping on its disk: 30 ms
    assert len(cluster.nodes["n2"].process.seen) == 1
    if crashes:
        cluster.crash("n2")
    cluster.run_until(asks_us + 39 * MS)
    assert cluster.nodes["n1"].process.pongs == 0
    cluster.run_until(asks_us + 40 * MS)  # and 5 ms back
    assert cluster.nodes["n1"].process.pongs == (not crashes)
