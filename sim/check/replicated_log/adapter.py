"""Converts the state of a user's Raft to the representation that the invariants read.

Only rules of the paper apply to such a process. The others encode choices of the bundled server
that a correct Raft may make differently, such as counting the leader in ``match_index``.
docs/contracts.md lists the accepted representations.

Entries are compared by ``term`` and ``command``. If two agree in both but differ in a further
field, it is not known whether that matters, so a simulated run is ``unknown``. The model checker
ignores further fields, and stops with an error at a field that it cannot interpret.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from operator import attrgetter
from types import SimpleNamespace
from typing import Any, NamedTuple

from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import FrozenDict, Log, Map
from splitbrain.sim.check.replicated_log.inference import field_for_role, find_offset_field
from splitbrain.sim.check.replicated_log.machines import is_comparable
from splitbrain.sim.check.replicated_log.state import ATTRIBUTES, State
from splitbrain.sim.cluster.roles import role_of

NEEDS = {
    "current_term": "`current_term` as an integer",
    "commit_index": "`commit_index` as an integer that starts at 0 or -1",
    "voted_for": "`voted_for` as a node id or None",
    "role": "`role` as an enum member or a string",
    "log": "`log` as a Log or tuple of entries with an integer `term`, or of (term, command) pairs",
    "compaction": "a `log` that keeps its indexes when compacted: use Log.discard",
    "entries": "log entries that are equal if their index, `term` and `command` are: put all "
    "replicated data in `command`, and keep local data out of `log`",
    "last_applied": "an integer field `last_applied`",
    "durability": "a durable `commit_index`, because `last_applied` is durable",
    "match_index": "a field `match_index` that maps node ids to indexes",
    "match_by_id": "a `match_index` whose keys are node ids",
    "machine": "the state machine in a field `machine`, comparable with ==",
    "snapshot": "a field `snapshot`: None, or a value with `last_index` and `last_term`",
    "members": "a fixed membership in which every server votes",
    "bundled": "a subclass of the bundled RaftServer, whose internals they describe",
}
"""What the invariants require of a user's Raft, by the names that `Rule.needs` uses."""
_OPTIONAL_FIELDS = frozenset({"last_applied", "snapshot", "match_index", "machine"})


class UnreadableStateError(ValueError):
    """A field has a representation that the invariants cannot interpret."""

    def __init__(self, field: str, value: object) -> None:
        super().__init__(field, type(value).__name__)
        self.needs = NEEDS[field]

    def __str__(self) -> str:
        return f"expected {self.needs}; got a value of type {self.args[1]}"


def describe_sliced_log(field: str) -> str:
    """Explain why a log cannot be read, given an adapter's ``offset_field``."""
    return (
        f"expected {NEEDS['compaction']}; `{field}` seems to count entries that were cut off. If "
        "the log is never compacted, declare @sb.contract(snapshot=None)"
    )


class _Role(Enum):
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


_ROLES: dict[str | None, _Role] = {role.value: role for role in _Role}


@dataclasses.dataclass(frozen=True, slots=True)
class _Entry:
    term: int
    command: Any
    source: Any = dataclasses.field(compare=False)


class _Snapshot(NamedTuple):
    last_index: int
    last_term: int


class _FixedConfiguration(NamedTuple):
    voters: tuple[str, ...]
    voters_outgoing: tuple[str, ...] = ()

    def members(self) -> tuple[str, ...]:
        return self.voters


def needs_adapter(cls: type) -> bool:
    """Return whether a process class lacks some field of the bundled Raft server."""
    return not spec_of(cls).declared.keys() >= set(ATTRIBUTES)


