"""The parts of the five core fuzzing scenarios that apply to anyone's implementation.

Each file in ``portable/`` uses only what ``docs/contracts.md`` documents. We do not know an
implementation's timeouts, so the files give times as multiples of ``T``: its time scale, which a
pilot run measures.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, get_origin

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MS
from splitbrain.scenarios.auto.generator import auto_settings
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.reading.drawn_configurations import read_with_draw
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.scenarios.releases import KEY, Release, release_in
from splitbrain.scenarios.searches.files import PORTABLE, file_in_release
from splitbrain.scenarios.traffic.workload import operations_of
from splitbrain.sim.units import format_duration, parse_duration

_TIME = re.compile(r"\b(\d+(?:\.\d+)?)T\b")  # such as 3T or 0.5T
_PILOT_SCALE_US = 100 * MS
_PILOT_DURATION = "80s"  # the pilot considers timeouts of up to an eighth of this
_PILOT_KEYS = ("parameters", "node_parameters", "nodes", "assumptions", "workload", "traffic")
_FIRST_PILOT = Release(1, 1)  # it measured the time scale alike for all earlier releases
_REFUSED = ["a2", "b3", "a5"]  # the transactions on which one node votes no


def portable_data(name: str, kinds: Kinds, changes: Mapping[str, Any]) -> Raw:
    """Return the data of the portable file ``name`` for the overrides' ``protocol``.

    Raises:
        FieldError: If the pilot's scenario is invalid.
    """
    takes_transactions = any("Transact" in operations_of(cls) for cls in kinds.classes)
    if name == "two-phase-commit" and takes_transactions:
        name = "transactions"
    release = release_in(changes)
    text = file_in_release(PORTABLE / f"{name}.yaml", release).read_text(encoding="utf-8")

    def at_scale(scale_us: int) -> Raw:
        scaled = _TIME.sub(lambda time: format_duration(round(float(time[1]) * scale_us)), text)
        raw: Any = read_yaml(scaled.encode()).value
        counts = [changes["nodes"]] if "nodes" in changes else raw["draw"]["nodes"]
        sizes = [_cluster(kinds, count, is_given="nodes" in changes) for count in counts]
        draw = {key: value for key, value in raw["draw"].items() if key != "nodes"}
        draw["cluster"] = {"one_of": sizes}
        return {**raw, **sizes[0], "protocol": changes["protocol"], "draw": draw}

    if "time_scale" in changes:
        return with_overrides(at_scale(parse_duration(changes["time_scale"])), changes)
    given = {key: value for key, value in changes.items() if key.partition(".")[0] in _PILOT_KEYS}
    pilot = {**at_scale(_PILOT_SCALE_US), "time_scale": None, "duration": _PILOT_DURATION}
    pilot = with_overrides(pilot, {**given, KEY: str(max(release, _FIRST_PILOT))})
    measured_scale_us = auto_settings(read_with_draw(pilot, None)).time_scale_us
    return with_overrides(at_scale(measured_scale_us), changes)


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
