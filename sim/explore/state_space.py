"""The state space: encoded global states, their successors and 128-bit fingerprints.

A state is ``(fingerprint, locals, net, world)``, holding the ids of the nodes' local states, the
messages in flight and the environment (fault budgets, partition, history). The fingerprint is the
sum of the parts' hashes modulo 2¹²⁸ (Bellare and Micciancio, "A New Paradigm for Collision-free
Hashing", EUROCRYPT 1997), so a successor's fingerprint takes one addition.

States, moves and outcomes are plain tuples, because the search builds or unpacks one for every
transition, and named tuples are slower at both. Here, ``numbers`` are the ids of the local states,
and a ``slot`` is the index of a node.
"""

from __future__ import annotations

from collections.abc import Container, Iterator

from splitbrain._runtime.example_tally import record_simulation
from splitbrain.protocols.step import Start
from splitbrain.sim.explore.calls import calls_after_handler
from splitbrain.sim.explore.fault_state import Environment, EnvironmentTable
from splitbrain.sim.explore.hashing import MASK, hash_to_int128
from splitbrain.sim.explore.local_states import LocalStateTable, LocalTransition
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.steps import Envelope, Step
from splitbrain.sim.explore.transitions import Outcome, TransitionCache

EncodedState = tuple[int, tuple[int, ...], tuple[int, ...], int]
"""A global state: ``(fingerprint, local state ids, in-flight message ids, environment id)``."""
Move = tuple[int, int, Outcome]
"""A transition: ``(node index, index of the message among those in flight or -1, outcome)``."""
Group = tuple[list[dict[int, list[Outcome]]], list[tuple[int, int, list[Outcome]]]]
"""Each node's cached delivery outcomes, and the transitions that need no message."""
PartialStart = tuple[tuple[int, ...], tuple[int, ...], Environment]
"""An initial state under construction: the started nodes' states, messages and environment."""
_MAX_CACHED_GROUPS = 500_000
"""Maximum number of local-state combinations whose transitions are cached."""


