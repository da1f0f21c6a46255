"""Elections cost as many messages as the papers say."""

from __future__ import annotations

import pytest

from splitbrain.reproduce.election_message_counts import election_rows
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.slow


def test_election_message_counts_match_the_formulas() -> None:
    assert wrong(election_rows(runs=400)) == []
