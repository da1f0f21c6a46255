"""What the styles add to episodes: other quorums, repeated requests, small options and callers."""

from random import Random

import pytest

import splitbrain as sb
from splitbrain.search.campaign.episode_seeds import PERIOD
from splitbrain.search.episodes.adversary import Adversary
from splitbrain.search.episodes.moves import Retry
from splitbrain.search.episodes.options import with_small_options
from splitbrain.search.episodes.search import play_episodes
from splitbrain.search.episodes.stage import Stage
from splitbrain.search.episodes.styles import (
    BUSY_CLIENTS,
    SHIFTING_QUORUMS,
    STEADY_GROUPS,
    style_of,
)
from splitbrain.search.episodes.world import World

pytestmark = pytest.mark.slow

OWN = "tests.search.episodes.classes"
BLIND = "benchmarks.changes.blind"


def first_script(search, style, steps=3_000):
    for seed in range(1, 100):
        if style_of(seed) is style:
            outcome = play_episodes(search, seed, steps)
            assert outcome.n_unconfirmed == 0
            if outcome.script is not None:
                return outcome.script
    pytest.fail("no seed has found the bug")


def assert_convicts_only_the_bug(script, correct):
    run = sb.run(script, trace=False)
    assert run.verdict.verdict == "violated"
    shrunk = sb.shrink(run)
    assert sb.run(shrunk.raw, shrunk.seed, trace=False).verdict.verdict == "violated"
    assert sb.run({**script, "protocol": correct}, trace=False).passed


def test_three_successive_episode_seeds_have_all_styles():
    styles = {style_of(1005 + PERIOD * turn) for turn in range(3)}
    assert styles == {STEADY_GROUPS, SHIFTING_QUORUMS, BUSY_CLIENTS}


def test_ballot_whose_phases_reach_different_quorums_is_found():
    script = first_script(sb.load(f"{BLIND}.synod:AcceptsWithoutPromising"), SHIFTING_QUORUMS)
    assert_convicts_only_the_bug(script, f"{BLIND}.synod:Synod")


def test_writer_that_starts_over_after_a_restart_is_found():
    search = sb.load(
        f"{BLIND}.register:ReusesTag", checks=[{"linearizable": {"model": "register"}}]
    )
    script = first_script(search, SHIFTING_QUORUMS)
    assert any("restart" in move for move in script["script"]["moves"])
    assert_convicts_only_the_bug(script, f"{BLIND}.register:Register")


def test_request_that_is_repeated_after_a_lost_answer_is_found():
    script = first_script(sb.load(f"{BLIND}.read_index:ReusesReadId"), BUSY_CLIENTS)
    moves = script["script"]["moves"]
    (unanswered,) = (move for move in moves if move.get("lose_answer"))
    retries = [move["fire"] for move in moves if move.get("type") == "RequestTimeout"]
    assert retries == [unanswered["client"]]
    assert_convicts_only_the_bug(script, f"{BLIND}.read_index:RaftStore")


@pytest.mark.parametrize(
    ("settings", "retries", "loses_answers"),
    [
        ({"traffic.client.attempts": 3}, True, True),
        ({"traffic.client.attempts": 3, "assumptions.loss": False}, True, False),
        ({"traffic.client.attempts": 1}, False, False),
    ],
)
def test_requests_are_repeated_within_the_attempts_and_assumptions(
    settings, retries, loses_answers
):
    search = sb.load(f"{BLIND}.read_index:RaftStore", nodes=3, **settings)
    world = World(Stage.of(search.for_seed(1), 1, search), holds_own_messages=False)
    world.boot()
    start, adversary = world.save(), Adversary(world, Random(1), BUSY_CLIENTS)
    moves, n_lost_answers = [], 0
    for _ in range(20):
        world.load(start)
        adversary.draw_habits()
        adversary.play_duel(is_opening=True)
        for _ in range(5):
            adversary.play_episode()
        moves += world.moves()
        n_lost_answers += world.outside.n_lost_answers
    assert any(isinstance(move, Retry) for move in moves) == retries
    assert bool(n_lost_answers) == loses_answers


def test_find_of_an_undeclared_class_convicts_it_with_other_nodes_in_its_roles(monkeypatch):
    search = sb.load("benchmarks.changes.scratch.multipaxos:AcceptKeepsPromise", nodes=5)
    for seed in range(1, 100):
        if style_of(seed) is not SHIFTING_QUORUMS:
            continue
        outcome = play_episodes(search, seed, 2_000)
        if outcome.script is None or outcome.needs_early_timeout:
            continue
        assert not any("fire" in move for move in outcome.script["script"]["moves"])
        assert sb.run(outcome.script, trace=False).verdict.verdict == "violated"
        with monkeypatch.context() as patch:
            patch.setattr("splitbrain.search.episodes.recasting._DRAWS", 0)
            if play_episodes(search, seed, 2_000).needs_early_timeout:
                return
    pytest.fail("no seed has needed other nodes")


def test_options_are_often_small_but_stay_within_the_draw_and_the_overrides():
    search = sb.load("fuzz-raft", **{"parameters.chunk": 7, "parameters.reads": "log"})
    drawn = search.for_seed(1)
    assert drawn.raw["parameters"].get("snapshot_every") != 2
    draws = [with_small_options(drawn, search, Random(n)).raw["parameters"] for n in range(20)]
    intervals = [one.get("snapshot_every", 0) for one in draws]
    assert intervals.count(2) >= 5 and set(intervals) <= {0, 20, 5, 2}
    assert {one.get("follower_reads", False) for one in draws} == {False, True}
    assert {one["chunk"] for one in draws} == {7}


def test_failed_assertion_of_a_caller_is_found():
    script = first_script(sb.load(f"{OWN}:TakesLateCopy"), STEADY_GROUPS)
    assert {call["invoke"] for call in script["workload"]} == {"increments_and_looks"}
    assert "but saw" in sb.run(script, trace=False).verdict.why
    assert_convicts_only_the_bug(script, f"{OWN}:Mirrored")


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_correct_class_passes_the_episodes_of_its_callers(seed):
    outcome = play_episodes(sb.load(f"{OWN}:Mirrored"), seed, 2_000)
    assert outcome.n_steps >= 2_000
    assert (outcome.script, outcome.n_unconfirmed) == (None, 0)
