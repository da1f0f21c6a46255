"""Fault types as immutable values, each with its targets and time window.

A plan is a tuple of faults. :mod:`splitbrain.sim.faults.plan` parses and serializes plans, and
:mod:`splitbrain.sim.faults.inject` applies them. A fault whose ``until_us`` is None lasts until the
run ends or a ``Recover``, ``Resume`` or ``Release`` undoes it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, fields
from typing import Any, Literal

from splitbrain.protocols.values import Map

TargetKind = Literal["node", "role", "rack", "zone", "region", "random", "all", "trigger"]
TriggerEvent = Literal["sends", "receives", "observes"]


@dataclass(frozen=True, slots=True)
class Target:
    """Selects the nodes that a fault affects. It is resolved when the fault starts.

    ``node`` selects by id; ``role`` by the ``role`` attribute of the process; ``rack``, ``zone``
    and ``region`` by topology. ``random`` draws ``count`` nodes from the nemesis RNG stream, and
    ``all`` selects every node. ``trigger`` is the node whose event started a triggered fault.
    """

    kind: TargetKind
    name: str = ""
    count: int = 1


Targets = tuple[Target, ...]


def node_targets(nodes: Iterable[str]) -> Targets:
    """Return the targets that select ``nodes`` by id."""
    return tuple(Target("node", node) for node in nodes)


@dataclass(frozen=True, slots=True)
class Trigger:
    """The protocol event that starts a fault, once the event's step is durable.

    Attributes:
        type: The class name of the message or observation.
        nodes: The nodes whose events count; all if empty.
        skip: The number of matching events to ignore first.
        delay_us: The time from the event to the fault.
        within_us: The fault starts less than this long after its ``at_us``, or never.
        for_us: The duration of the fault, which its ``until_us`` may cut short.
        max_down: Events are ignored if the fault, together with the rest of the plan, could take
            more than this many nodes down at once.
    """

    event: TriggerEvent
    type: str
    nodes: Targets = ()
    skip: int = 0
    delay_us: int = 0
    within_us: int | None = None
    for_us: int | None = None
    max_down: int | None = None

    def coverage_label(self, keyword: str) -> str:
        """Name a triggered fault in coverage reports: ``crash after sends Vote``."""
        return f"{keyword} after {self.event} {self.type}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Fault:
    """Base class of faults: starts at ``at_us`` and ends at ``until_us`` (None means never).

    If the field ``after`` specifies a protocol event, the fault does not start at ``at_us``.
    Instead, it waits from then on for that event, and starts at most once.

    A fault that is ``optional`` may turn out to have no effect without making the run inconclusive.
    """

    at_us: int
    until_us: int | None = None
    # Not in the repr, which is a fault's default text in traces and so part of stored digests.
    after: Trigger | None = field(default=None, repr=False)
    optional: bool = field(default=False, repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Crash(Fault):
    """The node crashes and loses its volatile state. It recovers when the fault ends.

    If ``escape`` is None, the crash happens between steps. If it is k, the crash interrupts the
    node's first step at or after ``at_us``, once the step's durable changes are persisted and its
    first k messages are sent.
    """

    targets: Targets
    escape: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Recover(Fault):
    """A crashed node restarts from its durable state."""

    targets: Targets


@dataclass(frozen=True, slots=True, kw_only=True)
class CrashLoop(Fault):
    """The node crashes repeatedly: down for ``down_us``, then up for ``up_us``."""

    targets: Targets
    up_us: int
    down_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Restart(Fault):
    """The node restarts from its durable state with different parameters.

    It stays down until the fault ends, or restarts immediately if the fault has no end.
    ``parameters`` use the scenario file's syntax and override the scenario's values from then on.
    Restarting the nodes one by one models a rolling upgrade.

    The node crashes, unless the restart is ``graceful``. Then its command gets SIGTERM, and has
    until the fault's end to exit. Without an end, it restarts when it has exited.
    """

    targets: Targets
    parameters: Map[str, Any]
    graceful: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Pause(Fault):
    """The node pauses, as in a GC pause or SIGSTOP. It keeps its state and events queue up."""

    targets: Targets


@dataclass(frozen=True, slots=True, kw_only=True)
class Resume(Fault):
    """A paused node resumes and handles its queued events in order."""

    targets: Targets


@dataclass(frozen=True, slots=True, kw_only=True)
class Fire(Fault):
    """One of the node's pending timers fires early.

    Timers are ordered by deadline and, if ``type`` is given, filtered by class name. The timer at
    the 0-based index ``skip`` fires.
    """

    targets: Targets
    type: str = ""
    skip: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Slow(Fault):
    """A fault that multiplies the time a node takes to process each event by ``factor``.

    If the node has no processing time configured, 1 ms is used as the base.
    """

    targets: Targets
    factor: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockOffset(Fault):
    """Clock skew: the local clock is ``by_us`` ahead (behind if negative) during the fault."""

    targets: Targets
    by_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockDrift(Fault):
    """The local clock, timers included, gains ``ppm`` µs per second while the fault lasts."""

    targets: Targets
    ppm: int


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockStep(Fault):
    """The local clock jumps permanently by ``by_us``."""

    targets: Targets
    by_us: int


CLOCK_FAULTS = (ClockOffset, ClockDrift, ClockStep)

Shape = Literal["groups", "one_way", "isolate", "majority", "minority", "ring", "bridge", "halves"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Partition(Fault):
    """A network partition: messages that cross it are dropped, including those in flight.

    Shapes:

    * ``groups``: nodes reach only their own group; unlisted nodes form an extra group.
    * ``one_way``: asymmetric; drops messages from ``groups[0]`` to ``groups[1]`` only.
    * ``isolate``: each node of ``groups[0]`` is isolated from all others.
    * ``majority``, ``minority``: the node in ``groups[0]`` is placed in a random majority or
      minority.
    * ``ring``: each node reaches only its two neighbours in node order.
    * ``bridge``: two random halves, both reachable only by ``groups[0]`` (or a random node).
    * ``halves``: two random halves.
    """

    shape: Shape = "groups"
    groups: tuple[Targets, ...] = ()
    keep_in_flight: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Link(Fault):
    """Degrades the links from ``src`` to ``dst``, in both directions if ``both`` is set.

    Probabilities are per message, in [0, 1]. Every message is delayed by ``delay_us`` plus a
    uniform draw up to ``jitter_us``. With probability ``reorder`` it is delayed by up to
    ``reorder_us`` more, so that later messages overtake it. A duplicate arrives up to
    ``duplicate_us`` (if 0, ``reorder_us``) after the original. Depending on ``corrupt_mode``, a
    corrupted message is dropped or delivered with one field changed.
    """

    src: Targets
    dst: Targets
    both: bool = True
    loss: float = 0.0
    delay_us: int = 0
    jitter_us: int = 0
    duplicate: float = 0.0
    corrupt: float = 0.0
    corrupt_mode: Literal["drop", "deliver"] = "drop"
    reorder: float = 0.0
    reorder_us: int = 10_000
    duplicate_us: int = field(default=0, repr=False)  # see `Fault.after`


@dataclass(frozen=True, slots=True, kw_only=True)
class Hold(Fault):
    """Buffers messages from ``src`` to ``dst`` and delivers them in order when the fault ends.

    If ``both`` is set, messages in the reverse direction are buffered too.
    """

    src: Targets
    dst: Targets
    both: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class Release(Fault):
    """Ends all ``Hold`` faults and delivers their buffered messages in order."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OneMessage(Fault):
    """Drops, delays, duplicates or delivers individual messages from ``src`` to ``dst``.

    Messages sent during the fault are counted, filtered by class name if ``type`` is given. The
    first ``skip`` messages are left alone, and the next ``times`` messages are affected. ``by_us``
    is the delay of the message or of its duplicate.

    If ``in_flight`` is true, only messages already in flight when the fault starts are counted: in
    send order, followed by those buffered by a ``Hold``. Only these support ``deliver``, which
    delivers them immediately regardless of other faults.
    """

    src: Targets
    dst: Targets
    does: Literal["drop", "delay", "duplicate", "deliver"]
    type: str = ""
    by_us: int = 0
    skip: int = 0
    times: int = 1
    in_flight: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Twin(Fault):
    """Byzantine fault: a second copy of the node runs under the same identity and equivocates.

    Nodes in ``talks_to`` communicate with the second copy only, those in ``both_talk_to`` with
    both, and the rest with the first. If twin faults overlap on a node, the latest to start
    applies, and the second copy is removed when they have all ended.
    """

    targets: Targets
    talks_to: Targets = ()
    both_talk_to: Targets = ()


