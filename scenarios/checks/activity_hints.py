"""Example lines that give a core protocol something to do, for the hints of error messages."""

from __future__ import annotations

from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.process.core_protocols import CoreProtocol, core_of
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.sim.validation import format_flow

_MAX_TRANSACTIONS = 10


def core_of_kinds(kinds: Kinds) -> CoreProtocol | None:
    """Return the core protocol that all nodes run, if there is one."""
    return None if kinds.named else core_of(kinds.classes[0])


def activity_line(kinds: Kinds, duration_us: int | None) -> str:
    """Return a section that fits the nodes and the duration, or "" if the protocol needs none."""
    core = core_of_kinds(kinds)
    if core is None or not core.activity_key:
        return ""
    if core.activity_key == "traffic":
        return "traffic: {clients: 3, think: 100ms}"
    first, *others = kinds.each[0].nodes or ("n1", "n2", "n3")
    seconds = _MAX_TRANSACTIONS if duration_us is None else duration_us // SECOND
    call: dict[str, object]
    if core.registered == "rumor":
        call = {"at": "1s" if seconds > 1 else "0s", "node": first, "invoke": "Publish"}
        call["with"] = {"rumor": "news"}
    else:
        call = {"at": "0s", "every": "1s", "times": max(1, min(seconds, _MAX_TRANSACTIONS))}
        keys = [f"{node}/x" for node in others[:3] or [first]]
        call |= {"node": first, "invoke": "Transact", "with": {"write": dict.fromkeys(keys, 1)}}
    return f"workload: {format_flow([call])}"
