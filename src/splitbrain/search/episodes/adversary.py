"""Plays episodes: a group of nodes gets one trigger, talks for a while, and is stopped midway.

Suppose that a bug needs a leader that reaches one follower and no more, then another leader, and
then the first again. Single random moves hardly ever do that, because each election needs several
messages in order. An episode makes a whole exchange as likely as one move. Its group is usually a
bare majority, since the bugs of quorums lie in the nodes that were left out.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.search.episodes.duels import Duels
from splitbrain.search.episodes.group import ALL_ROUNDS, Group, Habits
from splitbrain.search.episodes.moves import Invocation, Restart, Resumption, Retry, Sent, Timeout
from splitbrain.search.episodes.styles import Style
from splitbrain.search.episodes.world import World

_CLOSING_ATTEMPTS = 8
_ROUNDS = (
    (0, 1, 2, 2, 3, 4, ALL_ROUNDS),
    (0, 0, 2, ALL_ROUNDS, ALL_ROUNDS),
    (0, 1, 2, 3, *[ALL_ROUNDS] * 4),
)
"""For how many rounds an episode talks. A rollout has one of these distributions."""


class Adversary:
    """Chooses the moves of a world. Each rollout has habits of its own, as in swarm testing."""

    def __init__(self, world: World, rng: Random, style: Style) -> None:
        self._world, self._rng, self._stage, self._style = world, rng, world.stage, style
        self._has_callers = self._stage.has_callers
        self.group = Group(world, rng)
        self._duels = Duels(self.group)
        self.draw_habits()

    def draw_habits(self) -> None:
        """Draw how often the coming episodes do what."""
        choice, style, group = self._rng.choice, self._style, self.group
        weights: dict[Callable[[], Any], int] = {
            self._fire_timer: choice((2, 4, 6)),
            self._fire_timers_alike: choice((0, 0, 1, 2)),
            group.call: choice((1, 2, 4)),
            self._call_everywhere: choice((0, 0, 1)),
            self._deliver_old_message: choice((0, 1, 3)),
            self._resume: choice((0, 1, 3)),
            self._take_over: choice((0, 1, 2)),
            self._race: choice((0, 1, 3)),
            self._restart: choice((0, 1, 2, 4)) if group.restartable else 0,
            self._retry: choice(style.retries) if self._stage.has_retries else 0,
            self._resume_caller: choice((3, 6, 12)) if self._has_callers else 0,
        }
        self._triggers = [trigger for trigger, weight in weights.items() for _ in range(weight)]
        self._share_same_group = choice((0.3, 0.5, 0.7))
        self._share_stopped_by_chance = choice((0, 0.2, 0.4))
        self._rounds = choice(_ROUNDS)
        self._witnesses: Sequence[NodeId] = ()  # of a duel; the ending prefers the other nodes
        group.habits = Habits(
            whole_cluster=choice((0.1, 0.1, 0.1, 0.5)),
            reordered=choice((0, 0, 0.5)),
            crashing_steps=choice((0, 0, 0, 0.03)),
            other_quorum=choice(style.other_quorum),
            one_listener=choice(style.one_listener),
            repeats_requests=weights[self._retry] > 0,
        )
        group.calls.draw_habits(choice(style.reads))
        group.draw()

    def play_episode(self) -> None:
        """Give a group one trigger, and deliver none, some or all of what that causes in it."""
        group, rng = self.group, self._rng
        if rng.random() > self._share_same_group:
            group.draw()
        group.begin()
        rng.choice(self._triggers)()
        if rng.random() < self._share_stopped_by_chance:
            group.talk(stop_chance=0.35)
        else:
            group.talk(rounds=rng.choice(self._rounds))

    def play_duel(self, *, is_opening: bool) -> None:
        """Play the style's duel, which has all the calls that the ending does not need."""
        habits, is_overtaking = self.group.habits, self._style.duel == "overtake"
        habits.crashing_steps = habits.other_quorum = habits.one_listener = 0
        self.group.calls.lift_limit()
        if is_opening and (is_overtaking or self._rng.random() < 0.4):
            self._duels.warm_up()
        if is_overtaking:
            self._duels.overtake()
        else:
            self._witnesses = self._duels.supersede()
            habits.other_quorum = 0

    def play_ending(self) -> None:
        """Let a group work in peace until it answers a new call, which exposes hidden damage.

        Other groups may follow with reads, since replicas that disagree can each look right.
        """
        group = self.group
        if self._stage.clients and not any(map(has_succeeded, self._world.operations)):
            return  # no client was promised anything, so no read can be wrong
        group.habits.crashing_steps = group.habits.one_listener = 0
        for turn in range(self._rng.choice(self._style.closing_reads) if self._stage.reads else 1):
            group.draw(needs_quorum=True, avoiding=() if turn else self._witnesses)
            self._get_answer()
        for caller in self._world.outside.callers:  # their assertions tend to come last
            self._run_caller(caller.start, _CLOSING_ATTEMPTS)
            group.talk()

    def _get_answer(self) -> None:
        group, operations = self.group, self._world.operations
        n_earlier = len(operations)
        for attempt in range(_CLOSING_ATTEMPTS):
            group.begin()
            if attempt % 2:
                self._fire_timer()
            elif len(operations) < n_earlier + 2:
                group.call("closing", is_plain=True)
            group.talk()
            if any(map(has_succeeded, operations[n_earlier:])):
                return

    def _race(self) -> None:
        """Stop an exchange midway, let a rival group try the same, and go on with the first.

        Only the nodes in both groups know of both attempts, so one of those may restart meanwhile.
        """
        group, rng, first = self.group, self._rng, self.group.nodes
        triggers: tuple[Callable[[], Any], ...] = (group.call, self._fire_timer, self._take_over)
        trigger = rng.choice(triggers)
        rounds = rng.choice((0, 0, 1) if trigger == self._take_over else (1, 2, 2, 3, 4))
        trigger()
        group.talk(rounds=rounds)
        group.draw()
        group.nodes.sort(key=first.__contains__)  # the rival comes from outside, if any does
        group.begin()
        trigger()
        group.talk(rounds=rng.choice((rounds, ALL_ROUNDS)))
        shared = [node for node in first if node in group.nodes and node in group.restartable]
        if shared and rng.random() < 0.5:
            group.play(Restart(shared[-1]))
        group.nodes = first
        group.begin()
        self._resume(first[0])

    def _take_over(self) -> None:
        """Let a timeout have its effect, such as a new leader, and then make a call."""
        self._fire_timer()
        self.group.talk(rounds=self._rng.choice((2, ALL_ROUNDS)))
        self.group.begin()
        self.group.call()

    # -- messages -----------------------------------------------------------------------------

    def _deliver_old_message(self) -> None:
        """Deliver a message of any age, or a copy of one. Each type is equally likely."""
        group, rng = self.group, self._rng
        by_type: dict[type, list[Sent]] = {}
        for sent in group.deliverable(with_copies=rng.random() < 0.5):
            if sent.dst in group.nodes:
                by_type.setdefault(type(content_of(sent.message)), []).append(sent)
        if by_type:
            of_type = rng.choice([*by_type.values()])
            group.deliver(rng.choice(of_type if rng.random() < 0.5 else of_type[-3:]))

    def _resume(self, sender: NodeId | None = None) -> None:
        """Go on with an exchange that was stopped: deliver the last that a member has sent."""
        nodes, rng = self.group.nodes, self._rng
        left = [one for one in self._world.pending if one.src in nodes and one.dst in nodes]
        if not left:
            return
        sender = sender or rng.choice(nodes)
        of_sender = [one for one in left if one.src == sender] or left
        cause = of_sender[-min(len(of_sender), 1 + int(rng.expovariate(1.5)))].cause
        for sent in [one for one in of_sender if one.cause is cause]:
            self.group.deliver(sent)

    # -- timers and crashes -------------------------------------------------------------------

    def _fire_timer(self) -> None:
        group, rng = self.group, self._rng
        node = group.nodes[0] if rng.random() < 0.8 else rng.choice(group.nodes)
        if timers := group.timers_of(node):
            group.play(Timeout(node, rng.choice(timers)))
        else:
            group.call()

    def _fire_timers_alike(self) -> None:
        """Fire the same type of timer at every member, as a view change needs."""
        group = self.group
        if not (timers := group.timers_of(group.nodes[0])):
            return
        kind = type(content_of(self._rng.choice(timers)))
        for node in group.nodes:
            if alike := group.timers_of(node, kind):
                group.play(Timeout(node, self._rng.choice(alike)))

    def _restart(self) -> None:
        group = self.group
        if not (nodes := [node for node in group.nodes if node in group.restartable]):
            return
        node = self._rng.choice(nodes)
        group.play(Restart(node))
        if self._rng.random() < 0.7:  # what a restart forgot shows when an old message comes
            group.draw()
            others = [one for one in group.nodes if one != node]
            group.nodes = [*others[: len(group.nodes) - 1], node]
            self._rng.choice((self._deliver_old_message, self._resume))()

    # -- calls --------------------------------------------------------------------------------

    def _call_everywhere(self) -> None:
        for node in self.group.nodes:
            self.group.call(nodes=(node,))

    def _retry(self) -> None:
        """Let a client that has no answer send its request again."""
        world = self._world
        if waiting := [*filter(world.can_retry, world.outside.clients)]:
            self.group.play(Retry(self._rng.choice(waiting)))

    def _resume_caller(self) -> None:
        """Let a caller make its next few calls, or start one if none is due."""
        due = [one.start for one in self._world.outside.callers if one.due_us is not None]
        if due:
            self._run_caller(self._rng.choice(due), self._rng.choice((1, 1, 2, 4)))
        else:
            self.group.call()

    def _run_caller(self, start: Invocation, steps: int) -> None:
        group = self.group
        assert start.node is not None
        group.put_first(start.node)
        for _ in range(steps):
            group.talk()
            if self._world.resumption_us(start) is None:
                return
            group.begin()
            group.play(Resumption(start))
