"""Objects that releases since 1.1 pickled have the fields that were added since."""

from __future__ import annotations

import gzip
import pickle
import re
from copy import copy
from dataclasses import replace
from types import SimpleNamespace

import pytest

import splitbrain as sb
from tests.compat.fuzz_events import digests
from tests.compat.support import HERE, RELEASE_1_1, RELEASE_1_2, read_json

pytestmark = pytest.mark.moderate

RELEASES = (RELEASE_1_1, RELEASE_1_2)
DIGESTS = {
    f"{release}/pickles/{name}": recorded
    for release in RELEASES
    for name, recorded in read_json(HERE / release / "pickles" / "digests.json").items()
}
RESULTS = [f"{release}/pickles/{name}" for release in RELEASES for name in ("campaign", "sweep")]


def load(name):
    return pickle.loads(gzip.decompress((HERE / f"{name}.pickle.gz").read_bytes()))


@pytest.mark.parametrize("name", [*DIGESTS, *RESULTS])
def test_old_pickle_prints_and_can_be_pickled_again(name):
    old = load(name)
    # Pickling reads each field of each frozen record inside, and so finds any that is missing.
    again = pickle.loads(pickle.dumps(old))
    assert re.sub("0x[0-9a-f]+", "", str(again)) == re.sub("0x[0-9a-f]+", "", str(old))


@pytest.mark.parametrize("name", DIGESTS)
def test_old_scenario_keeps_its_events(name):
    search = SimpleNamespace(runs=lambda release: [sb.run(load(name))])
    assert digests(search, None) == DIGESTS[name]


def test_run_without_setup_remarks_gets_none():
    run = sb.run({"protocol": "heartbeat", "duration": "1s"})
    del run.setup_remarks
    assert replace(copy(run)).setup_remarks == ()  # `copy` restores the state as `pickle` does
