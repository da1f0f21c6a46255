"""The rules that put a lack of progress down to a missing majority, a deaf leader or a disk.

In each case, a client calls n1 at 100 ms and has no answer at the deadline of 500 ms. The case
scripts what the three servers do meanwhile, and which faults occur. `explain` returns the causes
that the report would give. A cause must hold for the whole wait, so many cases lie 1 ms inside or
outside it.
"""

from types import SimpleNamespace

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.report.diagnosis.majorities import blocks_messages
from splitbrain.sim.check.liveness import PROGRESS
from tests.report.rules import scripts
from tests.report.rules.scripts import Actor, Server, fault

pytestmark = pytest.mark.moderate

INVOKED_MS = 100
DEADLINE_MS = 500
START = "no operation invoked from 0.100s to 0.500s succeeded in that time, and "


def call_to_n1(*, start_ms, end_ms, outcome="ok"):
    """Return a workload entry for a call that ends at ``end_ms``, or never if that is None."""
    takes = None if end_ms is None else end_ms - start_ms
    return scripts.call(start_ms, "n1", takes=takes, outcome=outcome)


STUCK_CALL = call_to_n1(start_ms=INVOKED_MS, end_ms=None)


def causes_of_stall(run, *, call_id=0, at_ms=DEADLINE_MS):
    return scripts.causes(run, PROGRESS, at_ms, "n1", operations=(SimpleNamespace(id=call_id),))


def explain(*steps, calls=(), **scenario):
    """Explain why `STUCK_CALL` has no answer at the deadline, without the common `START`."""
    defaults = {"protocol": Server, "workload": [STUCK_CALL, *calls]}
    run = scripts.play(*steps, **defaults | scenario)
    (stuck,) = (call for call in run.history if call.invoked_us == INVOKED_MS * 1000)
    notes = scripts.notes(causes_of_stall(run, call_id=stuck.id))
    return [note.replace(START, "") for note in notes]


def ping(dst):
    return scripts.Send(dst, scripts.Ping())


def all_to_all(*, at_ms, nodes=3):
    """Let each node send a message to all others."""
    names = [f"n{number + 1}" for number in range(nodes)]
    return [scripts.at(at_ms, src, *(ping(dst) for dst in names if dst != src)) for src in names]


def leads(node, *, at_ms):
    return scripts.at(at_ms, node, role="leader")


def steps_down(node, *, at_ms):
    return scripts.at(at_ms, node, role="follower")


TWO_DOWN = [fault("crash", ["n2", "n3"], from_ms=50)]
NO_MAJORITY = "no majority of the 3 servers was up and connected: "
BOTH_DOWN = f"{NO_MAJORITY}n2, n3 were down"


@pytest.mark.parametrize(
    ("n3_fault", "expected"),
    [
        (fault("crash", "n3", from_ms=100), [f"Cause: {NO_MAJORITY}n2, n3 were down"]),
        (fault("pause", "n3", from_ms=50), [f"Cause: {NO_MAJORITY}n2 was down; n3 was paused"]),
        (fault("crash", "n3", from_ms=101), []),
        (fault("crash", "n3", from_ms=50, until_ms=400), []),
    ],
)
def test_server_is_missing_only_if_it_was_down_or_paused_all_the_time(n3_fault, expected):
    assert explain(faults=[fault("crash", "n2", from_ms=50), n3_fault]) == expected


@pytest.mark.parametrize(
    ("other_call", "causes"),
    [
        (call_to_n1(start_ms=INVOKED_MS - 1, end_ms=149), [f"Cause: {BOTH_DOWN}"]),
        (call_to_n1(start_ms=INVOKED_MS + 1, end_ms=DEADLINE_MS), []),
        (call_to_n1(start_ms=INVOKED_MS + 1, end_ms=DEADLINE_MS + 1), [f"Cause: {BOTH_DOWN}"]),
        (call_to_n1(start_ms=INVOKED_MS + 1, end_ms=102, outcome="fail"), [f"Cause: {BOTH_DOWN}"]),
    ],
    ids=["invoked before", "succeeds in time", "succeeds later", "fails"],
)
def test_missing_majority_is_no_cause_if_a_later_operation_has_succeeded(other_call, causes):
    assert explain(calls=[other_call], faults=TWO_DOWN) == causes


