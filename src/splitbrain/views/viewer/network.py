"""Lists the links and routes of a topology other than a full mesh, for the picture."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import permutations
from typing import Any

from splitbrain.sim.links.links import parse_link
from splitbrain.sim.topology.parse import parse_topology
from splitbrain.sim.topology.topology import DEFAULT_LINK, GraphTopology
from splitbrain.sim.validation import FieldError

MAX_NODES = 12
"""The picture draws no larger runs. Must agree with ``app/playground.js``."""


def network_data(header: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the directed ``links``, and the ``routes`` that have several hops.

    Returns None for a full mesh, and for a run that is too large for the picture.
    """
    nodes, scenario = header.get("nodes", ()), header.get("scenario") or {}
    written = scenario.get("topology")
    if written is None or "regions" in written or len(nodes) > MAX_NODES:
        return None
    try:
        # The scenario's link matters only where it weighs the routes.
        given = scenario.get("link") if "weight" in written else None
        link = DEFAULT_LINK if given is None else parse_link(given, base=DEFAULT_LINK)
        topology = parse_topology(written, nodes, link)
    except FieldError:  # for example, a link's recording is not on this machine
        return {"links": [], "routes": []}
    if not isinstance(topology, GraphTopology):
        return None
    paths = (topology.path(src, dst) for src, dst in permutations(nodes, 2))
    return {
        "links": [(src, dst) for src in nodes for dst in topology.neighbours(src)],
        "routes": [path for path in paths if path is not None and len(path) > 2],
    }
