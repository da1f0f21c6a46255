"""Paxos Commit versus two-phase commit: delays, messages, forced records and time in doubt.

Costs are from Gray, Lamport, "Consensus on Transaction Commit", ACM TODS 31(1), 2006, for N
resource managers and F faults. Their counting rules: messages to self are free; an acceptor batches
all its acceptances; only F + 1 acceptors take part, one of them the leader; nothing is
acknowledged.

*Co-located* means that the coordinator and acceptors are resource managers. In the *separate* case
the paper starts the transaction at a resource manager, which sends its vote to the coordinator
unprompted. Ours starts at the coordinator, which costs one more message and one less delay; the
rows correct for this.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from splitbrain.protocols.commit.paxos_commit import PaxosCommit
from splitbrain.protocols.commit.three_phase import ThreePhaseCommit
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.values import MS, SECOND
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.two_phase_commit_costs import DELAY_US, Run, measure, run
from splitbrain.sim.check.commit_records import collect_transactions, in_doubt_periods

_GRAY = Source(
    "Gray, Lamport, ACM TODS 31(1), 2006 (MSR-TR-2003-96)",
    "nothing is acknowledged; messages to self are not counted",
)
_SEPARATE = _GRAY.assuming(
    f"{_GRAY.assumption}; a resource manager starts the transaction by sending its vote"
)
_DERIVED = Source("derived from the messages and timeouts of each protocol")
ASK_US = 100 * MS
"""Timeout after which an in-doubt participant starts recovery."""


def run_paxos_commit(n: int, f: int, *, faster: bool = False, inside: bool = False) -> Run:
    """Simulate one Paxos Commit transaction with ``n`` participants and 2f + 1 acceptors.

    ``inside`` co-locates the coordinator n1 and as many acceptors as possible with participants.
    """
    acceptors = [*range(1, 2 * f + 2)] if inside else [1, *range(n + 2, n + 2 + 2 * f)]
    first = 1 if inside else 2
    last = max(first + n - 1, *acceptors)
    shards = [f"n{number}" for number in range(first, first + n)]
    names = tuple(f"n{number}" for number in acceptors)
    return run(PaxosCommit, last, shards, acceptors=names, faster=faster)


def cost_rows(sizes: Sequence[tuple[int, int]] = ((3, 1), (5, 2), (10, 4), (20, 1))) -> list[Row]:
    """Reproduce Gray and Lamport's table of commit protocol costs.

    ``sizes`` lists pairs of N participants and F tolerated faults. The paper's formulas need N > F
    + 1: if every participant is also an acceptor (N = 2, F = 1), Paxos Commit takes one message
    delay less than they predict.
    """
    return [line for n, f in sizes for line in (*_co_located(n, f), *_separate(n, f))]


def _co_located(n: int, f: int) -> Iterator[Row]:
    two, paxos = measure(n, "commit", inside=True), run_paxos_commit(n, f, inside=True)
    faster = run_paxos_commit(n, f, inside=True, faster=True)
    for name, got, delays, messages in (
        (f"two-phase commit, N={n}", two, 3, 3 * n - 3),
        (f"Paxos Commit, N={n}, F={f}", paxos, 4, n * (f + 3) - 3),
        (f"Faster Paxos Commit, N={n}, F={f}", faster, 3, (n - 1) * (2 * f + 3)),
    ):
        yield from _GRAY.rows(
            f"{name}, co-located",
            ("delays", delays, got.everywhere),
            ("messages", messages, got.messages),
        )
    yield _GRAY.row(f"Paxos Commit, N={n}, F={f}: forced records", n + f + 1, paxos.forced)


def _separate(n: int, f: int) -> Iterator[Row]:
    """Compare measured commit costs with Gray and Lamport's formulas.

    This covers the case in which the coordinator and the acceptors are not participants.

    Our Faster Paxos Commit sends F extra messages, so that the coordinator can answer the client.
    """
    faster_source = _SEPARATE.assuming(
        f"{_SEPARATE.assumption}; the coordinator need not learn the outcome"
    )
    for source, name, got, delays, messages, more in (
        (_SEPARATE, f"two-phase commit, N={n}", measure(n, "commit"), 4, 3 * n - 1, 0),
        (
            _SEPARATE,
            f"Paxos Commit, N={n}, F={f}",
            run_paxos_commit(n, f),
            5,
            n * f + f + 3 * n - 1,
            0,
        ),
        (
            faster_source,
            f"Faster Paxos Commit, N={n}, F={f}",
            run_paxos_commit(n, f, faster=True),
            4,
            2 * n * f + 3 * n - 1,
            f,
        ),
    ):
        yield from source.rows(
            f"{name}, separate",
            ("delays", delays, got.everywhere + 1),
            ("messages", messages, got.messages - 1 - more),
        )


def doubt_rows(seconds: Sequence[int] = (1, 2, 5, 10)) -> list[Row]:
    """Measure how long participants are in doubt if the coordinator crashes during voting.

    The crash happens before the coordinator receives any vote.

    Two-phase commit blocks until the coordinator recovers and responds (2 message delays). In
    three-phase commit, a participant times out, polls the others, times out on the crashed node and
    announces the outcome (1 delay). In Paxos Commit, a participant times out, runs a ballot (4
    delays) and announces the outcome (1 delay).
    """
    answer_us = 30 * MS
    return [
        _DERIVED.row(f"coordinator down {down} s, {name}: ms in doubt", expected / MS, got / MS)
        for down in seconds
        for name, protocol, more, expected in (
            ("two-phase commit", TwoPhaseCommit, {}, down * SECOND + 2 * DELAY_US),
            (
                "three-phase commit",
                ThreePhaseCommit,
                {"answer_timeout_us": answer_us},
                ASK_US + answer_us + DELAY_US,
            ),
            ("Paxos Commit", PaxosCommit, {}, ASK_US + 5 * DELAY_US),
        )
        for got in (_in_doubt(protocol, down * SECOND, **more),)
    ]


def _in_doubt(protocol: type[TwoPhaseCommit], down_us: int, **parameters: Any) -> int:
    """Return the longest time that any participant is in doubt, in µs."""
    found = run(protocol, 3, ("n2", "n3"), down_us=down_us, inquire_us=ASK_US, **parameters)
    end_us = found.cluster.now
    spans = in_doubt_periods(collect_transactions(found.observations), end_us)
    return max((until or end_us) - since for _, _, since, until in spans)
