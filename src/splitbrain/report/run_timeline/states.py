"""Follows the documented fields through a trace: roles, terms, logs and commit indexes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, NamedTuple, TypedDict

import msgspec

from splitbrain.protocols.standing import read_standing, read_term
from splitbrain.sim.check.overwrites import (
    Commit,
    Removal,
    RemovalKind,
    classify_removal,
    is_prefix_of_leader_log,
)
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.sim.trace.query import value_type_name
from splitbrain.sim.trace.replay import UP_AFTER, StateReplay

# A watched log is that of a program, which the scenario's `watch` script reads from time to
# time. Each such reading may show the effects of several steps. In a delta, a log's change is
# {"~first": its first index, "~from": the first changed index, "~entries": the entries from there}.

CANDIDATES = ("candidate", "precandidate", "pre_candidate", "pre-candidate")


class RoleChange(NamedTuple):
    """A node's new role and term, after an event of some ``kind``, perhaps a message from ``src``.

    A node that is down has the role "", and a node without a term has the term 0. ``timer`` is the
    class name of the timer that fired, if the event was one, and ``event`` is the step's id.
    """

    at_us: int
    node: str
    role: str
    term: int
    kind: str
    src: str | None
    timer: str | None = None
    event: int = 0


class Overwrite(NamedTuple):
    """A log entry that ``node`` removed on a message from ``by``, or by itself if that is it.

    ``is_committed`` is True if the entry was committed and the node had to keep it, and False if it
    was not committed. It is None if the trace does not tell, or if the node had a reason to remove
    a committed entry. ``copies`` of the ``servers`` held the entry just before.
    """

    at_us: int
    node: str
    by: str
    log_index: int
    term: int
    is_committed: bool | None
    copies: int
    servers: int


class LateCopy(NamedTuple):
    """The step in which ``by``, in ``term``, copied an entry of an earlier term to a majority."""

    at_us: int
    by: str
    term: int


@dataclass
class States:
    """The changes in a run, in time order.

    ``commits`` are (time in µs, node, commit index), and ``late_copies`` are by the entry's (group,
    index, term).
    """

    roles: list[RoleChange] = field(default_factory=list)
    undone_step_downs: list[tuple[int, str]] = field(default_factory=list)  # (time in µs, node)
    overwrites: list[Overwrite] = field(default_factory=list)
    commits: list[tuple[int, str, int]] = field(default_factory=list)
    log_ranges: dict[str, range] = field(default_factory=dict)  # each node's final log indexes
    installed: set[str] = field(default_factory=set)  # the nodes that received a snapshot
    late_copies: dict[tuple[int, int, int], LateCopy] = field(default_factory=dict)
    has_sliced_logs: bool = False  # a log was compacted by slicing, so its indexes are unknown


class _Standing(NamedTuple):
    """A node's role and term, as in `RoleChange`."""

    role: str = ""
    term: int = 0


_NO_STANDING = _Standing()


class _LostEntry(NamedTuple):
    """A removed log entry, and the entry that is now in its place, if any."""

    log_index: int
    term: int
    successor: Any


class _Delta(TypedDict, total=False):
    role: Any
    current_term: Any
    term: Any
    ballot: Any
    view: Any
    log: Any
    raft_log: Any
    commit_index: Any


class _Step(msgspec.Struct):
    id: int = -1
    t: int = 0
    node: str | None = None
    kind: str = ""
    src: str | None = None
    value: msgspec.Raw = msgspec.Raw()
    delta: _Delta | None = None


def _read_steps(lines: Iterable[bytes]) -> Iterator[_Step]:
    """Decode events, and rename the field ``raft_log``, which ``watch`` records, to ``log``."""
    for step in map(msgspec.json.Decoder(_Step).decode, lines):
        if step.delta and "raft_log" in step.delta:
            step.delta["log"] = step.delta.pop("raft_log")
        yield step


