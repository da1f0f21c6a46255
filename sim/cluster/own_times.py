"""The times that a user's class waits for, which a run must outlast in order to test it.

Suppose that a lock's lease lasts for a minute, and that its nodes send heartbeats every 100 ms. A
run of a few dozen heartbeats never sees a lease expire. The class shows that minute as the delay of
a timer, or as a parameter. If it only compares its clock with a constant, we have to guess.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass
from functools import cache
from typing import NamedTuple

from splitbrain._runtime.bundled_classes import bundled_base, is_bundled_protocol
from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.timing_use import adds_clock_reading
from splitbrain.protocols.values import MINUTE, SECOND
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.units import format_duration

MAX_WAITING_EVENTS = 300_000
"""The budget of a run that only waits for such a time. It takes a few seconds to simulate."""
GUESSED_TIMES_US = (
    SECOND,
    3 * SECOND,
    10 * SECOND,
    30 * SECOND,
    2 * MINUTE,
    10 * MINUTE,
    60 * MINUTE,
)
"""What a class may wait for, if we cannot see it."""


class OwnTime(NamedTuple):
    """A duration that a class may wait for.

    Attributes:
        source: Where it comes from, such as ``the timer Expire``. A guess has none.
        is_pending: Whether it is what remains of a timer, so that a node certainly waits for it.
    """

    us: int
    source: str = ""
    is_pending: bool = False

    def __str__(self) -> str:
        return f"{self.source} ({format_duration(self.us)})"


def reads_clock(cls: type) -> bool:
    """Return whether the user's own code in a process class may read the clock."""
    return _reads_clock(cls)


@cache
def _reads_clock(cls: type) -> bool:
    if is_bundled_protocol(cls):
        return False
    base = bundled_base(cls)
    return adds_clock_reading(cls, base or object) or (base is None and spec_of(cls).clock)


def parameter_times(process: object) -> Iterator[OwnTime]:
    """Yield the durations among the parameters that the user's own code declares."""
    cls = type(process)
    if process is None or is_bundled_protocol(cls):  # an inner process may be absent
        return
    base = bundled_base(cls)
    for name in spec_of(cls).params:
        if base is None or name not in spec_of(base).params:
            yield from _durations(name, getattr(process, name))
    for name in spec_of(cls).inner:
        yield from parameter_times(getattr(process, name))


def _durations(path: str, value: object) -> Iterator[OwnTime]:
    if is_dataclass(value) and not isinstance(value, type):
        for field in fields(value):
            yield from _durations(f"{path}.{field.name}", getattr(value, field.name))
    elif path.endswith("_us"):  # as for a scenario, which writes such a parameter as a duration
        for us in value if isinstance(value, tuple) else (value,):
            if type(us) is int and us > 0:
                yield OwnTime(us, f"the parameter {path.removesuffix('_us')}")


def pending_times(nodes: Iterable[Node]) -> Iterator[OwnTime]:
    """Yield how long live nodes may yet wait: for a pending timer, or by their clock."""
    for node in nodes:
        if not node.up or node.guest is not None:  # the timers of a program are its runtime's
            continue
        for value, timer in node.timers.items():
            if timer.due > node.cluster.now:
                source = f"the timer {type(content_of(value)).__name__}"
                yield OwnTime(timer.due - node.cluster.now, source, is_pending=True)
        if reads_clock(type(node.process)):
            yield from parameter_times(node.process)
