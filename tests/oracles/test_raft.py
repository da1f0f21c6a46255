"""Raft's checks and election metrics, against Ongaro and Ousterhout, USENIX ATC 2014, figure 3.

`replicated-log` stops a run at the first violation, and has invariants beyond figure 3 that often
notice a seeded bug before it does harm. The oracle therefore reads a run without that check, and is
compared with the check's result on a second run of the same seed.
"""

from copy import copy
from dataclasses import dataclass, replace
from itertools import pairwise

import pytest

from tests.oracles.comparison import (
    Finding,
    assert_dates,
    assert_figures,
    assert_none,
    assert_verdicts,
    seed_ranges,
)
from tests.oracles.experiments import MS, SECOND, Experiment, Fault, duration
from tests.oracles.runs import Run

BUGS = [
    *("commits-past-verified", "votes-twice", "keeps-leading-in-new-term"),
    *("no-consistency-check", "heartbeat-erases", "votes-for-any-log"),
]
FIGURE_3 = (
    *("election safety", "leader append-only", "log matching"),
    *("leader completeness", "state machine safety"),
)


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
        "traffic": {"think": "50ms", "mix": {"put": "100%"}, "client": {"timeout": "80ms"}},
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


# Few runs violate figure 3. The rare seeds violate four of its properties between them.
@pytest.fixture(scope="module", params=seed_ranges(sample=8, ci=110, rare=[72, 75, 105]))
def runs(request):
    return [RaftRun(generate(seed)) for seed in request.param]


@pytest.fixture(scope="module")
def safety_results(runs):
    """Each run, with the result of `replicated-log` for the same scenario and seed."""
    results = []
    for run in runs:
        experiment = copy(run.experiment)
        experiment.scenario = experiment.scenario | {"checks": ["replicated-log"], "metrics": []}
        results.append((run, Run(experiment).checks["replicated-log"]))
    return results


def test_replicated_log_notices_a_violation_of_figure_3_at_once(safety_results):
    unsafe = [(run, result) for run, result in safety_results if run.violations]
    assert_none(
        [
            (run, f"expected {run.violations}, reported {result}")
            for run, result in unsafe
            if result.verdict != "violated"
            or result.counterexample.time_us > min(run.violations.values())
        ]
    )
    assert unsafe


def test_replicated_log_names_a_property_of_figure_3_only_when_it_is_violated(safety_results):
    named = [(run, result) for run, result in safety_results if result.rule in FIGURE_3]
    assert_none(
        [
            (run, f"expected {run.violations}, reported {result}")
            for run, result in named
            if run.violations.get(result.rule) != result.counterexample.time_us
        ]
    )
    assert named


def test_replicated_log_holds_for_a_safe_run_that_commits(safety_results):
    """Only a seeded bug may break one of the check's further invariants."""
    safe = [
        (run, "ok" if run.has_tested_safety() else "unknown", result)
        for run, result in safety_results
        if not run.violations and not (run.experiment.bug and result.verdict == "violated")
    ]
    assert_none(
        [
            (run, f"expected {expected}, reported {result}")
            for run, expected, result in safe
            if result.verdict != expected
        ]
    )
    assert any(expected == "ok" for _, expected, _ in safe)


def eventual_leader(run):
    """From the deadline until the end, one and the same node is the only leader."""
    deadline = run.stable_from + run.experiment.bound
    if not run.correct:
        return Finding()  # no protocol could elect a leader
    if deadline > run.end:
        return Finding(owed=1)
    late = [(start, leaders) for start, end, leaders in run.leadership if end > deadline]
    for start, leaders in late:
        if len(leaders) != 1 or leaders != late[0][1]:
            return Finding([max(start, deadline)])
    return Finding(held=1)


def test_eventual_leader_gives_the_verdict_of_its_definition(runs):
    assert_verdicts(runs, "eventual-leader", eventual_leader)


def test_eventual_leader_dates_a_violation_no_earlier_than_the_deadline(runs):
    assert_dates(runs, "eventual-leader", eventual_leader)


@pytest.fixture
def elections(runs):
    """The runs in which some node led; the metric is empty for the others."""
    assert all(bool(run.metrics["elections"]) == bool(run.terms_won) for run in runs)
    return [run for run in runs if run.terms_won]


def highest_term(run):
    return max(server.current_term for server in run.servers.values())


def test_elected_counts_the_elections_won(elections):
    def oracle(run):
        return len(run.terms_won)

    assert_figures(elections, oracle, lambda run: run.metrics["elections"]["elected"])


def test_highest_term_is_the_last_term_of_any_server(elections):
    assert_figures(elections, highest_term, lambda run: run.metrics["elections"]["highest_term"])


def test_unled_terms_are_the_terms_without_a_winner(elections):
    def oracle(run):
        return highest_term(run) - len(set(run.terms_won))

    assert_figures(elections, oracle, lambda run: run.metrics["elections"]["unled_terms"])


def test_leaderless_time_is_the_time_in_which_no_server_leads(elections):
    def oracle(run):
        lengths = [end - start for start, end, leaders in run.leadership if not leaders]
        return sum(lengths), max(lengths)

    def reported(run):
        leaderless = run.metrics["elections"]["leaderless"]
        return leaderless["total_us"], leaderless["longest_us"]

    assert_figures(elections, oracle, reported)


def test_time_with_several_leaders_includes_deposed_ones(elections):
    def oracle(run):
        return sum(end - start for start, end, leaders in run.leadership if len(leaders) > 1)

    def reported(run):
        return run.metrics["elections"]["several_leaders"]["total_us"]

    assert_figures(elections, oracle, reported)
