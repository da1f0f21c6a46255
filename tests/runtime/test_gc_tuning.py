"""A builtin can be called without garbage collection, and the settings are restored."""

import gc
import itertools

import pytest

from splitbrain._runtime.gc_tuning import call_without_gc

pytestmark = pytest.mark.moderate


def test_no_collection_starts_inside_the_call():
    made, seen = [], set()

    def on_collection(phase, info):
        seen.add(len(made))

    count = 3 * gc.get_threshold()[0]
    gc.callbacks.append(on_collection)
    try:
        call_without_gc(made.extend, map(list, itertools.repeat((), count)))
    finally:
        gc.callbacks.remove(on_collection)
    assert len(made) == count and seen <= {0, count}


def test_settings_are_restored_after_a_result_and_after_an_error():
    before = gc.get_threshold(), gc.isenabled()
    assert call_without_gc(divmod, 7, 2) == (3, 1)
    with pytest.raises(ZeroDivisionError):
        call_without_gc(divmod, 7, 0)
    assert (gc.get_threshold(), gc.isenabled()) == before
