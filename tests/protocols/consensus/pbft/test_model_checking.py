"""Model checking of one PBFT view whose Byzantine primary equivocates through a twin.

The twin sends messages but receives none. If it also receives them, there are too many states to
complete the search; 3.2 million states, up to a depth of 12 steps, had no violation.
"""

from __future__ import annotations

import pytest

from splitbrain.protocols.api import Context, Map, Signed, process
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.pbft.replica import Pbft
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.values import make_signed
from splitbrain.sim.explore import Exploration, Model, always, explore, witness
from splitbrain.sim.explore.state import State

pytestmark = pytest.mark.slow


NODES = ("n1", "n2", "n3", "n4")


@process
class Begins(Pbft):
    """A replica that starts with a request and sends no replies, so no clients are needed."""

    first: Signed[Request] | None = None

    def on_start(self, ctx: Context) -> None:
        super().on_start(ctx)
        if self.first is not None:
            self.waiting, self.queue = Map({self.first.by: self.first}), (self.first.value,)
            self.send_pre_prepares(ctx)

    def reply(self, ctx: Context, request: Request, result: object) -> None:
        pass


def executed(state: State) -> set[object]:
    """Return the first request that each correct replica executed."""
    logs = [state[node].chosen for node in NODES[1:]]
    return {log[1] for log in logs if len(log)}


def explored(**options: int) -> Exploration:
    """Model-check the view. The twin of n1 sends messages but receives none."""
    nodes = {node: Begins(me=node, members=NODES, **options) for node in NODES[1:]}
    for name, client in (("n1", "c1"), ("n1.twin", "c2")):
        first = make_signed(client, Request(client, 1, 1, Put("x", client), 0))
        nodes[name] = Begins(me="n1", members=NODES, first=first, **options)
    return explore(
        Model(
            nodes=nodes,
            timeouts=0,
            keep_ignored=True,
            properties=(
                always("one request a number", lambda state: len(executed(state)) < 2),
                witness("somebody executes", lambda state: bool(executed(state))),
            ),
        )
    )


@pytest.mark.long
def test_quorum_of_three_preserves_agreement() -> None:
    found = explored()
    assert (found.verdict.verdict, found.exhausted, found.unique) == ("ok", True, 527_518)


def test_quorum_of_two_violates_agreement() -> None:
    found = explored(quorum=2)
    assert found.results["one request a number"].verdict == "violated"
    assert len(found.paths["one request a number"].steps) == 6
