"""Matching sends to receives, and inferring drop reasons."""

from __future__ import annotations

import pytest

from splitbrain.grpc_runner.message_matching import MessageStep, match_messages
from splitbrain.grpc_runner.run_log import PartitionInterval
from splitbrain.protocols.api import message
from splitbrain.protocols.step import Receive, Send, Start

pytestmark = pytest.mark.moderate


END_US = 10_000_000


@message
class Note:
    number: int


def sent(at_us: int, src: str, dst: str, *numbers: int) -> MessageStep:
    return MessageStep(at_us, src, Start(), tuple(Send(dst, Note(n)) for n in numbers))


def taken(at_us: int, dst: str, src: str, number: int) -> MessageStep:
    return MessageStep(at_us, dst, Receive(src, Note(number)), ())


def test_equal_messages_are_matched_in_the_order_of_sending() -> None:
    steps = [
        sent(0, "n1", "n2", 1, 2),
        sent(10, "n1", "n2", 1),
        taken(20, "n2", "n1", 2),
        taken(21, "n2", "n1", 1),
        taken(30, "n2", "n1", 1),
    ]
    found = match_messages(steps, (), {}, END_US, lossy=True)
    assert found.source == {2: (0, 1), 3: (0, 0), 4: (1, 0)}
    assert found.lost == {}


def test_a_second_copy_has_the_source_of_the_first() -> None:
    steps = [sent(0, "n1", "n2", 1), taken(10, "n2", "n1", 1), taken(11, "n2", "n1", 1)]
    found = match_messages(steps, (), {}, END_US, lossy=True)
    assert (found.source[2], found.doubled) == ((0, 0), 1)


def test_drop_reasons_follow_from_active_faults() -> None:
    """Partition at 2 s, n3 down from 4 s to 5 s, n1 crashed at 6 s, and the run over at 10 s."""
    steps = [
        sent(1_000_000, "n1", "n2", 1),
        sent(2_500_000, "n1", "n2", 2),
        sent(2_500_001, "n2", "n1", 3),  # the way back is open
        sent(4_500_000, "n2", "n3", 4),
        sent(5_999_000, "n1", "n2", 5),
        sent(9_999_000, "n2", "n3", 6),
    ]
    cuts = [PartitionInterval(2_000_000, 3_000_000, "n1", ("n2",), "partition (0)")]
    downs = {"n3": [(4_000_000, 5_000_000)], "n1": [(6_000_000, END_US)]}
    found = match_messages(steps, cuts, downs, END_US, lossy=False)
    assert found.lost == {
        0: {0: "connection lost"},
        1: {0: "partition (0)"},
        2: {0: "connection lost"},
        3: {0: "destination down"},
    }
