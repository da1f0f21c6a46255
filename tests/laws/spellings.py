"""Generates other ways to write an entry of ``faults``."""

from functools import cache
from itertools import product

from splitbrain.sim.faults.syntax import FAULT_SYNTAX
from splitbrain.sim.faults.targets import KEYED_SHAPES
from tests.laws.entries import entries, main_argument, without
from tests.laws.runs import BUSY_NODE, HEARTBEAT


def other_spellings(base, keyword, entry, *, with_endings):
    """Yield (name, faults) for other ways to write an entry. Some of them give other events."""
    yield "optional", [{**entry, "optional": True}]
    if "for" not in entry:
        return
    if keyword == "message":
        yield "times", [{**entry, "times": 3}]
        yield "times", [{**entry, "times": "all"}]
    if entry not in entries(base, keyword):  # the other options do not affect the remaining ones
        return
    endless, end = without(entry, "for"), base.window(start=1.0)["at"]
    yield "until", [{**endless, "until": end}]
    yield "every", [{**entry, "every": entry["for"], "repeat": 1}]
    if keyword == "partition":
        for shape in KEYED_SHAPES:
            yield "shape", [{**entry, keyword: {shape: BUSY_NODE}}]
    for other in endings_of(keyword) if with_endings else ():
        ending = {"at": end, other: main_argument(other, BUSY_NODE)}
        yield f"followed by {other}", [entry, ending]
        yield f"ended by {other}", [endless, ending]
        yield f"cut short by {other}", [{**entry, **base.window(length=3)}, ending]


@cache
def endings_of(keyword):
    """Find the faults that end another, by trying each on nodes that never stop sending."""
    end = HEARTBEAT.window(start=1.0)["at"]
    endings = []
    for entry, other in product(entries(HEARTBEAT, keyword)[:1], FAULT_SYNTAX):
        if keyword == "message":
            entry = {**entry, "times": "all"}  # or it ends by itself
        ending = {"at": end, other: main_argument(other, BUSY_NODE)}
        is_instant = not FAULT_SYNTAX[other].lasting or other == "restart"
        endless = HEARTBEAT.run(without(entry, "for"), ending) if is_instant else None
        if endless is None or endless.result.unused:
            continue
        if endless.behaviour == HEARTBEAT.run(entry, ending).behaviour:
            endings.append(other)
    return endings
