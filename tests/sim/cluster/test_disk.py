"""Disk contents after a crash: normal operation, lost fsyncs and torn writes."""

from __future__ import annotations

from splitbrain.sim.cluster.disk import Disk


def written(**state: int) -> Disk:
    """A disk with one synced write and one whose sync has not ended."""
    disk = Disk(**state)  # type: ignore[arg-type]
    disk.write({"term": 1, "vote": 1})
    disk.sync(1)
    disk.write({"term": 2, "vote": 2})
    return disk


def test_a_crash_loses_what_is_not_synced() -> None:
    disk = written()
    assert disk.lose_power() == 1
    assert disk.stored == {"term": 1, "vote": 1}


def test_lose_unsynced_disk_loses_acknowledged_writes_until_settled() -> None:
    disk = written(lying=1)
    assert disk.lose_power() == 2
    assert disk.stored == {}
    disk = written(lying=1)
    disk.persist_falsely_synced_writes()
    assert disk.lose_power() == 1
    assert disk.stored == {"term": 1, "vote": 1}


def test_a_torn_write_keeps_the_first_half_of_its_fields() -> None:
    disk = written(torn=1)
    disk.lose_power()
    assert disk.stored == {"term": 2, "vote": 1}