@sb.process(clock=True)
class OnlyVotes(Actor):
    voted_for: str | None = sb.durable(None)


@sb.process(clock=True)
class WithLearners(Server):
    learners: tuple[str, ...] = ("n3",)


@sb.process(clock=True)
class WithVoters(Server):
    voters: tuple[str, ...] = ("n1", "n2")


@sb.contract(voted_for=None)
@sb.process(clock=True)
class WithOtherVotes(Server):
    """Its field ``voted_for`` is not that of Raft."""


@pytest.mark.parametrize("protocol", [Actor, OnlyVotes, WithLearners, WithVoters, WithOtherVotes])
def test_missing_majority_is_only_mentioned_without_rafts_fields_or_known_voters(protocol):
    assert explain(protocol=protocol, faults=TWO_DOWN) == [f"{NO_MAJORITY}n2, n3 were down"]


def test_two_servers_need_a_majority_only_if_they_run_raft():
    pair = {"nodes": 2, "faults": [fault("crash", "n2", from_ms=50)]}
    assert explain(protocol=Actor, **pair) == []
    assert explain(**pair) == [
        "Cause: no majority of the 2 servers was up and connected: n2 was down"
    ]


def test_servers_are_the_nodes_of_the_leaders_kind():
    kinds = {"protocol": {"front": Actor, "back": Server}, "nodes": {"front": 1, "back": 3}}
    faults = [fault("crash", ["n3", "n4"], from_ms=50)]
    assert explain(leads("n2", at_ms=10), faults=faults, **kinds) == [
        f"Cause: {NO_MAJORITY}n3, n4 were down"
    ]


APART = [["n1"], ["n2"], ["n3"]]
SEPARATED = f"Cause: {NO_MAJORITY}dropped messages separated n1 | n2 | n3"


@pytest.mark.parametrize(
    ("steps", "cut", "expected"),
    [
        (all_to_all(at_ms=200), fault("partition", APART, from_ms=50), [SEPARATED]),
        (all_to_all(at_ms=100), fault("partition", APART, from_ms=50), [SEPARATED]),
        (all_to_all(at_ms=500), fault("partition", APART, from_ms=50), [SEPARATED]),
        (all_to_all(at_ms=99), fault("partition", APART, from_ms=50), []),
        (all_to_all(at_ms=501), fault("partition", APART, from_ms=50), []),
        (all_to_all(at_ms=200), fault("partition", APART, from_ms=50, until_ms=400), []),
        (all_to_all(at_ms=200), fault("partition", [["n1"]], from_ms=50), []),
        (all_to_all(at_ms=150) + all_to_all(at_ms=200), fault("partition", APART, from_ms=180), []),
        (
            all_to_all(at_ms=99.5) + all_to_all(at_ms=200),
            fault("partition", APART, from_ms=180),
            [SEPARATED],
        ),
        (all_to_all(at_ms=200)[:1], fault("partition", APART, from_ms=50), []),
        (all_to_all(at_ms=200)[:2], fault("partition", APART, from_ms=50), [SEPARATED]),
    ],
    ids=[
        "dropped",
        "at the start",
        "at the end",
        "before",
        "after",
        "healed",
        "a majority remains",
        "delivered too",
        "sent before",
        "an unused link works",
        "one direction suffices",
    ],
)
def test_link_is_broken_if_a_lasting_fault_dropped_all_of_its_messages(steps, cut, expected):
    assert explain(*steps, faults=[cut]) == expected


@pytest.mark.parametrize(("nodes", "more"), [(4, ""), (5, " | …")])
def test_up_to_four_sides_are_listed(nodes, more):
    cut = fault("partition", [[f"n{number + 1}"] for number in range(nodes)], from_ms=50)
    (note,) = explain(*all_to_all(at_ms=200, nodes=nodes), nodes=nodes, faults=[cut])
    assert note.endswith(f"separated n1 | n2 | n3 | n4{more}")


