"""A collaborative text CRDT: the Replicated Growable Array (RGA).

Every character has a unique id. Operations refer to ids instead of indexes, so concurrent edits do
not change their meaning.

Paper
  Roh, Jeon, Kim, Lee, "Replicated abstract data types: Building blocks for collaborative
  applications", J. Parallel and Distributed Computing 71(3), 2011: a linked list in a hash table,
  with tombstones.
Assumptions
  Exactly-once delivery in causal order (:mod:`splitbrain.protocols.broadcast.causal`).
Left out
  In-place updates, and garbage collection of tombstones.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from splitbrain.protocols.values import Map, NodeId

CharacterId = tuple[int, NodeId]
"""A character id: (Lamport time, author)."""
START: CharacterId = (0, "")
_EMPTY_MAP: Map[Any, Any] = Map()


@dataclass(frozen=True, slots=True)
class Typed:
    """An operation that inserts ``letters`` after the character with the id ``after``.

    The new characters get consecutive ids, starting at the id ``name``.
    """

    after: CharacterId
    name: CharacterId
    letters: str


@dataclass(frozen=True, slots=True)
class Erased:
    """A deletion of the characters with the ids ``names``."""

    names: tuple[CharacterId, ...]


@dataclass(frozen=True, slots=True)
class Text:
    """The state of an RGA text, as a linked list of character ids.

    ``right`` maps each id to its successor, and ``letters`` to its character or "" for a tombstone.
    ``time`` is the highest Lamport time of any id.
    """

    right: Map[CharacterId, CharacterId] = _EMPTY_MAP
    letters: Map[CharacterId, str] = _EMPTY_MAP
    time: int = 0

    @property
    def value(self) -> str:
        """The visible text, without tombstones."""
        return "".join(self.letters[name] for name in self._character_ids())

    def _character_ids(self) -> Iterator[CharacterId]:
        name = self.right.get(START)
        while name is not None:
            yield name
            name = self.right.get(name)

    def _visible_character_ids(self) -> list[CharacterId]:
        return [name for name in self._character_ids() if self.letters[name]]

    def prepare_insert(self, me: NodeId, at: int, letters: str) -> Typed:
        """Return the operation that inserts ``letters`` at index ``at``, clamped to the end."""
        left = [START, *self._visible_character_ids()][: at + 1][-1]
        return Typed(left, (self.time + 1, me), letters)

    def prepare_delete(self, at: int, count: int) -> Erased:
        """Return the operation that deletes up to ``count`` characters from index ``at``."""
        return Erased(tuple(self._visible_character_ids()[at : at + count]))

    def apply(self, operation: Typed | Erased) -> Text:
        """Return the text with a local or remote operation applied."""
        if isinstance(operation, Erased):
            gone = {name: "" for name in operation.names}
            return replace(self, letters=self.letters.update(gone))
        text, left, (time, by) = self, operation.after, operation.name
        for later, letter in enumerate(operation.letters):
            text = text._insert(left, (time + later, by), letter)
            left = (time + later, by)
        return text

    def _insert(self, left: CharacterId, name: CharacterId, letter: str) -> Text:
        """Insert a character after ``left``, skipping concurrent insertions with higher ids."""
        if name in self.letters:
            return self
        while (right := self.right.get(left)) is not None and right > name:
            left = right
        links = self.right.set(left, name)
        if right is not None:
            links = links.set(name, right)
        return Text(links, self.letters.set(name, letter), max(self.time, name[0]))
