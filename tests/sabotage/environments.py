"""Compares the sabotage matrix of ``checks: auto`` in another environment with the plain one.

``python -m tests.sabotage.environments [[ROW@]ENVIRONMENT[=PATTERN] ...]`` prints a line for each
matching cell, and then the cells whose result is worse than in the plain environment.
"""

import re
import sys
from functools import cache
from typing import NamedTuple

from tests.sabotage.defects import Defect
from tests.sabotage.matrix import Result, defects_of, result_of
from tests.sabotage.rows import ENVIRONMENTS

MOVED_ROWS = tuple(
    f"{name}@{environment}"
    for environment, (_, names) in ENVIRONMENTS.items()
    if environment != "plain"
    for name in names
)


class Comparison(NamedTuple):
    """A cell's result in its environment, and in the plain one unless it was caught."""

    row: str
    defect: Defect
    result: Result
    plain: Result | None

    @property
    def is_new_survivor(self):
        return self.result.status == "survived" and not self.plain.needs_reason

    @property
    def is_no_longer_judged(self):
        """Whether only the plain environment catches the defect, though it passes in neither."""
        return self.result.status in ("inconclusive", "idle") and self.plain.status == "caught"

    def __str__(self):
        columns = [self.row, str(self.defect), *self.result]
        if self.plain is not None:
            columns.append(f"plain: {self.plain.status}")
        return "\t".join(columns)


def plain_row(name):
    return name.partition("@")[0] + "@plain"


@cache
def plain_result_of(name, defect):
    return result_of(name, defect)


def compare(name, defect):
    result = result_of(name, defect)
    plain = None if result.status == "caught" else plain_result_of(plain_row(name), defect)
    return Comparison(name, defect, result, plain)


def comparisons_of(name, pattern=""):
    for defect in defects_of(plain_row(name)):
        if re.search(pattern, str(defect)):
            yield compare(name, defect)


def main(arguments):
    cells = []
    for argument in arguments or MOVED_ROWS:
        selection, _, pattern = argument.partition("=")
        names = [name for name in MOVED_ROWS if selection in (name, name.partition("@")[2])]
        if not names:
            sys.exit(f"expected an environment or one of {', '.join(MOVED_ROWS)}, got {selection}")
        for name in names:
            for cell in comparisons_of(name, pattern):
                print(cell, flush=True)
                cells.append(cell)
    unjudged = [cell for cell in cells if cell.is_no_longer_judged]
    survivors = [cell for cell in cells if cell.is_new_survivor]
    print(f"\nno longer judged: {len(unjudged)} of {len(cells)} cells", *unjudged, sep="\n")
    print(f"\nnew survivors: {len(survivors)} of {len(cells)} cells", *survivors, sep="\n")
    return 1 if survivors else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
