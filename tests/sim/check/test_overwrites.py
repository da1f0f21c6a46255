"""Removals of log entries, as `raft-logs` and the timeline see them, against a model of Raft.

The model knows each node's whole log, with the entries under its snapshot, and the term in which
each entry was committed. The check and the timeline get only what `watch` would read.
"""

import json
from collections import Counter
from dataclasses import dataclass, field
from random import Random

import pytest

from splitbrain.protocols.api import Log
from splitbrain.report.run_timeline.states import read_states
from splitbrain.sim.check.watched_logs import Reading, check_logs
from splitbrain.sim.programs.command.watch import LogEntry

NODES = ["n1", "n2", "n3", "n4", "n5"]
RULE = "committed-entries-stay"


@dataclass
class Server:
    term: int = 0
    leads: bool = False
    log: list = field(default_factory=list)
    snapshot: int = 0
    commit: int = 0
    acknowledged: dict = field(default_factory=dict)


@dataclass
class Append:
    """AppendEntries, or InstallSnapshot. ``log`` is the sender's, up to the last entry sent."""

    src: str
    dst: str
    term: int
    previous: int
    log: list
    commit: int
    is_snapshot: bool = False


class Model:
    """Raft with atomic elections, and messages that arrive late, twice or never.

    If it ``truncates``, a follower cuts its log after the entries of every message. If it
    ``compacts_at_once``, a node compacts its committed entries in the step that commits them.
    """

    def __init__(self, truncates=False, compacts_at_once=False):
        self.truncates, self.compacts_at_once = truncates, compacts_at_once
        self.servers = {node: Server() for node in NODES}
        self.commit_terms = {}  # by (index, entry)
        self.readings, self.sources = [], []
        self.illegal_times, self.situations = [], set()

    def read(self, node, src=None, is_after_boot=False):
        server, time = self.servers[node], len(self.readings) + 1
        if self.compacts_at_once:
            server.snapshot = max(server.snapshot, min(server.commit, len(server.log)))
        log = Log(server.log[server.snapshot :], first=server.snapshot + 1)
        state = log, server.commit, server.term, server.leads, is_after_boot
        self.readings.append(Reading(time, node, time, *state, shows_snapshot=log.first > 1))
        self.sources.append(src)

    def elect(self, node, voters):
        def recency(server):
            return (server.log[-1].term if server.log else 0), len(server.log)

        leader, electors = self.servers[node], [self.servers[one] for one in voters]
        if all(recency(one) <= recency(leader) for one in electors):
            term = 1 + max(one.term for one in (leader, *electors))
            for name in (*voters, node):
                self.servers[name].term, self.servers[name].leads = term, name == node
                self.read(name)
            leader.acknowledged = {}

    def propose(self, node):
        server = self.servers[node]
        server.log.append(LogEntry(server.term, f"cmd{len(self.readings)}x"))
        self.read(node)

    def send(self, src, dst, previous, last):
        leader = self.servers[src]
        is_snapshot = previous < leader.snapshot
        if is_snapshot:
            previous = last = leader.snapshot
        return Append(
            src, dst, leader.term, previous, leader.log[:last], leader.commit, is_snapshot
        )

    def deliver(self, message):
        server, last = self.servers[message.dst], len(message.log)
        if message.term < server.term:
            return
        server.term, server.leads, before = message.term, False, server.log
        has_all = before[:last] == message.log
        if message.is_snapshot and last > server.snapshot:
            server.log, server.snapshot = before if has_all else list(message.log), last
            self.situations.add("snapshot of a prefix" if has_all else "snapshot of the whole log")
        elif before[: message.previous] != message.log[: message.previous]:
            self.read(message.dst, message.src)
            return
        elif not has_all or (self.truncates and last > server.snapshot):
            server.log = list(message.log)
        server.commit = max(server.commit, min(message.commit, last))
        self.read(message.dst, message.src)
        for index, entry in enumerate(before, 1):
            term = self.commit_terms.get((index, entry))
            if term is not None and server.log[index - 1 : index] != [entry]:
                if server.term >= term:
                    self.illegal_times.append(len(self.readings))
                else:
                    self.situations.add("committed entry removed for a deposed leader")
        self.acknowledge(message)

    def acknowledge(self, message):
        leader, last = self.servers[message.src], len(message.log)
        if not (leader.leads and leader.term == message.term):
            return
        leader.acknowledged[message.dst] = max(last, leader.acknowledged.get(message.dst, 0))
        copies = 1 + sum(index >= last for index in leader.acknowledged.values())
        if copies >= 3 and last > leader.commit and leader.log[last - 1].term == leader.term:
            leader.commit = last
            for pair in enumerate(leader.log[:last], 1):
                self.commit_terms.setdefault(pair, leader.term)
            self.read(message.src)

    def compact(self, node, index):
        self.servers[node].snapshot = index
        self.situations.add("compaction")
        self.read(node)

    def restart(self, node):
        server = self.servers[node]
        server.leads, server.commit = False, server.snapshot
        self.read(node, is_after_boot=True)


