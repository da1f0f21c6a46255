"""PBFT's handling of each message, tested on one of four replicas with scripted peers."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from splitbrain.protocols.api import Signed
from splitbrain.protocols.canonical import digest
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.pbft.certificates import new_view_proposals
from splitbrain.protocols.consensus.pbft.messages import (
    Checkpoint,
    ClientRequest,
    Commit,
    Mark,
    NewView,
    Opening,
    Phase,
    Prepare,
    PrePrepare,
    Proposal,
    Reply,
    Report,
    State,
    Status,
    Transfer,
    ViewChange,
    Vote,
)
from splitbrain.protocols.consensus.pbft.replica import Pbft, check_parameters
from splitbrain.protocols.consensus.pbft.state import PrimaryLate
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.step import Fire, Receive, Send, SetTimer, Start, step
from splitbrain.protocols.values import make_signed
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario

NODES = ("n1", "n2", "n3", "n4")


def request(number: int) -> Signed[Request]:
    return make_signed("c1", Request("c1", 1, number, Put("color", str(number)), number - 1))


RED, BLUE = Proposal(request(1)), Proposal(request(2))


def replica(me: str = "n4", **options: int) -> Pbft:
    made = Pbft(me=me, members=NODES, **options)
    step(made, Start())
    return made


def vote(by: str, phase: Phase, proposal: Proposal = RED, number: int = 1, view: int = 0) -> Any:
    kind = {Phase.PRE_PREPARE: PrePrepare, Phase.PREPARE: Prepare, Phase.COMMIT: Commit}[phase]
    return kind(make_signed(by, Vote(phase, view, number, proposal)))


def told(made: Pbft, message: Any, src: str = "n1") -> list[Any]:
    """Deliver a message and return what the replica multicasts or sends to a client."""
    sent = [e for e in step(made, Receive(src, message)) if isinstance(e, Send)]
    return list(dict.fromkeys(one.message for one in sent))


def prepared(made: Pbft, proposal: Proposal = RED, number: int = 1) -> None:
    told(made, vote("n1", Phase.PRE_PREPARE, proposal, number))
    told(made, vote("n2", Phase.PREPARE, proposal, number))


# -- the normal case (§4.2) -------------------------------------------------------------------


def test_the_primary_numbers_a_request_and_multicasts_it() -> None:
    made = replica("n1")
    (sent,) = told(made, ClientRequest(request(1)), "c1")
    assert sent == vote("n1", Phase.PRE_PREPARE)
    assert told(made, ClientRequest(request(1)), "c1") == []  # it has a number
    assert told(made, ClientRequest(make_signed("c2", request(2).value)), "c2") == []  # not c1's


def test_a_backup_prepares_the_first_request_with_a_number() -> None:
    made = replica()
    assert told(made, vote("n1", Phase.PRE_PREPARE)) == [vote("n4", Phase.PREPARE)]
    assert told(made, vote("n1", Phase.PRE_PREPARE, BLUE)) == []
    assert told(made, vote("n2", Phase.PRE_PREPARE, BLUE, 2)) == []  # not the primary
    assert told(made, vote("n1", Phase.PRE_PREPARE, BLUE, 33)) == []  # above the high watermark


def test_two_matching_prepares_trigger_a_commit() -> None:
    made = replica()
    told(made, vote("n1", Phase.PRE_PREPARE))
    assert told(made, vote("n2", Phase.PREPARE, BLUE)) == []
    assert told(made, vote("n1", Phase.PREPARE)) == []  # the primary's word counts once
    assert told(made, vote("n3", Phase.PREPARE)) == [vote("n4", Phase.COMMIT)]
    assert told(made, vote("n2", Phase.PREPARE)) == []


def test_three_commits_trigger_execution_in_sequence_order() -> None:
    made = replica()
    prepared(made, BLUE, 2)
    for node in ("n1", "n2"):
        assert told(made, vote(node, Phase.COMMIT, BLUE, 2)) == []
    prepared(made)
    assert told(made, vote("n1", Phase.COMMIT)) == []
    assert told(made, vote("n1", Phase.COMMIT)) == []  # the same again
    assert told(made, vote("n2", Phase.COMMIT)) == [Reply(0, 1, 1, None), Reply(0, 1, 2, None)]
    assert told(made, ClientRequest(request(2)), "c1") == [Reply(0, 1, 2, None)]


# -- checkpoints (§4.3) -----------------------------------------------------------------------


def test_three_equal_digests_make_a_checkpoint_stable_and_move_the_watermarks() -> None:
    made = replica(checkpoint_every=1)
    prepared(made)
    told(made, vote("n1", Phase.COMMIT))
    _, mine = told(made, vote("n2", Phase.COMMIT))
    assert isinstance(mine, Checkpoint) and mine.signed.by == "n4"
    told(made, Checkpoint(make_signed("n1", Mark(1, "another"))))
    told(made, Checkpoint(make_signed("n2", mine.signed.value)))
    assert (made.low_watermark, made.high_watermark) == (0, 2)
    told(made, Checkpoint(make_signed("n3", mine.signed.value)))
    assert (made.low_watermark, made.high_watermark, len(made.orders)) == (1, 3, 0)


def test_lagging_replica_installs_a_certified_checkpoint() -> None:
    made, empty = replica(), replica()
    state = State(48, 7, empty.machine, empty.sessions)
    proof = tuple(make_signed(node, Mark(48, digest(state))) for node in NODES[:3])
    told(made, Transfer(proof[:2], state))
    told(made, Transfer(proof, replace(state, time_us=8)))
    assert made.last_applied == 0
    told(made, Transfer(proof, state))
    assert (made.last_applied, made.low_watermark, made.time_us) == (48, 48, 7)


# -- view changes (§4.4) ----------------------------------------------------------------------


def report(by: str, view: int = 1, *certificates: Any) -> Any:
    return make_signed(by, Report(view, (), certificates))


def certificate(proposal: Proposal, number: int, view: int = 0) -> Any:
    primary, *backups = NODES[view:] + NODES[:view]
    order = vote(primary, Phase.PRE_PREPARE, proposal, number, view).signed
    prepares = [vote(one, Phase.PREPARE, proposal, number, view).signed for one in backups[:2]]
    return (order, *prepares)


def test_a_request_that_waits_too_long_ends_the_view() -> None:
    made = replica()
    effects = step(made, Receive("c1", ClientRequest(request(1))))
    assert Send("n1", ClientRequest(request(1))) in effects
    assert SetTimer(PrimaryLate(), made.view_timeout_us) in effects
    prepared(made)
    sent = [e.message for e in step(made, Fire(PrimaryLate())) if isinstance(e, Send)]
    order, own, other = made.prepared[1]
    assert {order.by, own.by, other.by} == {"n1", "n2", "n4"}
    assert sent == [ViewChange(report("n4", 1, (order, own, other)))] * 3
    assert told(made, vote("n1", Phase.PRE_PREPARE, BLUE, 2)) == []  # it has left the view


def test_replica_joins_the_lower_of_two_later_view_changes() -> None:
    made = replica()
    assert told(made, ViewChange(report("n2", 3))) == []
    assert told(made, ViewChange(report("n3", 2))) == [ViewChange(report("n4", 2))]


def starts_timer(made: Pbft, *messages: Any) -> bool:
    """Deliver the messages and return whether any of them set the view-change timer."""
    effects = [effect for message in messages for effect in step(made, Receive("n1", message))]
    return any(isinstance(one, SetTimer) and one.timer == PrimaryLate() for one in effects)


def test_view_change_for_a_later_view_counts_towards_the_timer() -> None:
    made = replica()
    step(made, Fire(PrimaryLate()))
    assert not starts_timer(made, ViewChange(report("n1", 1)))
    assert starts_timer(made, ViewChange(report("n3", 2)))


def test_further_view_changes_do_not_postpone_the_timer() -> None:
    made = replica()
    assert starts_timer(made, ViewChange(report("n1")), ViewChange(report("n3")))
    assert not starts_timer(made, *(ViewChange(report("n2", view)) for view in (1, 2, 3)))


def commits(proposal: Proposal, number: int) -> list[Any]:
    return [vote(node, Phase.COMMIT, proposal, number) for node in NODES[:3]]


def test_executing_other_requests_does_not_postpone_the_timer() -> None:
    made, censored = replica(), make_signed("c2", Request("c2", 1, 1, Put("size", "9"), 0))
    assert starts_timer(made, ClientRequest(censored))
    assert not starts_timer(made, ClientRequest(request(1)), *commits(RED, 1))
    assert starts_timer(made, ClientRequest(request(2)), *commits(Proposal(censored), 2))


def test_executing_a_superseded_request_restarts_the_timer() -> None:
    made = replica()
    assert starts_timer(made, ClientRequest(request(1)), ClientRequest(request(2)))
    assert starts_timer(made, *commits(RED, 1))


def test_late_duplicate_does_not_displace_a_newer_request() -> None:
    made = replica()
    told(made, ClientRequest(request(2)))
    told(made, ClientRequest(request(1)))
    assert made.waiting["c1"] == request(2)


def test_status_recovers_the_proof_of_a_checkpoint_already_reached() -> None:
    ahead, behind = replica("n3", checkpoint_every=1), replica(checkpoint_every=1)
    for commit in commits(RED, 1):
        told(ahead, commit)
        told(behind, commit)
    for node in ("n1", "n2"):
        told(ahead, Checkpoint(make_signed(node, ahead.marks["n3"].value)))
    for message in told(ahead, Status(0, True, 1, 0), "n4"):
        told(behind, message, "n3")
    assert behind.low_watermark == 1


def test_a_new_view_begins_with_what_prepared_last_and_fills_the_gaps() -> None:
    reports = (
        report("n1", 2, certificate(RED, 1), certificate(RED, 3)),
        report("n2", 2, certificate(BLUE, 3, view=1)),
        report("n3", 2),
    )
    assert list(new_view_proposals(reports)) == [(1, RED), (2, Proposal(None)), (3, BLUE)]


def test_backup_validates_the_new_view_message() -> None:
    reports = (report("n1"), report("n2", 1, certificate(RED, 1)), report("n3"))
    order = vote("n2", Phase.PRE_PREPARE, RED, 1, 1).signed
    made = replica()
    for wrong in (
        make_signed("n2", Opening(1, reports, ())),  # forgets red
        make_signed("n2", Opening(1, reports[:2], (order,))),
        make_signed("n3", Opening(1, reports, (order,))),
        make_signed(
            "n2", Opening(1, reports, (order, vote("n1", Phase.PRE_PREPARE, BLUE, 2).signed))
        ),
        make_signed("n2", Opening(1, (*reports[:2], report("n3", 2)), (order,))),
    ):
        assert told(made, NewView(wrong)) == []
    entered = told(made, NewView(make_signed("n2", Opening(1, reports, (order,)))))
    assert entered == [vote("n4", Phase.PREPARE, RED, 1, 1)]
    assert (made.view, made.primary) == (1, "n2")


def test_a_certificate_needs_three_replicas_and_the_primary() -> None:
    red = certificate(RED, 1)
    made = replica()
    for wrong in (
        (),
        red[:2],
        red[1:],
        (red[0], red[1], red[1]),
        (red[0], *certificate(BLUE, 1)[1:]),
    ):
        told(made, ViewChange(report("n2", 1, wrong)))
    assert len(made.reports) == 0
    told(made, ViewChange(report("n2", 1, red)))
    assert len(made.reports) == 1


def test_status_triggers_retransmission() -> None:
    made = replica()
    prepared(made)
    again = told(made, Status(0, True, 0, 0), "n3")
    assert again == [vote("n4", Phase.PREPARE), vote("n4", Phase.COMMIT)]
    assert told(made, Status(0, True, 1, 0), "n3") == []


def test_impossible_quorum_is_rejected() -> None:
    assert replica().quorum_size == 3
    with pytest.raises(ValueError, match="quorum 5 is invalid, expected: from 1 to 4"):
        check_parameters(Pbft(me="n1", members=NODES, quorum=5))
    with pytest.raises(ValueError, match="checkpoint_every 0"):
        check_parameters(Pbft(me="n1", members=NODES, checkpoint_every=0))


# -- runs -------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft-bank", "raft-lock"])
def test_raft_scenarios_run_on_pbft(name: str) -> None:
    scenario = load_scenario(name, ("protocol=pbft", "nodes=4", "parameters={}"))
    found = run_scenario(scenario, 3, trace=False)
    assert found.verdict.verdict == "ok", found.verdict


def run_without_faults(*changes: str) -> None:
    checks = "checks=[linearizable, {progress: {bound: 600ms, from: 0s}}]"
    base = ("protocol=pbft", "parameters={checkpoint_every: 1}", "faults=[]", "duration=1s", checks)
    found = run_scenario(load_scenario("raft-bank", (*base, *changes)), 1, trace=False)
    assert found.verdict.verdict == "ok", found.verdict


@pytest.mark.moderate
def test_full_window_starves_no_client() -> None:
    run_without_faults("nodes=4", "link=15ms", "traffic={clients: 7}")


def test_single_replica_executes_across_checkpoints() -> None:
    run_without_faults("nodes=1", "traffic={clients: 2, think: 70ms}")


def test_pipelined_request_removes_its_predecessor_from_the_queue() -> None:
    made = replica()
    first, second = (make_signed("c1", Request("c1", 1, n, Put("k", n), 0)) for n in (1, 2))
    told(made, ClientRequest(first), "c1")
    told(made, ClientRequest(second), "c1")
    made.idle_views = 1
    prepared(made, Proposal(second))
    for node in ("n1", "n2"):
        told(made, vote(node, Phase.COMMIT, Proposal(second)))
    assert (made.last_applied, made.queue, made.idle_views) == (1, (), 0)
