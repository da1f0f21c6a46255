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
from itertools import pairwise, permutations, product
from typing import Any

from splitbrain.protocols.canonical import encode
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map, NodeId
from splitbrain.sim.explore.fault_state import Environment
from splitbrain.sim.explore.hashing import MASK, hash_to_int128
from splitbrain.sim.explore.local_states import LocalState
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.validation import FieldError

_SELF, _OTHER = "\x00self", "\x00other"
Renaming = Mapping[NodeId, NodeId]
Part = int | tuple[int]


def rename_nodes(value: Any, names: Renaming) -> Any:
    """Return a copy of a value with all nested node ids renamed."""
    cls = type(value)
    if cls is str:
        return names.get(value, value)
    if cls is tuple:
        return tuple(rename_nodes(v, names) for v in value)
    if cls is frozenset:
        return frozenset(rename_nodes(v, names) for v in value)
    if cls is Map:
        pairs = [(rename_nodes(k, names), rename_nodes(v, names)) for k, v in value.raw_items()]
        result = Map(dict(pairs))
        # If several nodes map to one name, keep all their entries as a multiset.
        return result if len(result) == len(pairs) else tuple(sorted(pairs, key=encode))
    if cls is Log:
        return Log((rename_nodes(v, names) for v in value), first=value.first)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        fields = {
            f.name: rename_nodes(getattr(value, f.name), names) for f in dataclasses.fields(value)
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
        self._fixed = [s for s in range(len(space.names)) if s not in self.slots]
        self._signature_cache: dict[Part, tuple[int, ...]] = {}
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
        first, processes = self.nodes[0], self.space.model.nodes
        for other in self.nodes[1:]:
            swap = {first: other, other: first}
            if _class_and_parameters(processes[first], swap) != _class_and_parameters(
                processes[other], {}
            ):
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
        classes: list[list[NodeId]] = []
        for node in order:
            if classes and signatures[classes[-1][0]] == signatures[node]:
                classes[-1].append(node)
            else:
                classes.append([node])
        orderings = [self._candidate_node_orderings(code, group) for group in classes]
        return min(
            self._permuted_fingerprint(code, tuple(n for group in choice for n in group))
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
        same = self._permuted_fingerprint(code, self.nodes)
        if all(
            self._permuted_fingerprint(code, _swap_nodes_in_ordering(self.nodes, a, b)) == same
            for a, b in pairwise(group)
        ):
            return [tuple(group)]
        return list(permutations(group))

    # -- memoized hashes of state components ------------------------------------------------------

    def _name_independent_hashes(self, code: EncodedState) -> dict[NodeId, int]:
        """Compute a hash for each symmetric node that does not depend on how the nodes are named.

        The hash covers the global state, with the ids of the other symmetric nodes made
        indistinguishable.
        """
        columns = zip(
            *(self._component_hashes_per_node(part) for part in self._state_components(code)),
            strict=True,
        )
        return {node: sum(column) & MASK for node, column in zip(self.nodes, columns, strict=True)}

    def _component_hashes_per_node(self, part: Part) -> tuple[int, ...]:
        found = self._signature_cache.get(part)
        if found is None:
            blind = dict.fromkeys(self.nodes, _OTHER)
            found = tuple(self._hash_component(part, {**blind, node: _SELF}) for node in self.nodes)
            self._signature_cache[part] = found
        return found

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
        """List the components of a global state.

        Node states appear as non-negative integers, messages as negative integers, and the
        environment as a tuple.
        """
        return [*code[1], *(-1 - e for e in code[2]), (code[3],)]

    def _hash_component(self, part: Part, names: Renaming) -> int:
        if isinstance(part, tuple):
            world = self.space.worlds.known[part[0]]
            history = rename_nodes(world.history, names)
            return hash_to_int128(
                "world", world.left, world.side, history, *self._renamed_histories(world, names)
            )
        if part >= 0:
            return hash_to_int128(
                "node", *self._renamed_local_state(self.space.locals.known[part], part, names)
            )
        src, dst, message = self.space.known_envelopes[-1 - part]
        view = self.space.model.view
        shown = message if view is None else view(message)
        return hash_to_int128("message", *rename_nodes((src, dst, shown), names))

    def _renamed_histories(self, world: Environment, names: Renaming) -> Iterator[Any]:
        """Yield a comparable form of each recorded history, with its node ids renamed by ``names``.

        If several nodes are renamed to the same id, the order of the history's entries is ignored.
        """
        exact = len({*names.values()}) == len(names)
        for one, number in zip(self.space.worlds.remembered, world.history_ids, strict=True):
            entries = [rename_nodes(entry, names) for entry in one.entries_of(number)]
            yield one.hash_of_entries(entries) if exact else tuple(sorted(entries, key=encode))

    def _renamed_local_state(
        self, local: LocalState, number: int, names: Renaming
    ) -> tuple[Any, ...]:
        node = self.space.names[local.slot]
        view, ghost = self.space.model.view, self.space.locals.ghosts[number]
        state: Any = local.state if view is None or ghost is None else view(ghost)
        timers = sorted((rename_nodes(tuple(t), names) for t in local.timers), key=encode)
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
    if isinstance(value, tuple) and all(isinstance(v, str) for v in value):
        return tuple(sorted(value))
    return value
