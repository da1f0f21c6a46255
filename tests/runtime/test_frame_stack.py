"""A call costs the same at every depth below a function that reserves the frame stack."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from splitbrain._runtime.frame_stack import reserves_frame_stack

resource = pytest.importorskip("resource")
pytestmark = pytest.mark.moderate

CALLS = 500


def page_faults_of_calls(depth):
    if depth:
        return page_faults_of_calls(depth - 1)

    def handler():
        pass

    def loop():
        for _ in range(CALLS):
            handler()

    before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    loop()
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before


@reserves_frame_stack
def page_faults_by_depth():
    return [page_faults_of_calls(depth) for depth in range(400)]


def test_no_depth_makes_each_call_map_new_memory():
    # tests/conftest.py has reserved the stack of this thread, so we need another.
    with ThreadPoolExecutor(1) as thread:
        faults = thread.submit(page_faults_by_depth).result()
    assert max(faults) < CALLS / 2
