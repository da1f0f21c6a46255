"""Figure 16 of the Raft paper: downtime after a leader crash, for ten timeout ranges.

Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)", 2014,
§9.3 and figure 16; also Ongaro's dissertation, §9.4. The trials simulate the full `RaftServer`.

A trial
  Five servers have logs of different lengths. A rule drops all replicated entries to keep them
  different, so two of the four survivors cannot win. Once stable, the leader crashes at a uniformly
  random point in a heartbeat interval (half the minimum timeout). Latency is constant, so its last
  heartbeat reaches all servers simultaneously. Downtime runs from the crash until the others
  receive the new leader's first heartbeat.
Network and disk
  The paper gives a broadcast time (round trip plus disk write) of "roughly 15 ms". Split votes
  depend only on the one-way latency, 2.6 ms here. A candidate's write overlaps with its requests
  (dissertation, §9.3) and a leader's first heartbeats carry no entries, so neither waits for its
  disk. A voter's write delays its response, and writes to one disk are serialized.

  The published curves imply less than 15 ms. The 150-300 ms curve reaches 20, 30, 40 and 50% at
  138, 149, 160 and 171 ms, leaving about 10 ms for three one-way delays and a write. The 12-24 ms
  curve starts at 16 ms, whereas half of 12 ms, three delays and a 10 ms write make 26 ms. We
  therefore use exponential write times with mean 3 ms. With :func:`long_write` (10 ms), the mean at
  12-24 ms is far off.

  The latency is fitted to the median at 150-155 ms and the write time to the 150-300 ms curve; all
  other values are predictions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from math import log, sqrt
from pathlib import Path
from random import Random
from typing import NamedTuple

from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import Role
from splitbrain.protocols.consensus.raft.state import HeartbeatDue
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.raft_setup import Elections, bare, make_cluster, seeds
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import (
    PASS,
    CallableRule,
    Drop,
    Envelope,
    Rule,
    Stage,
    Verdict,
)
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.links.latency import Constant

ONE_WAY_US = 2_600
WRITE_US = 3_000
GIVEN_UP_US = 10 * SECOND
NEVER_MS = float("inf")
Write = Callable[[Random], int]
_SETTING = f"one way {ONE_WAY_US / MS:g} ms, writes exponential, mean {WRITE_US / MS:g} ms"
_PAPER = Source(
    "Ongaro, Ousterhout 2014 (extended), §9.3, figure 16", _SETTING, theirs=1_000, rounding=0.5
)
_CURVE = replace(_PAPER, name="Ongaro 2014, §9.4: read off the curve as printed")


class TimeoutRange(NamedTuple):
    """An election timeout range in ms, corresponding to one curve of the Raft paper's figure 16."""

    low: int
    high: int

    def __str__(self) -> str:
        return f"{self.low}-{self.high} ms"


TOP = tuple(TimeoutRange(150, high) for high in (150, 151, 155, 175, 200, 300))
BOTTOM = (
    TimeoutRange(12, 24),
    TimeoutRange(25, 50),
    TimeoutRange(50, 100),
    TimeoutRange(100, 200),
    TimeoutRange(150, 300),
)


# -- one trial ----------------------------------------------------------------------------


class Receipts(Rule):
    """A network rule that records when all surviving servers have heard from the new leader.

    It does not affect any message.
    """

    def __init__(self, cluster: Cluster, crashed: NodeId) -> None:
        self.cluster, self.crashed = cluster, crashed
        self.survivors = tuple(node for node in cluster.nodes if node != crashed)
        self.heard: dict[NodeId, list[NodeId]] = {}
        self.done_us: int | None = None

    def decide_message_action(self, envelope: Envelope, stage: Stage) -> Verdict:
        heartbeat = stage == "due" and type(envelope.message) is AppendEntries
        if heartbeat and self.done_us is None:
            self._note(envelope.src, envelope.dst)
        return PASS

    def _note(self, leader: NodeId, node: NodeId) -> None:
        if self.crashed in (leader, node):
            return
        heard = self.heard.setdefault(leader, [])
        if node not in heard:
            heard.append(node)
        if len(heard) == len(self.survivors) - 1:
            self.done_us = self.cluster.now


