"""The protocols that have a starter, with their usual names and introductory scenarios."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class CoreProtocol:
    """A protocol that has a demo scenario and a starter.

    Attributes:
        name: Its usual name.
        registered: The name of the bundled protocol that implements it.
        examples: The scenarios that ``splitbrain list`` shows after the demo.
        abbreviations: Further names for it.
        defaults: The parameters that its own names imply, as a scenario would write them.
        activity_key: The section of a scenario that gives it something to do, if it needs one.
    """

    name: str
    registered: str
    examples: tuple[str, ...]
    abbreviations: tuple[str, ...] = ()
    defaults: Mapping[str, Any] = field(default_factory=dict)
    activity_key: str = ""

    @property
    def names(self) -> tuple[str, ...]:
        """All its names, the usual one first."""
        return tuple(dict.fromkeys((self.name, *self.abbreviations, self.registered)))

    @property
    def short(self) -> str:
        """Its shortest usual name, which no scenario has."""
        return (*self.abbreviations, self.name)[0]

    @property
    def demo(self) -> str:
        """The name of its demo scenario."""
        return f"demo-{self.name}"

    @property
    def fuzz(self) -> str:
        """A name of its fuzzing scenario."""
        return f"fuzz-{self.short}"


CORE_PROTOCOLS = (
    CoreProtocol("heartbeat", "heartbeat", ("one-way-partition", "heartbeat-lossy")),
    CoreProtocol(
        "phi-accrual",
        "heartbeat",
        ("phi-vs-fixed-jitter", "detectors-five-regions"),
        defaults={"detectors": {"phi": {}}},
    ),
    CoreProtocol(
        "gossip", "rumor", ("anti-entropy-partition", "swim-crash"), activity_key="workload"
    ),
    CoreProtocol("raft", "raft", ("raft-split-brain", "raft-figure-8"), activity_key="traffic"),
    CoreProtocol(
        "two-phase-commit",
        "two-phase-commit",
        ("two-phase-coordinator-crash", "two-phase-partition"),
        abbreviations=("2pc",),
        activity_key="workload",
    ),
)
"""The five core protocols, which also have a playground and a place in every overview."""
GOSSIP_HEARTBEAT = CoreProtocol(
    "gossip-heartbeat", "gossip-heartbeat", ("gossip-ghost-member", "gossip-detectors")
)
STARTER_PROTOCOLS = (*CORE_PROTOCOLS, GOSSIP_HEARTBEAT)

_PACKAGE = "splitbrain.protocols."
_REGISTERED_BY_CLASS = {
    f"{_PACKAGE}detectors.heartbeat:PushHeartbeat": "heartbeat",
    f"{_PACKAGE}dissemination.rumor:RumorMongering": "rumor",
    f"{_PACKAGE}consensus.raft.server:RaftServer": "raft",
    f"{_PACKAGE}commit.two_phase:TwoPhaseCommit": "two-phase-commit",
}


def core_of(cls: type) -> CoreProtocol | None:
    """Return the core protocol of its process class, of a seeded bug or of a user's subclass.

    A bundled relative, such as three-phase commit, promises other things, and so gives None.
    """
    for base in cls.__mro__:
        if registered := _REGISTERED_BY_CLASS.get(f"{base.__module__}:{base.__qualname__}"):
            is_relative = any(_is_bundled_relative(other, base) for other in cls.__mro__)
            return None if is_relative else core_protocol(registered)
    return None


def _is_bundled_relative(cls: type, core_class: type) -> bool:
    module = cls.__module__
    is_bundled = module.startswith(_PACKAGE) and not module.startswith(f"{_PACKAGE}seeded_bugs")
    return is_bundled and cls is not core_class and issubclass(cls, core_class)


def core_protocol(name: object) -> CoreProtocol | None:
    """Return the first protocol with a starter that has this name, or None."""
    return next((core for core in STARTER_PROTOCOLS if name in core.names), None)


def registered_name(name: str) -> str:
    """Return the name of the protocol that an alias stands for, or any other name unchanged."""
    core = core_protocol(name)
    return name if core is None else core.registered
