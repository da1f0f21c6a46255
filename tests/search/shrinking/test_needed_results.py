"""A bug that needs an earlier result: its generated test and ``fixed`` must not pass vacuously."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

import splitbrain as sb
from tests.search.shrinking import booking_desks

pytestmark = pytest.mark.slow

VIOLATED, UNREACHED = "seats_add_up", "Cancel.receipt got no earlier result"


@pytest.fixture(scope="module", params=[booking_desks.Leaks, booking_desks.LeaksWithCaller])
def campaign(request):
    return sb.campaign(request.param, seeds=100, stop_after=5)


@pytest.fixture(scope="module")
def test_source(campaign):
    return sb.shrink(campaign).test_source


def run_generated_test(source: str, parameters: str, folder: Path) -> None:
    """Run the test against a changed desk. The parameters stand for an edit of its code."""
    file = folder / "generated.py"
    for line in ('\nSCENARIO = """\\\n', '\nSEARCH = """\\\n'):
        source = source.replace(line, f"{line}parameters: {parameters}\n")
    file.write_text(source)
    test = runpy.run_path(str(file))
    del test["SEARCH_SEEDS"][2:]  # the first two had the bug
    test["test_minimal"]()


@pytest.mark.parametrize(
    ("parameters", "complaint"),
    [
        ("{}", VIOLATED),
        ("{first_receipt: 7000}", VIOLATED),
        ("{first_receipt: 7000, delay: 20ms}", VIOLATED),
        ("{is_open: false}", UNREACHED),
    ],
)
def test_the_generated_test_fails_while_the_bug_is_in_place(
    test_source, parameters, complaint, tmp_path
) -> None:
    with pytest.raises(AssertionError, match=complaint):
        run_generated_test(test_source, parameters, tmp_path)


@pytest.mark.parametrize(
    "parameters", ["{frees_seats: true, first_receipt: 7000, delay: 20ms}", "{cancels: false}"]
)
def test_the_generated_test_passes_after_a_fix_or_a_refusal(test_source, parameters, tmp_path):
    run_generated_test(test_source, parameters, tmp_path)


@pytest.mark.parametrize("parameters", [{"first_receipt": 7000}])
def test_fixed_confirms_nothing_while_the_bug_is_in_place(campaign, parameters) -> None:
    assert not sb.fixed(campaign, parameters=parameters).passed


def test_fixed_confirms_the_real_fix(campaign) -> None:
    assert sb.fixed(campaign, parameters={"first_receipt": 7000, "frees_seats": True}).passed
