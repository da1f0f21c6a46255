"""Stalls of followers, against an oracle that runs a stopwatch through every tick of a run."""

from dataclasses import dataclass, field
from itertools import permutations
from random import Random

import pytest

from splitbrain.protocols.api import Log
from splitbrain.sim.check.catch_up import measure_catch_up
from splitbrain.sim.check.node_stops import collect_stops
from splitbrain.sim.check.watched_logs import Reading
from splitbrain.sim.programs.command.watch import LogEntry

NODES = ("n1", "n2", "n3")
END = 60


@dataclass(frozen=True)
class State:
    boot: int = 0
    is_up: bool = True
    led_term: int | None = None
    terms: tuple[int, ...] = ()  # of the entries
    commit: int = 0

    @property
    def committed(self):
        return min(self.commit, len(self.terms))


def next_state(state, tick, rng):
    if not state.is_up:
        return State(boot=tick, terms=state.terms) if rng.random() < 0.3 else state
    fields = dict(vars(state))
    draw = rng.random()
    if draw < 0.01:
        fields["is_up"] = False
    elif draw < 0.05:
        fields["led_term"] = rng.choice([None, tick])
    elif draw < 0.08:
        fields["terms"] = state.terms[:-1]
    elif draw < 0.25:
        fields["terms"] = (*state.terms, rng.choice([1, 2]))
    elif draw < (0.6 if state.led_term else 0.35):
        fields["commit"] = max(0, state.commit + rng.choice([1, 1, 1, 2, -1]))
    return State(**fields)


def generate(rng):
    """Return each node's state in each tick. The states need not be those of any Raft."""
    states = {"n1": [State(led_term=1)], "n2": [State()], "n3": [State()]}
    for tick in range(1, END):
        for node in NODES:
            states[node].append(next_state(states[node][-1], tick, rng))
    return states


def measure(states, stable, apart):
    readings = []
    lifecycle = []
    for tick in range(END):
        for node in NODES:
            state = states[node][tick]
            if tick and state == states[node][tick - 1]:
                continue
            if not state.is_up:
                lifecycle.append((tick, node, "crash"))
                continue
            if tick and state.boot == tick:
                lifecycle.append((tick, node, "recover"))
            log = Log([LogEntry(term, "") for term in state.terms])
            leads = state.led_term is not None
            reading = Reading(tick, node, 0, log, state.commit, state.led_term or 0, leads)
            readings.append(
                reading._replace(is_after_boot=state.boot == tick, has_leader_role=leads)
            )
    return measure_catch_up(
        readings,
        stable_us=stable,
        read_until_us=dict.fromkeys(NODES, END),
        stops=collect_stops(lifecycle),
        are_connected=lambda first, second: {first, second} != apart,
    )


@dataclass
class Stopwatch:
    """Counts the ticks for which a follower is behind a leader without advancing."""

    stalls: set = field(default_factory=set)
    start: int | None = None

    def stop(self, tick):
        if self.start is not None:
            self.stalls.add((self.start, tick))
        self.start = None


def most_committed(states, tick):
    """Return the most entries that a node has had committed since it took its present role."""
    now = states[tick]
    most = 0
    while tick >= 0 and (states[tick].boot, states[tick].led_term) == (now.boot, now.led_term):
        most = max(most, states[tick].committed)
        tick -= 1
    return most


def expected_stalls(follower, leader, stable):
    watch = Stopwatch()
    backlog = None  # the leader's commit index when the follower fell behind
    for tick in range(stable, END):
        ours, theirs = follower[tick], leader[tick]
        is_pair = ours.is_up and theirs.is_up and not ours.led_term and theirs.led_term
        is_behind = is_pair and most_committed(follower, tick) < most_committed(leader, tick)
        if watch.start is not None:
            has_committed = most_committed(follower, tick) > most_committed(follower, tick - 1)
            held = {pair for old in follower[ours.boot : tick] for pair in enumerate(old.terms, 1)}
            new = set(enumerate(ours.terms, 1)) - held
            if not is_behind or has_committed or theirs.led_term != leader[tick - 1].led_term:
                watch.stop(tick)
                backlog = None
            elif any(index <= backlog for index, _ in new):
                watch.stop(tick)
        if is_behind and watch.start is None:
            watch.start = tick
            backlog = backlog or most_committed(leader, tick)
    watch.stop(END)
    return watch.stalls


@pytest.mark.parametrize(
    "seeds", [range(60), pytest.param(range(60, 3000), marks=pytest.mark.long)], ids=["few", "many"]
)
@pytest.mark.moderate
def test_stalls_are_those_of_a_stopwatch(seeds):
    has_long_stall = set()
    for seed in seeds:
        rng = Random(seed)
        states = generate(rng)
        stable = rng.randrange(30)
        apart = rng.choice([set(), set(), {"n1", "n3"}])
        expected = {
            (follower, leader, *stall)
            for follower, leader in permutations(NODES, 2)
            if {follower, leader} != apart
            for stall in expected_stalls(states[follower], states[leader], stable)
        }
        stalls = measure(states, stable, apart).stalls
        found = {(one.follower.node, one.leader.node, one.from_us, one.until_us) for one in stalls}
        assert found == expected, seed
        has_long_stall.add(any(one.duration_us > 10 for one in stalls))
    assert has_long_stall == {True, False}
