"""Client-side load-balancing policies."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest

from splitbrain.grpc_demo.clients.balancing import LeastRequest, PickFirst, RoundRobin
from tests.grpc_demo.clients.canned import SERVERS

pytestmark = pytest.mark.moderate


def test_policies_spread_calls_as_their_names_say() -> None:
    under_way = Counter({"n1": 9, "n2": 5, "n3": 0})
    turns = RoundRobin()
    assert [turns.pick(SERVERS, under_way) for _ in range(4)] == ["n1", "n2", "n3", "n1"]
    assert PickFirst().pick(SERVERS, under_way) == "n1"
    least = LeastRequest(Random(1))
    picked = Counter(least.pick(SERVERS, under_way) for _ in range(300))
    assert picked["n1"] == 0  # the busiest of all loses every comparison
    assert picked["n3"] > picked["n2"] > 50  # drawn in two of three pairs; best of one in three
    assert least.pick(("n1",), under_way) == "n1"
