"""Symmetry reduction: states that differ only by a permutation of nodes are treated as one.

Ip and Dill, "Better Verification Through Symmetry", Formal Methods in System Design 9, 1996. Each
orbit has exactly one representative. Nodes are first sorted by a signature of the state from their
point of view. Only nodes with equal signatures are then permuted, unless swapping them changes
nothing, and the least fingerprint wins.

Node ids are renamed wherever they occur as strings in fields, messages and timers.

A node sends to its peers in a fixed order, so a crash in the middle of a broadcast does not treat
all peers alike, and the reduction misses a few such states. A set of node ids merges best as a
frozenset: a sorted tuple is no longer sorted once its ids are permuted.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from itertools import chain, groupby, pairwise, permutations, product
from typing import Any

from splitbrain.protocols.canonical import encode
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MAPS, Log, Map, NodeId
from splitbrain.sim.explore.fault_state import Environment
from splitbrain.sim.explore.hashing import MASK, hash_to_int128
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.validation import FieldError

# Placeholders for node ids, with which a node's signature does not depend on any name.
_SELF = "\x00self"
_OTHER = "\x00other"
Renaming = Mapping[NodeId, NodeId]
Part = int | tuple[int]
"""A component of a state: a local state's id, ``-1 - id`` for a message, or ``(environment id,)``.