def play_figure_8(model):
    """Commit an entry of term 1 in term 3, and return a late message of term 2 that removes it."""
    model.elect("n1", ["n2", "n3", "n4", "n5"])
    model.propose("n1")
    model.deliver(model.send("n1", "n2", 0, 1))
    model.elect("n5", ["n3", "n4"])
    model.propose("n5")
    late = model.send("n5", "n2", 0, 1)
    model.elect("n1", ["n3", "n4"])
    model.propose("n1")
    for follower in ("n3", "n4"):
        model.deliver(model.send("n1", follower, 0, 2))
    return late


def random_run(seed, truncates, compacts_at_once=False):
    rng, model = Random(seed), Model(truncates, compacts_at_once)
    messages = [play_figure_8(model)] if seed % 2 else []
    for _ in range(120):
        node, action = rng.choice(NODES), rng.random()
        server, others = model.servers[node], [one for one in NODES if one != node]
        leaders = [one for one in NODES if model.servers[one].leads]
        if action < 0.04 or not leaders:
            model.elect(node, rng.sample(others, 2))
        elif action < 0.06:
            model.restart(node)
        elif action < 0.12 and server.commit > server.snapshot:
            model.compact(
                node, rng.randint(server.snapshot + 1, min(server.commit, len(server.log)))
            )
        elif action < 0.22:
            model.propose(rng.choice(leaders))
        elif action < 0.35 and messages:
            model.deliver(rng.choice(messages))
        elif (leader := rng.choice(leaders)) != node:
            last = len(model.servers[leader].log)
            messages.append(model.send(leader, node, rng.randint(0, last), last))
            if rng.random() < 0.8:
                model.deliver(messages[-1])
        if model.illegal_times:  # from here on, the model's own invariants no longer hold
            break
    return model


def committed_overwrite_times(model):
    """Return when the timeline calls an overwritten entry committed, in a trace of the readings."""
    fields = {"raft_log": {"first": 1, "entries": []}, "commit_index": 0, "term": 0, "role": ""}
    initial = {node: {"fields": fields, "durable": []} for node in NODES}
    lines = []
    for one, src in zip(model.readings, model.sources, strict=True):
        entries = [{"term": entry.term} for entry in one.log]
        delta = {
            "raft_log": {"~first": one.log.first, "~from": one.log.first, "~entries": entries},
            "commit_index": one.commit_index,
            "term": one.term,
            "role": "leader" if one.leads else "follower",
        }
        event = {"t": one.at_us, "node": one.node, "kind": "message", "src": src, "delta": delta}
        lines.append(json.dumps(event).encode())
    states = read_states(lines, dict.fromkeys(NODES, 0), lambda: initial)
    return [one.at_us for one in states.overwrites if one.is_committed]


@pytest.mark.moderate
def test_correct_raft_removes_no_entry_that_it_must_keep():
    situations = Counter()
    for seed in range(60):
        model = random_run(seed, truncates=False)
        result = check_logs(model.readings, has_commit=True)
        assert not model.illegal_times and not committed_overwrite_times(model), seed
        assert result == "ok" or result.vacuous, (seed, result.why)
        situations.update(model.situations)
    assert len(situations) == 4 and min(situations.values()) > 3, situations


@pytest.mark.moderate
@pytest.mark.parametrize("compacts_at_once", [False, True])
def test_correct_raft_is_not_violated_if_readings_are_skipped(compacts_at_once):
    for seed in range(100):
        rng, readings = Random(seed), random_run(seed, False, compacts_at_once).readings
        taken = [one for one in readings if one.is_after_boot or rng.random() < 0.5]
        assert check_logs(taken, has_commit=True) != "violated", seed


@pytest.mark.moderate
def test_correct_raft_that_commits_and_compacts_in_one_step_holds():
    for seed in range(60):
        model = random_run(seed, truncates=False, compacts_at_once=True)
        result = check_logs(model.readings, has_commit=True)
        assert not model.illegal_times and not committed_overwrite_times(model), seed
        assert result == "ok" or result.vacuous, (seed, result.why)


