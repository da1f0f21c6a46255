"""Raft cluster configurations and the valid transitions between them.

Sources: Ongaro, "Consensus: Bridging Theory and Practice", 2014: §4.1 (single-server changes),
§4.2.1 (learners catch up before they vote), §4.3 (joint consensus: the old and the new majority
must both agree); the treatment of learners within joint consensus follows etcd-io/raft.

    simple          (n1 n2 n3)           → (n1 n2 n3 n4)            one voter differs, at most
    enter_joint     (n1 n2 n3)           → (n1 n4 n5)&&(n1 n2 n3)   any number of voters differ
    leave_joint     (n1 n4 n5)&&(n1 n2 n3) → (n1 n4 n5)

Safety rests on one fact: any quorum of the configuration before a step and any quorum of the one
after it have a node in common (see :mod:`splitbrain.protocols.consensus.raft.quorum`).

Changes are idempotent: adding an existing voter or removing a non-member is a no-op. The server,
not this module, decides when a change may be proposed (once the previous change and an entry of the
current term are committed).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NoReturn

from splitbrain.protocols.api import message
from splitbrain.protocols.values import NodeId, in_order

NO_NODE: NodeId = ""
"""A placeholder node id that turns a configuration change into a no-op."""


@message
class AddVoter:
    """Make ``node`` a voter: a new node, or a learner that has caught up."""

    node: NodeId


@message
class AddLearner:
    """Make ``node`` a non-voting learner, by adding it or by demoting a voter."""

    node: NodeId


@message
class Remove:
    """Remove the voter or learner ``node`` from the cluster."""

    node: NodeId


@message
class Update:
    """A no-op configuration change that notifies the application about ``node``."""

    node: NodeId


Change = AddVoter | AddLearner | Remove | Update


class ConfigurationError(ValueError):
    """An inconsistent configuration, or a change that the current configuration does not allow."""


@dataclass(frozen=True, slots=True, init=False)
class Configuration:
    """A cluster's voters and learners and, during joint consensus, its outgoing voters.

    Each group is stored as a sorted tuple without duplicates, for deterministic iteration.

    ``voters``            the voters; C_new while joint
    ``voters_outgoing``   while joint, a majority of these must agree too; else empty
    ``learners``          receive the log, have no vote
    ``learners_next``     still vote in ``voters_outgoing``, become learners on leaving it
    ``auto_leave``        the leader leaves the joint configuration as soon as it is committed

    >>> before = Configuration(["n1", "n2", "n3"])
    >>> joint = before.enter_joint(True, [Remove("n1"), Remove("n2"), AddVoter("n4")])
    >>> print(joint, "→", joint.leave_joint())
    (n3 n4)&&(n1 n2 n3) auto_leave → (n3 n4)
    """

    voters: tuple[NodeId, ...]
    learners: tuple[NodeId, ...]
    voters_outgoing: tuple[NodeId, ...]
    learners_next: tuple[NodeId, ...]
    auto_leave: bool

    def __init__(
        self,
        voters: Iterable[NodeId] = (),
        learners: Iterable[NodeId] = (),
        voters_outgoing: Iterable[NodeId] = (),
        learners_next: Iterable[NodeId] = (),
        auto_leave: bool = False,
    ) -> None:
        """Normalize the node groups. Raise ConfigurationError if they are inconsistent."""
        put = object.__setattr__
        put(self, "voters", _normalize_node_names("voters", voters))
        put(self, "learners", _normalize_node_names("learners", learners))
        put(self, "voters_outgoing", _normalize_node_names("voters_outgoing", voters_outgoing))
        put(self, "learners_next", _normalize_node_names("learners_next", learners_next))
        put(self, "auto_leave", auto_leave)
        self._validate()

    def _validate(self) -> None:
        if both := _sorted_intersection(self.learners, (*self.voters, *self.voters_outgoing)):
            self._raise_invalid(f"{both[0]} is a learner and a voter; it cannot have both roles")
        if both := _sorted_intersection(self.learners_next, self.voters):
            self._raise_invalid(f"{both[0]} is in learners_next, but stays a voter")
        if not set(self.learners_next) <= set(self.voters_outgoing):
            self._raise_invalid("learners_next must be a subset of voters_outgoing")
        if self.is_joint and not self.voters:
            self._raise_invalid(
                "voters is empty, but a joint configuration needs at least one voter"
            )
        if self.auto_leave and not self.is_joint:
            self._raise_invalid("auto_leave is for a joint configuration; give voters_outgoing too")

    def _raise_invalid(self, why: str) -> NoReturn:
        raise ConfigurationError(f"configuration {self}: {why}")

    @property
    def is_joint(self) -> bool:
        """Whether this is a joint configuration, which needs two majorities.

        See the Raft dissertation, §4.3.
        """
        return bool(self.voters_outgoing)

    def members(self) -> tuple[NodeId, ...]:
        """Return all voters and learners, sorted."""
        if not self.voters_outgoing and not self.learners:
            return self.voters
        return in_order({*self.voters, *self.voters_outgoing, *self.learners})

    def is_voter(self, node: NodeId) -> bool:
        """Return whether ``node`` is a voter, counting outgoing voters during joint consensus."""
        return node in self.voters or node in self.voters_outgoing

    def already_includes_change(self, change: Change) -> bool:
        """Return whether this configuration already includes the effect of ``change``."""
        if isinstance(change, Remove):
            return change.node not in self
        group = self.learners if isinstance(change, AddLearner) else self.voters
        return isinstance(change, Update) or change.node in group

    def __contains__(self, node: object) -> bool:
        return node in self.voters or node in self.voters_outgoing or node in self.learners

    def __str__(self) -> str:
        text = f"({' '.join(self.voters)})"
        if self.is_joint:
            text += f"&&({' '.join(self.voters_outgoing)})"
        for name in ("learners", "learners_next"):
            if nodes := getattr(self, name):
                text += f" {name}=({' '.join(nodes)})"
        return text + (" auto_leave" if self.auto_leave else "")

    def apply_simple_change(self, changes: Iterable[object]) -> Configuration:
        """Return the configuration after ``changes``, which may add or remove one voter.

        See the Raft dissertation, §4.1.

        Raises:
            ConfigurationError: If an item is not a `Change`, this configuration is joint, no voter
                would remain, or more than one voter would change (old and new quorums could then be
                disjoint).
        """
        if self.is_joint:
            raise ConfigurationError(
                f"configuration {self} is joint: no change may begin before leave_joint() "
                "completes the membership change in progress"
            )
        after = self._apply_changes(changes)
        differing = in_order(set(self.voters) ^ set(after.voters))
        if len(differing) > 1:
            # Clients receive this text as an outcome, so rewording it changes stored traces.
            raise ConfigurationError(
                f"from {self} to {after} the voters {', '.join(differing)} differ; a simple change "
                "may differ in one: make the changes one by one, or use enter_joint()"
            )
        return after

    def enter_joint(self, auto_leave: bool, changes: Iterable[object]) -> Configuration:
        """Return the joint configuration C_old,new for ``changes``, which may be empty.

        Raises ConfigurationError if this one is already joint, or either side has no voters.

        See the Raft dissertation, §4.3.
        """
        if self.is_joint:
            raise ConfigurationError(
                f"configuration {self} is joint already: call leave_joint() first, to complete the "
                "membership change in progress"
            )
        if not self.voters:
            raise ConfigurationError(
                "a configuration without voters cannot become joint: it has no quorum to "
                "commit the change; "
                "give the first voters to Configuration(…) or add one with simple()"
            )
        both = Configuration(self.voters, self.learners, self.voters)
        return both._apply_changes(changes, auto_leave)

    def leave_joint(self) -> Configuration:
        """Leave joint consensus and return the new configuration, C_new.

        Raises ConfigurationError if this configuration is not joint.
        """
        if not self.is_joint:
            raise ConfigurationError(
                f"configuration {self} is not joint: leave_joint() is valid only after "
                f"enter_joint()"
            )
        return Configuration(self.voters, (*self.learners, *self.learners_next))

    def _apply_changes(self, changes: Iterable[object], auto_leave: bool = False) -> Configuration:
        """Apply all changes in order, validating only the final configuration."""
        voters, learners, staged = set(self.voters), set(self.learners), set(self.learners_next)
        for change in changes:
            if not isinstance(change, Change):
                raise ConfigurationError(
                    f"{change!r} is not a change; give AddVoter, AddLearner, Remove or Update"
                )
            node = change.node
            if node == NO_NODE or isinstance(change, Update):
                continue
            for group in (voters, learners, staged):
                group.discard(node)
            if isinstance(change, AddVoter):
                voters.add(node)
            elif isinstance(change, AddLearner):
                # A node that votes in the outgoing majority cannot be a learner yet.
                (staged if node in self.voters_outgoing else learners).add(node)
        if not voters:
            raise ConfigurationError(
                f"the changes would have removed all voters of {self}: keep or add one"
            )
        return Configuration(voters, learners, self.voters_outgoing, staged, auto_leave)


def _normalize_node_names(name: str, nodes: Iterable[NodeId]) -> tuple[NodeId, ...]:
    if isinstance(nodes, str):
        raise ConfigurationError(
            f"{name}={nodes!r} is invalid, expected: a sequence of node names, such as ({nodes!r},)"
        )
    group = in_order(set(nodes))
    if NO_NODE in group:
        raise ConfigurationError(f"{name}={group!r}: a node's name must not be empty")
    return group


def _sorted_intersection(some: Iterable[NodeId], others: Iterable[NodeId]) -> tuple[NodeId, ...]:
    return in_order(set(some) & set(others))
