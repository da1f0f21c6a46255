"""Cycle search in the dependency graph, and the SAT solver for version orders."""

from __future__ import annotations

from splitbrain.sim.check.transactions.dependency_graph import Dependency, Graph, Reason
from splitbrain.sim.check.transactions.sat_solver import OrderSolver, negate

WW, RW = Reason("ww", "x"), Reason("rw", "x")


def test_each_component_yields_its_shortest_cycle() -> None:
    graph = Graph(7)
    for before, after in [(0, 1), (1, 2), (2, 3), (3, 0), (2, 0), (3, 4), (5, 6), (6, 5)]:
        graph.add(before, after, WW)
    components = graph.components()
    assert components == [[0, 1, 2, 3], [5, 6]]
    cycles = [[d.before for d in graph.shortest_cycle(component)] for component in components]
    assert cycles == [[0, 1, 2], [5, 6]]


def test_auxiliary_vertices_do_not_count_in_cycles() -> None:
    graph = Graph(3)
    joint = graph.add_hub()
    graph.add(0, joint, RW)
    graph.add(joint, 1, None)
    graph.add(1, 2, WW)
    graph.add(2, 0, WW)
    (component,) = graph.components()
    assert graph.shortest_cycle(component) == [
        Dependency(0, 1, RW),
        Dependency(1, 2, WW),
        Dependency(2, 0, WW),
    ]


def test_split_graph_allows_write_skew() -> None:
    graph = Graph(2, split=True)
    graph.add(graph.read_vertex(0), graph.write_vertex(1), RW)
    graph.add(graph.read_vertex(1), graph.write_vertex(0), RW)
    assert graph.components() == []
    graph.add(graph.write_vertex(0), graph.read_vertex(1), WW)
    assert len(graph.components()) == 1


def test_solver_satisfies_or_refutes_ordering_clauses() -> None:
    """Each clause lists alternative orderings of two of the three version chains."""
    ab, bc, ca = (0, 0, 1), (0, 1, 2), (0, 2, 0)
    choices = OrderSolver(doubt=lambda pair: pair[1])
    choices.add([ab, bc])
    choices.add([negate(ab)])
    choices.add([(5, 0, 1), (5, 1, 2)])
    taken = choices.solve(1_000)
    assert isinstance(taken, dict)
    assert negate(ab) in taken and bc in taken and (5, 0, 1) in taken
    choices.add([negate(bc), ca])
    choices.add([negate(bc), negate(ca)])
    contradiction = choices.solve(1_000)
    assert isinstance(contradiction, list) and len(contradiction) == 4