This form is cheap to build and to hash, which the search does for every component of every state.
"""


def rename_nodes(value: Any, names: Renaming) -> Any:
    """Return a copy of a value with all nested node ids renamed."""
    cls = type(value)
    if cls is str:
        return names.get(value, value)
    if cls is tuple:
        return tuple(rename_nodes(item, names) for item in value)
    if cls is frozenset:
        return frozenset(rename_nodes(item, names) for item in value)
    if cls in MAPS:
        items = value.raw_items() if cls is Map else value.items()
        pairs = [(rename_nodes(key, names), rename_nodes(item, names)) for key, item in items]
        result = cls(dict(pairs))
        # If several nodes map to one name, keep all their entries as a multiset.
        return result if len(result) == len(pairs) else tuple(sorted(pairs, key=encode))
    if cls is Log:
        return Log((rename_nodes(entry, names) for entry in value), first=value.first)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        fields = {
            field.name: rename_nodes(getattr(value, field.name), names)
            for field in dataclasses.fields(value)
        }
        return _construct_without_init(cls, fields)
    return value


def _construct_without_init(cls: type, fields: dict[str, Any]) -> Any:
    result: Any = object.__new__(cls)
    for name, value in fields.items():
        object.__setattr__(result, name, value)
    return result


class Symmetry:
    """Computes fingerprints that are invariant under permutations of the symmetric nodes.

    Raises FieldError if those nodes differ in process class, or in parameters other than node ids.
    """

    def __init__(self, space: StateSpace) -> None:
        self.space = space
        self.nodes = space.model.symmetric
        self.slots = [space.names.index(node) for node in self.nodes]
        self._fixed = [slot for slot in range(len(space.names)) if slot not in self.slots]
        self._signature_cache: dict[Part, tuple[int, ...]] = {}
        # Ordering of the nodes → component → its hash once the nodes are permuted accordingly.
        self._images: dict[tuple[NodeId, ...], dict[Part, int]] = {}
        self._check_symmetry_applies()

    def _check_symmetry_applies(self) -> None:
        if not self.nodes:
            raise FieldError(
                (),
                "at least two nodes that are interchangeable, as symmetry reduction requires",
                path=("symmetric",),
            )
        if self.space.fifo or self.space.model.partitions:
            allowed = "symmetry without partitions and with messages in any order"
            raise FieldError(list(self.nodes), allowed, path=("symmetric",))
        first = self.nodes[0]
        processes = self.space.model.nodes
        for other in self.nodes[1:]:
            swapped = _class_and_parameters(processes[first], {first: other, other: first})
            if swapped != _class_and_parameters(processes[other], {}):
                allowed = "nodes of one class whose parameters differ only by their ids"
                raise FieldError([first, other], allowed, path=("symmetric",))
        # Client operations are assigned to specific nodes, which breaks the symmetry.
        for node in self.nodes:
            if self.space.model.operations.get(node):
                allowed = "nodes that receive no operations"
                raise FieldError(node, allowed, path=("symmetric",))

    def canonical_fingerprint(self, code: EncodedState) -> int:
        """Return the canonical fingerprint shared by all states symmetric to this one."""
        signatures = self._name_independent_hashes(code)
        order = sorted(self.nodes, key=signatures.__getitem__)
        groups = [list(group) for _, group in groupby(order, key=signatures.__getitem__)]
        orderings = [self._candidate_node_orderings(code, group) for group in groups]
        return min(
            self._permuted_fingerprint(code, tuple(chain.from_iterable(choice)))
            for choice in product(*orderings)
        )

    def _candidate_node_orderings(
        self, code: EncodedState, group: list[NodeId]
    ) -> list[tuple[NodeId, ...]]:
        """Return the orderings of the nodes in ``group`` to try when canonicalizing a state.

        One ordering suffices if swapping these nodes leaves the state unchanged.
        """
        if len(group) == 1:
            return [tuple(group)]
        unpermuted = self._permuted_fingerprint(code, self.nodes)
        for node, neighbor in pairwise(group):
            swapped = _swap_nodes_in_ordering(self.nodes, node, neighbor)
            if self._permuted_fingerprint(code, swapped) != unpermuted:
                return list(permutations(group))
        return [tuple(group)]

    # -- memoized hashes of state components ------------------------------------------------------

    def _name_independent_hashes(self, code: EncodedState) -> dict[NodeId, int]:
        """Compute a hash for each symmetric node that does not depend on how the nodes are named.

        The hash covers the global state, with the ids of the other symmetric nodes made
        indistinguishable.
        """
        rows = [self._component_hashes_per_node(part) for part in self._state_components(code)]
        columns = zip(*rows, strict=True)  # one for each node
        return {node: sum(column) & MASK for node, column in zip(self.nodes, columns, strict=True)}

    def _component_hashes_per_node(self, part: Part) -> tuple[int, ...]:
        hashes = self._signature_cache.get(part)
        if hashes is None:
            anonymous = dict.fromkeys(self.nodes, _OTHER)
            hashes = tuple(
                self._hash_component(part, {**anonymous, node: _SELF}) for node in self.nodes
            )
            self._signature_cache[part] = hashes
        return hashes

    def _permuted_fingerprint(self, code: EncodedState, order: tuple[NodeId, ...]) -> int:
        """Return the state's fingerprint after permuting the ids of the interchangeable nodes.

        Node ``order[i]`` takes the id of the i-th interchangeable node.
        """
        images = self._images.setdefault(order, {})
        total = 0
        for part in self._state_components(code):
            image = images.get(part)
            if image is None:
                names = dict(zip(order, self.nodes, strict=True))
                image = images[part] = self._hash_component(part, names)
            total += image
        return total & MASK

    def _state_components(self, code: EncodedState) -> list[Part]:
        _, local_ids, message_ids, environment_id = code
        return [*local_ids, *(-1 - message_id for message_id in message_ids), (environment_id,)]

    def _hash_component(self, part: Part, names: Renaming) -> int:
        if isinstance(part, tuple):
            (environment_id,) = part
            world = self.space.worlds.known[environment_id]
            history = rename_nodes(world.history, names)
            return hash_to_int128(
                "world", world.left, world.side, history, *self._renamed_histories(world, names)
            )
        if part >= 0:
            return hash_to_int128("node", *self._renamed_local_state(part, names))
        src, dst, message = self.space.known_envelopes[-1 - part]
        view = self.space.model.view
        compared = message if view is None else view(message)
        return hash_to_int128("message", *rename_nodes((src, dst, compared), names))

    def _renamed_histories(self, world: Environment, names: Renaming) -> Iterator[Any]:
        """Yield a comparable form of each recorded history, with its node ids renamed by ``names``.

        If several nodes are renamed to the same id, the order of the history's entries is ignored.
        """
        is_one_to_one = len(set(names.values())) == len(names)
        for table, history_id in zip(self.space.worlds.remembered, world.history_ids, strict=True):
            entries = [rename_nodes(entry, names) for entry in table.entries_of(history_id)]
            if is_one_to_one:
                yield table.hash_of_entries(entries)
            else:
                yield tuple(sorted(entries, key=encode))

    def _renamed_local_state(self, local_id: int, names: Renaming) -> tuple[Any, ...]:
        local = self.space.locals.known[local_id]
        process = self.space.locals.ghosts[local_id]
        node = self.space.names[local.slot]
        view = self.space.model.view
        state: Any = local.state if view is None or process is None else view(process)
        timers = sorted((rename_nodes(tuple(timer), names) for timer in local.timers), key=encode)
        rest = (local.images, local.called, local.waiting, local.fired, local.now_us)
        return (rename_nodes(node, names), rename_nodes((state, rest), names), tuple(timers))


def _swap_nodes_in_ordering(nodes: tuple[NodeId, ...], a: NodeId, b: NodeId) -> tuple[NodeId, ...]:
    names = {a: b, b: a}
    return tuple(names.get(node, node) for node in nodes)


def _class_and_parameters(process: Any, names: Renaming) -> tuple[Any, ...]:
    spec = spec_of(type(process))
    values = [rename_nodes(getattr(process, name), names) for name in spec.params]
    return (type(process), *(_sort_if_string_tuple(value) for value in values))


def _sort_if_string_tuple(value: Any) -> Any:
    if isinstance(value, tuple) and all(isinstance(item, str) for item in value):
        return tuple(sorted(value))
    return value
