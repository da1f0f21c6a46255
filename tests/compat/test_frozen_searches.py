"""With the key ``release``, each search is read from the file that this release had."""

import pytest

from splitbrain.scenarios.releases import parse_release
from splitbrain.scenarios.searches.files import FROZEN, file_in_release
from tests.compat.support import HERE, RELEASE_1_2, VERSIONS, read_json, surface_since
from tests.compat.tools.record_searches import SCENARIOS, checksum

pytestmark = pytest.mark.moderate


@surface_since(RELEASE_1_2)
def test_search_is_frozen_before_its_first_edit(release):
    version = VERSIONS[release]
    edited = []
    for name, recorded in read_json(HERE / release / "searches.json").items():
        path = SCENARIOS / name
        if not path.is_relative_to(FROZEN):
            path = file_in_release(path, parse_release(version))
        if checksum(path) != recorded:
            edited.append(name)
    assert not edited, (
        f"copy the file as {release} had it to scenarios/searches/frozen/{version}/ (a portable "
        "one to portable/ in there), and never edit a copy"
    )
