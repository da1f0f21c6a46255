"""The bundled enums equal their lower-case names, and are otherwise ordinary enums."""

import pickle
import pkgutil
from enum import Enum
from importlib import import_module

import pytest

import splitbrain as sb
from splitbrain import protocols
from splitbrain.protocols.canonical import encode, to_json_data
from splitbrain.protocols.consensus.raft.state import Role
from splitbrain.protocols.election.leading import Role as ElectionRole
from splitbrain.protocols.named import Named

TWO_LEADERS = {
    "protocol": "raft",
    "nodes": 3,
    "link": "10ms",
    "parameters": {"pre_vote": False, "sticky_leader": False},
    "faults": [{"at": "10ms", "fire": ["n1", "n2"]}],
    "duration": "1s",
}


def bundled_enums():
    names = [one.name for one in pkgutil.walk_packages(protocols.__path__, "splitbrain.protocols.")]
    return {
        value
        for name in names
        for value in vars(import_module(name)).values()
        if isinstance(value, type) and issubclass(value, Enum) and value.__module__ == name
    }


@pytest.mark.moderate
def test_every_member_of_a_bundled_enum_equals_its_spelling_in_a_trace():
    members = [member for cls in bundled_enums() for member in cls]
    assert Role.PRE_CANDIDATE in members
    for member in members:
        word = to_json_data(member)
        assert (member == word, word == member, member != word) == (True, True, False)
        assert member in {word} and word in {member}
        assert encode(member) != encode(word)
        assert pickle.loads(pickle.dumps(member)) is member


def test_a_member_equals_nothing_else():
    others = ("LEADER", "follower", Role.LEADER.value, Role.FOLLOWER, ElectionRole.LEADER, None)
    assert [other for other in others if other == Role.LEADER] == []
    assert Role.LEADER.value == 4 and Role(4) is Role["LEADER"]


def one_leader(state):
    return sum(p.role == "leader" for p in state.processes) <= 1


def test_a_property_that_spells_the_role_as_a_string_finds_two_leaders():
    scenario = TWO_LEADERS | {"checks": [{"always": {"that": one_leader}}]}
    assert sb.run(scenario | {"mistake": "votes-twice"}, trace=False).verdict == "violated"
    assert sb.run(scenario, trace=False).verdict == "ok"


def test_raft_compares_its_enums_by_identity(monkeypatch):
    calls = []
    monkeypatch.setattr(Named, "__eq__", lambda self, other: calls.append(self) or self is other)
    run = sb.run(TWO_LEADERS | {"traffic": {"think": "10ms"}}, trace=False)
    assert run.history and not calls
