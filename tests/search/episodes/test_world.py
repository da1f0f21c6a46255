"""The small world against the simulator, which is an independent runtime."""

from random import Random

import pytest

import splitbrain as sb
from splitbrain.protocols.step import snapshot
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import begin
from splitbrain.search.episodes.adversary import Adversary
from splitbrain.search.episodes.moves import Delivery
from splitbrain.search.episodes.replay import Replayer
from splitbrain.search.episodes.script import write_script
from splitbrain.search.episodes.stage import Stage, is_playable
from splitbrain.search.episodes.styles import BUSY_CLIENTS, style_of
from splitbrain.search.episodes.world import World

pytestmark = pytest.mark.slow

SEARCHES = [
    "fuzz-raft",
    "fuzz-multi-paxos",
    "fuzz-paxos",
    "fuzz-pbft",
    "fuzz-two-phase-commit",
    "fuzz-paxos-commit",
    "benchmarks.changes.scratch.caspaxos:CasPaxos",
    "tests.search.episodes.classes:Mirrored",
]


def booted(stage, holds_own_messages, is_on_time=False):
    world = World(stage, holds_own_messages=holds_own_messages, is_on_time=is_on_time)
    world.boot()
    return world


@pytest.mark.parametrize("is_on_time", [False, True])
@pytest.mark.parametrize("name", SEARCHES)
def test_simulator_reaches_the_same_states_under_the_script_of_random_moves(name, is_on_time):
    search = sb.load(name)
    n_deliveries = 0
    for seed in range(100, 110):
        drawn = search.for_seed(seed)
        if len(drawn.nodes) == 1 or not is_playable(drawn):
            continue
        stage, holds_own_messages = Stage.of(drawn, seed, search), seed % 2 == 0
        played_on = booted(stage, holds_own_messages)
        adversary = Adversary(played_on, Random(seed), style_of(seed))
        if style_of(seed).duel:
            adversary.play_duel(is_opening=True)
            adversary.draw_habits()
        for _ in range(10):
            adversary.play_episode()

        world = booted(stage, holds_own_messages, is_on_time)
        replayer = Replayer(world, None)
        played = []
        replayer.play(played_on.moves(), played)
        n_deliveries += sum(isinstance(one.move, Delivery) for one in played)
        run = begin(from_value(write_script(replayer, played)), seed, recorder=None)
        run.cluster.run_until(world.now_us - 1)
        simulated = [snapshot(run.cluster.nodes[node].process) for node in world.servers]
        outcomes = [record.outcome for record in run.cluster.history]
        run.cluster.close()

        assert simulated == world.states[: len(world.servers)], f"seed {seed}"
        assert outcomes == [record.outcome for record in world.operations], f"seed {seed}"
    assert n_deliveries > 20


def test_loading_a_saved_state_undoes_later_moves():
    search = sb.load("fuzz-multi-paxos")
    world = booted(Stage.of(search.for_seed(1), 1, search), False)
    adversary = Adversary(world, Random(1), BUSY_CLIENTS)
    adversary.play_episode()
    saved = world.save()
    for _ in range(20):
        adversary.play_episode()
    assert world.save() != saved
    world.load(saved)
    assert world.save() == saved
