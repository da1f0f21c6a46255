"""Scripted steps in which Paxos acceptors choose a value."""

from __future__ import annotations

from tests.scenarios.checks.scripted import Script, value

WAIT_FOR_FSYNC = [("n3", {})] * 10


def choose(field: str, *acceptors: str) -> Script:
    votes = [(node, {field: 1, "accepted": (1, "v")}) for node in acceptors]
    learn = [*WAIT_FOR_FSYNC, ("n1", value("Chosen", value="v"))]
    return [("n1", value("Proposed", value="v")), *votes, *learn]
