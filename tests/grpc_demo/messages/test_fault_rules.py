"""Protobuf conversion of network fault rules."""

from __future__ import annotations

import pytest

from splitbrain.grpc_demo.messages.fault_rules import request_of, rule_of
from splitbrain.grpc_demo.wire.fault_rules import WireRule

pytestmark = pytest.mark.moderate


def test_wire_rule_round_trips() -> None:
    """All fields differ from their defaults, so that none can be forgotten."""
    full = WireRule(
        src=frozenset({"n1", "n2"}),
        dst=frozenset({"n3"}),
        cut=True,
        loss=0.25,
        duplicate=0.5,
        delay_us=(1, 2),
        delays_us=(3, 4),
        late=0.75,
        late_us=5,
        hold=True,
        name="slow",
        type="Vote",
        skip=6,
        times=7,
    )
    for rule in (full, WireRule(), WireRule(src=frozenset())):
        (sent,) = request_of([rule]).rules
        assert rule_of(sent) == rule
