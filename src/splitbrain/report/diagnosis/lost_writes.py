"""Finds the writes that a client saw succeed, and that the system no longer has.

A read that misses a write proves no loss, because it may only be stale. So we look for a proof.

With a replicated log, the trace has one. A write is lost if it was in some log, and is in none at
the end. Once a leader has committed without it, another server's copy does not count. That server
may be cut off, or it may follow the new leader with a log that has diverged unnoticed.

Without a log, a write is lost if a read misses it, no server has it or a newer one at that moment,
and nobody sees it afterwards. This overlooks a write that is overwritten before any read, so the
number is only a lower bound.
"""

from __future__ import annotations

import math
import re
from collections import Counter, defaultdict, deque
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.machines import is_read_only
from splitbrain.protocols.machines.kv import Append, Cas, Get, Put
from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.stores.histories import operations_of
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.sim.check.result import Violated
from splitbrain.sim.cluster.recorder import Recorder, encode_json
from splitbrain.sim.trace.replay import UP_AFTER, StateReplay

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.elections import Leadership
    from splitbrain.sim.cluster import OperationRecord

_MAX_CALLS_PER_KEY = 2000  # each read is compared with each write
_MAX_MISSES = 200  # each is compared with all states
_CONCERNS_LOGS = re.compile(rb'"log":|"commit_index":|"kind":"(?:crash|recover|disk)"')
_END = object()  # follows the last entry of a leader that lacks committed ones, and equals no entry

Log = list[Any]
"""All entries of a log as a trace has them, including those that a snapshot has replaced.

An entry that the trace never shows is None.
"""


class LostWrites(NamedTuple):
    """The ``lost`` ones among a run's ``acknowledged`` writes, and whether these are all."""

    lost: Sequence[OperationRecord]
    acknowledged: int
    is_exact: bool


def find_lost_writes(run: RunResult) -> LostWrites:
    """Return the acknowledged writes that are provably lost at the end of a run."""
    calls = operations_of(run)
    traffic = run.scenario.traffic
    reads = traffic.initial_machine().reads if isinstance(traffic, Traffic) else ()
    writes = [one for one in calls if has_succeeded(one) and _has_written(one, reads)]
    recorder = run.cluster.recorder
    if not writes or recorder is None or run.cluster.byzantine:
        return LostWrites([], len(writes), is_exact=False)
    groups = _replay_logs(run, recorder)
    if (lost := _missing_from_logs(writes, groups)) is not None:
        # A sole voter may append an entry and compact it in one step. That may be any of these.
        n_unseen = sum(max(log.count(None) for log in logs.by_node.values()) for logs in groups)
        # Of equal calls, one that was retried or never acknowledged may pass for one that is lost.
        counts = Counter(map(_encode_call, calls))
        are_distinct = all(counts[_encode_call(write)] == 1 for write in writes)
        return LostWrites(lost[n_unseen:], len(writes), is_exact=are_distinct and not n_unseen)
    # In a weaker model, a concurrent write may rightly win. A program's state is not in its trace.
    is_promised = isinstance(dict(run.checks).get("linearizable"), Violated)
    if not is_promised or run.scenario.kinds.has_programs:
        return LostWrites([], len(writes), is_exact=False)
    ids = _missing_from_servers(run, recorder, [*_misses(calls)])
    return LostWrites([one for one in writes if one.id in ids], len(writes), is_exact=False)


def _has_written(operation: OperationRecord, reads: Container[type]) -> bool:
    call = operation.call
    if is_read_only(call) or type(call) in reads:
        return False
    return not isinstance(call, Cas) or bool(operation.outcome and operation.outcome.value)


# -- replicated logs ------------------------------------------------------------------------------


def _replay_logs(run: RunResult, recorder: Recorder) -> list[_Logs]:
    """Return the final logs of each group of nodes that has some."""
    initial, tenures = initial_states(run), facts_of(run).tenures
    groups = []
    for kind in run.scenario.kinds:
        states = {node: initial[node] for node in kind.nodes if node in initial}
        logs = _Logs(states, [tenure for tenure in tenures if tenure.node in states])
        if logs.by_node:
            for line in filter(_CONCERNS_LOGS.search, islice(recorder.lines(), 1, None)):
                logs.apply(msgspec.json.decode(line))
            groups.append(logs)
    return groups


