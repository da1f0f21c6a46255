"""With ``release: "1.0"``, each ``fuzz-*`` scenario gives the events that it gave in 1.0."""

import pytest

from tests.compat.fuzz_events import RECORDED, SEARCHES, digests
from tests.compat.support import read_json

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", SEARCHES)
def test_seeds_keep_their_events(name):
    assert digests(SEARCHES[name]) == read_json(RECORDED)[name]


def test_seeds_have_other_events_without_the_key():
    name = "two-phase-commit"
    assert digests(SEARCHES[name], release=None) != read_json(RECORDED)[name]
