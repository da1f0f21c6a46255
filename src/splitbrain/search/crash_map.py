"""Crash maps: crash each node of a commit protocol at every possible point of a run.

A fault-free run has a crash point ("instant") after each step and just before each send. At a send,
the step's durable changes are on disk and its earlier messages have left. The scenario is rerun for
every instant and node; the node crashes there, permanently or for ``recover_after_us``. The map
records the outcome of the last transaction that the fault-free run began:

    committed   every decision is commit, and no live node is in doubt at the end
    aborted     every decision is abort, and no live node is in doubt at the end
    blocked     a live node is in doubt at the end
    split       nodes decided differently (violates AC1 or AC2)
    nothing     the transaction never began, or no node voted or decided

A vote or a decision counts once it is durable, as in the check ``atomic-commit``.

With two crashes, each run is repeated with a second crash at each of its own later crash points,
which include recovery and termination, and the map records the worst outcome. To limit the number
of runs, a node then crashes only at the earliest point and at its own steps and sends. That omits
no state of the node, but it omits some recovery times.

This visualizes the analysis of blocking in Bernstein, Hadzilacos and Goodman 1987, §7.4.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, replace
from hashlib import blake2b
from typing import Any, Literal, NamedTuple

from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.scenarios.checks.transactions.transaction_names import name_transactions
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.commit_records import Transaction, format_tx_id
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, Drop, Envelope, Rule, Stage, Verdict
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration

Fate = Literal["committed", "aborted", "blocked", "split", "nothing"]
FATES: tuple[Fate, ...] = ("committed", "aborted", "blocked", "split", "nothing")


class CrashMapError(ValueError):
    """Raised when a crash map cannot be built for a scenario."""


class CrashPoint(NamedTuple):
    """A moment at which a crash can be injected.

    It is either just after ``node`` handles an event, or just before ``node`` sends a message.
    """

    at_us: int
    description: str
    node: str


class Crash(NamedTuple):
    """A crash at point number ``point`` that lasts for ``down_us``, or forever if that is 0."""

    node: str
    point: int
    down_us: int


@dataclass(frozen=True, slots=True)
class Row:
    """One row of a crash map: the transaction's outcomes when one particular node crashes.

    ``fates[k]`` is the outcome of a crash at crash point k, or None if that crash was not tried.
    """

    node: str
    recovers: bool
    fates: tuple[Fate | None, ...]


@dataclass(frozen=True, slots=True)
class CrashMap:
    """A table of transaction outcomes, by which node crashed and when.

    ``instants[k]`` describes crash point k, and ``times_us[k]`` is its time. If each run has two
    crashes, ``examples`` describes one run in which the transaction blocks and one in which nodes
    decide differently, if such runs exist. ``transaction`` is the transaction's id, and
    ``transaction_name`` is what the run's timeline calls it.
    """

    scenario: str
    seed: int
    transaction: str
    instants: tuple[str, ...]
    times_us: tuple[int, ...]
    rows: tuple[Row, ...]
    crashes: int = 1
    examples: tuple[tuple[Fate, str], ...] = ()
    transaction_name: str = ""

    @property
    def digest(self) -> str:
        """A hex digest of the map's contents."""
        contents = self.to_json()
        del contents["transaction_name"]  # wording, which must not change a stored digest
        text = json.dumps(contents, ensure_ascii=False)
        return blake2b(text.encode(), digest_size=16).hexdigest()

    def to_json(self) -> dict[str, Any]:
        """Return the map as plain data, with schema ``splitbrain.crash-map/1``."""
        pairs = {"crashes": self.crashes, "examples": dict(self.examples)}
        return {
            "schema": "splitbrain.crash-map/1",
            "scenario": self.scenario,
            "seed": self.seed,
            "transaction": self.transaction,
            "transaction_name": self.transaction_name,
            "instants": [
                {"k": k, "at_us": at, "what": what}
                for k, (at, what) in enumerate(zip(self.times_us, self.instants, strict=True))
            ],
            "rows": [{**asdict(row), "fates": list(row.fates)} for row in self.rows],
            "counts": {f: sum(row.fates.count(f) for row in self.rows) for f in FATES},
            **(pairs if self.crashes > 1 else {}),
        }