LEADS = leads("n1", at_ms=10)
DEAF = "Cause: the leader n1 could not hear a majority: the messages to it from n2, n3 were dropped"


@pytest.mark.parametrize(
    ("tenures", "expected"),
    [
        ([LEADS], [DEAF]),
        ([leads("n1", at_ms=100), steps_down("n1", at_ms=500)], [DEAF]),
        ([leads("n1", at_ms=101)], []),
        ([LEADS, steps_down("n1", at_ms=499)], []),
        ([LEADS, leads("n2", at_ms=500)], []),
        ([LEADS, leads("n2", at_ms=501)], [DEAF]),
        ([LEADS, leads("n2", at_ms=20), steps_down("n2", at_ms=100)], [DEAF]),
        ([LEADS, leads("n2", at_ms=20), steps_down("n2", at_ms=101)], []),
        ([leads("n2", at_ms=10)], []),
        ([], []),
    ],
)
def test_leader_is_deaf_only_if_it_alone_led_all_the_time(tenures, expected):
    cut = fault("partition", {"from": ["n2", "n3"], "to": "n1"}, from_ms=50)
    assert explain(*tenures, *all_to_all(at_ms=200), faults=[cut]) == expected


def test_leader_that_only_cannot_send_or_is_paused_is_not_deaf():
    mute = fault("partition", {"from": "n1", "to": ["n2", "n3"]}, from_ms=50)
    assert explain(LEADS, *all_to_all(at_ms=200), faults=[mute]) == []
    paused = [fault("partition", [["n1"]], from_ms=50), fault("pause", "n1", from_ms=50)]
    assert explain(LEADS, *all_to_all(at_ms=200), faults=paused) == []


def write(node, *, at_ms):
    """Let a node change a durable field, and send n1 a message that waits for the disk."""
    return scripts.at(at_ms, node, ping("n1"), voted_for=f"at {at_ms}")


N1_ASKS_N2 = scripts.on("n1", scripts.Put, ping("n2"))
DISK = "Cause: messages have waited for the disk of n2 since {:.3f}s"


@pytest.mark.parametrize(
    ("steps", "faults", "expected"),
    [
        (
            [leads("n2", at_ms=10), write("n2", at_ms=50), write("n2", at_ms=60)],
            [],
            [DISK.format(0.05)],
        ),
        ([leads("n2", at_ms=10), write("n2", at_ms=101)], [], [DISK.format(0.101)]),
        ([leads("n2", at_ms=10), write("n2", at_ms=102)], [], []),
        ([leads("n2", at_ms=10), scripts.at(50, "n2", voted_for="n2")], [], []),
        ([write("n2", at_ms=50)], [], []),
        (
            [write("n2", at_ms=50), write("n3", at_ms=300)],
            [],
            [DISK.format(0.05) + ", of n3 since 0.300s"],
        ),
        ([write("n2", at_ms=50), write("n3", at_ms=501)], [], []),
        ([write("n2", at_ms=50), write("n3", at_ms=50)], [fault("pause", "n3", from_ms=400)], []),
        (
            [write("n2", at_ms=50), write("n3", at_ms=50)],
            [fault("link", "n2", from_ms=0, until_ms=200, loss="100%")],
            [],
        ),
    ],
    ids=[
        "leader",
        "as the request arrives",
        "after that",
        "no message waits",
        "minority",
        "too many",
        "after the violation",
        "paused",
        "never reached",
    ],
)
def test_disks_are_the_cause_if_they_hold_up_the_leader_or_a_majority(steps, faults, expected):
    assert explain(N1_ASKS_N2, *steps, disk={"sync": "900ms"}, faults=faults) == expected


@sb.process(clock=True)
class Reconfigurable(Server):
    configuration: scripts.Configuration = sb.durable(scripts.Configuration(()))


