"""A single leader, and requests to change its configuration."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.protocols.step import Invoke, step
from tests.protocols.consensus.raft.single_server import accept, elected, server


def leader(n: int = 3, **options: Any) -> Any:
    """A leader whose no-op, entry 1, is committed."""
    s = elected(server(n=n, **{"catch_up_rounds": 0, **options}))
    for peer in s.others:
        accept(s, peer, 1)
    return s


def change(s: Any, *changes: Any, number: int = 7, now_us: int = 0, **more: Any) -> Any:
    return step(s, Invoke(number, ChangeMembership(changes, **more)), now_us=now_us)


def voters(*nodes: str) -> Configuration:
    return Configuration(frozenset(nodes))
