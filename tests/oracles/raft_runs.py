"""Random scenarios of Raft, and the violations of its properties in their traces."""

from dataclasses import dataclass, replace
from itertools import pairwise

from tests.oracles.experiments import MS, SECOND, Experiment, Fault, duration
from tests.oracles.runs import Run

BUGS = [
    *("commits-past-verified", "votes-twice", "keeps-leading-in-new-term"),
    *("no-consistency-check", "heartbeat-erases", "votes-for-any-log"),
]


def generate(seed):
    shapes = ["full", "full", "full", "full", "ring", "star"]
    experiment = Experiment(seed, "raft", bugs=BUGS, shapes=shapes, sizes=(3, 4, 5))
    choice = experiment.random.choice
    if experiment.bug or choice([False, True]):
        # Most bugs need a deposed leader with entries that its successor lacks.
        experiment.add_fault(Fault("isolate", "leader", 400 * MS, 750 * MS))
    experiment.add_faults(first=500 * MS, last=900 * MS, longest=300 * MS)
    experiment.bound = choice([300 * MS, 600 * MS])
    experiment.end_around(experiment.stable_from + experiment.bound, margin=SECOND // 4)
    experiment.scenario |= {
        "parameters": {
            "election_timeout": choice(["100ms..200ms", "100ms..130ms"]),
            "heartbeat": "40ms",
            "pre_vote": choice([False, True]) and not experiment.bug,
            "check_quorum": choice([False, True]) and not experiment.bug,
        },
        "link": {"latency": "1ms..20ms", "loss": choice([0, 0.1])},
        "traffic": {
            "clients": 1,
            "keys": 10,
            "think": "50ms",
            "mix": {"put": "100%"},
            "client": {"timeout": "80ms"},
        },
        "metrics": ["elections"],
        "checks": [{"eventual-leader": {"bound": duration(experiment.bound)}}],
    }
    return experiment


@dataclass(frozen=True)
class Server:
    """The state of figure 2 that figure 3 speaks of. A log entry is a pair (term, command)."""

    role: str = "follower"
    current_term: int = 0
    log: tuple = ()
    commit_index: int = 0
    last_applied: int = 0

    def after(self, event):
        if event["kind"] == "crash":
            return Server(current_term=self.current_term, log=self.log)
        delta = event.get("delta", {})
        changes = {name: delta[name] for name in vars(self) if name in delta}
        if patch := changes.get("log"):
            entries = [(entry["term"], entry["command"]) for entry in patch["~entries"]]
            changes["log"] = (*self.log[: patch["~from"] - 1], *entries)
        return replace(self, **changes) if changes else self


class RaftRun(Run):
    """A run with the first violation of each property of figure 3, and who led when."""

    def read(self, events, result):
        self.servers = dict.fromkeys(self.nodes, Server())
        self.violations = {}  # property: time
        self.leaders = {}  # term: the nodes that led it
        self.terms_won = []
        self.committed = {}  # index: the entry, and the term in which it was committed
        self.applied = {}  # index: entry
        self.appliers = {}  # index: nodes
        self.leader_changes = []  # the ids of the events
        changes = [(0, set())]
        for event in events:
            before = self.servers.get(node := event["node"])
            if before is None or (server := before.after(event)) is before:
                continue
            self.servers[node] = server
            self._remember(node, before, server)
            for name in self._broken_properties(before, server):
                self.violations.setdefault(name, event["t"])
            if (leaders := self._current_leaders()) != changes[-1][1]:
                changes.append((event["t"], leaders))
                self.leader_changes.append(event["id"])
        self.leadership = [
            (start, end, leaders)
            for (start, leaders), (end, _) in pairwise([*changes, (self.end, None)])
        ]

    def has_tested_safety(self):
        """Return whether an entry committed, and two servers applied a command if one did."""
        commands = [index for index, (_, one) in self.applied.items() if one["$"] != "Noop"]
        can_compare = any(len(self.appliers[index]) > 1 for index in commands)
        return bool(self.committed) and (can_compare or not commands)

    def _current_leaders(self):
        return {node for node, server in self.servers.items() if server.role == "leader"}

    def _remember(self, node, before, server):
        if server.role == "leader":
            self.leaders.setdefault(server.current_term, set()).add(node)
            if before.role != "leader":
                self.terms_won.append(server.current_term)
        for index, entry in enumerate(server.log[: server.commit_index]):
            self.committed.setdefault(index, (entry, server.current_term))
        for index, entry in enumerate(server.log[: server.last_applied]):
            self.applied.setdefault(index, entry)
            self.appliers.setdefault(index, set()).add(node)

    def _broken_properties(self, before, server):
        log = server.log
        if any(len(nodes) > 1 for nodes in self.leaders.values()):
            yield "election safety"
        same_term = before.current_term == server.current_term
        still_leads = same_term and before.role == server.role == "leader"
        if still_leads and log[: len(before.log)] != before.log:
            yield "leader append-only"
        for other in self.servers.values():
            pairs = enumerate(zip(log, other.log, strict=False), 1)
            shared = max((index for index, (a, b) in pairs if a[0] == b[0]), default=0)
            if log[:shared] != other.log[:shared]:
                yield "log matching"
        for leader in self.servers.values():
            if leader.role == "leader" and any(
                leader.current_term > term and leader.log[index : index + 1] != (entry,)
                for index, (entry, term) in self.committed.items()
            ):
                yield "leader completeness"
        if any(self.applied[i] != entry for i, entry in enumerate(log[: server.last_applied])):
            yield "state machine safety"