def uses(node, voters, outgoing=(), *, at_ms):
    """Let a node switch to a configuration, which is joint if it has ``outgoing`` voters."""
    configuration = scripts.Configuration(tuple(voters), tuple(outgoing))
    return scripts.at(at_ms, node, configuration=configuration)


ALL = ("n1", "n2", "n3")


@pytest.mark.parametrize(
    ("steps", "voters"),
    [
        ([uses("n1", ALL, at_ms=10)], "the 3 servers"),
        ([uses("n1", ["n1", "n2"], at_ms=10)], "the voters in force (n1, n2)"),
        ([uses("n1", ALL, ["n1"], at_ms=10)], "the voters in force (n1–n3 jointly with n1)"),
        ([uses("n1", ["n1"], ALL, at_ms=10)], "the voters in force (n1 jointly with n1–n3)"),
        ([uses("n1", ["n1"], at_ms=10), uses("n1", ALL, at_ms=100)], "the 3 servers"),
        ([uses("n1", ["n1"], at_ms=10), uses("n1", ALL, at_ms=101)], None),
        ([uses("n1", ALL, at_ms=10), uses("n1", ["n1"], at_ms=500)], None),
        ([uses("n1", ALL, at_ms=10), uses("n1", ["n1"], at_ms=501)], "the 3 servers"),
        ([uses("n1", ALL, at_ms=10), uses("n2", ["n1"], at_ms=10)], "the 3 servers"),
        (
            [uses("n1", ALL, at_ms=10), uses("n1", ["n1", "n2"], at_ms=200)],
            "the voters in force (n1–n3, or else n1, n2)",
        ),
        ([uses("n1", ALL, ["n1", "n2"], at_ms=10), uses("n1", ALL, at_ms=200)], "the 3 servers"),
    ],
)
def test_majority_is_missing_only_in_all_configurations_that_running_servers_used(steps, voters):
    found = explain(*steps, protocol=Reconfigurable, faults=TWO_DOWN)
    down = "n2 was down" if voters == "the voters in force (n1, n2)" else "n2, n3 were down"
    expected = f"Cause: no majority of {voters} was up and connected: {down}"
    assert found == ([expected] if voters else [])


def test_success_of_a_call_from_the_same_moment_counts():
    other_call = call_to_n1(start_ms=INVOKED_MS, end_ms=INVOKED_MS + 1)
    run = scripts.play(workload=[STUCK_CALL, other_call], protocol=Server, faults=TWO_DOWN)
    assert not causes_of_stall(run)


def test_servers_are_connected_only_if_messages_get_through_both_ways():
    cut = fault("partition", {"from": ["n2", "n3"], "to": "all"}, from_ms=50)
    assert explain(*all_to_all(at_ms=200), faults=[cut]) == [SEPARATED]


def test_random_loss_breaks_no_link():
    loss = fault("link", "all", from_ms=50, loss="99.99%")
    assert explain(*all_to_all(at_ms=200), faults=[loss]) == []


def test_messages_to_a_crashed_server_do_not_show_a_broken_link():
    faults = [fault("crash", ["n2", "n3"], from_ms=150)]
    assert explain(*all_to_all(at_ms=200), faults=faults) == []


@sb.process(clock=True)
class ReconfigurableWithLearners(Reconfigurable):
    learners: tuple[str, ...] = ("n3",)


def test_configuration_names_the_voters_of_servers_that_list_learners():
    found = explain(uses("n1", ALL, at_ms=10), protocol=ReconfigurableWithLearners, faults=TWO_DOWN)
    assert found == [f"Cause: {NO_MAJORITY}n2, n3 were down"]


def test_disk_of_a_node_that_is_no_server_is_not_listed():
    kinds = {"protocol": {"back": Server, "front": OnlyVotes}, "nodes": {"back": 3, "front": 1}}
    steps = [leads("n2", at_ms=10), N1_ASKS_N2]
    found = explain(
        *steps, write("n2", at_ms=50), write("n4", at_ms=50), disk={"sync": "900ms"}, **kinds
    )
    assert found == [DISK.format(0.05)]


