"""Two-phase commit: votes, locks, outcomes, presumptions, recovery; one test per rule."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.api import Map
from splitbrain.protocols.client import ok
from splitbrain.protocols.commit.locks import Locks
from splitbrain.protocols.commit.log import Collecting, Decision, Outcome, Prepared
from splitbrain.protocols.commit.messages import (
    Ack,
    AcksDue,
    Decide,
    Decided,
    Inquire,
    Prepare,
    StillInDoubt,
    Vote,
    VotesDue,
)
from splitbrain.protocols.commit.transactions import Transact, Tx, Work, shard_of, split_by_shard
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit, check_parameters
from splitbrain.protocols.seeded_bugs.commit import AsksOnlyOthers, ForgetsWhatItTold
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Observe,
    Receive,
    Reply,
    Send,
    SetTimer,
    Start,
    recovered,
    step,
)
from splitbrain.protocols.step import durable_state as stored

TX: Tx = ("n1", 1, 1)
NODES = ("n1", "n2", "n3")


def node(me: str = "n2", **parameters: Any) -> TwoPhaseCommit:
    made = TwoPhaseCommit(me=me, members=NODES, shards=("n2", "n3"), **parameters)
    step(made, Start())
    return made


def sends(process: Any, event: Any) -> list[Send]:
    return [effect for effect in step(process, event) if isinstance(effect, Send)]


def prepare(work: Work, tx: Tx = TX) -> Receive:
    return Receive("n1", Prepare(tx, ("n2", "n3"), work))


def restart(process: TwoPhaseCommit) -> TwoPhaseCommit:
    again: TwoPhaseCommit = recovered(process, stored(process))
    step(again, Start())
    return again


def test_keys_are_sharded_by_prefix_or_hash() -> None:
    assert shard_of("n3/x", ("n2", "n3")) == "n3"
    assert {shard_of(f"key{i}", ("n2", "n3")) for i in range(20)} == {"n2", "n3"}
    parts = split_by_shard(Transact(read=("n3/b", "n3/a"), add=Map({"n2/x": 1})), ("n2", "n3"))
    assert parts == (("n2", Work(add=(("n2/x", 1),))), ("n3", Work(read=("n3/a", "n3/b"))))


def test_locks_share_reads_only() -> None:
    locks = Locks().acquire(TX, ("r",), ("w",))
    other = ("n1", 1, 2)
    assert locks.can_acquire(other, ("r",), ())
    assert not locks.can_acquire(other, ("w",), ())
    assert not locks.can_acquire(other, (), ("r",))
    assert locks.can_acquire(TX, (), ("r",)) and locks.release(TX).can_acquire(other, (), ("w",))


def test_a_yes_is_on_the_log_before_it_is_sent() -> None:
    process = node()
    assert sends(process, prepare(Work(write=(("n2/x", 1),)))) == [Send("n1", Vote(TX, True))]
    assert list(process.stable) == [Prepared(TX, "n1", ("n2", "n3"), (), (("n2/x", 1),))]
    assert not process.data


def test_a_conflict_or_a_number_below_zero_is_a_no() -> None:
    process = node()
    step(process, prepare(Work(write=(("n2/x", 1),))))
    other = ("n3", 1, 1)
    assert sends(process, prepare(Work(read=("n2/x",)), other)) == [Send("n1", Vote(other, False))]
    below = ("n3", 1, 2)
    voted = sends(process, prepare(Work(add=(("n2/y", -1),)), below))
    assert voted == [Send("n1", Vote(below, False))]


@pytest.mark.parametrize(
    ("presume", "commit", "forced"),
    [
        ("nothing", True, True),
        ("nothing", False, True),
        ("abort", True, True),
        ("abort", False, False),
        ("commit", True, False),
        ("commit", False, True),
    ],
)
def test_the_presumed_outcome_is_neither_forced_nor_acknowledged(
    presume: str, commit: bool, forced: bool
) -> None:
    process = node(presume=presume)
    step(process, prepare(Work(write=(("n2/x", 1),))))
    told = sends(process, Receive("n1", Decide(TX, commit)))
    assert told == ([Send("n1", Ack(TX))] if forced else [])
    assert (Outcome(TX, commit) in tuple(process.stable)) is forced
    assert process.data.get("n2/x") == (1 if commit else None)
    assert not process.locks.held


def test_recovered_in_doubt_participant_relocks_and_inquires() -> None:
    process = node(cooperative=True)
    step(process, prepare(Work(write=(("n2/x", 1),))))
    again = restart(process)
    assert list(again.prepared) == [TX] and list(again.locks.held) == [TX]
    asked = sends(again, Fire(StillInDoubt(TX)))
    assert asked == [Send("n1", Inquire(TX)), Send("n3", Inquire(TX))]
    step(again, Receive("n3", Decide(TX, True)))
    assert restart(again).data == Map({"n2/x": 1})


def restarted_coordinator(cls: type[TwoPhaseCommit], presume: Any, votes: int) -> TwoPhaseCommit:
    """Return n1, coordinator and participant, restarted after receiving ``votes`` votes."""
    process = cls(me="n1", members=NODES, presume=presume)
    step(process, Start())
    step(process, Invoke(7, Transact(write=Map({"n1/x": 1, "n2/x": 1, "n3/x": 1}))))
    for voter in ("n2", "n3")[:votes]:
        step(process, Receive(voter, Vote(TX, True)))
    again = restart(process)
    for timer in (StillInDoubt(TX), AcksDue(TX)):  # both are set for at once
        step(again, Fire(timer))
    return again


@pytest.mark.parametrize("presume", ["nothing", "abort", "commit"])
@pytest.mark.parametrize("votes", [1, 2])
def test_a_coordinator_settles_its_own_part_after_a_crash(presume: str, votes: int) -> None:
    """A recovering coordinator uses its logged decision, or aborts (§7.3, AC5; §7.4)."""
    again = restarted_coordinator(TwoPhaseCommit, presume, votes)
    assert again.outcomes == Map({TX: votes == 2})
    assert again.data == (Map({"n1/x": 1}) if votes == 2 else Map())
    assert not again.prepared and not again.locks.held


def test_seeded_bug_asks_only_others_is_caught() -> None:
    assert restarted_coordinator(AsksOnlyOthers, "abort", 1).locks.held


def test_participant_that_has_not_voted_aborts_durably() -> None:
    process = node()
    assert sends(process, Receive("n3", Inquire(TX))) == [Send("n3", Decide(TX, False))]
    again = restart(process)
    assert sends(again, prepare(Work(read=("n2/x",)))) == [Send("n1", Vote(TX, False))]


@pytest.mark.parametrize(
    ("cls", "presume", "yes"),
    [
        (TwoPhaseCommit, "nothing", False),
        (TwoPhaseCommit, "abort", False),
        (TwoPhaseCommit, "commit", False),
        (ForgetsWhatItTold, "abort", True),
    ],
)
def test_a_no_that_others_know_survives_a_crash(
    cls: type[TwoPhaseCommit], presume: Any, yes: bool
) -> None:
    """Once n3 is told to abort, a duplicate Prepare must get a no (§7.3, AC1; §7.4)."""
    process = cls(me="n2", members=NODES, presume=presume)
    question = prepare(Work(add=(("n2/x", -1),)))
    assert sends(process, question) == [Send("n1", Vote(TX, False))]
    assert sends(process, Receive("n3", Inquire(TX))) == [Send("n3", Decide(TX, False))]
    again = restart(process)
    other = ("n1", 1, 2)
    step(again, prepare(Work(add=(("n2/x", 1),)), other))
    step(again, Receive("n1", Decide(other, True)))  # now the number is high enough
    assert sends(again, question) == [Send("n1", Vote(TX, yes))]


def test_a_no_that_nobody_asks_for_is_not_forced() -> None:
    """Under presumed abort, only the first inquiry forces the record (R* §3.1)."""
    process = node()
    step(process, prepare(Work(add=(("n2/x", -1),))))
    assert not process.stable
    for asker in ("n3", "n1"):
        step(process, Receive(asker, Inquire(TX)))
    assert list(process.stable) == [Outcome(TX, False)]


@pytest.mark.parametrize("presume", ["nothing", "abort", "commit"])
def test_a_no_is_a_decision_once_it_is_stable(presume: Any) -> None:
    """Decisions are irreversible, so an unforced no is not yet one (§7.3, AC2)."""
    process, decided = node(presume=presume), Observe(Decided(TX, False))
    first = step(process, prepare(Work(add=(("n2/x", -1),))))
    told = step(process, Receive("n3", Inquire(TX)))
    assert (decided in first, decided in told) == (presume != "abort", presume == "abort")


def test_in_doubt_participant_does_not_answer_inquiries() -> None:
    process = node()
    step(process, prepare(Work(write=(("n2/x", 1),))))
    assert sends(process, Receive("n3", Inquire(TX))) == []


def begun(**parameters: Any) -> TwoPhaseCommit:
    process = node("n1", **parameters)
    step(process, Invoke(7, Transact(read=("n2/x",), write=Map({"n3/y": 2}))))
    return process


def test_all_yes_commits_and_answers_what_was_read() -> None:
    process = begun()
    assert step(process, Receive("n2", Vote(TX, True, (("n2/x", 5),)))) != ()
    assert not process.stable
    effects = step(process, Receive("n3", Vote(TX, True)))
    assert Reply(7, ok((("n2/x", 5),))) in effects
    assert [e for e in effects if isinstance(e, Send)] == [
        Send("n2", Decide(TX, True)),
        Send("n3", Decide(TX, True)),
    ]
    assert list(process.stable) == [Decision(TX, True, ("n2", "n3"))]


def test_the_first_no_aborts_and_its_voter_is_not_told() -> None:
    process = begun()
    effects = step(process, Receive("n3", Vote(TX, False)))
    assert [e for e in effects if isinstance(e, Send)] == [Send("n2", Decide(TX, False))]
    assert Observe(Decided(TX, False)) in effects
    assert not process.table


def test_a_commit_is_remembered_until_all_have_acknowledged() -> None:
    process = begun()
    step(process, Receive("n2", Vote(TX, True)))
    step(process, Receive("n3", Vote(TX, True)))
    step(process, Receive("n2", Ack(TX)))
    assert sends(process, Receive("n3", Inquire(TX))) == [Send("n3", Decide(TX, True))]
    again = restart(process)
    assert sends(again, Receive("n3", Inquire(TX))) == [Send("n3", Decide(TX, True))]
    step(process, Receive("n3", Ack(TX)))
    assert not process.table


@pytest.mark.parametrize(
    ("presume", "commit"),
    [("nothing", True), ("nothing", False), ("abort", True), ("commit", False)],
)
def test_recovered_coordinator_resends_its_decision_until_all_have_acknowledged(
    presume: str, commit: bool
) -> None:
    """R* §2: recovery keeps sending a logged decision, and then writes the end record."""
    process = begun(presume=presume)
    step(process, Receive("n2", Vote(TX, True)))
    step(process, Receive("n3", Vote(TX, True)) if commit else Fire(VotesDue(TX)))
    again: TwoPhaseCommit = recovered(process, stored(process))
    assert SetTimer(AcksDue(TX), 0) in step(again, Start())
    assert sends(again, Fire(AcksDue(TX))) == [Send(n, Decide(TX, commit)) for n in ("n2", "n3")]
    step(again, Receive("n2", Ack(TX)))
    assert step(again, Fire(AcksDue(TX))) == (
        SetTimer(AcksDue(TX), again.resend_us),
        Send("n3", Decide(TX, commit)),
    )
    step(again, Receive("n3", Ack(TX)))
    assert not again.table


@pytest.mark.parametrize(("presume", "answer"), [("abort", False), ("commit", True)])
def test_forgotten_transaction_gets_the_presumed_outcome(presume: str, answer: bool) -> None:
    process = node("n1", presume=presume)
    assert sends(process, Receive("n2", Inquire(TX))) == [Send("n2", Decide(TX, answer))]


def test_presumed_commit_names_the_participants_first_and_aborts_after_a_crash() -> None:
    process = begun(presume="commit")
    assert list(process.stable) == [Collecting(TX, ("n2", "n3"))]
    again = restart(process)
    assert sends(again, Receive("n2", Inquire(TX))) == [Send("n2", Decide(TX, False))]


def test_transaction_ids_are_not_reused() -> None:
    again = restart(begun())
    step(again, Invoke(8, Transact(read=("n2/x",))))
    assert list(again.table) == [("n1", 2, 1)]


def test_invalid_parameters_are_rejected() -> None:
    with pytest.raises(ValueError, match="inquire_us 0 is invalid, expected: above 0"):
        check_parameters(node(inquire_us=0))
    double = TwoPhaseCommit(me="n1", members=NODES, shards=("n2", "n2"))
    with pytest.raises(ValueError, match="name every shard once"):
        check_parameters(double)
