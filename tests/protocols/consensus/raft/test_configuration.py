"""Raft configurations: normalization, transitions and error messages."""

from __future__ import annotations

import pickle
import subprocess
import sys
from dataclasses import replace
from typing import Any

import pytest

from splitbrain.protocols.canonical import describe_mutability, digest, to_json_data
from splitbrain.protocols.consensus.raft.configuration import (
    NO_NODE,
    AddLearner,
    AddVoter,
    Configuration,
    ConfigurationError,
    Remove,
    Update,
)

THREE = Configuration(("n1", "n2", "n3"))


def test_groups_are_sorted_and_free_of_repetitions() -> None:
    configuration = Configuration(voters=frozenset({"n3", "n1", "n2"}), learners=["l2", "l1", "l2"])
    assert configuration == Configuration(voters=("n1", "n2", "n3"), learners=("l1", "l2"))
    assert hash(configuration) == hash(
        Configuration(voters=["n2", "n3", "n1"], learners=("l1", "l2"))
    )
    assert configuration.voters == ("n1", "n2", "n3") and configuration.learners == ("l1", "l2")


def test_a_configuration_is_a_value_that_messages_and_traces_can_hold() -> None:
    configuration = THREE.enter_joint(auto_leave=True, changes=[AddVoter("n4"), AddLearner("n1")])
    assert describe_mutability(configuration) is None
    assert pickle.loads(pickle.dumps(configuration)) == configuration == replace(configuration)
    assert to_json_data(configuration) == {
        "$": "Configuration",
        "voters": ["n2", "n3", "n4"],
        "learners": [],
        "voters_outgoing": ["n1", "n2", "n3"],
        "learners_next": ["n1"],
        "auto_leave": True,
    }
    assert digest(configuration) != digest(replace(configuration, auto_leave=False))


def test_members_voters_and_learners() -> None:
    configuration = Configuration(
        voters=("n5", "n1"),
        learners=("n4",),
        voters_outgoing=("n1", "n2", "n3"),
        learners_next=("n3",),
    )
    assert configuration.is_joint and not THREE.is_joint
    assert configuration.members() == ("n1", "n2", "n3", "n4", "n5")
    voters = [node for node in configuration.members() if configuration.is_voter(node)]
    assert voters == ["n1", "n2", "n3", "n5"]
    assert configuration.learners == ("n4",)
    assert "n4" in configuration and "n3" in configuration and "n9" not in configuration
    assert THREE.members() == THREE.voters and Configuration().members() == ()


def test_the_text_shows_both_halves() -> None:
    configuration = Configuration(
        voters=("n5", "n1"),
        learners=("n4",),
        voters_outgoing=("n1", "n3"),
        learners_next=("n3",),
        auto_leave=True,
    )
    assert str(configuration) == "(n1 n5)&&(n1 n3) learners=(n4) learners_next=(n3) auto_leave"
    assert (str(THREE), str(Configuration())) == ("(n1 n2 n3)", "()")


# §4.1


def test_a_simple_change_differs_in_one_voter() -> None:
    four = THREE.apply_simple_change([AddVoter("n4"), AddLearner("l1")])
    assert four == Configuration(voters=("n1", "n2", "n3", "n4"), learners=("l1",))
    assert four.apply_simple_change([Remove("n1"), Remove("l1")]) == Configuration(
        ("n2", "n3", "n4")
    )
    assert four.apply_simple_change([AddVoter("l1")]).voters == ("l1", "n1", "n2", "n3", "n4")
    assert four.apply_simple_change([AddLearner("n2")]) == Configuration(
        voters=("n1", "n3", "n4"), learners=("l1", "n2")
    )


def test_first_voter_can_join_an_empty_configuration() -> None:
    assert Configuration().apply_simple_change([AddVoter("n1")]) == Configuration(("n1",))


@pytest.mark.parametrize(
    "changes",
    [(), (AddVoter("n1"),), (Remove("n9"),), (Update("n1"), Update("n9")), (AddVoter(NO_NODE),)],
)
def test_redundant_changes_are_no_ops(changes: tuple[Any, ...]) -> None:
    assert THREE.apply_simple_change(changes) == THREE
    assert THREE.enter_joint(auto_leave=False, changes=changes).leave_joint() == THREE


# §4.3


