"""Puts the path of a varied setting, such as ``faults.0.for``, into words for an axis."""

from __future__ import annotations

from collections.abc import Sequence

_WORDS = {
    "nodes": "number of nodes",
    "duration": "length of the run",
    "link": "link latency",
    "link.loss": "message loss",
    "traffic.clients": "number of clients",
    "traffic.rate": "request rate",
    "traffic.think": "think time",
    "heartbeat": "heartbeat interval",
}
_FAULT_TIMES = {"for": "length", "at": "start", "until": "end", "every": "period"}


def short_path(path: str) -> str:
    """Return a path without the prefixes that all parameters and detectors have."""
    return path.removeprefix("parameters.").removeprefix("detectors.")


def setting_words(path: str, fault_nouns: Sequence[str]) -> str:
    """Name a setting. ``fault_nouns`` are those of the scenario's faults, if they are known."""
    path = short_path(path)
    match path.split("."):
        case ["faults", index, *_, "random"] if index.isdecimal():
            return f"number of nodes in {_name_fault(int(index), fault_nouns)}"
        case ["faults", index, *keys] if index.isdecimal():
            fault = _name_fault(int(index), fault_nouns)
            what = " ".join(keys).replace("_", " ")
            return f"{_FAULT_TIMES.get(what, what)} of {fault}" if keys else fault
    return _WORDS.get(path) or path.replace(".", " ").replace("_", " ")


def _name_fault(index: int, nouns: Sequence[str]) -> str:
    if index >= len(nouns):
        return f"fault {index + 1}"
    noun = nouns[index]
    if nouns.count(noun) == 1:
        return f"the {noun}"
    return f"{noun} {nouns[: index + 1].count(noun)}"
