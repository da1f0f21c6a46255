"""Drifting clocks or a ring let no defect pass that ``checks: auto`` catches without them."""

import pytest

from tests.sabotage.defects import Defect
from tests.sabotage.environments import MOVED_ROWS, compare, comparisons_of
from tests.sabotage.matrix import load
from tests.sabotage.rows import ENVIRONMENTS

pytestmark = pytest.mark.slow


def test_a_row_runs_in_the_environment_that_it_names():
    plain = load("gossip@plain", "faults", Defect("control"))
    drifting = load("gossip@drift", "faults", Defect("control"))
    ring = load("gossip@ring", "faults", Defect("control"))
    assert not plain.clocks
    assert any(ppm for _, ppm in drifting.clocks.values())
    assert set(ring.topology.neighbours("n1")) == {"n2", "n5"}


@pytest.mark.parametrize("name", ["heartbeat@drift", "gossip@drift", "gossip@ring", "raft@drift"])
def test_a_class_that_does_nothing_does_not_pass(name):
    assert not compare(name, Defect("nothing")).is_new_survivor


def test_a_defect_that_an_environment_hides_is_a_new_survivor(monkeypatch):
    """Only `linearizable` notices a Raft that acknowledges writes without executing them."""
    monkeypatch.setitem(ENVIRONMENTS, "blind", ({"checks": ["replicated-log"]}, ("raft",)))
    cell = compare("raft@blind", Defect("fake", "Put"))
    assert (cell.result.status, cell.plain.status) == ("survived", "caught")
    assert cell.is_new_survivor


@pytest.mark.long
@pytest.mark.parametrize("name", MOVED_ROWS)
def test_no_cell_is_a_new_survivor(name):
    assert [str(cell) for cell in comparisons_of(name) if cell.is_new_survivor] == []
