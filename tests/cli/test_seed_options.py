"""Parsing ``--seeds``. Only the meaning of a single number depends on the command."""

from __future__ import annotations

from collections.abc import Sequence

import click
import pytest

from splitbrain.cli.seed_options import read_seeds

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("text", "counted", "seeds"),
    [
        ("5", False, [5]),
        ("5", True, [1, 2, 3, 4, 5]),
        ("5..7", False, [5, 6, 7]),
        ("5..7", True, [5, 6, 7]),
        ("9, 1..3,2", False, [9, 1, 2, 3]),
        ("9,5", True, [9, 5]),
        ("all", False, []),
    ],
)
def test_counts_ranges_and_lists_are_parsed(text: str, counted: bool, seeds: Sequence[int]) -> None:
    assert [*read_seeds(text, 10, counted=counted)] == seeds


@pytest.mark.parametrize(
    ("text", "counted", "why"),
    [
        ("x", False, "'x' is not a list of seeds; write 1..20, 1,5,9 or all"),
        ("all", True, "'all' is not a list of seeds; write 1000"),
        ("", False, "not a list of seeds"),
        ("9..5", False, "there is no seed in '9..5'"),
        ("0", True, "there is no seed in '0'"),
        ("1..11", False, "has 11 seeds; at most 10 are allowed"),
        (f"1..{10**17}", False, "at most 10"),
    ],
)
def test_invalid_seed_lists_are_rejected(text: str, counted: bool, why: str) -> None:
    with pytest.raises(click.BadParameter, match=why.replace(".", r"\.")):
        read_seeds(text, 10, counted=counted)
