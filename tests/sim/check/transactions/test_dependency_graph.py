"""Cycle search in the dependency graph, and the SAT solver for version orders."""

from __future__ import annotations

from splitbrain.sim.check.transactions.dependency_graph import Dependency, Graph, Reason
from splitbrain.sim.check.transactions.sat_solver import OrderSolver, negate_literal

WW, RW = Reason("ww", "x"), Reason("rw", "x")


def test_each_component_yields_its_shortest_cycle() -> None:
    graph = Graph(7)
    for before, after in [(0, 1), (1, 2), (2, 3), (3, 0), (2, 0), (3, 4), (5, 6), (6, 5)]:
        graph.add_edge(before, after, WW)
    components = graph.cyclic_components()
    assert components == [[0, 1, 2, 3], [5, 6]]
    cycles = [[d.before for d in graph.shortest_cycle(component)] for component in components]
    assert cycles == [[0, 1, 2], [5, 6]]


def test_auxiliary_vertices_do_not_count_in_cycles() -> None:
    graph = Graph(3)
    joint = graph.add_auxiliary_vertex()
    graph.add_edge(0, joint, RW)
    graph.add_edge(joint, 1, None)
    graph.add_edge(1, 2, WW)
    graph.add_edge(2, 0, WW)
    (component,) = graph.cyclic_components()
    assert graph.shortest_cycle(component) == [
        Dependency(0, 1, RW),
        Dependency(1, 2, WW),
        Dependency(2, 0, WW),
    ]


def test_split_graph_allows_write_skew() -> None:
    graph = Graph(2, split=True)
    graph.add_edge(graph.vertex_for_reads(0), graph.vertex_for_writes(1), RW)
    graph.add_edge(graph.vertex_for_reads(1), graph.vertex_for_writes(0), RW)
    assert graph.cyclic_components() == []
    graph.add_edge(graph.vertex_for_writes(0), graph.vertex_for_reads(1), WW)
    assert len(graph.cyclic_components()) == 1


def test_solver_satisfies_or_refutes_ordering_clauses() -> None:
    """Each clause lists alternative orderings of two of the three version chains."""
    ab, bc, ca = (0, 0, 1), (0, 1, 2), (0, 2, 0)
    choices = OrderSolver(doubt=lambda pair: pair[1])
    choices.add_clause([ab, bc])
    choices.add_clause([negate_literal(ab)])
    choices.add_clause([(5, 0, 1), (5, 1, 2)])
    taken = choices.solve(1_000)
    assert isinstance(taken, dict)
    assert negate_literal(ab) in taken and bc in taken and (5, 0, 1) in taken
    choices.add_clause([negate_literal(bc), ca])
    choices.add_clause([negate_literal(bc), negate_literal(ca)])
    contradiction = choices.solve(1_000)
    assert isinstance(contradiction, list) and len(contradiction) == 4
