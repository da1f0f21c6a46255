"""Excuses a seed whose environment left too little to check, in campaigns and in tests.

Suppose that heavy loss lets no transaction commit, so that ``atomic-commit`` is inconclusive. That
says nothing against the protocol, provided that another seed has decided the same check. Any other
pass is not enough, because the seeds of a search can have different checks. The same goes
for a seed that keeps down a node without which a class's property need not hold.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.needed_nodes import NODES_DOWN
from splitbrain.scenarios.checks.recovery import recovers

if TYPE_CHECKING:
    from splitbrain.sim.campaign.result_store import Row

# A run that holds has passed these without a result: "" stands for the rules of no check.
_UNREPORTED = {"", recovers.NAME}


def undecided_in(row: Row) -> frozenset[str]:
    """Return the checks that are inconclusive in a run."""
    return frozenset(one["check"] for one in row.get("undecided", ()))


def lacks_nodes(row: Row) -> bool:
    """Return whether a run left a property undecided because of the nodes that stayed down."""
    return any(one["rule"] == NODES_DOWN.id for one in row.get("undecided", ()))


class DecidedChecks:
    """Collects the checks that were conclusive in at least one run."""

    def __init__(self, rows: Iterable[Row] = ()) -> None:
        self._checks = set(_UNREPORTED)
        self._has_pass = False
        for row in rows:
            self.add(row)

    def add(self, row: Row) -> None:
        """Add a run."""
        self._checks |= row.get("evaluated", {}).keys() - undecided_in(row)
        self._has_pass |= row["verdict"] == "ok"

    def excuses(self, row: Row) -> bool:
        """Return whether some run passed, and others decided all that this one could not."""
        return self._has_pass and undecided_in(row) <= self._checks
