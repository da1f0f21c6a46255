"""The fixtures contain no private keys and no paths of the machine that generated them."""

from __future__ import annotations

import gzip
import re

import pytest

from tests.compat.support import HERE, every_surface

pytestmark = pytest.mark.moderate


@every_surface
def test_fixtures_contain_no_machine_paths_or_private_keys(release: str) -> None:
    for path in (HERE / release).rglob("*"):
        if path.is_file() and path.suffix != ".pyc":
            data = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
            assert not re.search(rb"/(tmp|work|root|home|Users)/|PRIVATE KEY", data), path