def test_up_to_four_disks_are_listed():
    writes = [write(f"n{number}", at_ms=50 + number) for number in range(2, 8)]
    (note,) = explain(N1_ASKS_N2, *writes, nodes=7, disk={"sync": "900ms"})
    assert "of n5" in note and "of n6" not in note


def test_configuration_of_a_node_that_is_no_server_does_not_count():
    kinds = {
        "protocol": {"a": Reconfigurable, "b": ReconfigurableWithLearners},
        "nodes": {"a": 3, "b": 1},
    }
    steps = [LEADS, uses("n1", ALL, at_ms=10), uses("n4", ["n1"], at_ms=10)]
    assert explain(*steps, faults=TWO_DOWN, **kinds) == [f"Cause: {NO_MAJORITY}n2, n3 were down"]


@pytest.mark.parametrize(
    ("others", "start"),
    [(Actor, ""), (WithLearners, ""), (Reconfigurable, "Cause: ")],
    ids=["no Raft", "learners", "configuration"],
)
def test_servers_of_two_kinds_need_a_majority_only_if_all_run_raft_and_vote(others, start):
    kinds = {"protocol": {"a": Server, "b": others}, "nodes": {"a": 1, "b": 2}}
    assert explain(faults=TWO_DOWN, **kinds) == [start + BOTH_DOWN]


def test_voters_are_unknown_once_a_server_has_left_the_cluster():
    run = scripts.play(protocol=Server, workload=[STUCK_CALL], faults=TWO_DOWN)
    run.cluster.nodes.pop("n3", None)  # as `Cluster.leave` does
    assert scripts.notes(causes_of_stall(run)) == [START + BOTH_DOWN]


@sb.operation
class Edit:
    changes: tuple[str, ...]


@sb.process(clock=True)
class Administered(Server):
    @sb.on_operation(ChangeMembership, Edit)
    def ignore(self, ctx, request, operation):
        pass


@sb.process(clock=True)
class AdministeredWithConfiguration(Administered):
    configuration: scripts.Configuration = sb.durable(scripts.Configuration(ALL))


def request_changes(operation, *changes):
    return {"at": "20ms", "node": "n1", "invoke": operation, "with": {"changes": list(changes)}}


REMOVAL = request_changes("ChangeMembership", {"remove": "n3"})


@pytest.mark.parametrize(
    ("protocol", "request_", "expected"),
    [
        (Administered, REMOVAL, BOTH_DOWN),
        (Administered, request_changes("Edit", "title"), f"Cause: {BOTH_DOWN}"),
        (
            AdministeredWithConfiguration,
            REMOVAL,
            "Cause: no majority of the voters in force (n1–n3) was up and connected:"
            " n2, n3 were down",
        ),
    ],
    ids=["voters unknown", "other changes", "voters known"],
)
def test_only_a_configuration_tells_who_votes_after_a_change_of_membership_was_requested(
    protocol, request_, expected
):
    assert explain(calls=[request_], protocol=protocol, faults=TWO_DOWN) == [expected]


def test_leader_at_the_end_of_the_run_is_that_of_a_call_that_fails_at_that_instant():
    run = scripts.play(
        LEADS,
        *all_to_all(at_ms=1000),
        protocol=Server,
        workload=[call_to_n1(start_ms=1000, end_ms=1000, outcome="fail")],
        faults=[fault("partition", {"from": ["n2", "n3"], "to": "n1"}, from_ms=50)],
    )
    (cause,) = causes_of_stall(run, at_ms=1000)
    assert cause.reason == "deaf-leader"


@pytest.mark.parametrize(
    ("lasting", "blocks"),
    [
        (fault("hold", "n1", from_ms=50), True),
        (fault("disk", "n1", from_ms=50, fault="torn"), False),
    ],
)
def test_only_a_fault_of_the_network_blocks_messages(lasting, blocks):
    (record,) = scripts.play(protocol=Server, faults=[lasting]).fault_records
    assert blocks_messages(record, DEADLINE_MS * 1000) is blocks