DiskKind = Literal["lose-unsynced", "torn", "corrupt", "full", "slow", "wipe"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Disk(Fault):
    """A storage fault, such as a lost fsync, a torn write or a full disk.

    * ``lose-unsynced``: fsync reports success without persisting; a crash during the fault loses
      those writes.
    * ``torn``: a crash persists only a prefix of the fields in the last write.
    * ``corrupt``: damages one stored field, chosen with the nemesis RNG stream. If ``detected``,
      the node cannot recover until the fault ends; otherwise it silently reads the default.
    * ``full``: a step that writes to disk crashes the node.
    * ``slow``: each fsync takes ``delay_us`` longer. With ``undo``, a crash in that time can
      undo the file operations of a program's waiting steps.
    * ``wipe``: erases everything stored so far.
    """

    targets: Targets
    kind: DiskKind
    delay_us: int = 0
    detected: bool = True
    undo: bool = True


FAULTS: dict[str, type[Fault]] = {
    "crash": Crash,
    "recover": Recover,
    "crash_loop": CrashLoop,
    "restart": Restart,
    "pause": Pause,
    "resume": Resume,
    "fire": Fire,
    "slow": Slow,
    "clock_offset": ClockOffset,
    "clock_drift": ClockDrift,
    "clock_step": ClockStep,
    "partition": Partition,
    "link": Link,
    "hold": Hold,
    "release": Release,
    "message": OneMessage,
    "disk": Disk,
    "twin": Twin,
}
"""Fault classes by their keyword in scenario files."""

NAMES: dict[type[Fault], str] = {cls: name for name, cls in FAULTS.items()}


def _unpickle(fault: Fault, state: list[Any]) -> None:
    """Restore a fault. Earlier releases pickled the same fields without ``optional``."""
    names = [one.name for one in fields(fault)]
    if len(state) < len(names):
        state.insert(names.index("optional"), False)
    for name, value in zip(names, state, strict=True):
        object.__setattr__(fault, name, value)


for _cls in FAULTS.values():
    _cls.__setstate__ = _unpickle  # type: ignore[attr-defined]
