"""Raft stays within the performance limits of DSLabs."""

from __future__ import annotations

import pytest

from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.values import MS, SECOND
from splitbrain.reproduce import raft_dslabs
from splitbrain.reproduce.raft_dslabs import (
    agreement_row,
    dslabs_rows,
    partitions,
    run_with_partitions,
)
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_messages_per_agreement() -> None:
    """A request, four AppendEntries and four replies at least; heartbeats on top."""
    line = agreement_row()
    assert line.ok
    assert 9 <= line.ours < 15


def test_partitions_group_a_majority_with_the_clients() -> None:
    plan = partitions(1, 2 * SECOND, ("c1",))
    assert [fault.at_us for fault in plan] == [2 * SECOND * step for step in range(1, 16)]
    assert all(fault.until_us == fault.at_us + 2 * SECOND for fault in plan)
    groups = [[target.name for target in fault.groups[0]] for fault in plan]
    assert all(len(set(group)) == 4 and group[-1] == "c1" for group in groups)
    assert len({tuple(sorted(group)) for group in groups}) > 3
    assert partitions(1, 2 * SECOND, ("c1",)) == plan != partitions(2, 2 * SECOND, ("c1",))


@pytest.mark.slow
@pytest.mark.long
def test_nobody_waits_for_two_seconds_though_messages_are_lost() -> None:
    waits = run_with_partitions(1, loss=0.2)
    assert waits.done() > 1_000
    assert 30 * MS < waits.longest_us() < 2 * SECOND
    assert waits.cluster.network.drop_counts_by_reason()["loss"] > 10_000


@pytest.mark.slow
def test_slow_timing_would_be_noticed() -> None:
    """With the default timing and every fifth message lost somebody waits longer."""
    waits = run_with_partitions(1, loss=0.2, options=RaftOptions())
    assert waits.longest_us() > 2 * SECOND


@pytest.mark.slow
def test_pending_operations_count_towards_the_longest_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nobody can win an election within its timeout: no operation ever ends."""
    monkeypatch.setattr(raft_dslabs, "LASTS_US", 2 * SECOND)
    hasty = RaftOptions(election_timeout_us=(1 * MS, 2 * MS), heartbeat_us=SECOND)
    waits = run_with_partitions(1, options=hasty)
    assert waits.done() == 0
    assert waits.longest_us() > 2 * SECOND


@pytest.mark.slow
@pytest.mark.long
def test_all_dslabs_limits_hold() -> None:
    rows = list(dslabs_rows())
    assert len(rows) == 3
    assert wrong(rows) == []
