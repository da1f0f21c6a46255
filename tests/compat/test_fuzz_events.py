"""With the key ``release``, ``fuzz-*`` and ``auto`` give the events that they gave then."""

import pytest

from tests.compat.fuzz_events import SEARCHES, SEARCHES_1_1, SEARCHES_1_2, digests
from tests.compat.support import HERE, RELEASE_1_0, RELEASE_1_1, RELEASE_1_2, read_json

pytestmark = pytest.mark.slow

RECORDED_1_0 = read_json(HERE / RELEASE_1_0 / "fuzz_events.json")
RECORDED_1_1 = read_json(HERE / RELEASE_1_1 / "fuzz_events.json")
RECORDED_1_2 = read_json(HERE / RELEASE_1_2 / "fuzz_events.json")


@pytest.mark.parametrize("name", RECORDED_1_0)
def test_seeds_keep_the_events_of_1_0(name):
    assert digests(SEARCHES[name], "1.0") == RECORDED_1_0[name]


@pytest.mark.parametrize("name", RECORDED_1_1)
def test_seeds_keep_the_events_of_1_1(name):
    assert digests(SEARCHES_1_1[name], "1.1") == RECORDED_1_1[name]


@pytest.mark.parametrize("name", RECORDED_1_2)
def test_seeds_keep_the_events_of_1_2(name):
    assert digests(SEARCHES_1_2[name], "1.2") == RECORDED_1_2[name]


def test_seeds_have_other_events_without_the_key():
    name = "two-phase-commit"
    assert digests(SEARCHES[name], release=None) != RECORDED_1_0[name]
