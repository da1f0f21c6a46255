"""Node kinds: groups of nodes in a scenario that each run one protocol.

protocol: raft                                   # all nodes run Raft

protocol: {monitor: heartbeat, store: raft}      # two kinds, with arbitrary names
nodes: {monitor: 1, store: 3}                    # n1 is the monitor, n2 to n4 are the store
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum
from typing import get_args

from splitbrain.protocols.assumptions import needed_kinds
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.class_loading import Protocol, hints_of
from splitbrain.scenarios.process.client_settings import CLIENT
from splitbrain.scenarios.process.core_protocols import registered_name
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.process.seeded_bugs import (
    SEEDED_BUGS,
    buggy_variant,
    seeded_bugs_for,
    user_variants,
)
from splitbrain.sim.programs.command.keys import CommandKeys
from splitbrain.sim.programs.lifecycle import AsyncioNode, ProgramNode
from splitbrain.sim.validation import FieldError, parse_each_value

NAME = r"[a-z][a-z0-9_]{0,63}"
"""Pattern for the name of a node kind, which must also be usable as a parameter name."""
_USUAL_ROLES = ("leader", "candidate", "follower")
_RESERVED = ("all", "random", "role", "rack", "zone", "region")


@dataclass(frozen=True, slots=True)
class Kind:
    """A group of nodes that run the same protocol. ``name`` is "" in a single-protocol scenario."""

    name: str
    protocol: Protocol
    nodes: tuple[NodeId, ...] = ()


@dataclass(frozen=True, slots=True)
class Kinds:
    """All node kinds (groups of nodes that share a protocol) of a scenario, in node order."""

    each: tuple[Kind, ...]

    def __iter__(self) -> Iterator[Kind]:
        return iter(self.each)

    def __str__(self) -> str:
        return " and ".join(self.protocols)

    @property
    def protocols(self) -> tuple[str, ...]:
        """The distinct protocol names, as written in the scenario file."""
        return tuple(dict.fromkeys(kind.protocol.name for kind in self.each))

    @property
    def named(self) -> dict[str, tuple[NodeId, ...]]:
        """The node ids of each named group of nodes; empty if the scenario defines no groups."""
        return {kind.name: kind.nodes for kind in self.each if kind.name}

    @property
    def needed_back(self) -> set[str]:
        """The kinds whose crashed nodes must restart, by ``needs_back``. It may include "all".

        The kind of a class that runs alone has no name, so any name may mean its nodes.
        """
        needed = needed_kinds(self.classes)
        return {"all"} if needed and not self.named else needed

    def at(self, node: NodeId | None) -> tuple[Kind, ...]:
        """Return the node kinds that ``node`` may belong to, as a tuple.

        A known node has exactly one kind. If ``node`` is None or unknown, all kinds are returned.
        """
        if len(self.each) == 1:  # avoid scanning a possibly very long list of nodes
            return self.each
        return tuple(kind for kind in self.each if node in kind.nodes) or self.each

    def with_nodes(self, nodes: Mapping[str, tuple[NodeId, ...]]) -> Kinds:
        """Return a copy of these node groups with their members filled in.

        ``nodes`` maps each group's name to its node ids, and determines the order of the groups.
        """
        protocols = {kind.name: kind.protocol for kind in self.each}
        return Kinds(tuple(Kind(name, protocols[name], members) for name, members in nodes.items()))

    @property
    def classes(self) -> tuple[type, ...]:
        """The distinct process classes of the nodes."""
        return tuple(dict.fromkeys(kind.protocol.cls for kind in self.each))

    @property
    def has_programs(self) -> bool:
        """Whether some nodes run an asyncio program or an executable."""
        return any(issubclass(cls, ProgramNode) for cls in self.classes)

    @property
    def has_asyncio(self) -> bool:
        """Whether some nodes run an asyncio program."""
        return any(issubclass(cls, AsyncioNode) for cls in self.classes)

    @property
    def roles(self) -> tuple[str, ...]:
        """The names of the roles, such as "leader", by which a fault can select its target node."""
        string_roles = [role for cls in self.classes for role in _string_roles(cls)]
        if self.infers_leader:
            string_roles.append("leader")
        kind_names = {kind.name for kind in self}
        unambiguous = (role for role in string_roles if role not in kind_names)
        return tuple(dict.fromkeys((*self.enum_roles, *unambiguous)))

    @property
    def infers_leader(self) -> bool:
        """Whether ``leader`` stands for the server that last acknowledged a write."""
        return any(kind.protocol.infers_leader for kind in self.each)

    @property
    def has_open_roles(self) -> bool:
        """Whether some ``role`` is a plain string, which may have values that `roles` lacks."""
        return any(_declared_string_roles(cls) == () for cls in self.classes)

    @property
    def enum_roles(self) -> tuple[str, ...]:
        """The roles of enums, patterns and ``watch``. A nemesis targets these unasked."""
        declared = [role for cls in self.classes for role in _roles(cls)]
        if "role" in self.watched and "leader" not in self.named:
            declared.append("leader")
        return tuple(dict.fromkeys((*declared, *self.logged_roles)))

    @property
    def logged_roles(self) -> tuple[str, ...]:
        """The roles that patterns over the output of commands give."""
        return tuple(dict.fromkeys(role for kind in self for role in kind.protocol.logged_roles))

    @property
    def watched(self) -> set[str]:
        """The keys of ``watch`` that some command has."""
        return {key for kind in self for key in kind.protocol.watched}

    def shares_watch_with(self, kind: Kind) -> bool:
        """Return whether a ``watch`` at the top of ``parameters`` is meant for a kind's command.

        It is not meant for clients, and a kind or a class's own parameter may have taken the name.
        """
        is_taken = "watch" in self.named or any(
            "watch" in spec_of(cls).params for cls in self.classes
        )
        return not is_taken and kind.protocol.name != CLIENT

    # -- clients --------------------------------------------------------------------------

    @property
    def serving(self) -> tuple[Kind, ...]:
        """The node kinds that serve client requests.

        These are the kinds that declare a client class or, if none does, the kinds that handle
        ``Request`` messages.
        """
        kinds = [kind for kind in self.each if _may_serve_traffic(kind.protocol.cls)]
        with_client = tuple(kind for kind in kinds if spec_of(kind.protocol.cls).client is not None)
        if with_client:
            return with_client
        return tuple(kind for kind in kinds if Request in spec_of(kind.protocol.cls).handlers)

    @property
    def client(self) -> type:
        """The process class of the simulated clients; `SessionClient` by default."""
        serving = self.serving
        if not serving:
            return SessionClient
        return spec_of(serving[0].protocol.cls).client or SessionClient

    @property
    def callers(self) -> tuple[NodeId, ...]:
        """The nodes of ``protocol: client``, which perform the traffic in place of c1, c2, …"""
        return tuple(
            node for kind in self.each if kind.protocol.name == CLIENT for node in kind.nodes
        )

    @property
    def servers(self) -> tuple[NodeId, ...]:
        """The nodes to which clients send requests."""
        return tuple(node for kind in self.serving for node in kind.nodes)


def _may_serve_traffic(cls: type) -> bool:
    """Return True unless a class opts out with its method ``_serves_traffic``."""
    serves_traffic = getattr(cls, "_serves_traffic", lambda: True)
    return bool(serves_traffic())


def _string_roles(cls: type) -> tuple[str, ...]:
    """Return the roles of a class whose ``role`` is not annotated with an enum."""
    declared = _declared_string_roles(cls)
    if declared is None:
        return ()
    return declared or _USUAL_ROLES


def _declared_string_roles(cls: type) -> tuple[str, ...] | None:
    """Return the values that a class declares for such a ``role``, or None if it has none."""
    spec = spec_of(cls)
    if _roles(cls) or not ("role" in spec.declared or hasattr(cls, "role")):
        return None
    hint = hints_of(cls).get("role")
    default = spec.defaults.get("role")
    if isinstance(default, Enum):
        return tuple(member.name.lower() for member in type(default))
    # The annotation may be `Literal["a", "b"]`, or a union that has such a member.
    literals = (word for option in (hint, *get_args(hint)) for word in get_args(option))
    return tuple(word.lower() for word in literals if isinstance(word, str))


def _roles(cls: type) -> tuple[str, ...]:
    """Return the roles of a class whose ``role`` is annotated with an enum, or else ()."""
    if "role" not in spec_of(cls).fields:
        return ()
    hint = hints_of(cls).get("role")
    for option in (hint, *get_args(hint)):
        if isinstance(option, type) and issubclass(option, Enum):
            return tuple(member.name.lower() for member in option)
    return ()


# -- from a scenario file -------------------------------------------------------------------------


def parse_kinds(value: object) -> Kinds:
    """Parse a scenario's ``protocol`` section into groups of nodes that each run one protocol.

    The groups are empty until the ``nodes`` section is parsed. Invalid input raises FieldErrors.
    """
    if not isinstance(value, Mapping):
        return Kinds((Kind("", resolve(value)),))
    if not value:
        raise FieldError(value, "a protocol, or one per node kind: {monitor: heartbeat}")
    protocols = parse_each_value(value.items(), resolve)
    kinds = Kinds(tuple(Kind(_name(name), protocol) for name, protocol in protocols.items()))
    if taken := [role for role in kinds.roles if role in protocols]:
        allowed = "a node kind name that is not also one of the protocol's roles"
        raise FieldError(taken[0], allowed, path=(taken[0],))
    return kinds


def _name(name: str) -> str:
    if re.fullmatch(NAME, name) and name not in _RESERVED:
        return name
    allowed = f"a node kind name: a-z, 0-9 and _, not {', '.join(_RESERVED)}"
    raise FieldError(name, allowed, path=(name,))


def with_seeded_bug(kinds: Kinds, name: object) -> Kinds:
    """Replace a protocol's class with the variant that has the seeded bug ``name``.

    Raises:
        FieldError: If none of the protocols has that seeded bug.
    """
    variants = user_variants(name, [k.protocol for k in kinds]) or _bundled_variants(kinds, name)

    def variant_of(protocol: Protocol) -> Protocol:
        variant = variants.get(protocol.name, protocol)
        return replace(
            variant,
            logged_roles=protocol.logged_roles,
            defaults=protocol.defaults,
            watched=protocol.watched,
            guessed=protocol.guessed,
            infers_leader=protocol.infers_leader,
        )

    return Kinds(tuple(replace(kind, protocol=variant_of(kind.protocol)) for kind in kinds))


def with_command_fields(kinds: Kinds, parameters: object, node_parameters: object) -> Kinds:
    """Give each kind of command the fields that its unparsed ``roles`` and ``watch`` ask for."""

    def mapping_at(value: object, key: str) -> Mapping[object, object]:
        section = value.get(key) if isinstance(value, Mapping) else None
        return section if isinstance(section, Mapping) else {}

    def keys_of(kind: Kind, alias: str, field: str) -> tuple[str, ...]:
        """Collect the keys of the parameter ``field``, or ``alias``, wherever a kind gets it."""
        spec = spec_of(kind.protocol.cls)
        layers = [mapping_at(parameters, kind.name)]
        layers += (mapping_at(node_parameters, node) for node in kind.nodes)
        given = [mapping_at(layer, field) for layer in (parameters, *layers)]
        if alias in spec.aliases:
            given += (mapping_at(layer, alias) for layer in layers)
            if alias != "watch" or kinds.shares_watch_with(kind):
                given.append(mapping_at(parameters, alias))
        return tuple(sorted({str(key) for keys in (*given, spec.params[field]) for key in keys}))

    def with_fields(kind: Kind) -> Kind:
        protocol, cls = kind.protocol, kind.protocol.cls
        if not issubclass(cls, CommandKeys):
            return kind
        if "role" not in (*spec_of(cls).declared, *dir(cls)):
            protocol = replace(protocol, logged_roles=keys_of(kind, "roles", "role_patterns"))
        watched = keys_of(kind, "watch", "command_watch")
        return replace(kind, protocol=replace(protocol, watched=watched))

    return Kinds(tuple(map(with_fields, kinds)))


def _bundled_variants(kinds: Kinds, name: object) -> dict[str, Protocol]:
    bug = SEEDED_BUGS.get(name) if isinstance(name, str) else None
    owner = None if bug is None else bug.protocol
    affected = [protocol for protocol in kinds.protocols if registered_name(protocol) == owner]
    if not affected and len(kinds.protocols) > 1:
        fits = [bug for protocol in kinds.protocols for bug in seeded_bugs_for(protocol)]
        raise SEEDED_BUGS.unknown(name, fits, f"a seeded bug of {kinds}")
    return {protocol: buggy_variant(name, protocol) for protocol in affected or kinds.protocols}
