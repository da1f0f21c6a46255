"""Raft's exact message counts and the MIT 6.5840 limits."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.protocols.consensus.raft.messages import AppendEntries, RequestVote
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.values import SECOND
from splitbrain.reproduce import raft_message_counts as raft_messages
from splitbrain.reproduce.raft_message_counts import (
    InstrumentedCluster,
    count_rows,
    messages_of,
    mit_rows,
)
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@pytest.mark.long
def test_message_counts_match_the_formulas() -> None:
    rows = list(count_rows())
    assert len(rows) == 4 * (4 + 6)
    assert wrong(rows) == []


@pytest.mark.slow
def test_counts_do_not_depend_on_the_seed() -> None:
    for seed in (2, 3):
        assert wrong(count_rows(sizes=(5,), seed=seed)) == []


@pytest.mark.slow
def test_ten_writes_without_a_batch_take_ten_times_as_many() -> None:
    calls = tuple(Put("x", number) for number in range(10))
    assert messages_of(3, raft_messages._QUIET, calls) == 10 * 4
    assert messages_of(3, raft_messages._BATCHED, calls) == 4


def test_an_idle_second_is_ten_rounds_of_heartbeats() -> None:
    counted = InstrumentedCluster(3, raft_messages._COURSE, seed=1)
    counted.run(SECOND)
    counted.counting.reset()
    counted.run(SECOND)
    assert counted.counting.sent[AppendEntries] == 20
    assert counted.counting.requests == 20
    assert counted.counting.sent[RequestVote] == 0


@pytest.mark.slow
def test_mit_limits_hold() -> None:
    for seed in (1, 2, 3):
        rows = list(mit_rows(seed=seed))
        assert len(rows) == 4
        assert wrong(rows) == []


def test_bytes_are_those_of_the_payload_and_little_more() -> None:
    *_, last = mit_rows()
    assert 2 * 10 * 5_000 < last.ours < 2 * 10 * 5_000 + 10_000


def test_the_limits_would_notice_heartbeats_every_ten_milliseconds() -> None:
    hasty = replace(raft_messages._COURSE, heartbeat_us=10_000)
    counted = InstrumentedCluster(3, hasty, seed=1)
    counted.run(SECOND)
    counted.counting.reset()
    counted.run(SECOND)
    assert counted.counting.requests > 60