class CrashPointRule(Rule):
    """A network rule that counts crash points, starting at ``from_us``, and injects ``crashes``."""

    def __init__(self, cluster: Cluster, from_us: int, crashes: Sequence[Crash] = ()) -> None:
        self.cluster, self.from_us = cluster, from_us
        self.crashes = {crash.point: crash for crash in crashes}
        self.seen: list[CrashPoint] = []
        self.pending: Crash | None = None  # drop its node's sends, and crash it when its step ends
        cluster.network.rules.append(self)
        for node in cluster.nodes.values():
            add_after_step_callback(node, self.after_step)

    def decide_message_action(self, envelope: Envelope, stage: Stage) -> Verdict:
        """Count the moment before this send as a possible crash point.

        Drop the message if its sender has crashed.
        """
        sender = self.cluster.nodes.get(envelope.src)
        if sender is not None and sender.kernel is not None and (sender.paused or not sender.up):
            return PASS  # a kernel's packet: no step of the process is there to interrupt
        if stage == "sent" and self.cluster.now >= self.from_us and not self.pending:
            what = f"before {envelope.src} sends {type(envelope.message).__name__}"
            self._count(f"{what} to {envelope.dst}", envelope.src, in_step=True)
        if self.pending and stage == "sent" and envelope.src == self.pending.node:
            self.touched += 1
            return Drop("crashed before sending it")
        return PASS

    def after_step(self, node: Node) -> None:
        """Count the end of a step as a possible crash point.

        If the chosen crash point was inside the step, crash the node now.
        """
        if self.pending and node.id == self.pending.node:
            crash, self.pending = self.pending, None
            self._crash(crash)
        elif self.cluster.now >= self.from_us:
            self._count(f"after a step of {node.id}", node.id, in_step=False)

    def _count(self, what: str, node: str, *, in_step: bool) -> None:
        if not self.seen and not all(one.up for one in self.cluster.nodes.values()):
            return  # a node that has not started cannot crash
        crash = self.crashes.get(len(self.seen))
        self.seen.append(CrashPoint(self.cluster.now, what, node))
        if crash and in_step and node == crash.node:
            self.pending = crash
        elif crash and self.cluster.nodes[crash.node].up:
            self._crash(crash)

    def _crash(self, crash: Crash) -> None:
        self.cluster.crash(crash.node, why="crash map")
        if crash.down_us:
            self.cluster.engine.call_later(crash.down_us, self.cluster.recover, crash.node)


