"""The record of a class says how it relates to the bundled protocols."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.storage_node import StorageNode
from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.replication.dynamo import Dynamo
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.process.registry import resolve


class OneAck(Dynamo):
    w = 1


class Grandchild(OneAck):
    pass


class Watchful(Lifeguard):
    pass


@sb.process
class FromScratch:
    me: sb.NodeId


def test_bundled_class_is_its_own_base():
    tested = under_test(RaftServer)
    assert (tested.base, tested.family, tested.own_classes) == (RaftServer, "raft", ())
    assert not tested.is_changed and not tested.is_subclass


def test_seeded_bug_is_changed_but_has_no_code_of_a_user():
    tested = under_test(resolve("raft", "votes-twice").cls)
    assert (tested.base, tested.own_classes, tested.defaults) == (RaftServer, (), [])
    assert tested.is_changed and not tested.is_subclass


def test_subclass_has_the_code_and_the_defaults_of_its_parents():
    tested = under_test(Grandchild)
    assert tested.is_subclass and tested.family == "dynamo"
    assert tested.own_classes == (Grandchild, OneAck)
    assert [(default.key, default.value) for default in tested.defaults] == [("w", 1)]


def test_family_is_that_of_the_nearest_bundled_class():
    assert under_test(Watchful).family == "lifeguard"  # which extends SWIM
    assert under_test(StorageNode).family == ""  # which extends the heartbeat detector


def test_class_written_from_scratch_has_no_base():
    tested = under_test(FromScratch)
    assert (tested.base, tested.family, tested.own_classes) == (None, "", (FromScratch,))
    assert not tested.is_changed
