"""The rules that put a lack of progress down to a missing majority, a deaf leader or a disk."""

from types import SimpleNamespace

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.report.diagnosis.majorities import blocks_messages
from splitbrain.sim.check.liveness import PROGRESS
from tests.report.rules.scripts import (
    Actor,
    Configuration,
    Ping,
    Put,
    Send,
    Server,
    at,
    call,
    causes,
    fault,
    notes,
    on,
    play,
)

pytestmark = pytest.mark.moderate

START = "no operation invoked from 0.100s to 0.500s succeeded in that time, and "


def explain(*steps, calls=(), **scenario):
    """Explain why the call to n1 at 100 ms has no answer at 500 ms, without the common start."""
    workload = [call(100, "n1", takes=None), *calls]
    run = play(*steps, **{"protocol": Server, "workload": workload} | scenario)
    (stuck,) = (one for one in run.history if one.invoked_us == 100_000)
    found = causes(run, PROGRESS, 500, "n1", operations=(SimpleNamespace(id=stuck.id),))
    return [note.replace(START, "") for note in notes(found)]


def all_to_all(ms, nodes=3):
    names = [f"n{number + 1}" for number in range(nodes)]
    return [at(ms, src, *(Send(dst, Ping()) for dst in names if dst != src)) for src in names]


TWO_DOWN = [fault("crash", ["n2", "n3"], 50)]
NO_MAJORITY = "no majority of the 3 servers was up and connected: "


@pytest.mark.parametrize(
    ("n3_fault", "expected"),
    [
        (fault("crash", "n3", 100), [f"Cause: {NO_MAJORITY}n2, n3 were down"]),
        (fault("pause", "n3", 50), [f"Cause: {NO_MAJORITY}n2 was down; n3 was paused"]),
        (fault("crash", "n3", 101), []),
        (fault("crash", "n3", 50, 400), []),
    ],
)
def test_server_is_missing_only_if_it_was_down_or_paused_all_the_time(n3_fault, expected):
    assert explain(faults=[fault("crash", "n2", 50), n3_fault]) == expected


@pytest.mark.parametrize(
    ("other", "count"),
    [
        (call(99, "n1", takes=50), 1),
        (call(101, "n1", takes=399), 0),
        (call(101, "n1", takes=400), 1),
        (call(101, "n1", outcome="fail"), 1),
    ],
    ids=["invoked before", "succeeds in time", "succeeds later", "fails"],
)
def test_missing_majority_is_no_cause_if_a_later_operation_has_succeeded(other, count):
    assert len(explain(calls=[other], faults=TWO_DOWN)) == count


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
    pair = {"nodes": 2, "faults": [fault("crash", "n2", 50)]}
    assert explain(protocol=Actor, **pair) == []
    assert explain(**pair) == [
        "Cause: no majority of the 2 servers was up and connected: n2 was down"
    ]


def test_servers_are_the_nodes_of_the_leaders_kind():
    kinds = {"protocol": {"front": Actor, "back": Server}, "nodes": {"front": 1, "back": 3}}
    faults = [fault("crash", ["n3", "n4"], 50)]
    assert explain(at(10, "n2", role="leader"), faults=faults, **kinds) == [
        f"Cause: {NO_MAJORITY}n3, n4 were down"
    ]


APART = [["n1"], ["n2"], ["n3"]]
SEPARATED = f"Cause: {NO_MAJORITY}dropped messages separated n1 | n2 | n3"