class RaftAdapter:
    """Reads the successive states of one node of a cluster of ``servers``.

    ``unmet`` holds the keys of `NEEDS` that the node does not meet. It grows when an optional field
    takes an unfamiliar value. ``offset_field`` names the field, if any, which shows that the node
    has compacted its log by slicing it. The adapters of a cluster share ``entries``, the first
    entry seen at each (index, term).
    """

    def __init__(
        self,
        process: Any,
        servers: Sequence[str] = (),
        entries: dict[tuple[int, int], Any] | None = None,
    ) -> None:
        self._entries = entries
        self._spec = spec = spec_of(type(process))
        self._shift = self._index_shift("commit_index")
        self._applied_shift = self._index_shift("last_applied")
        # As of the last read: the process's own log, its converted form, and the commit index.
        self._source: Any = ()
        self._log: Log[_Entry] = Log()
        self._commit = 0
        self._converted: dict[str, tuple[Any, Any]] = {}  # field → its last value, and as read
        self._configuration = _FixedConfiguration(tuple(servers))
        self.offset_field: str | None = None
        declared = declaration_of(spec.cls)
        # The roles that the class has declared absent, as in @sb.contract(machine=None).
        disowned = (role for role, field in declared.fields.items() if field is None)
        self.unmet = {"bundled", *_OPTIONAL_FIELDS.intersection((*disowned, *spec.params))}
        if self._is_durable("last_applied") and not self._is_durable("commit_index"):
            self.unmet.add("durability")
        if declared.membership == "changing":
            self.unmet.add("members")

    def read_state(self, process: Any) -> State:
        """Return the process's state; raise UnreadableStateError for a bad required field."""
        vote = process.voted_for
        role = role_of(process)
        if vote is not None and not isinstance(vote, str):
            raise UnreadableStateError("voted_for", vote)
        if role is None and process.role is not None:
            raise UnreadableStateError("role", process.role)
        commit = _require_integer("commit_index", process.commit_index) + self._shift
        if commit < 0:
            raise UnreadableStateError("commit_index", commit)
        term = _require_integer("current_term", process.current_term)
        log = self._read_log(process, commit)
        applied = self._read_optional_field(process, "last_applied", self._convert_last_applied)
        snapshot = self._read_optional_field(process, "snapshot", self._convert_snapshot)
        match = self._read_optional_field(process, "match_index", self._convert_match_index)
        machine = self._read_optional_field(process, "machine", _require_comparable_machine)
        # The arguments are positional for speed: this runs after every step. See `State` for names.
        return State(
            process, commit, 0, term, vote or None, _ROLES.get(role, _Role.FOLLOWER), log,
            applied or 0, snapshot, None, match, None, None, None, None, self._configuration,
            machine, None,
        )  # fmt: skip

    def _is_durable(self, role: str) -> bool:
        return field_for_role(self._spec.cls, role).partition(".")[0] in self._spec.durable

    def _index_shift(self, role: str) -> int:
        """Return 1 if a field starts at -1, so that indexes count from 0."""
        read = attrgetter(field_for_role(self._spec.cls, role))
        try:
            return int(read(SimpleNamespace(**self._spec.defaults)) == -1)
        except AttributeError:  # a property has no default
            return 0

    def _read_optional_field(self, process: Any, field: str, convert: Callable[[Any], Any]) -> Any:
        if field in self.unmet:
            return None
        try:
            value = getattr(process, field)
            last = self._converted.get(field)
            if last is None or last[0] is not value:
                last = self._converted[field] = value, convert(value)
        except UnreadableStateError, AttributeError:
            self.unmet.add(field)
            return None
        return last[1]

    def _convert_last_applied(self, value: Any) -> int:
        return _require_integer("last_applied", value) + self._applied_shift

    def _convert_match_index(self, value: Any) -> Any:
        match = _convert_match_indexes(value)
        if any(peer not in self._configuration.voters for peer, _ in match.raw_items()):
            self.unmet.add("match_by_id")
        return match

    def _convert_snapshot(self, value: Any) -> _Snapshot | None:
        if value is None:
            return None
        index = getattr(value, "last_index", getattr(value, "last_included_index", None))
        term = getattr(value, "last_term", getattr(value, "last_included_term", None))
        return _Snapshot(
            _require_integer("snapshot", index) + self._shift, _require_integer("snapshot", term)
        )

    def _read_log(self, process: Any, commit: int) -> Log[_Entry]:
        old = log = self._log
        if process.log is not self._source:
            log = self._convert_log(process.log)
        seems_cut = commit > log.last_index or (log is not old and log.added_since(old) is None)
        # A contract with snapshot=None says that the log is never compacted.
        if (
            seems_cut
            and log.first == 1
            and self.offset_field is None
            and declaration_of(self._spec.cls).fields.get("snapshot", "") is not None
        ):
            self.offset_field = find_offset_field(process, old, log, max(commit, self._commit))
        self._compare_extra_entry_fields(old, log)
        self._source, self._log, self._commit = process.log, log, commit
        return log

    def _compare_extra_entry_fields(self, old: Log[_Entry], log: Log[_Entry]) -> None:
        # Other fields may be a command's arguments or local notes, so neither verdict is safe.
        if self._entries is None or log is old:
            return
        start = max(log.first, log.shared_prefix(old) + 1)
        for index, entry in enumerate(log[start:], start):
            first = self._entries.setdefault((index, entry.term), entry)
            if first == entry and first.source != entry.source:
                raise UnreadableStateError("entries", entry.source)

    def _convert_log(self, source: Any) -> Log[_Entry]:
        if self._source and (added := _appended_entries(self._source, source)) is not None:
            return self._log.extend(map(_convert_entry, added))
        if isinstance(source, Log):
            entries = tuple(source)
            first = source.first + self._shift
        elif type(source) is tuple:
            entries = source
            # Many implementations keep a dummy entry at position 0, so that positions are indexes.
            sentinel = bool(source) and (source[0] is None or _convert_entry(source[0]).term <= 0)
            first = 0 if sentinel and not self._shift else 1
        else:
            raise UnreadableStateError("log", source)
        skipped = max(0, 1 - first)  # the entries before index 1
        return Log(map(_convert_entry, entries[skipped:]), first=max(first, 1))


def _appended_entries(old: Any, new: Any) -> tuple[Any, ...] | None:
    if type(old) is not type(new):
        return None
    if isinstance(new, Log):
        return new.added_since(old)
    return tuple(new[len(old) :]) if new[: len(old)] == old else None


def _convert_entry(value: Any) -> _Entry:
    if type(value) is tuple and len(value) == 2:
        term, command = value
    elif isinstance(value, Mapping):
        term, command = value.get("term"), value.get("command", value)
    else:
        term, command = getattr(value, "term", None), getattr(value, "command", value)
    if type(term) is not int:
        raise UnreadableStateError("log", value)
    return _Entry(term, command, value)


def _require_integer(field: str, value: Any) -> int:
    if type(value) is not int:
        raise UnreadableStateError(field, value)
    return value


def _convert_match_indexes(value: Any) -> Any:
    if value is None:
        return Map()
    if isinstance(value, tuple):
        value = Map({f"server {number}": index for number, index in enumerate(value, 1)})
    elif isinstance(value, FrozenDict):
        value = Map(value)
    if not isinstance(value, Map) or any(type(index) is not int for _, index in value.raw_items()):
        raise UnreadableStateError("match_index", value)
    return value


def _require_comparable_machine(value: Any) -> Any:
    if not is_comparable(value):
        raise UnreadableStateError("machine", value)
    return value