def crash_map(
    scenario: Scenario,
    *,
    seed: int | None = None,
    nodes: tuple[str, ...] = (),
    recover_after_us: int | None = 1_000_000,
    crashes: int = 1,
    progress: Callable[[int, int], None] | None = None,
) -> CrashMap:
    """Build a crash map by rerunning the scenario, without its own faults, for every crash point.

    This takes 2 · nodes · crash points runs. ``nodes`` selects the nodes to crash, by default all.
    If ``recover_after_us`` is None, only permanent crashes are tried. With ``crashes=2`` the number
    of runs is quadratic in the number of crash points.

    Raises:
        CrashMapError: If no transaction begins, a node is unknown, or ``crashes`` is not 1 or 2.
    """
    if crashes not in (1, 2):
        raise CrashMapError(f"crashes must be 1 or 2, got {crashes}")
    seed = scenario.seeds[0] if seed is None else seed
    scenario = scenario.for_seed(seed)
    fault_free = replace(scenario, faults=Plan(), nemesis=None, checks=(), metrics=())
    unknown = [node for node in nodes if node not in scenario.nodes]
    if unknown:
        known = ", ".join(scenario.nodes)
        raise CrashMapError(f"no node {unknown[0]!r}; the nodes are {known}")
    base, _ = _run(fault_free, seed, 0)
    begun = list(facts_of(base).transactions.values())
    if not begun:
        raise CrashMapError(
            f"{scenario.name}: no transaction begins, and a crash map needs one; "
            "try the scenario two-phase-participant-crash"
        )
    last = begun[-1]
    _, points = _run(fault_free, seed, last.began_us)
    wanted = [
        (node, back)
        for node in nodes or scenario.nodes
        for back in ((0, recover_after_us) if recover_after_us else (0,))
    ]
    search, rows = _Search(fault_free, seed, last), []
    for row, (node, back) in enumerate(wanted):
        fates: list[Fate | None] = []
        for k, point in enumerate(points):
            if crashes == 1:
                fates.append(search.outcome(Crash(node, k, back))[0])
            elif k == 0 or point.node == node:
                fates.append(search.worst_outcome(Crash(node, k, back), wanted))
            else:
                fates.append(None)
            if progress is not None:
                progress(row * len(points) + k + 1, len(wanted) * len(points))
        rows.append(Row(node, back > 0, tuple(fates)))
    times, descriptions, _ = zip(*points, strict=True)
    examples = tuple(search.examples.items()) if crashes > 1 else ()
    return CrashMap(
        scenario.name,
        seed,
        format_tx_id(last.tx),
        descriptions,
        times,
        tuple(rows),
        crashes,
        examples,
        name_transactions(base).by_id[last.tx],
    )


class _Search:
    """Reruns a transaction with crashes, and keeps the first example of each bad outcome."""

    def __init__(self, scenario: Scenario, seed: int, transaction: Transaction) -> None:
        self.scenario, self.seed, self.transaction = scenario, seed, transaction
        self.examples: dict[Fate, str] = {}

    def outcome(self, *crashes: Crash) -> tuple[Fate, list[CrashPoint]]:
        run, points = _run(self.scenario, self.seed, self.transaction.began_us, crashes)
        fate = _fate(run, self.transaction)
        if fate in ("blocked", "split") and fate not in self.examples:
            self.examples[fate] = "; ".join(_describe(c, points[c.point]) for c in crashes)
        return fate, points

    def worst_outcome(self, first: Crash, victims: Sequence[tuple[str, int]]) -> Fate:
        """Return the worst transaction outcome when a second crash follows the crash ``first``.

        The result is "split" (nodes decide differently) or "blocked" if any second crash leads to
        that outcome. Otherwise it is the outcome of the first crash alone.
        """
        worst, points = self.outcome(first)
        for k in range(first.point + 1, len(points)):
            for node, down_us in victims:
                if worst != "split" and (k == first.point + 1 or points[k].node == node):
                    fate, _ = self.outcome(first, Crash(node, k, down_us))
                    worst = fate if fate in ("blocked", "split") else worst
        return worst


def _describe(crash: Crash, point: CrashPoint) -> str:
    length = f"for {format_duration(crash.down_us)}" if crash.down_us else "permanently"
    return f"{crash.node} crashes {length} at {format_duration(point.at_us)}, {point.description}"


def _run(
    scenario: Scenario, seed: int, from_us: int, crashes: Sequence[Crash] = ()
) -> tuple[RunResult, list[CrashPoint]]:
    rules: list[CrashPointRule] = []

    def prepare(cluster: Cluster) -> None:
        rules.append(CrashPointRule(cluster, from_us, crashes))

    return run_scenario(scenario, seed, trace=False, plan=Plan(), prepare=prepare), rules[0].seen


def _fate(run: RunResult, wanted: Transaction) -> Fate:
    """Classify the outcome of the transaction ``wanted`` in this run."""
    facts = facts_of(run)
    if wanted.tx not in facts.transactions:
        return "nothing"
    status = facts.transactions[wanted.tx].status_at(run.end_us)
    undecided = [one.start.node for one in facts.doubts if one.tx == wanted.tx and not one.decision]
    if status != "split" and any(run.cluster.nodes[node].up for node in undecided):
        return "blocked"
    return "nothing" if status == "undecided" else status