class _Logs:
    """Replays the fields ``log`` and ``commit_index`` of a group of nodes.

    Attributes:
        committed: The committed entries. If two leaders' commits conflict, the later one counts.
        appended: Every entry that a log has ever had, once for each node.
    """

    def __init__(self, initial: Mapping[str, Any], tenures: Sequence[Leadership]) -> None:
        self.by_node: dict[str, Log] = {}
        for node, state in initial.items():
            fields = state.get("fields") or {}
            log = fields.get("log")
            if isinstance(log, dict) and "entries" in log and "commit_index" in fields:
                self.by_node[node] = [None] * (log["first"] - 1) + log["entries"]
        self.committed: Log = []
        self.appended: Log = []
        self._commit_indexes: defaultdict[str, int] = defaultdict(int)
        self._tenures = tenures
        self._leader = ""  # the last one to commit
        self._down: set[str] = set()

    def apply(self, event: Mapping[str, Any]) -> None:
        """Take in a trace's next event."""
        node, delta = event["node"], event.get("delta") or {}
        if node not in self.by_node:
            return
        if event["kind"] in UP_AFTER:
            self._down.discard(node)
        if event["kind"] == "crash":
            self._down.add(node)
            self._commit_indexes[node] = 0
        if node in self._down and (event["kind"], event.get("why")) == ("disk", "wipe"):
            self.by_node[node] = []  # its deltas show that only if it restarts
        if isinstance(change := delta.get("log"), dict) and "~from" in change:
            self._change_log(node, change, None if _takes_own_snapshot(event) else event.get("src"))
        if type(index := delta.get("commit_index")) is int:
            self._commit(node, index, event["t"])

    def _change_log(self, node: str, change: Mapping[str, Any], sender: str | None) -> None:
        log, n_compacted, n_kept = self.by_node[node], change["~first"] - 1, change["~from"] - 1
        senders_log = self.by_node.get(sender or "", ())
        is_installed = self._commit_indexes[node] < n_compacted <= len(senders_log)
        if is_installed:
            log[:n_compacted] = senders_log[:n_compacted]
        log += self.committed[len(log) : n_kept]  # a snapshot that came by way of the disk
        log += [None] * (n_kept - len(log))
        log[n_kept:] = change["~entries"]
        self.appended += change["~entries"]

    def _commit(self, node: str, index: int, at_us: int) -> None:
        log, known = self.by_node[node], self._commit_indexes[node]
        self._commit_indexes[node] = index
        begun = [tenure for tenure in self._tenures if tenure.from_us <= at_us]
        is_leader = any(one.node == node and at_us <= one.to_us for one in begun)
        if index <= known or (begun and not is_leader):
            return  # a follower takes its leader's word, whatever its own log holds
        end = min(index, len(log))
        # Entries that the node has committed before can differ only after a conflict.
        start = min(known, end, len(self.committed))
        if start and log[start - 1] != self.committed[start - 1]:
            start = 0
        if is_leader and node != self._leader:  # it may have diverged while it followed
            self._leader, start = node, 0
        if len(_agreeing_part(log[start:end], self.committed[start:end])) < end - start:
            self.committed = log[:end]
        elif is_leader and begun[-1].node == node and len(log) < len(self.committed):
            self.committed = [*log, _END]  # a deposed leader may rightly lack the latest entries
        else:
            self.committed += log[len(self.committed) : end]


def _takes_own_snapshot(event: Mapping[str, Any]) -> bool:
    seen = (effect.get("observe") for effect in event.get("effects", ()))
    records = (one for one in seen if isinstance(one, dict))
    return any(one.get("$") == "SnapshotTaken" and not one.get("installed") for one in records)


def _agreeing_part(log: Log, committed: Log) -> Log:
    """Return a log up to its first entry that differs from the committed one."""
    pairs = enumerate(zip(log, committed, strict=False))
    conflicts = (place for place, (own, other) in pairs if own and other and own != other)
    return log[: next(conflicts, len(log))]


