"""A state space whose states include what the properties keep in ``state.memory``.

Suppose that a property remembers the first value that any node has learned. Two executions may
lead to the same nodes and messages, after learning different values first, and the property then
has different answers in their futures. So the memory is part of the state, like an auxiliary
variable in TLA+. Only the predicate knows how a step changes it, so we call the predicate while we
compute a successor, and keep its answer in that state too, where `PropertyChecker` finds it.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Container, Iterator
from copy import deepcopy
from typing import Any, NamedTuple

from splitbrain.protocols import canonical
from splitbrain.sim.explore.evaluation import evaluate_on_state, evaluate_on_transition
from splitbrain.sim.explore.hashing import MASK, hash_to_16_bytes
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.refusals import NotInModel
from splitbrain.sim.explore.state import MESSAGES, State
from splitbrain.sim.explore.state_space import EncodedState, Move, StateSpace

_MAX_CACHED = 500_000


class _Memory(NamedTuple):
    """What a property remembers in a state, and its complaint if it has failed on the way there.

    Attributes:
        values: The immutable values in ``content``, by their ``id()``. Copies share them.
    """

    content: dict[Any, Any]
    values: dict[int, Any]
    complaint: str | None

    def copy_of_content(self) -> dict[Any, Any]:
        return deepcopy(self.content, dict(self.values))


def state_space_of(model: Model) -> StateSpace:
    """Return the state space in which to check a model's properties."""
    has_memories = any(prop.remembers for prop in model.properties)
    return RememberingSpace(model) if has_memories else StateSpace(model)


