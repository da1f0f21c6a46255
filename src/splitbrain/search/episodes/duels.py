"""Plays a duel: one group begins something, a rival finishes something else, and the first goes on.

Suppose that an acceptor helps to choose a value without having seen that ballot's Prepare, and then
gets the Accept of an older ballot. Random episodes make each of these moves, but seldom all in a
row, and the next episode mostly repairs the damage. A duel fixes only that order, and draws all the
rest. It knows no protocol, so it learns by trial which timeouts let a group take a write.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal, NamedTuple

from splitbrain.protocols.message_dependencies import content_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.search.episodes.group import ALL_ROUNDS, Group
from splitbrain.search.episodes.moves import Restart, Retry, Timeout

_BURSTS = (1, 1, 2, 4)  # how many writes are made in a row, so that logs can diverge far
_ELECTION_TRIALS = 3
_SHARE_KNOWN_ELECTIONS = 0.85
_SHARE_STOPPED_RIVALS = 0.35
_MAX_LATE_MESSAGES = 12

Others = Literal["calm", "unheard", "heard"]
_OTHERS: tuple[Others, ...] = ("calm", "calm", "unheard", "unheard", "heard")


class _Election(NamedTuple):
    """A guess at how the first member of a group comes to lead it.

    Attributes:
        timer: The type of timer that fires there.
        others: Whether the other members time out too. A follower may ignore candidates until it
            has, and a view change needs the messages that it then sends.
    """

    timer: type | None
    others: Others


class Duels:
    """Plays the duels of one world, and remembers the elections that have worked."""

    def __init__(self, group: Group) -> None:
        self._group, self._world, self._rng = group, group.world, group.rng
        self._elections: list[_Election] = []

    def warm_up(self) -> None:
        """Bring the system to work, with a value that can be lost, and a leader if it needs one."""
        group = self._group
        group.draw(needs_quorum=True)
        if self._rng.random() < 0.6:
            group.nodes = [*self._world.servers]
        writer = self._complete_write()
        if writer is not None and self._rng.random() < 0.6:
            self._fire_all(writer)  # followers learn of a commit only from the next heartbeat

    def supersede(self) -> list[NodeId]:
        """Stop an attempt between two phases, let a rival make its own, and deliver the rest.

        Each phase has its own quorum, so a node can take part in the rival's attempt without
        knowing how it began. Return the rival, and the others that know how it ended.
        """
        group, rng, servers = self._group, self._rng, self._world.servers
        has_leader = bool(self._elections)  # then a write has only one phase
        group.habits.other_quorum = 1
        group.draw(needs_quorum=True)
        first, since = self._attempt()
        if is_burst := has_leader and rng.random() < 0.3:  # a follower may then see a gap
            group.call("write", nodes=[first], is_plain=True)
        stops = (0, 0, 0, 1, 2) if has_leader else (0, 1, 2, 2, 2, 4)
        group.talk(rounds=rng.choice(stops))
        until = group.begin()
        starts_over = first in group.restartable and rng.random() < 0.25
        told = self._tell_one(since) if starts_over or is_burst else []
        if starts_over:  # it is its own rival
            group.play(Restart(first))
            group.draw(needs_quorum=True, avoiding=told)
            group.put_first(first)
        else:
            group.draw(needs_quorum=True, avoiding=[first])
        rival, rival_since = self._attempt(after_election=has_leader and rng.random() < 0.8)
        is_rival_stopped = rng.random() < _SHARE_STOPPED_RIVALS
        group.talk(rounds=rng.choice(stops) if is_rival_stopped else ALL_ROUNDS)
        if is_rival_stopped and has_leader and rival != first:
            return self._take_turns(first, rival)
        witnesses = [rival, *group.last_heard]
        others = [node for node in group.last_heard if node != rival and node in group.restartable]
        if others and rng.random() < (0.7 if is_rival_stopped else 0.3):
            group.play(Restart(rng.choice(others)))
        rival_until = group.begin()
        self._deliver_late(since, until, rng.choice((servers, servers, group.nodes)))
        if is_rival_stopped:
            self._deliver_late(rival_since, rival_until, servers)
        if is_rival_stopped or rng.random() < 0.5:
            group.nodes = [*servers]
            group.talk()
        return witnesses

    def _take_turns(self, node: NodeId, other: NodeId) -> list[NodeId]:
        """Let two nodes with unfinished attempts come back in turn. Return the one left behind."""
        group, rng = self._group, self._rng
        group.habits.other_quorum = 0
        for _ in range(rng.choice((1, 2, 2, 3))):
            group.draw(needs_quorum=True, avoiding=[other])
            group.put_first(node)
            self._come_back(node)
            node, other = other, node
        return [node]

    def _come_back(self, node: NodeId) -> None:
        """Let a node learn that it has been superseded, and try until it would take a write."""
        group, world = self._group, self._world
        if node in group.restartable and self._rng.random() < 0.5:
            group.play(Restart(node))
        else:
            self._fire_all(node)
        for _ in range(_ELECTION_TRIALS):
            self._elect(self._draw_election(), ALL_ROUNDS)
            saved = world.save()
            is_taken = group.call("write", nodes=[node], is_plain=True) is not None
            world.load(saved)
            if is_taken:
                break
        self._fire_all(node)  # a heartbeat repairs the others' logs

    def _fire_all(self, node: NodeId) -> None:
        group = self._group
        for timer in group.timers_of(node):
            if timer in group.timers_of(node):  # an earlier one may have cancelled it
                group.begin()
                group.play(Timeout(node, timer))
                group.talk()

    def _tell_one(self, since: int) -> list[NodeId]:
        """Deliver one of the last messages that an attempt has left, and return its receiver."""
        if not (unheard := [one for one in self._world.pending if one.number >= since]):
            return []
        sent = self._rng.choice(unheard[-len(self._world.servers) :])
        self._group.deliver(sent)
        return [sent.dst]

    def overtake(self) -> None:
        """Let a rival group complete writes, while a node still waits for the messages of a call.

        That node then gets a read, which must see those writes, and at last the messages.
        """
        group, rng, world = self._group, self._rng, self._world
        group.draw(needs_quorum=True)
        members, write_since = group.nodes, group.begin()
        is_write_under_way = rng.random() < 0.3 and group.call("write", is_plain=True) is not None
        rng.shuffle(members)
        is_read, since = rng.random() < 0.7, group.begin()
        others = [node for node in world.servers if node not in members]
        overtaken = group.call("read" if is_read else "write", nodes=[*members, *others])
        if overtaken is None:
            return
        group.put_first(slow := overtaken.node or members[0])
        members = group.nodes
        for _ in range(0 if is_read else rng.choice(_BURSTS) - 1):
            group.call("write")
        group.talk(
            rounds=rng.choice((1, 1, 2, 3, 3, ALL_ROUNDS) if is_read else (0, 0, 1, ALL_ROUNDS))
        )
        until = group.begin()

        group.draw(needs_quorum=True, avoiding=[slow])
        if is_write_under_way:
            self._deliver_late(write_since, since, group.nodes)
            group.talk()
        else:
            for _ in range(1 if is_read else rng.choice(_BURSTS)):
                self._complete_write()

        group.nodes = members
        group.begin()
        group.call("read", nodes=[slow], is_plain=True)
        if group.habits.repeats_requests and world.can_retry(overtaken):
            group.play(Retry(overtaken))
        self._deliver_late(since, until, [slow], with_copies=rng.random() < 0.5)
        group.talk()

    def _deliver_late(
        self, since: int, until: int, nodes: Sequence[NodeId], *, with_copies: bool = False
    ) -> None:
        """Deliver to ``nodes`` what they have missed of the messages with these numbers."""
        messages = self._group.deliverable(with_copies=with_copies)
        late = sorted(one for one in messages if since <= one.number < until and one.dst in nodes)
        for sent in late[-_MAX_LATE_MESSAGES:]:
            self._group.deliver(sent)

    # -- writes, and the elections that they need ---------------------------------------------

    def _attempt(self, *, after_election: bool = False) -> tuple[NodeId, int]:
        """Begin a write, after an election if need be. Return its node and its first message."""
        group = self._group
        since = group.begin()
        move = None if after_election else group.call("write", is_plain=True)
        if move is None:
            share, group.habits.other_quorum = group.habits.other_quorum, 0
            self._elect(self._draw_election(), self._rng.choice((2, 2, ALL_ROUNDS)))
            group.habits.other_quorum = share
            group.begin()
            move = group.call("write", is_plain=True)
        return (move and move.node) or group.nodes[0], since

    def _complete_write(self) -> NodeId | None:
        """Let the group complete a write, and return its node. Failing that, try an election."""
        group, world = self._group, self._world
        saved, election = world.save(), None
        for trial in range(1 + _ELECTION_TRIALS):
            if trial:
                world.load(saved)
                self._rng.shuffle(group.nodes)
                self._elect(election := self._draw_election(), ALL_ROUNDS)
            group.begin()
            move = group.call("write", is_plain=True)
            group.talk()
            if move and any(map(has_succeeded, world.operations[len(saved.operations) :])):
                if election is not None:
                    self._elections.append(election)
                return move.node
        return None

    def _draw_election(self) -> _Election:
        group, rng = self._group, self._rng
        if self._elections and rng.random() < _SHARE_KNOWN_ELECTIONS:
            return rng.choice(self._elections)
        timers = group.timers_of(rng.choice(group.nodes))
        timer = type(content_of(rng.choice(timers))) if timers else None
        return _Election(timer, rng.choice(_OTHERS))

    def _elect(self, election: _Election, rounds: int) -> None:
        group = self._group
        group.begin()
        for node in reversed(group.nodes[:1] if election.others == "calm" else group.nodes):
            if election.others == "unheard":
                group.begin()
            if timers := group.timers_of(node, election.timer):
                group.play(Timeout(node, self._rng.choice(timers)))
        group.talk(rounds=rounds)
