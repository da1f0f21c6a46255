"""The playgrounds: a quiet scenario for each core protocol, and the parameters that it offers.

A playground's run ends after an hour at the default speed. ``serve`` offers one playground per
server, and the lab all five, as ``lab.html#play=NAME``. A saved run is an ordinary scenario, so it
opens in the viewer; to continue in the playground, serve it again with the same ``--out``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.model import Scenario

LOOKAHEAD_S = 20
"""How many seconds of playback are simulated in advance. The page asks for more as it plays."""


@dataclass(frozen=True, slots=True)
class Parameter:
    """A setting with a slider: its label, its dotted path in the scenario and its values."""

    label: str
    path: str
    values: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Playground:
    """A core protocol's playground. ``speed`` is in simulated seconds per second."""

    name: str
    title: str
    speed: float
    parameters: tuple[Parameter, ...]

    def scenario(self, changes: Mapping[str, Any] | None = None) -> Scenario:
        """Load the scenario, with overrides by dotted path."""
        found = scenario_of(Path(__file__).with_name(f"{self.name}.yaml"), changes)
        if found.traffic is not None and len(found.traffic.names) < len(found.nodes):
            return scenario_of(found, {"traffic.clients": len(found.nodes)})  # one for each server
        return found

    @property
    def lookahead_us(self) -> int:
        """The simulated time that `LOOKAHEAD_S` covers at the default speed."""
        return round(LOOKAHEAD_S * self.speed * 1e6)


_LOSS = Parameter("Loss", "link.loss", ("0%", "10%", "20%", "30%"))
_TIMEOUT = Parameter(
    "Timeout", "parameters.detectors.fixed.timeout", ("1.5s", "2s", "3s", "5s", "8s")
)
_THRESHOLD = Parameter(
    "Threshold", "parameters.detectors.phi.threshold", (1, 2, 4, 8, 12, 16, 24, 32)
)
_MODE = Parameter("Mode", "parameters.mode", ("push", "pull", "push-pull"))
_FANOUT = Parameter("Fanout", "parameters.fanout", (1, 2, 3))
_PRE_VOTE = Parameter("PreVote", "parameters.pre_vote", (False, True))
_CHECK_QUORUM = Parameter("CheckQuorum", "parameters.check_quorum", (False, True))
_COOPERATIVE = Parameter("Cooperative termination", "parameters.cooperative", (False, True))

PLAYGROUNDS = {
    one.name: one
    for one in (
        Playground("heartbeat", "Heartbeat", 0.5, (_TIMEOUT, _LOSS)),
        Playground("phi-accrual", "Phi accrual", 0.5, (_THRESHOLD, _LOSS)),
        Playground("gossip", "Gossip", 0.5, (_MODE, _FANOUT)),
        Playground("raft", "Raft", 0.05, (_PRE_VOTE, _CHECK_QUORUM)),
        Playground("two-phase-commit", "Two-phase commit", 0.05, (_COOPERATIVE,)),
    )
}