class StateSpace:
    """Generates a model's global states and the transitions between them."""

    def __init__(self, model: Model) -> None:
        record_simulation()
        self.model = model
        self.locals = LocalStateTable(model)
        self.names = self.locals.names
        self.steps: list[Step] = []
        self.worlds = EnvironmentTable(model, self.steps, self.names)
        self.outcomes = TransitionCache(model, self.locals, self.worlds, self.steps)
        self.counts = model.network == "multiset"  # whether equal messages in flight add up
        self.fifo = model.network == "fifo"
        self.generated = 0  # steps taken so far
        self.handled = 0  # those in which a handler ran
        self.refused = 0  # steps skipped because too many messages were in flight
        # Partition → the local states of all nodes → their transitions.
        self._groups: list[dict[tuple[int, ...], Group]] = [{} for _ in self.worlds.sides]
        self._queue_hashes: dict[tuple[int, ...], int] = {}
        # The partition, a local state and the id of the next call → that node's own transitions.
        self._own_outcomes: dict[tuple[int, int, int], list[Outcome]] = {}
        self._tracks_calls = model.tracks_calls

    @property
    def known_envelopes(self) -> list[Envelope]:
        """All distinct messages seen so far, indexed by id."""
        return self.outcomes.envelopes

    # -- states -------------------------------------------------------------------------------

    def initial_states(self) -> list[EncodedState]:
        """Return the initial states, in which all nodes have started in order."""
        started: list[PartialStart] = [((), (), self.worlds.known[0])]
        for slot, node in enumerate(self.names):
            first = list(self.locals.startup_transitions(slot))
            started = [
                self._add_started_node(so_far, node, slot, done)
                for so_far in started
                for done in first
            ]
        initial: dict[int, EncodedState] = {}
        for numbers, net, world in started:
            if initial:
                self.locals.budget.check_time()
            net = tuple(dict.fromkeys(net)) if self.model.network == "set" else net
            code = self.encode_state(numbers, net, self.worlds.intern(world))
            fingerprint, _, _, _ = code
            initial.setdefault(fingerprint, code)
        return list(initial.values())

    def _add_started_node(
        self, so_far: PartialStart, node: str, slot: int, done: LocalTransition
    ) -> PartialStart:
        numbers, net, world = so_far
        if done.choices:  # the nodes' outcomes multiply
            self.locals.budget.check_time()
        number = self.locals.intern(done.local)
        sent = tuple(self.outcomes.sent_message_ids(slot, done.sent_messages))
        after = self.locals.ghosts[number]
        step = Step("start", node, Start(), done.effects, choices=done.choices, after=after)
        return (*numbers, number), net + sent, self.worlds.record_startup_step(world, step)

    def encode_state(
        self, numbers: tuple[int, ...], net: tuple[int, ...], world: int
    ) -> EncodedState:
        """Build an encoded state, computing its fingerprint from scratch."""
        hashes = self.locals.hashes
        total = (
            sum(hashes[local_id] for local_id in numbers)
            + self.worlds.hashes[world]
            + self._network_hash(net)
        )
        return (total & MASK, numbers, net, world)

    def _network_hash(self, net: tuple[int, ...]) -> int:
        """Return the in-flight messages' contribution to the fingerprint."""
        if not self.fifo:
            return sum(self.outcomes.hashes[message] for message in net)
        queues: dict[tuple[int, int], list[int]] = {}
        for message in net:
            queues.setdefault(self.outcomes.src_and_dst_indexes(message), []).append(message)
        return sum(self._hash_of_queue(tuple(queue)) for queue in queues.values())

    def _hash_of_queue(self, queue: tuple[int, ...]) -> int:
        queue_hash = self._queue_hashes.get(queue)
        if queue_hash is None:
            message_hashes = tuple(self.outcomes.hashes[message] for message in queue)
            queue_hash = hash_to_int128("queue", message_hashes)
            self._queue_hashes[queue] = queue_hash
        return queue_hash

    # -- successors ---------------------------------------------------------------------------

    def enabled_transitions(self, code: EncodedState) -> list[tuple[int, int, list[Outcome]]]:
        """Return the transitions that are enabled in a state, without applying the fault budgets.

        Each item is a tuple (node, message index, possible outcomes).
        """
        _, numbers, net, world = code
        side = self.worlds.side[world]
        group = self._groups[side].get(numbers)
        if group is None:
            group = self._transitions_by_node(side, numbers)
        tables, moves_without_message = group
        if self._tracks_calls:
            moves = self._moves_with_next_call(side, numbers, len(self.worlds.known[world].calls))
        else:
            moves = moves_without_message.copy()
        dst = self.outcomes.dst
        deliverable = self._mask_fifo_blocked_messages(net) if self.fifo else net
        for message_index, message in enumerate(deliverable):
            if message < 0:
                continue
            slot = dst[message]
            outcomes = tables[slot].get(message)
            if outcomes is None:
                outcomes = self.outcomes.delivery_transitions(side, numbers[slot], message)
                tables[slot][message] = outcomes
            if outcomes:
                moves.append((slot, message_index, outcomes))
        return moves

    def _moves_with_next_call(
        self, side: int, numbers: tuple[int, ...], call_id: int
    ) -> list[tuple[int, int, list[Outcome]]]:
        """Return the transitions that need no message, if the next call gets the given id."""
        moves = []
        for slot, number in enumerate(numbers):
            key = (side, number, call_id)
            if key not in self._own_outcomes:
                self._own_outcomes[key] = self.outcomes.local_transitions(*key)
            if outcomes := self._own_outcomes[key]:
                moves.append((slot, -1, outcomes))
        return moves

    def _transitions_by_node(self, side: int, numbers: tuple[int, ...]) -> Group:
        """Look up the possible transitions of every node, given the nodes' state ids ``numbers``.

        The result is cached for this combination of node states and the network partition ``side``.
        """
        known = self.outcomes.tables[side]
        tables = []
        moves_without_message = []
        for slot, number in enumerate(numbers):
            outcomes = self.delivery_outcomes(side, number, -1)
            tables.append(known[number])
            if outcomes:
                moves_without_message.append((slot, -1, outcomes))
        groups = self._groups[side]
        if len(groups) >= _MAX_CACHED_GROUPS:
            groups.clear()
        groups[numbers] = (tables, moves_without_message)
        return tables, moves_without_message

    def delivery_outcomes(self, side: int, number: int, envelope: int) -> list[Outcome]:
        """Return the possible outcomes when a message reaches a node.

        ``envelope`` is the id of the message and ``number`` the id of the node's state. If
        ``envelope`` is -1, return the outcomes of events that need no message, such as timers and
        crashes.
        """
        tables = self.outcomes.tables[side]
        table = tables.get(number)
        if table is None:
            table = tables[number] = {-1: self.outcomes.local_transitions(side, number)}
        outcomes = table.get(envelope)
        if outcomes is None:
            outcomes = self.outcomes.delivery_transitions(side, number, envelope)
            table[envelope] = outcomes
        return outcomes

    def _mask_fifo_blocked_messages(self, net: tuple[int, ...]) -> list[int]:
        """Mask the in-flight messages that FIFO order does not allow to be delivered yet.

        Return the message ids in ``net``, with -1 in place of each message that is not first on its
        link.
        """
        links: set[tuple[int, int]] = set()
        deliverable = []
        for message in net:
            link = self.outcomes.src_and_dst_indexes(message)
            deliverable.append(-1 if link in links else message)
            links.add(link)
        return deliverable

    def successors(self, code: EncodedState, seen: Container[int]) -> list[EncodedState]:
        """Return the successor states that are not in ``seen``, possibly with duplicates.

        This is the search's hot path; :meth:`steps_and_successors` and :meth:`apply_transition` are
        slower equivalents.
        """
        fingerprint, numbers, net, world = code
        # The loop reads locals faster than attributes.
        is_multiset = self.counts
        max_messages = self.model.messages
        world_after_step = self.worlds.id_after_step
        world_hashes = self.worlds.hashes
        successors: list[EncodedState] = []
        generated = handled = 0
        for slot, index, outcomes in self.enabled_transitions(code):
            generated += len(outcomes)
            for number, sent, delta, consumed, step, changes_world, runs_handler in outcomes:
                next_world = world
                if changes_world:
                    next_world = world_after_step(world, step)
                    if next_world < 0:  # a fault budget is spent
                        generated -= 1
                        continue
                    delta += world_hashes[next_world] - world_hashes[world]
                handled += runs_handler
                if not is_multiset and (sent or consumed):
                    sent, network_delta = self._network_after_step(net, index, sent, consumed)
                    delta += network_delta
                next_fingerprint = (fingerprint + delta) & MASK
                if next_fingerprint in seen:
                    continue
                next_net = net[:index] + net[index + 1 :] + sent if consumed else net + sent
                if (
                    max_messages is not None
                    and len(next_net) > max_messages
                    and len(next_net) > len(net)
                ):
                    self.refused += 1
                    generated -= 1
                    handled -= runs_handler
                    continue
                # Concatenation is quicker than unpacking.
                next_numbers = numbers[:slot] + (number,) + numbers[slot + 1 :]  # noqa: RUF005
                successors.append((next_fingerprint, next_numbers, next_net, next_world))
        if self.worlds.moves_possible:
            for _, next_world in self.worlds.partition_transitions(world):
                generated += 1
                delta = world_hashes[next_world] - world_hashes[world]
                next_fingerprint = (fingerprint + delta) & MASK
                if next_fingerprint not in seen:
                    successors.append((next_fingerprint, numbers, net, next_world))
        self.generated += generated
        self.handled += handled
        return successors

    def _network_after_step(
        self, net: tuple[int, ...], place: int, sent: tuple[int, ...], consumed: bool
    ) -> tuple[tuple[int, ...], int]:
        """Compute how a step changes the messages in flight.

        This is used if the model's network is "set" (messages can be redelivered) or "fifo" (links
        preserve order). Return the messages to add and the change to the state's fingerprint.
        """
        rest = net[:place] + net[place + 1 :] if consumed else net
        if self.fifo:
            return sent, self._network_hash(rest + sent) - self._network_hash(net)
        hashes = self.outcomes.hashes
        change = -hashes[net[place]] if consumed else 0
        added: list[int] = []
        for message in sent:
            if message not in rest and message not in added:
                added.append(message)
                change += hashes[message]
        return tuple(added), change

    def steps_and_successors(self, code: EncodedState) -> Iterator[tuple[int, EncodedState]]:
        """Yield ``(step id, successor)`` for every step enabled in a state."""
        for slot, place, outcomes in self.enabled_transitions(code):
            for outcome in outcomes:
                after = self.apply_transition(code, (slot, place, outcome))
                if after is not None:
                    _, _, _, _, step, _, _ = outcome
                    yield step, after
        yield from self.partition_successors(code)

    def partition_successors(self, code: EncodedState) -> Iterator[tuple[int, EncodedState]]:
        """Yield ``(step id, successor)`` for every step that starts or heals a partition."""
        if self.worlds.moves_possible:
            _, numbers, net, world = code
            for step, next_world in self.worlds.partition_transitions(world):
                yield step, self.encode_state(numbers, net, next_world)

    def state_before_crash(self, code: EncodedState, step_id: int) -> EncodedState | None:
        """Return the state between a step's handler and the crash that cuts the step short.

        A simulation shows that state to its invariants, whereas the model has a single transition.
        Return None if the step from ``code`` is not cut short.
        """
        completed = self.outcomes.uninterrupted.get(step_id)
        if completed is None:
            return None
        _, numbers, net, world = code
        number, sent, _, consumed, _, _, _ = completed
        step = self.steps[step_id]
        slot, index = self.names.index(step.node), -1
        if consumed:
            index = next(
                n for n, one in enumerate(net) if self.known_envelopes[one] is step.envelope
            )
        if not self.counts:
            sent, _ = self._network_after_step(net, index, sent, consumed)
        if self._tracks_calls:  # only the replies that escape the crash have reached their callers
            environment = self.worlds.known[world]
            calls = calls_after_handler(environment.calls, step)
            world = self.worlds.intern(environment._replace(calls=calls))
        rest = net[:index] + net[index + 1 :] if consumed else net
        return self.encode_state(
            (*numbers[:slot], number, *numbers[slot + 1 :]), rest + sent, world
        )

    def apply_transition(self, code: EncodedState, move: Move) -> EncodedState | None:
        """Return the state after a transition, or None if it would exceed a bound."""
        _, numbers, net, world = code
        slot, index, outcome = move
        number, sent, _, consumed, step, changes_world, _ = outcome
        next_world = self.worlds.id_after_step(world, step) if changes_world else world
        if next_world < 0:
            return None
        if not self.counts:
            sent, _ = self._network_after_step(net, index, sent, consumed)
        next_net = net[:index] + net[index + 1 :] + sent if consumed else net + sent
        max_messages = self.model.messages
        if max_messages is not None and len(next_net) > max(max_messages, len(net)):
            return None
        next_numbers = (*numbers[:slot], number, *numbers[slot + 1 :])
        return self.encode_state(next_numbers, next_net, next_world)
