"""A request to PBFT costs as many messages as the paper's rules say."""

from __future__ import annotations

import pytest

from splitbrain.reproduce.pbft_message_counts import request_rows
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


def test_pbft_message_counts_match_the_formula() -> None:
    rows = list(request_rows())
    assert [row.published for row in rows] == [29, 5, 92, 5, 191, 5]
    assert wrong(rows) == []