@pytest.mark.moderate
@pytest.mark.parametrize("compacts_at_once", [False, True])
def test_illegal_removal_never_holds_if_readings_before_it_are_skipped(compacts_at_once):
    cuts = 0
    for seed in range(150):
        rng, model = Random(seed), random_run(seed, True, compacts_at_once)
        if not model.illegal_times:
            continue
        # The node cuts its log, and may compact it in the same step.
        *earlier, cut = model.readings[: model.illegal_times[0]]
        snapshot = rng.randint(cut.log.first - 1, min(cut.commit_index, cut.log.last_index))
        cut = cut._replace(log=cut.log.discard(snapshot), shows_snapshot=snapshot > 0)
        # Others may be busy, but each shows its last state.
        last = {one.node: one for one in earlier}
        taken = [
            one
            for one in earlier
            if one is last[one.node] or one.is_after_boot or rng.random() < 0.5
        ]
        for readings in (earlier, taken):
            if max(one.commit_index for one in readings) > cut.log.last_index:
                assert check_logs([*readings, cut], has_commit=True) != "ok", seed
                cuts += 1
    assert cuts > 20


@pytest.mark.moderate
@pytest.mark.parametrize("compacts_at_once", [False, True])
def test_check_and_timeline_find_the_first_illegal_removal(compacts_at_once):
    outcomes = Counter()
    for seed in range(150):
        model = random_run(seed, True, compacts_at_once)
        result, marked = (
            check_logs(model.readings, has_commit=True),
            committed_overwrite_times(model),
        )
        if result == "violated" and result.rule == RULE:
            assert [result.counterexample.time_us] == model.illegal_times[:1] == marked[:1], seed
        elif result != "violated":
            assert not marked, seed
            assert bool(model.illegal_times) == (result == "unknown" and result.rule == RULE), seed
        outcomes[result.verdict] += 1
    # A follower that compacts at once has fewer committed entries to lose.
    assert outcomes["violated"] > (10 if compacts_at_once else 30) and outcomes["ok"] > 10, outcomes


def test_late_message_of_a_deposed_leader_may_remove_a_committed_entry():
    model = Model()
    model.deliver(play_figure_8(model))
    assert model.situations == {"committed entry removed for a deposed leader"}
    assert check_logs(model.readings, has_commit=True) == "ok"
    assert committed_overwrite_times(model) == []


def test_removal_is_unclear_if_the_node_reached_the_term_of_the_commit_unread():
    model = Model()
    model.deliver(play_figure_8(model))
    model.deliver(model.send("n1", "n2", 2, 2))  # refused, but n2 learns of term 3
    del model.readings[-2], model.sources[-2]
    result = check_logs(model.readings, has_commit=True)
    assert result == "unknown" and "a leader of a term before 3" in result.why
    assert committed_overwrite_times(model) == []


def test_loss_of_committed_entries_beyond_a_new_snapshot_is_unclear():
    entries = [LogEntry(1, f"cmd{number}x") for number in (1, 2, 3)]
    readings = [
        Reading(1, "n1", 1, Log(entries), 3, 1, leads=True),
        Reading(2, "n2", 2, Log(entries), 0, 1, leads=False),
        Reading(3, "n2", 3, Log(first=2), 1, 1, leads=False),
        Reading(4, "n2", 4, Log(entries[1:2], first=2), 1, 1, leads=False),
    ]
    for taken in (readings, [*readings[:2], readings[3]], readings[:3]):
        result = check_logs(taken, has_commit=True)
        assert result == "unknown" and "installed a snapshot, or it truncated" in result.why


def test_removal_is_unclear_if_the_committed_entry_was_compacted_unread():
    entries = [LogEntry(1, f"cmd{number}x") for number in (1, 2)]
    readings = [
        Reading(1, "n1", 1, Log(entries[:1]), 1, 1, leads=True),
        Reading(2, "n2", 2, Log(entries), 1, 1, leads=False),
        Reading(3, "n1", 3, Log(first=3), 2, 1, leads=True),
        Reading(4, "n2", 4, Log(entries[:1]), 1, 1, leads=False),
    ]
    assert check_logs(readings[:3], has_commit=True) == "ok"
    result = check_logs(readings, has_commit=True)
    assert result == "unknown" and "compacted before it could be read" in result.why
    repaired = readings[3]._replace(log=Log([entries[0], LogEntry(2, "")]), term=2)
    assert check_logs([*readings[:3], repaired], has_commit=True) == "ok"
