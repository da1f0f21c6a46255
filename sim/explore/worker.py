"""A worker process of the parallel model checker (:mod:`splitbrain.sim.explore.parallel`)."""

from __future__ import annotations

import signal
from dataclasses import dataclass
from itertools import compress
from multiprocessing.connection import Connection
from queue import Empty
from typing import Any

from splitbrain._runtime.error_attribution import keep_location
from splitbrain._runtime.gc_tuning import rare_gc
from splitbrain._runtime.watchdog import start_watchdog
from splitbrain.sim.explore.property_checker import Gap
from splitbrain.sim.explore.refusals import Untracked
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state_space import EncodedState

# The marks of new states; see `_Worker`.
KEEP = -1
YIELD = -2
GIVEN = -3
# The kinds of message between workers.
REQUEST = 0
RESPONSE = 1
# The kinds of hash in a report.
_LOCALS = 0
_MESSAGES = 1


@dataclass(frozen=True, slots=True)
class Report:
    """The statistics that a worker sends after each level of the parallel breadth-first search.

    Counters are cumulative since the worker was forked.

    ``locals``, ``messages`` and ``held`` are deltas since the last report: the hashes of new local
    states, new messages, and local states that passed the per-node invariants. ``histories``
    is a delta too: each property's newly evaluated histories.
    """

    fresh: int  # the size of the new frontier
    unique: int
    generated: int
    handled: int
    refused: int
    bytes: int
    locals: list[int]
    held: list[int]
    messages: list[int]
    runs: int
    broken: bool  # whether a property is violated
    reached: tuple[str, ...]  # the properties with an example or a counterexample
    counts: dict[str, int]  # evaluations, by property
    gaps: frozenset[Gap]
    histories: tuple[tuple[str, int], ...] = ()


class ReportBuilder:
    """Builds the progress reports that a model-checking worker sends to its coordinator.

    It remembers the node states and messages already reported, so that each is sent only once.
    """

    def __init__(self, search: SearchState) -> None:
        self.search = search
        self.unique = 0
        self.reported = [0, 0]  # how many hashes were sent, at `_LOCALS` and at `_MESSAGES`
        self.held: set[int] = set()

    def build_report(self, fresh: int) -> Report:
        """Return the current statistics; ``fresh`` is the size of the new frontier."""
        space, checker = self.search.space, self.search.checker
        histories = checker.evaluated_histories
        checker.evaluated_histories = []
        return Report(
            fresh=fresh,
            unique=self.unique,
            generated=space.generated,
            handled=space.handled,
            refused=space.refused,
            bytes=self.search.bytes_per_state() * len(self.search.parents),
            locals=self._take_unreported_hashes(_LOCALS, space.locals.hashes),
            held=self._newly_verified_hashes(),
            messages=self._take_unreported_hashes(_MESSAGES, space.outcomes.hashes),
            runs=space.locals.runs,
            broken=checker.has_violation(),
            reached=tuple(checker.found),
            counts=dict(checker.counts),
            gaps=frozenset(checker.gaps),
            histories=tuple(histories),
        )

    def reset_counters(self) -> None:
        """Reset the search counters in a newly forked worker.

        The parent process reports the work done before the fork, which must not be counted twice.
        """
        space, checker = self.search.space, self.search.checker
        self.unique = space.generated = space.handled = space.refused = space.locals.runs = 0
        checker.counts = dict.fromkeys(checker.counts, 0)

    def _take_unreported_hashes(self, which: int, hashes: list[int]) -> list[int]:
        unreported = hashes[self.reported[which] :]
        self.reported[which] = len(hashes)
        return unreported

    def _newly_verified_hashes(self) -> list[int]:
        fresh = self.search.checker.verified_local_states - self.held
        self.held |= fresh
        return [self.search.space.locals.hashes[number] for number in sorted(fresh)]