@pytest.mark.parametrize(
    ("steps", "cut", "expected"),
    [
        (all_to_all(200), fault("partition", APART, 50), [SEPARATED]),
        (all_to_all(100), fault("partition", APART, 50), [SEPARATED]),
        (all_to_all(500), fault("partition", APART, 50), [SEPARATED]),
        (all_to_all(99), fault("partition", APART, 50), []),
        (all_to_all(501), fault("partition", APART, 50), []),
        (all_to_all(200), fault("partition", APART, 50, 400), []),
        (all_to_all(200), fault("partition", [["n1"]], 50), []),
        (all_to_all(150) + all_to_all(200), fault("partition", APART, 180), []),
        (all_to_all(99.5) + all_to_all(200), fault("partition", APART, 180), [SEPARATED]),
        (all_to_all(200)[:1], fault("partition", APART, 50), []),
        (all_to_all(200)[:2], fault("partition", APART, 50), [SEPARATED]),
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
    cut = fault("partition", [[f"n{number + 1}"] for number in range(nodes)], 50)
    (note,) = explain(*all_to_all(200, nodes), nodes=nodes, faults=[cut])
    assert note.endswith(f"separated n1 | n2 | n3 | n4{more}")


LEADS = at(10, "n1", role="leader")
DEAF = "Cause: the leader n1 could not hear a majority: the messages to it from n2, n3 were dropped"


@pytest.mark.parametrize(
    ("tenures", "expected"),
    [
        ([LEADS], [DEAF]),
        ([at(100, "n1", role="leader"), at(500, "n1", role="follower")], [DEAF]),
        ([at(101, "n1", role="leader")], []),
        ([LEADS, at(499, "n1", role="follower")], []),
        ([LEADS, at(500, "n2", role="leader")], []),
        ([LEADS, at(501, "n2", role="leader")], [DEAF]),
        ([LEADS, at(20, "n2", role="leader"), at(100, "n2", role="follower")], [DEAF]),
        ([LEADS, at(20, "n2", role="leader"), at(101, "n2", role="follower")], []),
        ([at(10, "n2", role="leader")], []),
        ([], []),
    ],
)
def test_leader_is_deaf_only_if_it_alone_led_all_the_time(tenures, expected):
    cut = fault("partition", {"from": ["n2", "n3"], "to": "n1"}, 50)
    assert explain(*tenures, *all_to_all(200), faults=[cut]) == expected


def test_leader_that_only_cannot_send_or_is_paused_is_not_deaf():
    mute = fault("partition", {"from": "n1", "to": ["n2", "n3"]}, 50)
    assert explain(LEADS, *all_to_all(200), faults=[mute]) == []
    paused = [fault("partition", [["n1"]], 50), fault("pause", "n1", 50)]
    assert explain(LEADS, *all_to_all(200), faults=paused) == []


def write(ms, node):
    return at(ms, node, Send("n1", Ping()), voted_for=f"at {ms}")


DISK = "Cause: messages have waited for the disk of n2 since {:.3f}s"


@pytest.mark.parametrize(
    ("steps", "faults", "expected"),
    [
        ([at(10, "n2", role="leader"), write(50, "n2"), write(60, "n2")], [], [DISK.format(0.05)]),
        ([at(10, "n2", role="leader"), write(101, "n2")], [], [DISK.format(0.101)]),
        ([at(10, "n2", role="leader"), write(102, "n2")], [], []),
        ([at(10, "n2", role="leader"), at(50, "n2", voted_for="n2")], [], []),
        ([write(50, "n2")], [], []),
        ([write(50, "n2"), write(300, "n3")], [], [DISK.format(0.05) + ", of n3 since 0.300s"]),
        ([write(50, "n2"), write(501, "n3")], [], []),
        ([write(50, "n2"), write(50, "n3")], [fault("pause", "n3", 400)], []),
        ([write(50, "n2"), write(50, "n3")], [fault("link", "n2", 0, 200, loss="100%")], []),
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
    request = on("n1", Put, Send("n2", Ping()))
    assert explain(request, *steps, disk={"sync": "900ms"}, faults=faults) == expected


@sb.process(clock=True)
class Reconfigurable(Server):
    configuration: Configuration = sb.durable(Configuration(()))


def uses(ms, node, voters, outgoing=()):
    return at(ms, node, configuration=Configuration(tuple(voters), tuple(outgoing)))


ALL = ("n1", "n2", "n3")


@pytest.mark.parametrize(
    ("steps", "voters"),
    [
        ([uses(10, "n1", ALL)], "the 3 servers"),
        ([uses(10, "n1", ["n1", "n2"])], "the voters in force (n1, n2)"),
        ([uses(10, "n1", ALL, ["n1"])], "the voters in force (n1–n3 jointly with n1)"),
        ([uses(10, "n1", ["n1"], ALL)], "the voters in force (n1 jointly with n1–n3)"),
        ([uses(10, "n1", ["n1"]), uses(100, "n1", ALL)], "the 3 servers"),
        ([uses(10, "n1", ["n1"]), uses(101, "n1", ALL)], None),
        ([uses(10, "n1", ALL), uses(500, "n1", ["n1"])], None),
        ([uses(10, "n1", ALL), uses(501, "n1", ["n1"])], "the 3 servers"),
        ([uses(10, "n1", ALL), uses(10, "n2", ["n1"])], "the 3 servers"),
        (
            [uses(10, "n1", ALL), uses(200, "n1", ["n1", "n2"])],
            "the voters in force (n1–n3, or else n1, n2)",
        ),
        ([uses(10, "n1", ALL, ["n1", "n2"]), uses(200, "n1", ALL)], "the 3 servers"),
    ],
)
def test_majority_is_missing_only_in_all_configurations_that_running_servers_used(steps, voters):
    found = explain(*steps, protocol=Reconfigurable, faults=TWO_DOWN)
    down = "n2 was down" if voters == "the voters in force (n1, n2)" else "n2, n3 were down"
    expected = f"Cause: no majority of {voters} was up and connected: {down}"
    assert found == ([expected] if voters else [])


def test_success_of_a_call_from_the_same_moment_counts():
    run = play(
        workload=[call(100, "n1", takes=None), call(100, "n1")], protocol=Server, faults=TWO_DOWN
    )
    assert not causes(run, PROGRESS, 500, "n1", operations=(SimpleNamespace(id=0),))


def test_servers_are_connected_only_if_messages_get_through_both_ways():
    cut = fault("partition", {"from": ["n2", "n3"], "to": "all"}, 50)
    assert explain(*all_to_all(200), faults=[cut]) == [SEPARATED]


def test_random_loss_breaks_no_link():
    assert explain(*all_to_all(200), faults=[fault("link", "all", 50, loss="99.99%")]) == []


def test_messages_to_a_crashed_server_do_not_show_a_broken_link():
    faults = [fault("crash", ["n2", "n3"], 150)]
    assert explain(*all_to_all(200), faults=faults) == []


@sb.process(clock=True)
class ReconfigurableWithLearners(Reconfigurable):
    learners: tuple[str, ...] = ("n3",)


def test_configuration_names_the_voters_of_servers_that_list_learners():
    found = explain(uses(10, "n1", ALL), protocol=ReconfigurableWithLearners, faults=TWO_DOWN)
    assert found == [f"Cause: {NO_MAJORITY}n2, n3 were down"]


def test_disk_of_a_node_that_is_no_server_is_not_listed():
    kinds = {"protocol": {"back": Server, "front": OnlyVotes}, "nodes": {"back": 3, "front": 1}}
    steps = [at(10, "n2", role="leader"), on("n1", Put, Send("n2", Ping()))]
    found = explain(*steps, write(50, "n2"), write(50, "n4"), disk={"sync": "900ms"}, **kinds)
    assert found == [DISK.format(0.05)]


def test_up_to_four_disks_are_listed():
    writes = [write(50 + number, f"n{number}") for number in range(2, 8)]
    request = on("n1", Put, Send("n2", Ping()))
    (note,) = explain(request, *writes, nodes=7, disk={"sync": "900ms"})
    assert "of n5" in note and "of n6" not in note


def test_configuration_of_a_node_that_is_no_server_does_not_count():
    kinds = {
        "protocol": {"a": Reconfigurable, "b": ReconfigurableWithLearners},
        "nodes": {"a": 3, "b": 1},
    }
    steps = [LEADS, uses(10, "n1", ALL), uses(10, "n4", ["n1"])]
    assert explain(*steps, faults=TWO_DOWN, **kinds) == [f"Cause: {NO_MAJORITY}n2, n3 were down"]


BOTH_DOWN = f"{NO_MAJORITY}n2, n3 were down"


@pytest.mark.parametrize(
    ("others", "start"),
    [(Actor, ""), (WithLearners, ""), (Reconfigurable, "Cause: ")],
    ids=["no Raft", "learners", "configuration"],
)
def test_servers_of_two_kinds_need_a_majority_only_if_all_run_raft_and_vote(others, start):
    kinds = {"protocol": {"a": Server, "b": others}, "nodes": {"a": 1, "b": 2}}
    assert explain(faults=TWO_DOWN, **kinds) == [start + BOTH_DOWN]


def test_voters_are_unknown_once_a_server_has_left_the_cluster():
    workload = [call(100, "n1", takes=None)]
    run = play(protocol=Server, workload=workload, faults=TWO_DOWN)
    run.cluster.nodes.pop("n3", None)  # as `Cluster.leave` does
    found = causes(run, PROGRESS, 500, "n1", operations=(SimpleNamespace(id=0),))
    assert notes(found) == [START + BOTH_DOWN]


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
    configuration: Configuration = sb.durable(Configuration(ALL))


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
    run = play(
        LEADS,
        *all_to_all(1000),
        protocol=Server,
        workload=[call(1000, "n1", takes=0, outcome="fail")],
        faults=[fault("partition", {"from": ["n2", "n3"], "to": "n1"}, 50)],
    )
    (cause,) = causes(run, PROGRESS, 1000, "n1", operations=(SimpleNamespace(id=0),))
    assert cause.reason == "deaf-leader"


@pytest.mark.parametrize(
    ("lasting", "blocks"),
    [(fault("hold", "n1", 50), True), (fault("disk", "n1", 50, fault="torn"), False)],
)
def test_only_a_fault_of_the_network_blocks_messages(lasting, blocks):
    (record,) = play(protocol=Server, faults=[lasting]).fault_records
    assert blocks_messages(record, 500_000) is blocks
