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
OTHERS = [
    f"{release}/pickles/{name}"
    for release in RELEASES
    for name in ("campaign", "sweep", "failures", "fixed", "assumptions", "property")
]


def load(name):
    return pickle.loads(gzip.decompress((HERE / f"{name}.pickle.gz").read_bytes()))


@pytest.mark.parametrize("name", [*DIGESTS, *OTHERS])
def test_old_pickle_prints_and_can_be_pickled_again(name):
    old = load(name)
    # Pickling reads each field of each frozen record inside, and so finds any that is missing.
    again = pickle.loads(pickle.dumps(old))
    assert re.sub("0x[0-9a-f]+", "", str(again)) == re.sub("0x[0-9a-f]+", "", str(old))


@pytest.mark.parametrize("name", DIGESTS)
def test_old_scenario_keeps_its_events(name):
    search = SimpleNamespace(runs=lambda release: [sb.run(load(name))])
    assert digests(search, None) == DIGESTS[name]


@pytest.mark.parametrize("release", RELEASES)
def test_fix_is_tested_against_an_old_campaign(release):
    result = sb.fixed(load(f"{release}/pickles/failures"))
    assert (result.verdict.verdict, result.failing_seed) == ("violated", 1)


def test_run_without_setup_remarks_gets_none():
    run = sb.run({"protocol": "heartbeat", "duration": "1s"})
    del run.setup_remarks
    assert replace(copy(run)).setup_remarks == ()  # `copy` restores the state as `pickle` does