def downtime_ms(line: TimeoutRange, seed: int, write: Write) -> float:
    """Crash the leader and return the time until a new leader is established, in ms.

    The trial gives up and returns ``NEVER_MS`` after 10 simulated seconds if the election timeout
    is fixed, or after 1,000 seconds if it is randomized.
    """
    cluster, leader, beat_us = _settled_cluster(line, seed)
    crash_us = beat_us + int(cluster.streams["workload"].random() * (line.low * MS // 2))
    cluster.run_until(crash_us)
    cluster.crash(leader)
    _make_disks(cluster, partial(write, cluster.streams["disk"]))
    receipts = Receipts(cluster, leader)
    cluster.network.rules[:] = [receipts]
    patience_us = GIVEN_UP_US if line.low == line.high else 100 * GIVEN_UP_US
    while receipts.done_us is None and cluster.now < crash_us + patience_us:
        cluster.run_until(cluster.now + line.low * MS // 4)
    return NEVER_MS if receipts.done_us is None else (receipts.done_us - crash_us) / MS


def _settled_cluster(line: TimeoutRange, seed: int) -> tuple[Cluster, NodeId, int]:
    """Build a Raft cluster and run it until a stable leader sends a heartbeat.

    Returns the cluster, the leader and the time of that heartbeat.

    n1 starts first, so that a leader emerges even if all timeouts are equal.
    """
    options = bare((line.low * MS, line.high * MS))
    cluster = make_cluster(5, Constant(ONE_WAY_US), options, seed, log_lengths=(5, 4, 3, 2, 1))
    cluster.network.rules.append(CallableRule(_no_entries))
    elections, nodes = Elections(cluster), list(cluster.nodes.values())
    nodes[0].start()
    cluster.run_until(line.low * MS - 1)
    for node in nodes[1:]:
        node.start()
    elections.next(line.low * MS // 4, 100 * SECOND)
    while True:
        leader = cluster.nodes[elections.won[-1][1]]
        cluster.run_until(cluster.now + line.low * MS // 4)
        if all(_settled(node, leader) for node in nodes):
            cluster.run_until(leader.timers[HeartbeatDue()].due)
            return cluster, leader.id, cluster.now


def _no_entries(envelope: Envelope, stage: Stage) -> Verdict:
    message = envelope.message
    entries = message.entries if type(message) is AppendEntries else ()
    return Drop("logs stay different") if entries else PASS


def _settled(node: Node, leader: Node) -> bool:
    process, term = node.process, leader.process.current_term
    role = Role.LEADER if node is leader else Role.FOLLOWER
    return (process.role, process.leader, process.current_term) == (role, leader.id, term)


def _make_disks(cluster: Cluster, write: Callable[[], int]) -> None:
    """Give each server a disk whose fsync takes ``write()`` µs while the server is a follower.

    Candidates and leaders do not wait for the disk, because they send messages while they write.
    """
    for node in cluster.nodes.values():
        node.ensure_disk().sync_us = partial(_sync_us, node, write)
        node.refresh_fast_path_flags()


def _sync_us(node: Node, write: Callable[[], int]) -> int:
    return write() if node.process.role is Role.FOLLOWER else 0


def exponential_write(rng: Random) -> int:
    """Draw a disk write time in µs, from the distribution fitted to the Raft paper's curves."""
    return round(rng.expovariate(1 / WRITE_US))


def long_write(rng: Random) -> int:
    """Return a constant disk write time of 10 ms, in µs.

    Added to a 5 ms round trip, this gives the Raft paper's broadcast time of "roughly 15 ms".
    """
    return 10 * MS


# -- one curve -----------------------------------------------------------------------------


_downtime_cache: dict[tuple[TimeoutRange, int, Write], list[float]] = {}


def downtimes(
    line: TimeoutRange, trials: int, *, seed: int = 1, write: Write = exponential_write
) -> tuple[float, ...]:
    """Return the downtimes of the first ``trials`` leader crashes, in ms.

    Results are cached so that the rows and the plot use the same trials.
    """
    done = _downtime_cache.setdefault((line, seed, write), [])
    numbers = list(seeds(seed, f"figure 16, {line}", trials))
    done += [downtime_ms(line, number, write) for number in numbers[len(done) :]]
    return tuple(done[:trials])


def text_rows(trials: int = 1_000, longest_of: int = 2_000, *, seed: int = 1) -> Iterator[Row]:
    """Compare the downtime after a leader crash with the statistics in §9.3 of the Raft paper.

    ``longest_of`` is the number of trials used to estimate the worst-case downtime. If it is 0, the
    worst cases are not compared.
    """
    never = downtimes(TOP[0], max(2, trials // 10), seed=seed)
    tied = _PAPER.assuming(
        f"{len(never)} trials (theirs 100); {_SETTING}; equal timeouts and a constant latency: "
        "nothing ever breaks the tie"
    )
    share = sum(took > GIVEN_UP_US / MS for took in never) / len(never)
    yield tied.row("150-150 ms: elections that take over 10 s, %", 100.0, 100 * share)
    yield _PAPER.quantile(
        "150-155 ms: median, ms", 287.0, downtimes(TOP[2], trials, seed=seed), 0.5
    )
    if longest_of:
        for line, published in ((TOP[4], 513.0), (BOTTOM[0], 152.0)):
            samples = downtimes(line, longest_of, seed=seed)
            yield _PAPER.maximum(f"{line}: longest, ms", published, samples)
    samples = downtimes(BOTTOM[0], max(trials, longest_of), seed=seed)
    quick = f"{_SETTING}; not the caption's 15 ms, at which it is 60 ms and more"
    yield _PAPER.assuming(quick).mean("12-24 ms: mean, ms", 35.0, samples)
    yield from _shortest_rows(trials, seed)


def _shortest_rows(trials: int, seed: int) -> Iterator[Row]:
    """Compare the shortest downtime after a leader crash with the Raft paper's claim.

    The paper gives "about half of the minimum election timeout". The tolerance covers four one-way
    delays (last heartbeat, vote request, vote, first heartbeat), disk writes and sampling error.

    Sampling error arises because the best case needs both a crash just before the next heartbeat
    and an election timeout at its minimum T. Each comes within x of its best value with probability
    2x/T. With probability 99%, the best of N trials is therefore within T·√(ln 100/2N) of the best
    case.
    """
    source = _PAPER.assuming(
        '"about half of the minimum" is a lower bound; allows for message delays, a write and '
        f"the sampling error of {trials:,} trials; {_SETTING}"
    )
    for line in BOTTOM:
        least = min(downtimes(line, trials, seed=seed))
        more = (4 * ONE_WAY_US + 2 * WRITE_US) / MS + line.low * sqrt(log(100) / (2 * trials))
        yield source.between(f"{line}: shortest, ms", line.low / 2, least, least - more, least)


def curve_rows(trials: int = 1_000, *, seed: int = 1) -> Iterator[Row]:
    """Compare downtime quantiles with the Raft paper's curve for 150-300 ms election timeouts.

    The published values were read off the plot with an accuracy of 0.5 ms.
    """
    for percent, published in ((20, 138.1), (30, 148.5), (40, 159.6), (50, 171.2)):
        samples = downtimes(BOTTOM[-1], trials, seed=seed)
        name = f"150-300 ms: {percent} % within, ms"
        yield _CURVE.quantile(name, published, samples, percent / 100)


def draw(path: Path, trials: int = 1_000, *, seed: int = 1) -> Path:
    """Plot our version of the Raft paper's figure 16 to ``path``, marking the published values."""
    from splitbrain.views.plots.election_cdf import PublishedDowntime, plot_election_cdf

    top = (
        PublishedDowntime("150-155 median 287 ms", 287.0, 50.0),
        PublishedDowntime("150-200 longest 513 ms", 513.0, 100.0),
        PublishedDowntime("150-150 over 10 s", 10_000.0, 0.0),
    )
    bottom = (
        PublishedDowntime("12-24 mean 35 ms", 35.0, None),
        PublishedDowntime("12-24 longest 152 ms", 152.0, 100.0),
    )
    panels = [
        (title, {str(line): _plot_samples(line, trials, seed) for line in lines}, statements)
        for title, lines, statements in (
            ("varying timeout randomness", TOP, top),
            ("varying timeout length", BOTTOM, bottom),
        )
    ]
    note = f"Raft figure 16 · {trials:,} trials per curve, a tenth at 150-150 · {_SETTING}"
    return plot_election_cdf(panels, path, note=f"{note} · seed {seed}")


def _plot_samples(line: TimeoutRange, trials: int, seed: int) -> tuple[float, ...]:
    count = max(2, trials // 10) if line.low == line.high else trials
    return downtimes(line, count, seed=seed)