def run_worker(
    tally: ReportBuilder,
    frontier: list[EncodedState],
    number: int,
    inboxes: list[Any],
    pipe: Connection,
    others: list[Connection],
) -> None:
    """Run the main loop of a worker in the parallel breadth-first search.

    On each request from the parent, the worker expands one level and replies with its statistics.

    The parent handles Ctrl-C. ``others`` holds the pipe ends inherited from the parent process. The
    worker closes them so that it can detect the parent's death.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    for other in others:
        other.close()
    start_watchdog()
    tally.reset_counters()
    worker = _Worker(tally, frontier[number :: len(inboxes)], number, inboxes)
    try:
        with rare_gc():
            while pipe.recv():
                pipe.send(worker.expand_level())
    except EOFError, BrokenPipeError:  # the parent has exited
        pass
    except (Exception, Untracked) as error:
        keep_location(error)
        pipe.send(error)
    for inbox in inboxes:
        inbox.cancel_join_thread()


class _Worker:
    """A parallel model-checking worker, which expands its share of the search frontier.

    Several workers may find the same state. State fingerprints are therefore sharded, and each
    worker is the arbiter of its shard: it decides who expands those states.

    ``parents`` holds every fingerprint that the worker has seen. A state new in this level is
    marked KEEP (keep it even if another worker found it), YIELD (hand it over on request) or GIVEN
    (handed over). Entries from before the fork hold ordinary parent fingerprints.
    """

    def __init__(
        self, tally: ReportBuilder, frontier: list[EncodedState], number: int, inboxes: list[Any]
    ) -> None:
        self.tally = tally
        self.search = tally.search
        self.frontier = frontier
        self.number = number
        self.inboxes = inboxes
        self.count = len(inboxes)
        self.mail: tuple[list[Any], list[Any]] = ([], [])  # unread, at REQUEST and at RESPONSE

    def expand_level(self) -> Report:
        """Expand the frontier, and agree with the other workers on an owner for each new state."""
        new_to_us = self._expand_frontier()
        for arbiter, states in enumerate(new_to_us):
            if arbiter != self.number:
                self._send(arbiter, REQUEST, [code[0] for code in states])
        for sender, fingerprints in self._receive_from_all(REQUEST):
            granted = bytes(map(self._can_other_worker_expand, fingerprints))  # a 0 or 1 for each
            self._send(sender, RESPONSE, granted)
        following = self._claim_unassigned_states(new_to_us[self.number])
        for arbiter, answers in self._receive_from_all(RESPONSE):
            following += compress(new_to_us[arbiter], answers)
        self._check_and_set_frontier(following)
        return self.tally.build_report(len(following))

    def _expand_frontier(self) -> list[list[EncodedState]]:
        """Expand this worker's frontier and return the successor states that it has not seen.

        The result has one list per worker: states are sharded by fingerprint for deduplication. If
        several workers find a state, its nodes' local states determine which worker is preferred to
        expand it, to improve cache reuse.
        """
        search, count, me = self.search, self.count, self.number
        parents, successors = search.parents, search.space.successors
        hash_of = search.space.locals.hashes.__getitem__
        new_to_us: list[list[EncodedState]] = [[] for _ in self.inboxes]
        for code in self.frontier:
            if search.should_skip_successors(code):
                continue
            for new in successors(code, parents):
                fingerprint = new[0]
                if fingerprint not in parents:
                    arbiter = fingerprint % count
                    new_to_us[arbiter].append(new)
                    # Only the arbiter can yield a state. It does so unless the hashes of
                    # the local states (whose ids are `new[1]`) make it the preferred worker.
                    keeps = arbiter != me or sum(map(hash_of, new[1])) % count == me
                    parents[fingerprint] = KEEP if keeps else YIELD
        return new_to_us

    def _can_other_worker_expand(self, fingerprint: int) -> bool:
        """Return whether another worker may expand the state with this fingerprint.

        The request is granted, and recorded, unless the state has already been claimed.
        """
        if self.search.parents.get(fingerprint, YIELD) != YIELD:
            return False
        self.search.parents[fingerprint] = GIVEN
        return True

    def _claim_unassigned_states(self, states: list[EncodedState]) -> list[EncodedState]:
        """Claim and return those of ``states`` that have not been assigned to another worker."""
        parents = self.search.parents
        kept = [code for code in states if parents[code[0]] != GIVEN]
        parents.update(dict.fromkeys([code[0] for code in kept], KEEP))
        return kept

    def _check_and_set_frontier(self, states: list[EncodedState]) -> None:
        checker = self.search.checker
        self.tally.unique += len(states)
        if not checker.has_nothing_to_check:
            for code in states:
                checker.check_state(code)
        self.frontier = states

    # -- messaging between workers ------------------------------------------------------------

    def _send(self, to: int, kind: int, what: Any) -> None:
        self.inboxes[to].put((kind, self.number, what))

    def _receive_from_all(self, kind: int) -> list[tuple[int, Any]]:
        """Wait for one message of this kind from every other worker; return them by sender."""
        mailbox = self.mail[kind]
        while len(mailbox) < self.count - 1:
            try:
                got, sender, what = self.inboxes[self.number].get(timeout=600)
            except Empty:
                raise RuntimeError("timed out waiting for another model-checking worker") from None
            self.mail[got].append((sender, what))
        received = sorted(mailbox, key=lambda message: message[0])
        mailbox.clear()
        return received
