"""Correct a scenario's protocol, and the sections that have another name or shape than ours."""

from __future__ import annotations

from collections.abc import Mapping

from splitbrain.scenarios.model import AUTO
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.registry import PROTOCOLS
from splitbrain.scenarios.reading.corrections.draft import Draft, Item, items_of
from splitbrain.scenarios.reading.corrections.moves import (
    is_parameter,
    key_error,
    lists_faults,
    move_keys,
    rename,
)
from splitbrain.scenarios.reading.corrections.settings import (
    top_level_key,
)
from splitbrain.scenarios.reading.corrections.spelling import respell, words_of
from splitbrain.scenarios.reading.scenario import KEYS
from splitbrain.scenarios.traffic.parse import TRAFFIC_KEYS
from splitbrain.sim.validation import (
    FieldError,
    format_flow,
)

_COUNT_KEYS = ("count", "number", "num", "size")
_PROTOCOL_FILLERS = ("failure", "detector", "detection", "protocol", "consensus")


def correct_sections(draft: Draft) -> None:
    """Correct a draft's top-level keys. The protocol comes first, since it decides the others."""
    _rename_keys(draft, ("protocol",))
    _correct_protocol(draft)
    _rename_keys(draft, KEYS)
    _correct_node_count(draft)
    _correct_activity(draft)
    _correct_nemesis(draft)
    move_keys(draft)


def _rename_keys(draft: Draft, keys: tuple[str, ...]) -> None:
    for item in items_of(draft.data, ()):
        key = None if item.key in KEYS else top_level_key(item.key)
        if key in keys and key not in draft.data and not is_parameter(draft, item.key):
            rename(draft, item, key)


def _correct_protocol(draft: Draft) -> None:
    """Correct a misspelled protocol, so that the other sections are validated against it."""
    name = draft.data.get("protocol")
    if not isinstance(name, str) or ":" in name or name in PROTOCOLS.names:
        return
    meant = respell(name, PROTOCOLS.names, _PROTOCOL_FILLERS)
    words = [word for word in words_of(name) if word not in _PROTOCOL_FILLERS]
    for core in CORE_PROTOCOLS:  # as "phi" and "two-phase"
        if meant is None and words and words == words_of(core.name)[: len(words)]:
            meant = core.name
    if meant is None:
        return
    try:
        parse_kinds(name)
    except FieldError as error:
        draft.data["protocol"] = meant
        path = draft.origin_of(("protocol",))
        draft.add(FieldError(name, error.allowed, path=path, hint=f"did you mean {meant!r}?"))


def _correct_node_count(draft: Draft) -> None:
    nodes, kinds = draft.data.get("nodes"), draft.kinds
    if isinstance(nodes, Mapping) and len(nodes) == 1 and kinds is not None and not kinds.named:
        ((key, count),) = nodes.items()
        if key in _COUNT_KEYS:
            draft.data["nodes"] = count
            path, hint = draft.origin_of(("nodes",)), f"write `nodes: {format_flow(count)}`"
            error = FieldError(nodes, "a number of nodes, or their ids", path=path, hint=hint)
            draft.add(error, ("nodes",))


def _correct_activity(draft: Draft) -> None:
    """Correct ``traffic: true``, a list there, and clients that are described under another key."""
    data, kinds = draft.data, draft.kinds
    if kinds is None or not kinds.serving:
        return
    if data.get("traffic") is True:
        data["traffic"] = {}
        allowed = "a mapping such as {clients: 3, think: 100ms}"
        hint = "for the default clients, write `traffic: {}`"
        draft.add(FieldError(True, allowed, path=draft.origin_of(("traffic",)), hint=hint))
    if isinstance(calls := data.get("traffic"), list) and calls:
        is_workload = all(isinstance(call, Mapping) and "invoke" in call for call in calls)
        path = draft.origin_of(("traffic",))
        if is_workload and "workload" not in data:
            data["workload"] = data.pop("traffic")
            draft.note_origin(("workload",), path)
            hint = "for calls at fixed times, name this key `workload`"
        else:
            data["traffic"] = {"calls": calls}
            draft.note_origin(("traffic", "calls"), path)
            hint = f"write `traffic: {format_flow(data['traffic'])}`"
        draft.add(FieldError(calls, "a mapping such as {clients: 3}", path=path, hint=hint))
    for key in ("workload", "clients"):
        given = data.get(key)
        if not isinstance(given, Mapping) or "traffic" in data:
            continue
        count_keys = _COUNT_KEYS if key == "clients" and "clients" not in given else ()
        count_key = next((name for name in given if name in count_keys), None)
        traffic = {"clients" if name == count_key else name: given[name] for name in given}
        if traffic.keys().isdisjoint(TRAFFIC_KEYS):
            continue
        path = draft.origin_of((key,))
        del data[key]
        data["traffic"] = traffic
        draft.note_origin(("traffic",), path)
        hint = f"for simulated clients, write `traffic: {format_flow(traffic)}` in its place"
        if key == "workload":
            error = FieldError(given, "a list of operations at fixed times", path=path, hint=hint)
        else:
            error = key_error(draft, Item(key, given, path), hint)
        draft.add(error, ("traffic",))


def _correct_nemesis(draft: Draft) -> None:
    """Correct random faults that are asked of ``faults``, and fixed ones under ``nemesis``."""
    data = draft.data
    if data.get("faults") in (AUTO, "random") and "nemesis" not in data:
        hint = "for random faults, write `nemesis: auto` in its place"
        path = draft.origin_of(("faults",))
        draft.add(FieldError(data.pop("faults"), "a list of faults", path=path, hint=hint))
        data["nemesis"] = AUTO
    elif lists_faults(data.get("nemesis")) and "faults" not in data:
        data["faults"] = data.pop("nemesis")
        path = draft.origin_of(("nemesis",))
        draft.note_origin(("faults",), path)
        hint = "for faults at fixed times, name this key `faults`"
        draft.add(FieldError(data["faults"], "auto, or a mapping", path=path, hint=hint))
