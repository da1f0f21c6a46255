"""The parts of the five core fuzzing scenarios that apply to anyone's implementation.

Each file here uses only what ``docs/contracts.md`` documents. We do not know an implementation's
timeouts, so the files give times as multiples of ``T``: its time scale, which a pilot run measures.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, get_origin

from splitbrain._api.importable_names import with_references
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MS
from splitbrain.scenarios.auto.generator import auto_settings
from splitbrain.scenarios.loader import find
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from splitbrain.scenarios.process.node_kinds import Kinds, parse_kinds
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.scenarios.releases import CURRENT, parse_release
from splitbrain.scenarios.traffic.workload import operations_of
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.testing.local_code import load, with_named_code

Raw = dict[str, Any]

_TIME = re.compile(r"\b(\d+(?:\.\d+)?)T\b")  # such as 3T or 0.5T
_PILOT_SCALE_US = 100 * MS
_PILOT_DURATION = "80s"  # the pilot considers timeouts of up to an eighth of this
_PILOT_KEYS = ("parameters", "node_parameters", "nodes", "assumptions", "workload", "traffic")
_REFUSED = ["a2", "b3", "a5"]  # the transactions on which one node votes no


def load_portable(path: Path, changes: Mapping[str, Any]) -> Scenario | None:
    """Load the portable part of a scenario; None unless ``changes`` give it a foreign protocol."""
    core = next((known for known in CORE_PROTOCOLS if find(known.fuzz).resolve() == path), None)
    if core is None or "protocol" not in changes:
        return None
    kinds = parse_kinds(with_references(with_named_code(changes["protocol"])))
    if not kinds.named and issubclass(kinds.classes[0], resolve(core.registered).cls):
        return None
    takes_transactions = any("Transact" in operations_of(cls) for cls in kinds.classes)
    name = "transactions" if core.short == "2pc" and takes_transactions else core.name
    text = (Path(__file__).parent / f"{name}.yaml").read_text(encoding="utf-8")

    def at_scale(scale_us: int) -> Raw:
        scaled = _TIME.sub(lambda time: format_duration(round(float(time[1]) * scale_us)), text)
        raw: Any = read_yaml(scaled.encode()).value
        if not parse_release(changes.get("release") or CURRENT).demands_service:
            raw = {**raw, "checks": [entry for entry in raw["checks"] if "recovers" not in entry]}
        counts = [changes["nodes"]] if "nodes" in changes else raw["draw"]["nodes"]
        sizes = [_cluster(kinds, count, is_given="nodes" in changes) for count in counts]
        draw = {key: value for key, value in raw["draw"].items() if key != "nodes"}
        draw["cluster"] = {"one_of": sizes}
        return {**raw, **sizes[0], "protocol": changes["protocol"], "draw": draw}

    if "time_scale" in changes:
        return load(at_scale(parse_duration(changes["time_scale"])), **changes)
    given = {key: value for key, value in changes.items() if key.partition("__")[0] in _PILOT_KEYS}
    pilot = {**at_scale(_PILOT_SCALE_US), "time_scale": None, "duration": _PILOT_DURATION}
    measured_scale_us = auto_settings(load(pilot, **given)).time_scale_us
    return load(at_scale(measured_scale_us), **changes)


def _cluster(kinds: Kinds, nodes: Any, is_given: bool) -> Raw:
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
        last += len(ids)
        classes = [kind.protocol.cls for kind in kinds if kind.name == name]
        if any("refuses" in spec_of(cls).params for cls in classes):
            refusing |= {node: {"refuses": _REFUSED} for node in ids[-1:]}
    return {"nodes": nodes, "node_parameters": refusing}


def _takes_one(cls: type, kind: str) -> bool:
    return kind in spec_of(cls).params and get_origin(hints_of(cls).get(kind)) is not tuple
