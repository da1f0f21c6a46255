"""Reads a file in ``portable/`` for a given protocol and time scale.

Each of these files uses only what ``docs/contracts.md`` documents. We do not know a class's
timeouts, so the files give times as multiples of ``T``, the time scale that a pilot measures. The
times of links and disks are multiples of ``L``: 1 ms, but at most a hundredth of ``T``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, get_origin

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MS
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.node_kinds import Kinds, parse_kinds
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.sim.units import format_duration

_TIME = re.compile(r"\b(\d+(?:\.\d+)?)([TL])\b")  # such as 3T, 0.5T or 5L
_REFUSED = ["a2", "b3", "a5"]  # the transactions on which one node votes no


def read_at_scale(file: Path, scale_us: int, changes: Mapping[str, Any]) -> Raw:
    """Return a file's data with the ``protocol`` and ``nodes`` of the overrides ``changes``."""
    units_us = {"T": scale_us, "L": max(1, min(MS, scale_us // 100))}

    def in_units(time: re.Match[str]) -> str:
        amount, unit = time.groups()
        return format_duration(round(float(amount) * units_us[unit]))

    text = _TIME.sub(in_units, file.read_text(encoding="utf-8"))
    raw: Any = read_yaml(text.encode()).value
    match changes.get("nodes"):
        case [str(first), *_] as ids if "n1" not in ids:
            raw = _renamed(raw, "n1", first)
    kinds = parse_kinds(changes["protocol"])
    counts = [changes["nodes"]] if "nodes" in changes else raw["draw"]["nodes"]
    sizes = [cluster_of(kinds, count, is_given="nodes" in changes) for count in counts]
    draw = {key: value for key, value in raw["draw"].items() if key != "nodes"}
    draw["cluster"] = {"one_of": sizes}
    return {**raw, **sizes[0], "protocol": changes["protocol"], "draw": draw}


def _renamed(value: Any, old: str, new: str) -> Any:
    if isinstance(value, dict):
        return {key: _renamed(item, old, new) for key, item in value.items()}
    if isinstance(value, list):
        return [_renamed(item, old, new) for item in value]
    return new if value == old else value


def cluster_of(kinds: Kinds, nodes: Any, is_given: bool) -> Raw:
    """Return the scenario keys for a cluster of about this many nodes, or of exactly these.

    A kind has one node if another's parameter of that name is a single node id, as a participant's
    ``coordinator`` is. One node votes no on a few transactions, if its class lets us say so.
    """
    if kinds.named and not is_given:
        single = [
            kind.name for kind in kinds if any(_takes_one(cls, kind.name) for cls in kinds.classes)
        ]
        size_of_others = max(2, nodes - len(single))
        nodes = {kind.name: 1 if kind.name in single else size_of_others for kind in kinds}
    nodes_by_kind = nodes if isinstance(nodes, Mapping) else {"": nodes}
    last = 0
    refusing = Raw()
    for name, count in nodes_by_kind.items():
        # A kind has either a number of nodes or a list of their ids.
        ids = [f"n{last + n + 1}" for n in range(count)] if isinstance(count, int) else count
        if not isinstance(ids, list | tuple):  # a range of ids, or an error that the loader reports
            continue
        last += len(ids)
        classes = [kind.protocol.cls for kind in kinds if kind.name == name]
        if any("refuses" in spec_of(cls).params for cls in classes):
            refusing |= {node: {"refuses": _REFUSED} for node in ids[-1:]}
    return {"nodes": nodes, "node_parameters": refusing}


def _takes_one(cls: type, kind: str) -> bool:
    return kind in spec_of(cls).params and get_origin(hints_of(cls).get(kind)) is not tuple