def _watched_nodes(initial: Mapping[str, Any]) -> list[str]:
    return [node for node, state in initial.items() if "raft_log" in state.get("fields", ())]


def _new_replay(initial: Mapping[str, Any]) -> StateReplay:
    """Return a replay in which a watched log stays as it was last read while its node is down."""
    watched = {node: {**initial[node], "durable": ["log"]} for node in _watched_nodes(initial)}
    return StateReplay({**initial, **watched})


def read_states(
    lines: Iterable[bytes],
    groups: Mapping[str, int],
    initial: Callable[[], Mapping[str, Any]],
    undone_steps: Callable[[], Container[int]] = tuple,
    early_removals: Iterable[tuple[int, str, int]] = (),
) -> States:
    """Read the events' lines. ``groups`` gives the group of each node that is to be followed.

    The roles and the overwrites leave out the ``undone_steps``, which a crash rolled back.
    ``early_removals`` is the result of `find_early_removals`, and is needed because a trace does
    not show after which steps a watched log was read.
    """
    reader = None
    for step in _read_steps(lines):
        if step.node is not None and step.node in groups:
            if step.delta and reader is None:  # most protocols have none of the fields
                reader = _Reader(groups, initial(), undone_steps(), early_removals)
            if reader and (step.delta or step.kind in UP_AFTER):
                reader.add(step.node, step)
    return reader.states if reader else States()


def read_log_terms(
    lines: Iterable[bytes],
    nodes: Sequence[str],
    initial: Mapping[str, Any],
    times: Sequence[int],
    undone_steps: Container[int] = (),
) -> list[dict[str, dict[int, int]]]:
    """Return the term of each entry in the nodes' logs, by index, at each of some ordered times.

    ``lines`` are those of a trace, header first. The logs leave out the ``undone_steps``, except
    for watched ones, of which only the script knows what it has stored.
    """
    replay = _new_replay(initial)
    logs_at_times = []
    steps = _read_steps(islice(lines, 1, None))
    step = next(steps, None)
    watched = _watched_nodes(initial)
    # Later deltas build on the undone ones, so those are applied too, and the log is set aside.
    stored: dict[str, dict[int, int]] = {}
    for at_us in times:
        while step is not None and step.t <= at_us:
            if step.node is not None and step.node in nodes:
                if UP_AFTER.get(step.kind):
                    stored.pop(step.node, None)
                if step.id in undone_steps and step.node not in stored and step.node not in watched:
                    stored[step.node] = _log_terms(replay, step.node)
                replay.apply({"node": step.node, "kind": step.kind, "delta": step.delta})
            step = next(steps, None)
        logs_at_times.append({node: _log_terms(replay, node) for node in nodes} | stored)
    return logs_at_times


def _log_terms(replay: StateReplay, node: str) -> dict[int, int]:
    first, entries = _entries_of(replay.fields(node).get("log"))
    terms = enumerate(map(_entry_term, entries), first)
    return {index: term for index, term in terms if term}