def test_joint_consensus_replaces_any_number_of_voters() -> None:
    new = [AddVoter("n7"), AddVoter("n8"), AddVoter("n9"), *map(Remove, THREE.voters)]
    joint = THREE.enter_joint(auto_leave=True, changes=new)
    assert joint == Configuration(
        voters=("n7", "n8", "n9"), voters_outgoing=THREE.voters, auto_leave=True
    )
    assert joint.leave_joint() == Configuration(("n7", "n8", "n9"))


def test_a_demoted_voter_is_a_learner_only_after_the_joint_configuration() -> None:
    joint = THREE.enter_joint(auto_leave=False, changes=[AddLearner("n1"), AddLearner("l1")])
    assert (joint.learners, joint.learners_next) == (("l1",), ("n1",))
    assert joint.is_voter("n1") and "n1" not in joint.learners
    assert joint.leave_joint() == Configuration(voters=("n2", "n3"), learners=("l1", "n1"))
    restored = THREE.enter_joint(auto_leave=False, changes=[AddLearner("n1"), AddVoter("n1")])
    assert restored.learners_next == ()


# Errors say what was given, what is allowed and what to try.


@pytest.mark.parametrize(
    ("change", "says"),
    [
        (
            lambda: THREE.apply_simple_change([Remove("n1"), AddVoter("n4")]),
            "n1, n4 differ; .* enter_joint",
        ),
        (
            lambda: THREE.apply_simple_change([Remove(n) for n in THREE.voters]),
            "removed all voters .*keep",
        ),
        (
            lambda: THREE.enter_joint(auto_leave=True, changes=[Remove(n) for n in THREE.voters]),
            "removed all voters",
        ),
        (
            lambda: THREE.enter_joint(auto_leave=True, changes=()).apply_simple_change([]),
            r"\(n1 n2 n3\)&&.* is joint: no change",
        ),
        (
            lambda: THREE.enter_joint(auto_leave=True, changes=()).enter_joint(
                auto_leave=True, changes=()
            ),
            "already: call leave_joint",
        ),
        (
            lambda: Configuration().enter_joint(auto_leave=True, changes=[AddVoter("n1")]),
            "without voters .* first",
        ),
        (lambda: Configuration().apply_simple_change([AddLearner("n1")]), "removed all voters"),
        (lambda: THREE.leave_joint(), r"\(n1 n2 n3\) is not joint"),
        (lambda: THREE.apply_simple_change(["n4"]), "'n4' is not a change; give AddVoter"),
        (lambda: THREE.enter_joint(auto_leave=True, changes=[AddVoter]), "is not a change"),
        (
            lambda: Configuration("n1"),
            r"voters='n1' is invalid, expected: a sequence of node names, such as \('n1',\)",
        ),
        (lambda: Configuration(("n1", "")), "a node's name must not be empty"),
        (lambda: Configuration(voters=("n1",), learners=("n1",)), "n1 is a learner and a voter"),
        (
            lambda: Configuration(voters=("n1",), learners=("n2",), voters_outgoing=("n2",)),
            "n2 is a learner and a voter",
        ),
        (
            lambda: Configuration(voters=("n1",), voters_outgoing=("n1",), learners_next=("n1",)),
            "n1 is in learners_next, but stays",
        ),
        (
            lambda: Configuration(voters=("n1",), voters_outgoing=("n2",), learners_next=("n3",)),
            "must be a subset of voters_outgoing",
        ),
        (lambda: Configuration(voters=(), voters_outgoing=("n1",)), "needs at least one voter"),
        (lambda: Configuration(("n1",), auto_leave=True), "give voters_outgoing too"),
    ],
)
def test_invalid_changes_raise_descriptive_errors(change: Any, says: str) -> None:
    with pytest.raises(ConfigurationError, match=says):
        change()


@pytest.mark.slow
def test_nothing_depends_on_the_order_of_hashes() -> None:
    program = (
        "from splitbrain.protocols.consensus.raft.configuration import *\n"
        "c = Configuration({'n%d' % i for i in range(9)}, {'l1', 'l2', 'l3'})\n"
        "c = c.enter_joint(True, [AddLearner('n3'), AddLearner('n4'), Remove('n5')])\n"
        "print(c, c.members(), c.leave_joint())\n"
    )
    outputs = {
        subprocess.run(
            [sys.executable, "-c", program],
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": ":".join(sys.path)},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for seed in ("1", "2", "3")
    }
    assert len(outputs) == 1