def _missing_from_logs(
    writes: Sequence[OperationRecord], groups: Sequence[_Logs]
) -> list[OperationRecord] | None:
    """Return the writes that have been in a log and survive in none; None if none ever was."""
    names = {type(write.call).__name__ for write in writes}
    logged = set(_calls_in([logs.appended for logs in groups], names))
    if not logged:
        return None
    surviving = Counter[bytes]()
    for logs in groups:
        in_group = Counter[bytes]()
        for log in logs.by_node.values():
            in_group |= Counter(_calls_in(_agreeing_part(log, logs.committed), names))
        surviving += in_group
    lost = []
    for write in reversed(writes):  # of equal calls, the latest are taken to survive
        call = _encode_call(write)
        surviving[call] -= 1
        if call in logged and surviving[call] < 0:
            lost.append(write)
    return lost[::-1]


def _encode_call(operation: OperationRecord) -> bytes:
    return encode_json(to_json_data(operation.call))


def _calls_in(data: Any, names: Container[str]) -> Iterator[bytes]:
    """Yield the calls of some classes, wherever an entry has them: in a request, or in a batch."""
    if isinstance(data, dict) and data.get("$") in names:
        yield encode_json(data)
    elif isinstance(data, dict | list):
        for part in data.values() if isinstance(data, dict) else data:
            yield from _calls_in(part, names)


# -- other stores ---------------------------------------------------------------------------------


class _Miss(NamedTuple):
    """A read that has ``missed`` some writes. A server with any of the ``newer`` texts is ahead."""

    at_us: int
    missed: Sequence[OperationRecord]
    newer: Sequence[str]


def _misses(calls: Iterable[OperationRecord]) -> Iterator[_Miss]:
    """Yield the reads that lack an earlier write, which no later read has either."""
    by_key: defaultdict[object, list[OperationRecord]] = defaultdict(list)
    for operation in calls:
        by_key[getattr(operation.call, "key", None)].append(operation)
    for of_key in by_key.values():
        writes = {text: one for one in of_key if (text := _text_of(one))}
        # Otherwise a value would not tell which writes it is made of.
        are_distinct = len(writes) == sum(not isinstance(one.call, Get) for one in of_key)
        if are_distinct and len(of_key) <= _MAX_CALLS_PER_KEY:
            reads = [one for one in of_key if isinstance(one.call, Get | Append)]
            yield from _misses_of_key([*filter(has_succeeded, reads)], writes)


def _misses_of_key(
    reads: Sequence[OperationRecord], writes: Mapping[str, OperationRecord]
) -> Iterator[_Miss]:
    seen_later: set[str] = set()
    for read in sorted(reads, key=_end_us, reverse=True):
        value = str((read.outcome and read.outcome.value) or "")
        seen_later.update(text for text in writes if text in value)
        # The value begins with the last write that replaced it, and appends follow.
        bases = (one for text, one in writes.items() if value.startswith(text))
        base = max(
            (one for one in bases if not isinstance(one.call, Append)), key=_end_us, default=None
        )
        absent = {
            text: one
            for text, one in writes.items()
            if text not in value and one.invoked_us <= _end_us(read)
        }
        missed = [
            one
            for text, one in absent.items()
            if text not in seen_later
            and _end_us(one) < read.invoked_us
            and (base is None or _end_us(base) < one.invoked_us)
        ]
        if missed:
            since_us = base.invoked_us if base else 0
            newer = [text for text, one in absent.items() if _end_us(one) >= since_us]
            yield _Miss(read.completed_us or 0, missed, newer)


def _end_us(operation: OperationRecord) -> float:
    """Return the time by which an operation has taken effect, if that is certain."""
    return (operation.completed_us or 0) if has_succeeded(operation) else math.inf


def _missing_from_servers(run: RunResult, recorder: Recorder, misses: list[_Miss]) -> set[int]:
    """Return the ids of the writes that a read missed, while no server was ahead of that read."""
    pending = sorted(misses, key=lambda miss: miss.at_us)[:_MAX_MISSES]
    replay = StateReplay(initial_states(run))
    events = deque(recorder.events() if pending else ())
    lost: set[int] = set()
    for miss in pending:
        while events and events[0]["t"] <= miss.at_us:
            replay.apply(events.popleft())
        held = encode_json([replay.fields(node) for node in run.scenario.nodes])
        if not any(encode_json(text)[1:-1] in held for text in miss.newer):
            lost.update(write.id for write in miss.missed)
    return lost


def _text_of(operation: OperationRecord) -> str:
    """Return the string that a call of the key-value store writes, or "" if it writes none."""
    match operation.call:
        case Put(_, str(text)) | Append(_, str(text)) | Cas(_, _, str(text)):
            return text
    return ""
