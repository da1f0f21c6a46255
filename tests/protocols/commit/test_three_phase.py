"""Three-phase commit: the rules of the termination protocol, and crashes at any moment."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.protocols.api import Map
from splitbrain.protocols.commit.messages import Decide, Inquire, Prepare, StillInDoubt, Vote
from splitbrain.protocols.commit.three_phase import (
    PreCommit,
    PreCommitted,
    State,
    StateReply,
    StateRequest,
    TakeOver,
    ThreePhaseCommit,
    check_parameters,
)
from splitbrain.protocols.commit.transactions import Transact, Work
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Receive,
    Send,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking import model_of_scenario
from splitbrain.search.model_checking.models import load_to_explore
from splitbrain.sim.explore.explorer import explore

NODES = ("n1", "n2", "n3")
TX = ("n1", 1, 1)


def node(me: str) -> ThreePhaseCommit:
    made = ThreePhaseCommit(me=me, members=NODES, shards=("n2", "n3"))
    step(made, Start())
    return made


def coordinator() -> ThreePhaseCommit:
    """Return n1 after it has requested the votes of n2 and n3."""
    made = node("n1")
    step(made, Invoke(1, Transact(write=Map({"n2/x": 1, "n3/y": 1}))))
    return made


def participant() -> ThreePhaseCommit:
    """Return n2 after it has voted yes."""
    made = node("n2")
    step(made, Receive("n1", Prepare(TX, ("n2", "n3"), Work(write=(("n2/x", 1),)))))
    return made


def sent(made: ThreePhaseCommit, src: str, message: object) -> list[Send]:
    return [effect for effect in step(made, Receive(src, message)) if isinstance(effect, Send)]


def after_crash(made: ThreePhaseCommit) -> ThreePhaseCommit:
    back: ThreePhaseCommit = recovered(made, durable_state(made))
    step(back, Start())
    return back


def test_commit_waits_for_the_pre_commit_phase() -> None:
    made = coordinator()
    assert sent(made, "n2", Vote(TX, True)) == []
    told = sent(made, "n3", Vote(TX, True))
    assert told == [Send("n2", PreCommit(TX)), Send("n3", PreCommit(TX))]
    assert sent(made, "n2", PreCommitted(TX)) == []
    done = sent(made, "n3", PreCommitted(TX))
    assert done == [Send("n2", Decide(TX, True)), Send("n3", Decide(TX, True))]


@pytest.mark.parametrize(
    ("others", "answer"),
    [
        ((State.ABORTED, State.UNCERTAIN), Decide(TX, False)),  # TR1
        ((State.COMMITTED, State.COMMITTABLE), Decide(TX, True)),  # TR2
        ((State.BACK, State.UNCERTAIN), Decide(TX, False)),  # TR3
        ((State.BACK, State.COMMITTABLE), PreCommit(TX)),  # TR4
    ],
)
def test_new_coordinator_follows_the_termination_rules(
    others: tuple[State, State], answer: object
) -> None:
    made = participant()
    assert sent(made, "n3", TakeOver(TX)) == [Send(n, StateRequest(TX)) for n in ("n1", "n3")]
    sent(made, "n1", StateReply(TX, others[0]))
    assert Send("n1", answer) in sent(made, "n3", StateReply(TX, others[1]))


def test_a_coordinator_that_was_down_does_not_count_old_votes() -> None:
    back = after_crash(coordinator())
    assert sent(back, "n2", Vote(TX, True)) == sent(back, "n3", Vote(TX, True)) == []
    assert sent(back, "n2", StateRequest(TX)) == [Send("n2", StateReply(TX, State.BACK))]


def test_coordinator_does_not_abort_a_forgotten_transaction() -> None:
    made = coordinator()
    for message in (Vote(TX, True), PreCommitted(TX)):
        sent(made, "n2", message)
        sent(made, "n3", message)
    made.table = Map()  # all have acknowledged the outcome
    assert step(made, Receive("n2", StateRequest(TX))) == ()


def test_recovered_node_does_not_take_over() -> None:
    assert sent(after_crash(participant()), "n3", TakeOver(TX)) == []


@pytest.mark.parametrize(
    ("state", "outcome"),
    [
        (State.UNCERTAIN, None),
        (State.COMMITTABLE, None),
        (State.COMMITTED, True),
        (State.BACK, False),
    ],
)
def test_recovered_node_waits_for_operational_nodes(state: State, outcome: bool | None) -> None:
    back = after_crash(participant())
    step(back, Fire(StillInDoubt(TX)))
    sent(back, "n1", StateReply(TX, State.BACK))
    assert bool(sent(back, "n3", StateReply(TX, state))) == (outcome is not None)
    assert back.outcomes.get(TX) is outcome


def test_inquiry_does_not_postpone_termination() -> None:
    effects = step(participant(), Receive("n3", Inquire(TX)))
    assert effects == (Send("n3", StateReply(TX, State.UNCERTAIN)),)


def test_recovered_node_reports_a_later_decision() -> None:
    back = after_crash(participant())
    sent(back, "n1", Decide(TX, False))
    assert sent(back, "n3", TakeOver(TX)) == [Send("n3", Decide(TX, False))]


def test_zero_answer_timeout_is_rejected() -> None:
    with pytest.raises(ValueError, match="answer_timeout"):
        check_parameters(ThreePhaseCommit(me="n1", members=NODES, answer_timeout_us=0))


def test_aborted_participant_does_not_acknowledge_pre_commit() -> None:
    made = participant()
    sent(made, "n3", Decide(TX, False))
    assert sent(made, "n1", PreCommit(TX)) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 9))
def test_random_crashes_preserve_atomicity(seed: int) -> None:
    found = run_scenario(load("hunt-three-phase"), seed, trace=False)
    (_, commit), (_, history) = found.checks
    assert commit.verdict == "ok", commit
    assert history.verdict == "ok" or history.rule == "observed-state"  # every write may abort


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the key 'n4/z' goes to")  # three nodes have no n4
def test_model_checker_finds_a_split_decision_after_a_false_timeout() -> None:
    """The participant n2 takes over too early, and aborts; n1 has all votes, and commits."""
    changes = ("nodes=3", "parameters.shards=[n2,n3]")
    scenario, _ = load_to_explore("three-phase-split", changes)
    model, _ = model_of_scenario(scenario, calls=1, drops=1, timeouts={"n1": 1, "n2": 2})
    found = explore(model).verdict
    assert found.verdict == "violated" and "AC1: n2 decided abort" in found.why


HUNT_SEEDS = {
    ("terminates-on-stale-states", "hunt-three-phase"): 9,
    ("hides-its-decision", "hunt-three-phase"): 44,
    ("aborts-committable", "hunt-three-phase"): 36,
    ("skips-pre-commit", "fuzz-three-phase-commit"): 4,
}
CAUGHT = [
    (mistake.name, scenario, HUNT_SEEDS.get((mistake.name, scenario), 1))
    for mistake in SEEDED_BUGS.values()
    if mistake.protocol == "three-phase-commit"
    for scenario in mistake.scenarios
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "scenario", "seed"), CAUGHT)
def test_correct_protocol_passes_and_seeded_bug_is_caught(
    name: str, scenario: str, seed: int
) -> None:
    right = load(scenario)
    assert run_scenario(right, seed, trace=False).verdict.verdict == "ok"
    wrong = run_scenario(replace(right, mistake=name), seed, trace=False)
    assert wrong.verdict.verdict == "violated"