class _Reader:
    """Replays steps in order, and collects their changes in ``states``."""

    def __init__(
        self,
        groups: Mapping[str, int],
        initial: Mapping[str, Any],
        undone_steps: Container[int],
        early_removals: Iterable[tuple[int, str, int]],
    ) -> None:
        self.states = States()
        self._undone_steps = undone_steps
        self._lowest_terms = {(at_us, node): term for at_us, node, term in early_removals}
        self._groups = groups
        self._initial = initial
        self._replay = _new_replay(initial)
        self._watched = _watched_nodes(initial)
        self._leaders: dict[tuple[int, int], str] = {}  # by group and term
        self._standings: dict[str, _Standing] = {}
        self._commits: dict[str, int] = {}  # each node's commit index
        # By group: the highest commit index, and the entries that were seen to commit.
        self._highest: dict[int, int] = defaultdict(int)
        self._committed: dict[int, dict[int, Commit]] = defaultdict(dict)
        self._unread: set[str] = set()  # watched nodes with no sign of a reading since their boot
        self._sliced: set[str] = set()  # nodes whose log indexes are unknown; see `States`
        # From a node's first undone step until its restart: the terms in its log before that step.
        self._stored_terms: dict[str, dict[int, int]] = {}

    def add(self, node: str, step: _Step) -> None:
        log_step = step  # for a watched log, the step as if it were the leader's message
        if node in self._watched and step.delta and "log" in step.delta:
            self._note_compacted_commits(node, step.delta)
            log_step = self._as_message_from_leader(node, step, step.delta)
            self._note_own_removal(node, log_step)
        self._note_stored_log(node, step)
        self._apply(node, log_step)
        self._note_log_range(node, log_step)
        self._note_role(node, log_step, cause=step)
        self._note_commit_index(node, step.t)

    def _note_stored_log(self, node: str, step: _Step) -> None:
        """Set a log aside before a step that a crash undoes, as `read_log_terms` does."""
        if UP_AFTER.get(step.kind):
            self._stored_terms.pop(node, None)
        is_undone = step.id in self._undone_steps and node not in self._watched
        if is_undone and node not in self._stored_terms:
            self._stored_terms[node] = _log_terms(self._replay, node)

    def _apply(self, node: str, step: _Step) -> None:
        """Apply a step to the replay, and note what a message has done to the node's log."""
        last_before = None
        if step.delta and "log" in step.delta and step.kind == "message":
            self.states.overwrites += self._find_overwrites(node, step, step.delta["log"])
            last_before = self._last_entry(node)
        if node in self._watched and step.kind in UP_AFTER:
            self._unread.add(node)
        elif step.delta and ("log" in step.delta or "commit_index" in step.delta):
            self._unread.discard(node)
        self._replay.apply({"node": node, "kind": step.kind, "delta": step.delta})
        if last_before and (last := self._last_entry(node)) != last_before:
            self._note_late_copy(node, step, *last)

    def _note_log_range(self, node: str, step: _Step) -> None:
        if not (step.delta and isinstance(step.delta.get("log"), dict)):
            return
        first, entries = _entries_of(self._replay.fields(node)["log"])
        before = self.states.log_ranges.get(node)
        if before is not None and step.kind == "message" and first > before.stop:
            self.states.installed.add(node)
        self.states.log_ranges[node] = range(first, first + len(entries))

    def _note_role(self, node: str, step: _Step, cause: _Step) -> None:
        """Note a change of role or term. ``cause`` is the step as the trace has it."""
        fields = self._replay.fields(node)
        is_up = UP_AFTER.get(step.kind, True)
        role, term, _ = read_standing(fields.get)
        standing = _Standing(role if role and is_up else "", term or 0)
        if step.id in self._undone_steps:
            if "role" in (step.delta or ()) and standing.role != "leader":
                self.states.undone_step_downs.append((step.t, node))
        elif standing != self._standings.get(node, _NO_STANDING):
            self._standings[node] = standing
            if standing.role == "leader":
                self._leaders[self._groups[node], standing.term] = node
            change = RoleChange(
                step.t, node, *standing, cause.kind, cause.src, _timer_of(step), step.id
            )
            self.states.roles.append(change)

    def _note_commit_index(self, node: str, at_us: int) -> None:
        fields = self._replay.fields(node)
        index = fields.get("commit_index")
        if type(index) is not int:
            return
        if self._initial.get(node, {}).get("fields", {}).get("commit_index") == -1:
            index += 1  # reports count from 1
        if index != self._commits.get(node, 0):
            self._note_committed(node, index, _term_of(fields))
            self._commits[node] = index
            self.states.commits.append((at_us, node, index))

    def _as_message_from_leader(self, node: str, step: _Step, delta: _Delta) -> _Step:
        """Attribute a change of a watched log's end to the leader of the node's term.

        The log may be read several steps after the message arrived, as when an fsync returns.
        """
        if step.kind in UP_AFTER:
            return step
        term = delta.get("term", _term_of(self._replay.fields(node)))
        leader = self._leaders.get((self._groups[node], term), node)
        has_followed = delta["log"].get("~entries") or self._is_truncation(node, delta["log"])
        is_from_leader = leader != node and (step.src == leader or has_followed)
        kind = "message" if is_from_leader else ""  # "" marks a change that no leader caused
        return msgspec.structs.replace(step, kind=kind, src=leader)

    def _is_truncation(self, node: str, change: Mapping[str, Any]) -> bool:
        """Return whether a watched log has lost its end, other than to a crash or a snapshot."""
        if node in self._unread or "~from" not in change:
            return False
        first, entries = _entries_of(self._replay.fields(node).get("log"))
        return bool(first == change["~first"] < change["~from"] < first + len(entries))

    def _note_own_removal(self, node: str, step: _Step) -> None:
        """Note the committed entries that a watched node removes with no leader to tell it to."""
        if step.kind == "" and step.delta:
            own_step = msgspec.structs.replace(step, src=node)
            removed = self._find_overwrites(node, own_step, step.delta["log"])
            self.states.overwrites += [entry for entry in removed if entry.is_committed]

    def _note_compacted_commits(self, node: str, delta: _Delta) -> None:
        """Apply a step's commit index to a watched log, before the step may compact that log."""
        term = delta.get("term", _term_of(self._replay.fields(node)))
        _, last_entry_term = self._last_entry(node)
        if "commit_index" in delta and is_prefix_of_leader_log(last_entry_term, term):
            self._note_committed(node, delta["commit_index"], term)

    def _note_committed(self, node: str, index: int, term: int) -> None:
        """Note the entries between a node's previous commit index and ``index``."""
        group = self._groups[node]
        committed = self._committed[group]
        first, entries = _entries_of(self._replay.fields(node).get("log"))
        start = max(first, self._commits.get(node, 0) + 1)
        for at in range(start, min(index + 1, first + len(entries))):
            if at not in committed and (entry_term := self._term_at(node, at)) is not None:
                committed[at] = Commit(entry_term, term)
        self._highest[group] = max(self._highest[group], index)

    def _last_entry(self, node: str) -> tuple[int, int | None]:
        first, entries = _entries_of(self._replay.fields(node).get("log"))
        index = first + len(entries) - 1
        return index, self._term_at(node, index)

    def _note_late_copy(self, node: str, step: _Step, index: int, term: int | None) -> None:
        """Note the step if it has brought a last entry of an earlier term to a majority."""
        current_term = _term_of(self._replay.fields(node))
        if term is None or term >= current_term or step.id in self._undone_steps:
            return
        servers = self._servers_with(node)
        copies = sum(self._has_copy(server, index, term) for server in servers)
        majority = len(servers) // 2 + 1
        if copies == majority:
            late_copy = LateCopy(step.t, step.src or "", current_term)
            self.states.late_copies[self._groups[node], index, term] = late_copy

    def _servers_with(self, node: str) -> list[str]:
        """Return the nodes of a node's group, including itself."""
        own_group = self._groups[node]
        return [server for server, group in self._groups.items() if group == own_group]

    def _has_copy(self, node: str, index: int, term: int) -> bool:
        """Return whether a node has an entry, leaving out the steps that a crash undoes."""
        if node in self._stored_terms and node not in self._sliced:
            return self._stored_terms[node].get(index) == term
        return self._term_at(node, index) == term

    def _term_at(self, node: str, index: int) -> int | None:
        first, entries = _entries_of(self._replay.fields(node).get("log"))
        is_known = 0 <= index - first < len(entries) and node not in self._sliced
        return _entry_term(entries[index - first]) if is_known else None

    def _find_overwrites(self, node: str, step: _Step, change: Any) -> list[Overwrite]:
        """Return the entries that a change to the log removes. Call this before applying it."""
        first, entries = _entries_of(self._replay.fields(node).get("log"))
        # The log keeps nothing before the index `kept_from`, and has `new` from the index `start`.
        if isinstance(change, dict) and "~from" in change:
            start = change["~from"]
            new = change["~entries"]
            kept_from = change["~first"]
        else:
            start, new = _entries_of(change)
            kept_from = start
            if new[: len(entries)] == entries and start == first:
                return []
        lost = []
        for index in range(max(start, first, kept_from), first + len(entries)):
            term = _entry_term(entries[index - first])
            successor = new[index - start] if index - start < len(new) else None
            if term is not None and term != _entry_term(successor):
                lost.append(_LostEntry(index, term, successor))
        # A log that is a tuple may be compacted by slicing, which shifts its entries and so looks
        # like an overwrite. It is a real overwrite only if the message carries the first new entry.
        first_successor = lost[0].successor if lost else None
        if isinstance(change, list) and not _message_carries(step, first_successor):
            self._sliced.add(node)
            self.states.has_sliced_logs = True
        if not lost or node in self._sliced or step.src is None:
            return []
        if step.id in self._undone_steps and node not in self._watched:
            return []
        servers = self._servers_with(node)
        fields = self._replay.fields(node)
        is_watched = node in self._watched
        new_term = _term_of({**fields, **(step.delta or {})})
        min_term = new_term
        if is_watched:  # a script may handle several messages between two readings
            min_term = self._lowest_terms.get((step.t, node), _term_of(fields))
        overwrites = []
        for index, term, successor in lost:
            removal = Removal(
                entry_term=term,
                successor_term=_entry_term(successor),
                min_term=min_term,
                max_term=new_term,
                has_new_snapshot=kept_from > first,
                is_emptied=is_watched and not new and start <= kept_from,
            )
            is_committed = self._is_committed(node, index, removal)
            copies = sum(self._has_copy(server, index, term) for server in servers)
            overwrites.append(
                Overwrite(step.t, node, step.src, index, term, is_committed, copies, len(servers))
            )
        return overwrites

    def _is_committed(self, node: str, index: int, removal: Removal) -> bool | None:
        """Return the value of `Overwrite.is_committed`."""
        group = self._groups[node]
        if index > self._highest[group]:
            return False if "commit_index" in self._replay.fields(node) else None
        if (commit := self._committed[group].get(index)) is None:
            return None
        kind = classify_removal(removal, commit)
        if kind is RemovalKind.UNCOMMITTED:
            return False
        # What the first reading after a boot lacks may have been lost in the crash.
        return True if kind is RemovalKind.COMMITTED and node not in self._unread else None


def _timer_of(step: _Step) -> str | None:
    if step.kind != "timer" or not step.value:
        return None
    return value_type_name(msgspec.json.decode(step.value))


def _message_carries(step: _Step, entry: Any) -> bool:
    """Return whether a step's message contains an entry. A trace encodes equal values alike."""
    return bool(entry) and encode_json(entry) in bytes(step.value)


def _term_of(fields: Mapping[str, Any]) -> int:
    term = read_term(fields.get)
    return 0 if term is None else term.number


def _entries_of(log: Any) -> tuple[int, list[Any]]:
    """Return the index of a log's first entry, and the entries. A sentinel has the index 0."""
    if isinstance(log, dict) and (type(log.get("first")), type(log.get("entries"))) == (int, list):
        return log["first"], log["entries"]
    if not (isinstance(log, list) and log):
        return 1, []
    has_sentinel = log[0] is None or _entry_term(log[0]) == 0
    first_index = 0 if has_sentinel else 1
    return first_index, log


def _entry_term(entry: Any) -> int | None:
    if isinstance(entry, list) and len(entry) == 2:  # a pair of a term and a command
        entry = {"term": entry[0]}
    term = entry.get("term") if isinstance(entry, dict) else None
    return term if type(term) is int else None
