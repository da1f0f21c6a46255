"""Model checking must not pass on observations that leave a simulated run inconclusive."""

import pytest

import splitbrain as sb
from splitbrain.sim.explore.history_properties import commit_alike, counted
from splitbrain.sim.validation import FieldError
from tests.scenarios.checks.scripted import Actor

NODES = ("n1", "n2")


@sb.observation
class Began:
    participants: tuple = ()


@sb.observation
class Decided:
    commit: object


@sb.observation
class Recorded:
    snapshot: int = 1
    balance: int = 0
    arrived: int = 0


@pytest.fixture
def verdict(monkeypatch):
    def check(required, *script):
        monkeypatch.setattr(Actor, "script", lambda self: script)
        nodes = {node: Actor(me=node) for node in NODES}
        model = sb.Model(nodes=nodes, timeouts=len(script), properties=(required,))
        return sb.explore(model).verdict.verdict

    return check


@pytest.mark.parametrize(("other", "expected"), [(False, "ok"), (True, "violated")])
def test_commit_needs_began_but_no_transaction_id(verdict, other, expected):
    decisions = ("n1", Decided(False)), ("n2", Decided(other))
    assert verdict(commit_alike(), *decisions) == "unknown"
    assert verdict(commit_alike(), ("n1", Began()), *decisions) == expected


def test_unreadable_decision_is_an_error(verdict):
    with pytest.raises(FieldError, match="global-commit"):
        verdict(commit_alike(), ("n1", Began()), ("n2", Decided("global-commit")))


def test_snapshot_needs_every_node(verdict):
    assert verdict(counted(NODES, 0), ("n1", Recorded())) == "unknown"
    assert verdict(counted(NODES, 0), ("n1", Recorded()), ("n2", Recorded())) == "ok"
