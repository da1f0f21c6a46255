"""Decoding the reasons that a trace gives for drops and crashes."""

import pytest

from splitbrain.sim.reasons import decode_drop_reason, decode_messages_out


@pytest.mark.parametrize(
    ("reason", "decoded"),
    [
        ("loss", ("loss", None)),
        ("relay n2 down", ("relay n2 down", None)),
        ("partition (0)", ("partition", 0)),
        ("loss (fault (12))", ("loss", 12)),
    ],
)
def test_a_drop_reason_gives_its_kind_and_fault(reason, decoded):
    assert decode_drop_reason(reason) == decoded


def test_a_crash_inside_a_step_counts_the_messages_that_left():
    assert decode_messages_out("inside a step, 12 messages out") == 12
    assert decode_messages_out("disk full") == 0
