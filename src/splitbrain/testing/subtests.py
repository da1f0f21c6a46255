"""Tells the reports of a test's subtests from the report of the test itself.

pytest makes a report at the end of each ``with subtests.test()`` block, with the same hook and the
same phase, "call", as for the whole test. It marks the report as a subtest's only afterwards. But
the test is then still running, which is how we recognize it.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from pluggy import Result


class Subtests:
    """The pytest hooks that follow the subtests of one session."""

    def __init__(self) -> None:
        self._running: pytest.Item | None = None
        self._with_failure: pytest.Item | None = None

    def is_subtest_report(self, item: pytest.Item) -> bool:
        """Return whether a report that is made now for ``item`` is that of a subtest."""
        return item is self._running

    def has_failed(self, item: pytest.Item) -> bool:
        """Return whether a subtest of ``item`` failed. The test's own report says so only later."""
        return item is self._with_failure

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Iterator[None]:
        self._running, self._with_failure = item, None
        yield
        self._running = None

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)  # outermost, to see the effect of xfail
    def pytest_runtest_makereport(
        self, item: pytest.Item
    ) -> Generator[None, Result[pytest.TestReport]]:
        if (yield).get_result().failed and self.is_subtest_report(item):
            self._with_failure = item
