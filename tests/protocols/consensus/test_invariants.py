"""The invariants that the general fuzzing scenarios of Raft and Multi-Paxos list can fail."""

from __future__ import annotations

from types import SimpleNamespace

from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.consensus.multi_paxos import MultiPaxos, Value, Vote, votes_match_ballots
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot
from splitbrain.protocols.consensus.raft.configuration import AddVoter, Configuration
from splitbrain.protocols.consensus.raft.invariants import (
    changes_are_complete,
    clients_are_served,
    leases_are_backed,
    majority_converged,
    members_converged,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.consensus.raft.state import HeartbeatDue
from splitbrain.protocols.machines.kv import Get
from splitbrain.protocols.values import Map
from tests.protocols.consensus.raft.single_server import (
    accept,
    elected,
    fire,
    hear,
    put,
    sent,
    server,
)


def test_members_must_have_the_leaders_log_and_state_but_strangers_need_not():
    leader, follower = elected(server(1)), server(1, me="n2")
    state = {"n1": leader, "n2": follower, "n9": server(me="n9")}
    assert members_converged({"n2": follower}) == "no server leads"
    assert "n2 lacks entry 2" in members_converged(state)
    follower.log = leader.log
    accept(leader, "n2", 2)
    assert "n2 has a different state machine" in members_converged(state)
    follower.machine = leader.machine
    assert members_converged(state) is None


def test_without_a_noop_state_machines_may_differ_until_the_leader_appends():
    leader, follower = elected(server(1, noop=False)), server(1, me="n2", noop=False)
    follower.machine, _ = follower.machine.apply(put(1).command, 0)
    assert members_converged({"n1": leader, "n2": follower}) is None
    assert sent(hear(leader, "c1", put(2)), "c1") == []
    follower.log = leader.log
    assert "different state machine" in members_converged({"n1": leader, "n2": follower})


def test_a_majority_must_have_the_leaders_log_and_state():
    leader, follower = elected(server(1)), server(1, me="n2")
    state = {"n1": leader, "n2": follower, "n3": server(1, me="n3")}
    assert "n2 lacks entry 2" in majority_converged(state)
    follower.log = leader.log
    assert majority_converged(state) is None
    assert "no majority" in majority_converged({"n1": leader})


def test_a_change_is_complete_once_it_is_committed_and_its_joint_configuration_is_left():
    leader = elected(server(1))
    assert changes_are_complete({"n1": leader}) is None
    leader.configurations = (*leader.configurations, (3, leader.configuration))
    assert "still rejects" in changes_are_complete({"n1": leader})
    leader.configuration = leader.configuration.enter_joint(True, (AddVoter("n4"),))
    assert "has not left the joint" in changes_are_complete({"n1": leader})


def test_only_an_expired_session_excuses_a_clients_last_operation():
    def served(*outcomes, call=Get("x")):  # noqa: B008
        history = [SimpleNamespace(node="c1", call=call, outcome=one) for one in outcomes]
        return clients_are_served(SimpleNamespace(operations=history)) is None

    assert served(fail("timeout"), ok())
    assert served(info(SESSION_EXPIRED))
    assert served(None, call=TakeSnapshot())
    assert not served(ok(), None)
    assert not served(ok(), fail("timeout"))


class Leased(dict):
    """n1 holds a lease from time 0, which only n2 has granted."""

    now_us = 0

    def __init__(self):
        options = {"reads": "lease", "clock_drift_ppm": 0}
        leader = elected(server(**options))
        fire(leader, HeartbeatDue())
        accept(leader, "n2", 1)
        super().__init__(n1=leader, n2=server(me="n2", **options), n3=server(me="n3"))

    def __missing__(self, node):
        return None

    def local_time(self, node):
        return self.now_us


def test_a_server_that_granted_a_lease_withholds_its_vote_until_the_lease_expires():
    state = Leased()
    assert leases_are_backed(state) is None
    state["n2"].promised = False
    assert leases_are_backed(state) == "n2 may vote during the lease that it granted to n1"
    state.now_us = state["n1"].options.lease_us
    assert leases_are_backed(state) is None


def test_a_server_that_is_down_or_has_not_started_cannot_vote_during_a_lease():
    state = Leased()
    state["n2"] = RaftServer(me="n2", members=("n1", "n2", "n3"))
    assert leases_are_backed(state) is None
    del state["n2"]
    assert leases_are_backed(state) is None


def test_the_servers_that_granted_a_lease_must_block_every_quorum():
    state = Leased()
    state["n1"].configuration = Configuration({"n1", "n2", "n3", "n4"})
    assert leases_are_backed(state) is None
    state["n1"].configuration = Configuration({"n1", "n3", "n4"}, {"n2"})
    assert "n1, n2 cannot prevent an election" in leases_are_backed(state)


def test_a_vote_must_be_promised_and_unique_to_its_ballot():
    def acceptor(promised, time_us):
        made = MultiPaxos(me="n1", members=("n1", "n2"))
        made.ballot = (promised, "n1")
        made.accepted = Map({1: Vote((2, "n1"), Value(None, time_us))})
        return made

    assert votes_match_ballots({"n1": acceptor(2, 0), "n2": acceptor(3, 0)}) is None
    assert "but promised" in votes_match_ballots({"n1": acceptor(1, 0)})
    assert "second value" in votes_match_ballots({"n1": acceptor(2, 0), "n2": acceptor(2, 1)})
