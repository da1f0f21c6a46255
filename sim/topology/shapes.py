"""Named graph shapes for scenario files: line, ring, star, grid, tree and random graphs.

`SHAPES[name](parameters, n)` returns distinct undirected edges between nodes numbered from 0.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from math import isqrt
from typing import Any

from splitbrain.sim.topology.random_graphs import (
    Edge,
    barabasi_albert,
    erdos_renyi,
    random_regular,
    watts_strogatz,
)
from splitbrain.sim.units import parse_probability
from splitbrain.sim.validation import FieldError, Fields, parse_integer


def line_edges(n: int) -> list[Edge]:
    """Return the edges of a path through `n` nodes."""
    return [(node, node + 1) for node in range(n - 1)]


def ring_edges(n: int) -> list[Edge]:
    """Return the edges of a cycle through `n` nodes (a single edge for two nodes)."""
    return line_edges(n) + ([(0, n - 1)] if n > 2 else [])


def star_edges(n: int) -> list[Edge]:
    """Return the edges of a star with node 0 at its centre."""
    return [(0, leaf) for leaf in range(1, n)]


def grid_edges(n: int, width: int) -> list[Edge]:
    """Return the edges of a grid with `width` columns; the last row may be shorter."""
    across = [(node, node + 1) for node in range(n - 1) if (node + 1) % width]
    return across + [(node, node + width) for node in range(n - width)]


def tree_edges(n: int, branching: int) -> list[Edge]:
    """Return the edges of a complete `branching`-ary tree rooted at node 0."""
    return [((child - 1) // branching, child) for child in range(1, n)]


Parser = Callable[[object], Any]
RequiredParameters = Callable[[int], Mapping[str, tuple[Parser, str]]]
"""Maps a node count to a shape's required parameters, each with a parser and description."""
OptionalParameters = Callable[[int], Mapping[str, tuple[Parser, int]]]
"""Maps a node count to a shape's optional parameters, each with a parser and default."""


MAX_EDGES = 1_000_000
"""Maximum number of edges in a generated graph. Building 100,000 takes about a second."""


def _make_shape_parser(
    name: str,
    make: Callable[..., list[Edge]],
    needed: RequiredParameters = lambda n: {},
    optional: OptionalParameters = lambda n: {},
    degree: Callable[..., float] = lambda n, *given: 2,
) -> Callable[[object, int], list[Edge]]:
    """Build the parser for a graph shape whose edges come from ``make(n, *parameters)``.

    ``degree`` takes the same arguments and estimates the mean degree, to enforce the edge limit.
    """

    def parse(value: object, n: int) -> list[Edge]:
        required_specs, optional_specs = needed(n), optional(n)
        if value is None and not required_specs:
            value = {}
        fields = Fields(value, (*required_specs, *optional_specs), name)
        given = [fields.read_required(key, *spec) for key, spec in required_specs.items()]
        given += [fields.read_optional(key, *spec) for key, spec in optional_specs.items()]
        return fields.build_or_raise_errors(lambda: build_edges(n, *given))

    def build_edges(n: int, *given: Any) -> list[Edge]:
        edges = round(n * degree(n, *given) / 2)
        if edges > MAX_EDGES:
            allowed = f"at most {MAX_EDGES:,} edges; these would be {edges:,} for {n:,} nodes"
            # The first required parameter is the one that sets the density.
            path = (next(iter(needed(n))),)
            hint = "the 'full' topology links all nodes and has no size limit"
            raise FieldError(given[0], allowed, path=path, hint=hint)
        return make(n, *given)

    return parse


def _random_regular_edges(n: int, degree: int, seed: int) -> list[Edge]:
    if degree * n % 2:
        hint = f"try {degree - 1} or {degree + 1}"
        raise FieldError(
            degree,
            f"an even degree for {n} nodes, because the number of nodes times the degree "
            "must be even",
            path=("degree",),
            hint=hint,
        )
    return random_regular(n, degree, seed)


def _parse_neighbour_count(value: object, n: int) -> int:
    k = parse_integer(value, minimum=2, maximum=n - 1)
    if k % 2:
        raise FieldError(
            k,
            "an even number of nearest nodes to link each node to",
            hint=f"try {k - 1} or {k + 1}",
        )
    return k


def _seed_parameter_spec(n: int) -> Mapping[str, tuple[Parser, int]]:
    return {"seed": (parse_integer, 0)}


_COUNT = partial(parse_integer, minimum=1)
_P = (parse_probability, 'a probability such as "1%"')

SHAPES: Mapping[str, Callable[[object, int], list[Edge]]] = {
    "ring": _make_shape_parser("ring", ring_edges),
    "line": _make_shape_parser("line", line_edges),
    "star": _make_shape_parser("star", star_edges),
    "grid": _make_shape_parser(
        "grid", grid_edges, optional=lambda n: {"width": (_COUNT, isqrt(max(n - 1, 0)) + 1)}
    ),
    "tree": _make_shape_parser("tree", tree_edges, optional=lambda n: {"branching": (_COUNT, 2)}),
    "random_regular": _make_shape_parser(
        "random_regular",
        _random_regular_edges,
        needed=lambda n: {
            "degree": (partial(parse_integer, maximum=max(n - 1, 0)), "a whole number")
        },
        optional=_seed_parameter_spec,
        degree=lambda n, degree, seed: degree,
    ),
    "erdos_renyi": _make_shape_parser(
        "erdos_renyi",
        erdos_renyi,
        needed=lambda n: {"p": _P},
        optional=_seed_parameter_spec,
        degree=lambda n, p, seed: n * p,
    ),
    "watts_strogatz": _make_shape_parser(
        "watts_strogatz",
        watts_strogatz,
        needed=lambda n: {
            "k": (
                partial(_parse_neighbour_count, n=n),
                "an even number of nearest nodes to link each node to",
            ),
            "p": _P,
        },
        optional=_seed_parameter_spec,
        degree=lambda n, k, p, seed: k,
    ),
    "barabasi_albert": _make_shape_parser(
        "barabasi_albert",
        barabasi_albert,
        needed=lambda n: {
            "m": (
                partial(parse_integer, minimum=1, maximum=n - 1),
                "a number of edges per new node",
            )
        },
        optional=_seed_parameter_spec,
        degree=lambda n, m, seed: 2 * m,
    ),
}
