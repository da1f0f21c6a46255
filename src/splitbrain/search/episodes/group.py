"""The nodes that can hear each other at the moment, and what they can be made to do.

Episodes and duels are both written in these terms: draw a group, give it a call or a timeout, and
let it talk for a number of rounds.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import takewhile
from random import Random
from typing import Any

from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.values import NodeId
from splitbrain.search.episodes.calls import CallChooser, Purpose
from splitbrain.search.episodes.moves import Delivery, Invocation, Move, Sent
from splitbrain.search.episodes.world import Saved, World

ALL_ROUNDS = 20
"""Enough rounds for any exchange to end."""
_DELIVERIES_PER_NODE = 12  # in one exchange
_SHARE_ANY_SIZE = 0.15
_SHARE_LOST_ANSWERS, _SHARE_ANY_SERVER = 0.4, 0.15  # of the commands that may be repeated


@dataclass(slots=True)
class Habits:
    """How a group is drawn, and how it talks. Each number is a share.

    Attributes:
        whole_cluster: Of the groups.
        reordered: Of the rounds.
        crashing_steps: Of the deliveries.
        other_quorum: Of the broadcasts, which then go to a new quorum instead of the group.
        one_listener: Of an exchange's later broadcasts, which then reach one node and end it.
        repeats_requests: Whether commands are made so that their clients have reason to retry.
    """

    whole_cluster: float = 0
    reordered: float = 0
    crashing_steps: float = 0
    other_quorum: float = 0
    one_listener: float = 0
    repeats_requests: bool = False


class Group:
    """Plays moves among some nodes of a world.

    Attributes:
        nodes: The members. The first gets most calls and timeouts.
        last_heard: The nodes among which the latest exchange has ended.
    """

    def __init__(self, world: World, rng: Random) -> None:
        self.world, self.rng, self.stage = world, rng, world.stage
        self.restartable = self.stage.restartable
        self.habits, self.calls = Habits(), CallChooser(world, rng)
        self.nodes: list[NodeId] = []
        self.last_heard: list[NodeId] = []
        self.after_move: Callable[[], None] = lambda: None
        self._is_fifo = self.stage.is_fifo
        self._first_message = 0  # the group delivers only the messages from this one on
        self._has_changed = False  # whether the latest move has changed a server

    def play(self, move: Move) -> None:
        """Make one move."""
        world = self.world
        before = world.states[: len(world.servers)]
        world.play(move)
        self._has_changed = before != world.states[: len(world.servers)]
        self.after_move()

    # -- members ------------------------------------------------------------------------------

    def draw(self, *, needs_quorum: bool = False, avoiding: Sequence[NodeId] = ()) -> None:
        """Draw new members, usually a bare majority of each kind of node.

        Those in ``avoiding`` are taken only if they are needed, and the first of them last.
        """
        rng, self.nodes = self.rng, []
        is_whole = rng.random() < self.habits.whole_cluster and not avoiding
        is_any_size = not needs_quorum and rng.random() < _SHARE_ANY_SIZE
        for kind in filter(None, self.stage.model.groups):
            size = 1 + rng.randrange(len(kind)) if is_any_size else len(kind) // 2 + 1
            shuffled = rng.sample(kind, len(kind))
            shuffled.sort(key=lambda node: (node in avoiding[:1], node in avoiding))
            self.nodes += shuffled if is_whole else shuffled[:size]
        rng.shuffle(self.nodes)

    def put_first(self, node: NodeId) -> None:
        """Make a node the first member. If it was none, it replaces one of its kind."""
        alike = (one for one in self.nodes if one in self._kind_of(node))
        replaced = node if node in self.nodes else next(alike, None)
        self.nodes = [node, *(one for one in self.nodes if one != replaced)]

    def _kind_of(self, node: NodeId) -> tuple[NodeId, ...]:
        return next(nodes for nodes in self.stage.model.groups if node in nodes)

    # -- messages -----------------------------------------------------------------------------

    def begin(self) -> int:
        """Leave the messages so far in flight, and return the number of the next."""
        self._first_message = len(self.world.pending) + len(self.world.delivered)
        return self._first_message

    def talk(self, *, rounds: int = ALL_ROUNDS, stop_chance: float = 0) -> None:
        """Deliver the messages since `begin` among the members. The others stay in flight.

        A round delivers what the previous one has sent. So two rounds let a candidate collect its
        votes, but nobody hears from it as the leader. A broadcast begins a *phase*, which may have
        listeners of its own.
        """
        rng, habits = self.rng, self.habits
        self.last_heard = listeners = self.nodes
        deliveries_left = _DELIVERIES_PER_NODE * len(self.nodes)
        n_phases, is_last = 0, False
        for _ in range(rounds):
            recent = [*takewhile(self._is_of_round, reversed(self.world.pending))][::-1]
            listeners = self.last_heard
            if (habits.other_quorum or habits.one_listener) and _is_broadcast(recent):
                n_phases += 1
                if n_phases > 1 and rng.random() < habits.one_listener:
                    listeners, is_last = [rng.choice(recent).dst], True
                elif rng.random() < habits.other_quorum:
                    listeners = self._draw_quorum(recent)
                if listeners is not self.last_heard:
                    self.last_heard = [*dict.fromkeys((recent[0].src, *listeners))]
            batch = [one for one in recent if one.dst in listeners and one.src in self.last_heard]
            if not batch:
                return
            if rng.random() < habits.reordered:
                rng.shuffle(batch)
            self.begin()
            for sent in batch:
                deliveries_left -= 1
                if deliveries_left < 0 or (self._has_changed and rng.random() < stop_chance):
                    return
                self.deliver(sent)
            if is_last:
                return

    def _is_of_round(self, sent: Sent) -> bool:
        return sent.number >= self._first_message

    def _draw_quorum(self, broadcast: Sequence[Sent]) -> list[NodeId]:
        """Draw just enough of a broadcast's receivers for a majority of their kind."""
        receivers = [*dict.fromkeys(sent.dst for sent in broadcast)]
        sender, kind = broadcast[0].src, self._kind_of(receivers[0])
        counts_itself = sender in kind and sender not in receivers
        size = len(kind) // 2 if counts_itself else len(kind) // 2 + 1
        return self.rng.sample(receivers, min(size, len(receivers)))

    def deliver(self, sent: Sent) -> None:
        """Deliver a message, or the first of its link if that keeps the order."""
        if self._is_fifo:
            link = sent.src, sent.dst
            sent = next(one for one in self.world.pending if (one.src, one.dst) == link)
        crashes = self.rng.random() < self.habits.crashing_steps and sent.dst in self.restartable
        self.play(Delivery(sent, self.rng.choice((0, 0, 1)) if crashes else None))

    def deliverable(self, *, with_copies: bool) -> list[Sent]:
        """Return the messages in flight, and perhaps those that the network may repeat."""
        world = self.world
        if not (with_copies and self.stage.has_duplicates):
            return world.pending
        return [*world.pending, *(one for one in world.delivered if one.src != one.dst)]

    # -- timers and calls ---------------------------------------------------------------------

    def timers_of(self, node: NodeId, kind: type | None = None) -> list[Any]:
        """Return a node's pending timers, or only those of one ``kind``."""
        timers = self.world.timers[self.world.slots[node]]
        return [one for one in timers if kind is None or type(content_of(one)) is kind]

    def call(
        self, purpose: Purpose = "any", *, nodes: Sequence[NodeId] = (), is_plain: bool = False
    ) -> Invocation | None:
        """Make a call at the first member that does not refuse it, such as the leader.

        A *plain* command goes to that very node, and its answer is not lost.
        """
        world, rng, nodes = self.world, self.rng, nodes or self.nodes
        if (call := self.calls.draw(nodes, purpose)) is None:
            return None
        may_repeat = self.habits.repeats_requests and call.entry is None and not is_plain
        may_lose = may_repeat and self.stage.model.allows_loss
        loses_answer = may_lose and rng.random() < _SHARE_LOST_ANSWERS
        if may_repeat and rng.random() < _SHARE_ANY_SERVER:
            self.play(move := Invocation(None, call, loses_answer))
            return move
        saved = world.save()
        for node in nodes:
            if node in call.nodes:
                self.play(move := Invocation(node, call, loses_answer))
                has_effect = self._has_changed or len(world.pending) > len(saved.pending)
                if has_effect or not self._is_refused(saved):
                    return move
                world.load(saved)
        return None

    def _is_refused(self, before: Saved) -> bool:
        """Return whether the call since ``before`` has failed. A lost answer may be a refusal."""
        world = self.world
        if world.outside.n_lost_answers != before.outside.n_lost_answers:
            return True
        outcomes = (record.outcome for record in world.operations[len(before.operations) :])
        return any(outcome is not None and outcome.kind != "ok" for outcome in outcomes)


def _is_broadcast(messages: Sequence[Sent]) -> bool:
    has_one_sender = all(one.src == messages[0].src for one in messages)
    return has_one_sender and any(one.dst != messages[0].dst for one in messages)
