"""State counts of Stateright's examples single-copy-register, linearizable-register and paxos.

The numbers are those that its own tests pin, for two clients. Its semantics: messages arrive at
most once and in any order, an ignored message stays where it is (``keep_ignored``), and the record
of a linearizability tester is part of the state.
"""

from __future__ import annotations

import pytest

from splitbrain.sim.check.result import Violated
from splitbrain.sim.explore.explorer import explore
from tests.sim.explore.models.registers import abd, paxos, single_copy


@pytest.mark.moderate
def test_a_single_copy_is_linearizable() -> None:
    found = explore(single_copy())
    assert (found.unique, found.exhausted, found.verdict.verdict) == (93, True, "ok")


def test_two_unreplicated_copies_are_not_linearizable() -> None:
    """The client reads the old value at the server that nobody wrote to: put, ok, get, ok."""
    found = explore(single_copy(servers=2))
    assert isinstance(found.results["linearizable"], Violated)
    assert len(found.paths["linearizable"].steps) == 4
    assert found.unique < 20


@pytest.mark.moderate
def test_abd_is_linearizable() -> None:
    found = explore(abd())
    assert (found.unique, found.exhausted, found.verdict.verdict) == (544, True, "ok")


@pytest.mark.moderate
def test_consuming_ignored_messages_adds_abd_states() -> None:
    """There are 82 more states, since late acknowledgements may or may not be in flight."""
    found = explore(abd(keep_ignored=False))
    assert (found.unique, found.exhausted, found.verdict.verdict) == (626, True, "ok")


@pytest.mark.slow
def test_paxos_agrees() -> None:
    found = explore(paxos())
    assert (found.unique, found.exhausted, found.verdict.verdict) == (16_668, True, "ok")
