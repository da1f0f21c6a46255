"""Every state that the simulator reaches is also reached by the model checker.

The two share only the handlers, so this exposes differences in how they treat crashes, timers and
dropped or duplicated messages.
"""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.protocols.step import snapshot
from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.state_space import StateSpace
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.sim.explore.models.small import Clocked, Overlapping, forgetful, notes
from tests.sim.explore.models.two_phase import two_phase

Combined = tuple[object, ...]


def explored(model: Model) -> set[Combined]:
    """Return the combined node states of every state that the model checker reaches."""
    space = StateSpace(model)
    seen, todo, found = set(), list(space.initial_states()), set()
    while todo:
        code = todo.pop()
        if code[0] not in seen:
            seen.add(code[0])
            found.add(tuple(space.locals.known[n].state for n in code[1]))
            todo += space.successors(code, seen)
    return found


def simulated(model: Model, seed: int, link: LinkSpec, crashing: str = "") -> list[Combined]:
    """Return the node states after each simulated step; ``crashing`` restarts at random times."""
    names = tuple(model.nodes)
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(names, link))
    for name, process in model.nodes.items():
        fresh = type(process)(
            **{p: getattr(process, p) for p in type(process).__splitbrain__.params}
        )
        cluster.add(name, fresh)
    found: list[Combined] = []

    def note(node: object = None) -> None:
        nodes = cluster.nodes.values()
        found.append(tuple(snapshot(n.process) if n.up else None for n in nodes))

    for node in cluster.nodes.values():
        node.watch = note
    cluster.start()
    del found[: len(names) - 1]  # while the nodes start, one after the other
    if crashing:
        rng = Random(seed)
        at = rng.randrange(60 * MS)
        cluster.engine.call_at(at, lambda _: (cluster.crash(crashing), note()), None)
        cluster.engine.call_at(
            at + rng.randrange(1, 60 * MS), lambda _: (cluster.recover(crashing), note()), None
        )
    cluster.run_until(11 * SECOND)
    return found


LOSSY = LinkSpec(Uniform(1 * MS, 40 * MS), loss=0.2, duplicate=0.2)
PLAIN = LinkSpec(Uniform(1 * MS, 40 * MS))


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("model", "link", "crashing", "least"),
    [
        (two_phase(3), PLAIN, "", 100),
        (two_phase(2), LOSSY, "", 25),
        (notes(count=3), PLAIN, "", 16),
        (notes(count=2, duplicates=2, drops=2), LOSSY, "", 8),
        (forgetful(crashes=1), PLAIN, "f", 12),
        (
            Model(nodes={"n": Clocked(me="n"), "m": Overlapping(me="m")}, clock="still"),
            PLAIN,
            "",
            9,
        ),
    ],
    ids=["two-phase", "two-phase, lossy", "notes", "notes, lossy", "forgetful", "timers"],
)
def test_every_state_of_a_run_was_explored(model, link, crashing, least) -> None:
    known = explored(model)
    if "m" in model.nodes:  # what its clock shows is not explored: compare what came due
        known = {_due(state) for state in known}
    met = set()
    for seed in range(150):
        for state in simulated(model, seed, link, crashing):
            state = _due(state) if "m" in model.nodes else state
            assert state in known, (seed, state)
            met.add(state)
    assert len(met) >= least, "the runs have hardly shown anything"


def test_comparison_detects_a_missing_fault() -> None:
    """A run with a crash reaches states that a crash-free model does not have."""
    known = explored(forgetful(crashes=0))
    met = {s for seed in range(50) for s in simulated(forgetful(), seed, PLAIN, "f")}
    assert met - known


def _due(state: Combined) -> Combined:
    return tuple(one[0] for one in state)  # type: ignore[index]
