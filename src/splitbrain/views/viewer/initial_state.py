"""Reconstructs node states at the start of a run or of a trace window.

A trace records only deltas. Initial values are obtained by rebuilding the cluster from the scenario
in the trace header.
"""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from pathlib import Path
from typing import Any, TypedDict

import msgspec

from splitbrain.protocols.canonical import to_json_data
from splitbrain.protocols.step import durable_state, field_names, flatten_snapshot, snapshot
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.process.class_loading import without_user_imports
from splitbrain.scenarios.runner import build
from splitbrain.scenarios.runs.run_directory import NODES
from splitbrain.scenarios.traffic.schedule import schedule
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.twins import SUFFIX
from splitbrain.sim.trace.validate import WIRE

_decode = msgspec.json.Decoder().decode


def build_cluster(header: Mapping[str, Any]) -> Cluster | None:
    """Build a trace's cluster without running it or importing user code; None if that fails."""
    try:
        with without_user_imports():
            scenario = from_value({**header["scenario"], "checks": [], "metrics": []})
            cluster = build(scenario, int(header["seed"]))
        if scenario.traffic is not None:
            stream, kinds = cluster.streams["traffic"], scenario.kinds
            schedule(cluster, scenario.traffic, stream, servers=kinds.servers, client=kinds.client)
    except Exception:  # a custom protocol may raise anything
        return None
    return cluster


def build_initial_states(header: Mapping[str, Any]) -> dict[str, Any]:
    """Return each node's initial state as ``{"fields": {name: value}, "durable": [names]}``.

    Never imports user code. Returns {} if the protocol cannot be instantiated; only the fields that
    change during the run are then known.
    """
    cluster = build_cluster(header)
    if cluster is None:
        return {}
    found = {name: _initial_state(node.process) for name, node in cluster.nodes.items()}
    for fault in header["plan"]:
        twinned = fault.get("twin", ())
        for name in (twinned,) if isinstance(twinned, str) else twinned:
            found[name + SUFFIX] = found[name]
    return found


class InitialState(TypedDict):
    """A node's initial field values and the names of its durable fields."""

    fields: dict[str, Any]
    durable: list[str]


class InitialStatesFile(msgspec.Struct):
    """The contents of ``nodes.json``: a trace digest and each node's initial state."""

    digest: str
    nodes: dict[str, InitialState]


def read_initial_states(folder: Path, digest: str | None) -> dict[str, Any]:
    """Read initial states from ``nodes.json``. Return {} if it is invalid or for another trace."""
    try:
        found = msgspec.json.decode((folder / NODES).read_bytes(), type=InitialStatesFile)
    except (OSError, msgspec.DecodeError, RecursionError):
        return {}
    return dict(found.nodes) if found.digest == digest else {}


def _initial_state(process: Any) -> dict[str, Any]:
    values = flatten_snapshot(process, snapshot(process))
    fields = dict(zip(field_names(process), map(to_json_data, values), strict=True))
    return {"fields": fields, "durable": list(durable_state(process))}


class StateReplayer:
    """Replays the events before a trace window to compute the node states at its start."""

    def __init__(self, beginnings: Mapping[str, Any]) -> None:
        self._initial_states = beginnings
        self.nodes: dict[str, dict[str, Any]] = {}

    def add(self, line: bytes) -> None:
        """Apply the next trace event. States are mutated in place to avoid copying long logs."""
        event = _decode(line)
        name, kind = event["node"], event["kind"]
        if name is None or kind in WIRE:
            return
        node = self.nodes.get(name)
        if node is None:
            node = self.nodes[name] = self._node(name)
        self._apply_lifecycle(name, node, kind)
        for field, change in event.get("delta", {}).items():
            node["fields"][field] = apply_delta_in_place(node["fields"].get(field), change)
        if kind == "timer":
            node["timers"].pop(_key(event["value"]), None)
        for effect in event.get("effects", ()):
            _apply_timer_effect(node["timers"], effect, event["t"])

    def _node(self, name: str) -> dict[str, Any]:
        fields = deepcopy(self._initial_states.get(name, {}).get("fields", {}))
        return {"fields": fields, "up": False, "paused": 0, "timers": {}}

    def _apply_lifecycle(self, name: str, node: dict[str, Any], kind: str) -> None:
        if kind in ("pause", "resume"):
            node["paused"] = max(0, node["paused"] + (1 if kind == "pause" else -1))
        elif kind in ("start", "recover", "join"):
            if kind == "join":  # a twin may join more than once
                node.update(self._node(name))
            node["up"] = True
        elif kind in ("crash", "leave"):
            kept = self._initial_states.get(name, {}).get("durable", node["fields"])
            stored = {field: node["fields"][field] for field in kept}
            node.update(self._node(name))
            node["fields"].update(stored)


def apply_delta_in_place(old: Any, change: Any) -> Any:
    """Apply a delta like `splitbrain.sim.cluster.state_diff.apply_delta`, but mutate ``old``."""
    if not isinstance(change, dict):
        return change
    if "~fields" in change:
        old = {} if old is None else old
        for name, part in change["~fields"].items():
            old[name] = apply_delta_in_place(old.get(name), part)
        return old
    if "~set" in change:
        return _apply_map_delta({} if old is None else old, change)
    if "~from" in change:
        return _apply_log_delta(old or {"first": change["~first"], "entries": []}, change)
    return change


def _apply_map_delta(old: dict[str, Any], change: Mapping[str, Any]) -> dict[str, Any]:
    for key in change.get("~del", ()):
        old.pop(key, None)
    for key, part in change["~set"].items():
        old[key] = part["="] if "=" in part else apply_delta_in_place(old.get(key), part["~"])
    return old


def _apply_log_delta(old: dict[str, Any], change: Mapping[str, Any]) -> dict[str, Any]:
    first, entries = old["first"], old["entries"]
    del entries[max(0, change["~from"] - first) :]
    del entries[: max(0, change["~first"] - first)]
    entries.extend(change["~entries"])
    old["first"] = change["~first"]
    return old


def _apply_timer_effect(timers: dict[str, Any], effect: Mapping[str, Any], now_us: int) -> None:
    if "cancel" in effect:
        timers.pop(_key(effect["cancel"]), None)
    elif "set" in effect:
        due_us = now_us + effect["after"]
        timer = {"timer": effect["set"], "event": -1, "set_us": now_us, "due_us": due_us}
        timers[_key(effect["set"])] = timer


def _key(value: Any) -> str:
    """Return the viewer's key for a timer: its JSON, formatted like ``JSON.stringify``."""
    return msgspec.json.encode(value).decode()
