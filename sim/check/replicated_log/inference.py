"""Looks for evidence that a violation by a user's Raft is only a misreading of its state.

The rules assume that every server votes, and that a position in ``log`` is an index. When one
fails, the values of the fields, never their names, show whether the assumption was wrong. Such
evidence only ever withholds a verdict.

Unless its class declares ``membership``, a missing majority is ``unknown`` rather than violated if
there is any of three signs that not every server votes:

* A parameter, field or property holds the ids of only some servers, and there would be a majority
  if just those voted, or just the others. Tallies of votes and records of past leaders do not
  count.
* A log entry names a server other than the leader that wrote it, as a configuration change would.
* A log entry names the leader that wrote it, as when a leader removes itself, and there would be a
  majority if that leader were not a member.

A configuration of another form, such as a number, cannot be recognized.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log
from splitbrain.sim.check.replicated_log.state import FIELDS, ClusterRecord

_ROLES = (*FIELDS, "last_applied", "match_index", "next_index", "machine", "sessions")
_MAX_DEPTH = 4


def field_for_role(cls: type, role: str) -> str:
    """Return the name of the field that plays a documented role in a process class."""
    return declaration_of(cls).fields.get(role) or role


def read_other_attributes(process: Any) -> dict[str, Any]:
    """Return the parameters, fields and properties whose role is not known."""
    known = {*_ROLES, *(field_for_role(type(process), role) for role in _ROLES)}
    values = {}
    for name in dir(process):
        if name not in known and not name.startswith("__"):
            with suppress(Exception):  # a property need not be defined in every state
                values[name] = getattr(process, name)
    return values


class MembershipEvidence:
    """Finds the field which shows that the voters are not always all of ``servers``.

    That is a set of only some servers, read as the voters or as those who do not vote, under which
    a disputed majority would be one. A set that is empty at boot does not count if elections and
    replication explain it, as they do a tally of votes or a record of past leaders.
    """

    def __init__(self, servers: Collection[str], known: ClusterRecord) -> None:
        self._servers, self._known = frozenset(servers), known
        self.at_boot: dict[str, dict[str, Any]] = {}

    def find_field(self, supporters: frozenset[str]) -> str | None:
        """Return a field that would make ``supporters`` a majority, at boot or now, or "log"."""
        named = {*self._servers_named_in_log()}
        logged = {server for server, _ in named}
        votes = self._known.votes.values()
        candidates = {candidate for term in votes for candidate in term.values()} - logged
        for node, at_boot in self.at_boot.items():
            process = self._known.nodes[node].process
            for name, value in read_other_attributes(process).items():
                initial = [*self._server_sets(at_boot.get(name))]
                current = [*self._server_sets(value)]
                if not initial:
                    is_durable = name in spec_of(type(process)).durable
                    current = [
                        one
                        for one in current
                        if not (one <= candidates or self._is_tally(node, one, is_durable))
                    ]
                if any(self._explains(supporters, node, one) for one in (*initial, *current)):
                    return name
        # An entry that names a server may change a configuration that no field shows. An ordinary
        # command may name its leader, as the server that must reply, so that name counts only if
        # the leader's removal would explain the majority.
        names_others = any(server != self._known.leaders.get(term) for server, term in named)
        remaining = self._servers - (logged - supporters)
        return "log" if names_others or 2 * len(supporters) > len(remaining) else None

    def _explains(self, supporters: frozenset[str], node: str, held: frozenset[str]) -> bool:
        readings = (held, held | {node}, self._servers - held)
        return held | {node} != self._servers and any(
            2 * len(supporters & voters) > len(voters) for voters in readings
        )

    def _is_tally(self, node: str, held: frozenset[str], is_durable: bool) -> bool:
        if not is_durable and node in self._known.leaders.values():
            return True
        terms = self._known.votes.values()
        return any(all(votes.get(one) == node for one in held - {node}) for votes in terms)

    def _servers_named_in_log(self) -> Iterator[tuple[str, int]]:
        """Yield each server that a log entry names, with the entry's term."""
        for entries in self._known.places.values():
            for term, (entry, _) in entries.items():
                parts = _walk(getattr(entry, "source", None))
                yield from ((p, term) for p in parts if isinstance(p, str) and p in self._servers)

    def _server_sets(self, value: Any) -> Iterator[frozenset[str]]:
        for part in _walk(value):
            if not isinstance(part, tuple | frozenset | Mapping) or not part:
                continue
            if all(isinstance(one, str) and one in self._servers for one in part):
                yield frozenset(part)
                for status in part.values() if isinstance(part, Mapping) else ():
                    if isinstance(status, bool | str | Enum):  # such as voter or learner
                        yield frozenset(one for one in part if part[one] == status)  # type: ignore[index]


def find_offset_field(process: Any, old: Log[Any], new: Log[Any], commit: int) -> str | None:
    """Return the field that counts the entries cut off the front of a log, if there is one.

    Args:
        process: A server whose log has lost entries, or ends before its commit index.
        old: Its previous log.
        new: Its present log.
        commit: Its commit index. Only committed entries can be compacted.
    """
    spec = spec_of(type(process))
    is_log_durable = field_for_role(spec.cls, "log") in spec.durable
    entries = tuple(new)
    for name, value in read_other_attributes(process).items():
        if name not in spec.fields or value == spec.defaults[name]:
            continue
        numbers = [part for part in _walk(value, depth=1) if type(part) is int]
        numbers += [len(value)] if isinstance(value, tuple | Log) else []
        # The field may hold the last index dropped or the first one kept, counted from 0 or 1.
        for dropped in (number + base for number in numbers for base in (-1, 0, 1)):
            if not 0 < dropped <= commit <= dropped + len(entries):
                continue
            if kept := tuple(old[dropped + 1 :]):
                if kept in (entries[: len(kept)], entries[1 : len(kept) + 1]):  # after a sentinel
                    return name
            elif not new.shared_prefix(old) and (name in spec.durable or not is_log_durable):
                return name  # no entry confirms the offset, but it is stored with the log
    return None


def _walk(value: Any, depth: int = _MAX_DEPTH) -> Iterator[Any]:
    """Yield a value and the values nested in it."""
    yield value
    parts: Collection[Any] = ()
    if isinstance(value, Mapping):
        parts = (*value, *value.values())
    elif isinstance(value, tuple | frozenset):
        parts = value
    elif is_dataclass(value) and not isinstance(value, type):
        parts = [getattr(value, one.name) for one in fields(value)]
    for part in parts if depth else ():
        yield from _walk(part, depth - 1)
