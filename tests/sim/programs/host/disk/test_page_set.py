from random import Random

import pytest

from splitbrain.sim.programs.host.disk.page_set import PageSet

pytestmark = pytest.mark.moderate


def test_page_set_agrees_with_a_set_of_numbers():
    rng = Random(1)
    pages, expected = PageSet(), set()
    for _ in range(1000):
        changed = range(rng.randrange(20), rng.randrange(20))
        if rng.random() < 0.5:
            pages.add(changed)
            expected.update(changed)
        else:
            pages.remove(changed)
            expected.difference_update(changed)
        asked = range(rng.randrange(20), rng.randrange(25))
        missing = [page for hole in pages.holes(asked) for page in hole]
        assert missing == sorted(set(asked) - expected)
        assert pages.count_present(asked) == len(expected.intersection(asked))
        assert len(pages) == len(expected)
