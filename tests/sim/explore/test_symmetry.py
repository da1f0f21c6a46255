"""Symmetry reduction: its preconditions and the renaming of nodes."""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import Inner
from splitbrain.protocols.values import Log, Map
from splitbrain.sim.explore import Model, explore, without
from splitbrain.sim.explore.symmetry import rename_nodes
from splitbrain.sim.validation import FieldError
from tests.sim.explore.models.raft_election import IRRELEVANT, election
from tests.sim.explore.models.small import Ask, Asking, Keeper, Sender
from tests.sim.explore.models.two_phase import Commit, Rm, orbits


def test_symmetry_requires_equivalent_nodes() -> None:
    with pytest.raises(FieldError, match="one class whose parameters differ only by their ids"):
        explore(
            Model(nodes={"a": Sender(me="a", to="b"), "b": Keeper(me="b")}, symmetric=("a", "b"))
        )
    called = Model(nodes={n: Asking(me=n) for n in "ab"}, operations={"a": (Ask(1),)})
    with pytest.raises(FieldError, match="receive no operations"):
        explore(called.but(symmetric=("a", "b")))


@pytest.mark.slow
def test_servers_that_know_each_other_are_symmetric() -> None:
    """The state count equals the brute-force orbit count, although peer lists differ in order.

    Configurations are sorted tuples of ids, which renaming leaves unsorted. The view omits them
    (they never change here); otherwise no two states would be symmetric.
    """
    fixed = ("configuration", "configurations", "others")
    view = without(*IRRELEVANT, *fixed)
    model = election(2, timeouts=1, history=None, record=None, properties=(), view=view)
    alike = model.but(symmetric=("n1", "n2"))
    assert explore(alike).unique == orbits(alike)
    assert explore(model).unique > orbits(alike) >= explore(model).unique / 2


def test_renaming_reaches_all_nested_values() -> None:
    swap = {"a": "b", "b": "a"}
    assert rename_nodes(("a", frozenset("a"), Map({"a": Log(["b"])}), Rm.ABORTED, 1), swap) == (
        "b", frozenset("b"), Map({"b": Log(["a"])}), Rm.ABORTED, 1,
    )  # fmt: skip
    assert rename_nodes(Inner("a", Commit()), {"x": "y"}) == Inner("a", Commit())