class RememberingSpace(StateSpace):
    """A `StateSpace` in which `Environment.memories` has a digest for each remembering property."""

    def __init__(self, model: Model) -> None:
        super().__init__(model)
        self._properties = [prop for prop in model.properties if prop.remembers]
        self._memories: dict[bytes, _Memory] = {}
        # The nodes and the environment after a step → that environment with the new memories.
        self._updated_worlds: dict[tuple[tuple[int, ...], int], int] = {}

    def complaints(self, code: EncodedState) -> Iterator[tuple[Property, str | None]]:
        """Yield each remembering property, with its complaint in a state, or None if it holds."""
        _, _, _, world = code
        for prop, digest in zip(self._properties, self.worlds.known[world].memories, strict=True):
            yield prop, self._memories[digest].complaint

    def initial_states(self) -> list[EncodedState]:
        """Return the initial states, after each invariant has seen them with an empty memory."""
        initial = []
        for code in super().initial_states():
            digests = []
            for prop in self._properties:
                memory: dict[Any, Any] = {}
                complaint = None
                if prop.kind == "always":
                    complaint = evaluate_on_state(prop, State(self, code, memory))
                digests.append(self._intern(prop, memory, complaint))
            initial.append(self._in_world(code, self._world_with(code, digests)))
        return initial

    def successors(self, code: EncodedState, seen: Container[int]) -> list[EncodedState]:
        """Return the successor states that are not in ``seen``, possibly with duplicates."""
        _, _, _, world = code
        successors = []
        for slot, place, outcomes in self.enabled_transitions(code):
            for outcome in outcomes:
                _, _, _, _, step, changes_world, runs_handler = outcome
                after = self.apply_transition(code, (slot, place, outcome))
                if after is not None:
                    self.handled += runs_handler
                    successors.append(after)
                elif not changes_world or self.worlds.id_after_step(world, step) >= 0:
                    self.refused += 1  # by the bound on messages, and not by a fault budget
        successors += (after for _, after in self.partition_successors(code))
        self.generated += len(successors)
        return [after for after in successors if after[0] not in seen]

    def apply_transition(self, code: EncodedState, move: Move) -> EncodedState | None:
        """Return the state after a transition, or None if it would exceed a bound."""
        after = super().apply_transition(code, move)
        _, _, (_, _, _, _, step, _, _) = move
        return None if after is None else self._with_updated_memories(code, step, after)

    def partition_successors(self, code: EncodedState) -> Iterator[tuple[int, EncodedState]]:
        """Yield ``(step id, successor)`` for every step that starts or heals a partition."""
        for step, after in super().partition_successors(code):
            yield step, self._with_updated_memories(code, step, after)

    def _with_updated_memories(
        self, before: EncodedState, step: int, after: EncodedState
    ) -> EncodedState:
        """Show a transition to the properties. ``after`` still has the memories of ``before``."""
        _, numbers, _, world = after
        interrupted = self.state_before_crash(before, step)
        if interrupted is None and (known := self._updated_worlds.get((numbers, world))):
            return self._in_world(after, known)

        digests = []
        is_reusable = interrupted is None
        for prop, digest in zip(self._properties, self.worlds.known[world].memories, strict=True):
            memory = self._memories[digest].copy_of_content()
            complaint = None
            if prop.kind == "step":
                complaint = evaluate_on_transition(prop, self, before, step, after, memory)
                is_reusable = False
            else:
                if interrupted is not None:
                    complaint = evaluate_on_state(prop, State(self, interrupted, memory))
                state = State(self, after, memory)
                complaint = complaint or evaluate_on_state(prop, state)
                is_reusable &= state.read < MESSAGES
            digests.append(self._intern(prop, memory, complaint))
        updated = self._world_with(after, digests)
        if is_reusable:
            if len(self._updated_worlds) >= _MAX_CACHED:
                self._updated_worlds.clear()
            self._updated_worlds[numbers, world] = updated
        return self._in_world(after, updated)

    def _world_with(self, code: EncodedState, digests: list[bytes]) -> int:
        _, _, _, world = code
        environment = self.worlds.known[world]
        if environment.memories == tuple(digests):
            return world
        return self.worlds.intern(environment._replace(memories=tuple(digests)))

    def _in_world(self, code: EncodedState, world: int) -> EncodedState:
        fingerprint, numbers, net, old = code
        hashes = self.worlds.hashes
        return (fingerprint + hashes[world] - hashes[old]) & MASK, numbers, net, world

    def _intern(self, prop: Property, content: dict[Any, Any], complaint: str | None) -> bytes:
        values: dict[int, Any] = {}
        try:
            digest = hash_to_16_bytes((_comparable(content, values, {}), complaint))
        except NotInModel as error:
            error.property_name = prop.name if prop.is_optional else ""
            raise
        self._memories.setdefault(digest, _Memory(content, values, complaint))
        return digest


def _comparable(value: Any, values: dict[int, Any], containers: dict[int, int]) -> Any:
    """Return a value that is equal for two memories only if no predicate can tell them apart.

    So it has the order of a dict's keys, and says which containers are one and the same object.
    ``values`` collects the immutable values, and ``containers`` numbers the others, by ``id()``.
    """

    def convert(items: Any) -> tuple[Any, ...]:
        return tuple(_comparable(item, values, containers) for item in items)

    name = type(value).__qualname__
    if isinstance(value, dict | list | set | deque):
        if id(value) in containers:
            return "same as", containers[id(value)]
        containers[id(value)] = len(containers)
    if isinstance(value, dict):
        factory = value.default_factory if isinstance(value, defaultdict) else None
        return name, getattr(factory, "__qualname__", ""), convert(value), convert(value.values())
    if isinstance(value, list | tuple | deque):
        return name, getattr(value, "maxlen", None), convert(value)
    if isinstance(value, set | frozenset):
        return name, frozenset(convert(value))
    if isinstance(value, type):
        return "class", value.__module__, value.__qualname__
    try:
        encoding = canonical.encode(value)
    except TypeError:
        raise NotInModel(
            f"an invariant keeps a {name} in state.memory, and the model checker cannot compare "
            "those; keep values such as a field may hold, in dicts, lists and sets"
        ) from None
    values[id(value)] = value
    return encoding
