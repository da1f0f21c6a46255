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
        self._servers = frozenset(servers)
        self._known = known
        self.at_boot: dict[str, dict[str, Any]] = {}  # node → attribute → its value at boot

    def find_field(self, supporters: frozenset[str]) -> str | None:
        """Return a field that would make ``supporters`` a majority, at boot or now, or "log"."""
        mentions = set(self._servers_named_in_log())
        named_servers = {server for server, _ in mentions}
        candidates = {
            candidate for votes in self._known.votes.values() for candidate in votes.values()
        }
        unnamed_candidates = candidates - named_servers
        for node in self.at_boot:
            process = self._known.nodes[node].process
            for name, value in read_other_attributes(process).items():
                server_sets = self._possible_memberships(node, name, value, unnamed_candidates)
                if any(self._explains(supporters, node, held) for held in server_sets):
                    return name
        # An entry that names a server may change a configuration that no field shows. An ordinary
        # command may name its leader, as the server that must reply, so that name counts only if
        # the leader's removal would explain the majority.
        names_others = any(server != self._known.leaders.get(term) for server, term in mentions)
        remaining = self._servers - (named_servers - supporters)
        return "log" if names_others or 2 * len(supporters) > len(remaining) else None

    def _possible_memberships(
        self, node: str, name: str, value: Any, candidates: set[str]
    ) -> list[frozenset[str]]:
        """Return the sets of servers in a node's field, unless elections account for them."""
        initial = list(self._server_sets(self.at_boot[node].get(name)))
        current = list(self._server_sets(value))
        if initial:
            return initial + current
        is_durable = name in spec_of(type(self._known.nodes[node].process)).durable
        return [
            held
            for held in current
            if not held.issubset(candidates) and not self._is_tally(node, held, is_durable)
        ]

    def _explains(self, supporters: frozenset[str], node: str, held: frozenset[str]) -> bool:
        """Return whether some reading of a set that ``node`` holds gives a majority."""
        if held | {node} == self._servers:
            return False
        # The set may list the voters, the node's peers, or the servers that do not vote.
        readings = (held, held | {node}, self._servers - held)
        return any(2 * len(supporters & voters) > len(voters) for voters in readings)

    def _is_tally(self, node: str, held: frozenset[str], is_durable: bool) -> bool:
        # A leader's volatile set may count votes or replies. So may a set of a candidate's voters.
        if not is_durable and node in self._known.leaders.values():
            return True
        for votes in self._known.votes.values():  # of one term
            if all(votes.get(voter) == node for voter in held - {node}):
                return True
        return False

    def _servers_named_in_log(self) -> Iterator[tuple[str, int]]:
        """Yield each server that a log entry names, with the entry's term."""
        for entries in self._known.places.values():
            for term, (entry, _) in entries.items():
                for part in _walk(getattr(entry, "source", None)):
                    if self._is_server(part):
                        yield part, term

    def _is_server(self, value: object) -> bool:
        return isinstance(value, str) and value in self._servers

    def _server_sets(self, value: Any) -> Iterator[frozenset[str]]:
        """Yield the non-empty sets of servers that a value contains, at any depth."""
        for part in _walk(value):
            if not isinstance(part, tuple | frozenset | Mapping) or not part:
                continue
            if not all(self._is_server(item) for item in part):
                continue
            yield frozenset(part)
            if isinstance(part, Mapping):
                for status in part.values():
                    if isinstance(status, bool | str | Enum):  # such as voter or learner
                        yield frozenset(server for server in part if part[server] == status)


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
        for dropped in _possible_offsets(value):
            if not 0 < dropped <= commit <= dropped + len(entries):
                continue
            kept = tuple(old[dropped + 1 :])
            if kept:
                at_start = entries[: len(kept)]
                after_sentinel = entries[1 : len(kept) + 1]
                if kept in (at_start, after_sentinel):
                    return name
            elif not new.shared_prefix(old) and (name in spec.durable or not is_log_durable):
                return name  # no entry confirms the offset, but it is stored with the log
    return None


def _possible_offsets(value: Any) -> list[int]:
    """Return the numbers of dropped entries that a field's value may stand for."""
    numbers = [part for part in _walk(value, depth=1) if type(part) is int]
    if isinstance(value, tuple | Log):
        numbers.append(len(value))
    # The field may hold the last index dropped or the first one kept, counted from 0 or 1.
    return [number + correction for number in numbers for correction in (-1, 0, 1)]


def _walk(value: Any, depth: int = _MAX_DEPTH) -> Iterator[Any]:
    """Yield a value and the values nested in it."""
    yield value
    parts: Collection[Any] = ()
    if isinstance(value, Mapping):
        parts = (*value, *value.values())
    elif isinstance(value, tuple | frozenset):
        parts = value
    elif is_dataclass(value) and not isinstance(value, type):
        parts = [getattr(value, field.name) for field in fields(value)]
    if depth:
        for part in parts:
            yield from _walk(part, depth - 1)
