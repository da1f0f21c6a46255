"""Measured costs of two-phase commit: messages, one-way delays and forced log records.

Expected values follow Mohan, Lindsay, Obermarck (ACM TODS 11(4), 1986). With a separate coordinator
and N participants there are 4N messages (prepare, vote, outcome, acknowledgement) and 2N + 1 forced
records (N prepares, the decision, N outcomes). The coordinator decides after 2 one-way delays and
participants learn the outcome after 3.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from splitbrain.protocols.commit.messages import Decided, Forced
from splitbrain.protocols.commit.three_phase import ThreePhaseCommit
from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.values import MS, SECOND, Map
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

_DERIVED = Source("derived from Mohan, Lindsay, Obermarck, ACM TODS 11(4), 1986")
_SKEEN = Source("derived from Skeen, SIGMOD 1981", "the list of participants is forced, too")
DELAY_US = 10 * MS


@dataclass(frozen=True, slots=True)
class Run:
    """The result of simulating one transaction, which the coordinator n1 starts at t = 1 s.

    ``observations`` holds what the nodes emitted.
    """

    cluster: Cluster
    observations: list[tuple[int, str, object, int]]

    @property
    def messages(self) -> int:
        """The total number of messages sent."""
        return self.cluster.network.sent

    @property
    def forced(self) -> int:
        """The number of log records forced to disk."""
        return sum(isinstance(seen, Forced) for _, _, seen, _ in self.observations)

    @property
    def committed(self) -> bool:
        """Whether every node that reached a decision committed."""
        return {commit for _, _, commit in self._decided} == {True}

    @property
    def decision(self) -> float:
        """The number of one-way message delays until the coordinator n1 decided."""
        return (min(at for at, node, _ in self._decided if node == "n1") - SECOND) / DELAY_US

    @property
    def everywhere(self) -> float:
        """The number of one-way message delays until the last node decided."""
        return (max(at for at, _, _ in self._decided) - SECOND) / DELAY_US

    @property
    def _decided(self) -> list[tuple[int, str, bool]]:
        return [
            (at, node, seen.commit)
            for at, node, seen, _ in self.observations
            if isinstance(seen, Decided)
        ]


def run(
    protocol: type[TwoPhaseCommit],
    nodes: int,
    shards: Sequence[str],
    *,
    abort: bool = False,
    down_us: int = 0,
    **parameters: Any,
) -> Run:
    """Simulate a transaction that increments a counter on each shard, with ``nodes`` nodes.

    If ``abort`` is true, the last shard votes no, because its counter would become negative.
    ``down_us`` crashes the coordinator for that long, just before the first vote arrives.
    """
    names = tuple(f"n{number}" for number in range(1, nodes + 1))
    cluster = Cluster(seed=1, topology=Topology.full_mesh(names, LinkSpec(Constant(DELAY_US))))
    for node in names:
        cluster.add(node, protocol(me=node, members=names, shards=tuple(shards), **parameters))
    observations: list[tuple[int, str, object, int]] = []
    cluster.observers.append(lambda at, node, seen: observations.append((at, node, seen, -1)))
    cluster.start()
    add = {f"{node}/x": 1 for node in shards}
    if abort:
        add[f"{shards[-1]}/x"] = -1
    cluster.run_until(SECOND)
    cluster.invoke("n1", Transact(add=Map(add)))
    if down_us:
        cluster.run_until(SECOND + DELAY_US * 3 // 2)
        cluster.crash("n1")
        cluster.run_until(cluster.now + down_us)
        cluster.recover("n1")
    cluster.run_until(cluster.now + 2 * SECOND)
    return Run(cluster, observations)


def measure(participants: int, presume: Any, *, abort: bool = False, inside: bool = False) -> Run:
    """Simulate one two-phase commit, or a three-phase commit if ``presume`` is None.

    If ``inside`` is true, the coordinator n1 is also a participant. If ``abort`` is true, one
    participant votes no.
    """
    first = 1 if inside else 2
    shards = [f"n{number}" for number in range(first, first + participants)]
    if presume is None:
        return run(ThreePhaseCommit, first + participants - 1, shards, abort=abort)
    return run(TwoPhaseCommit, first + participants - 1, shards, abort=abort, presume=presume)


def commit_rows(sizes: Sequence[int] = (1, 2, 3, 5, 10, 50)) -> list[Row]:
    """Compare measured commit costs with the formulas, for each number of participants."""
    return [line for n in sizes for line in (*_commits(n), *_aborts(n), *three_phase_rows(n))]


def _commits(n: int) -> Iterator[Row]:
    for presume, messages, forced in (
        ("nothing", 4 * n, 2 * n + 1),
        ("abort", 4 * n, 2 * n + 1),
        ("commit", 3 * n, n + 2),
    ):
        got = measure(n, presume)
        yield from _DERIVED.rows(
            f"N={n}, presumed {presume}, commit",
            ("messages", messages, got.messages),
            ("forced records", forced, got.forced),
            ("delays to the decision", 2, got.decision),
            ("delays to the last participant", 3, got.everywhere),
        )


def _aborts(n: int) -> Iterator[Row]:
    """Compare measured and theoretical abort costs when one of ``n`` participants votes no.

    There are n prepares and n votes; only the other n - 1 get the outcome and may acknowledge it.
    """
    others = n - 1
    for presume, messages, forced in (
        ("nothing", 2 * n + 2 * others, others + 1 + n),
        ("abort", 2 * n + others, others),
        ("commit", 2 * n + 2 * others, 1 + others + n),
    ):
        name, got = f"N={n}, presumed {presume}, one no", measure(n, presume, abort=True)
        source = _DERIVED.assuming("a participant that votes no is not sent the outcome")
        yield source.row(f"{name}: messages", messages, got.messages)
        yield _DERIVED.row(f"{name}: forced records", forced, got.forced)


def three_phase_rows(n: int) -> Iterator[Row]:
    """Compare the measured costs of three-phase commit with the theoretical costs.

    The protocol has three request-response rounds: prepare, pre-commit and outcome.
    """
    got = measure(n, None)
    yield from _SKEEN.rows(
        f"N={n}, three phases, commit",
        ("messages", 6 * n, got.messages),
        ("forced records", 2 * n + 2, got.forced),
        ("delays to the decision", 4, got.decision),
        ("delays to the last participant", 5, got.everywhere),
    )
