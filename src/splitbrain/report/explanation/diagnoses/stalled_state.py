"""Describes the state in which nodes were stuck when a deadline passed.

Suppose that a node begins a view change and sets no timer to retry it. Its later steps all read "no
effect", and none of them is wrong. What shows the bug is that it still has ``status=changing``, and
that no timer is pending. The fields that changed last say where it stopped.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from splitbrain._runtime.text import pluralize, shorten
from splitbrain.report.explanation.events.facts import canonical, payload, type_name
from splitbrain.report.explanation.field_values.changes import entries_of, subscript
from splitbrain.report.explanation.field_values.values import format_payload
from splitbrain.report.explanation.step_selection.candidates import Candidates
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.sim.trace.replay import UP_AFTER, StateReplay
from splitbrain.sim.trace.validate import STEPS

_MAX_NODES = 3
_MAX_FIELDS = 6
# By the number of nodes, the characters for each, so that they wrap to three lines in all.
_ROOMS = ((), (240,), (165, 98), (98, 98, 98))
_SHORT_VALUE = 24


def describe_stalled_state(
    candidates: Candidates, initial_states: Mapping[str, Any]
) -> tuple[str, ...]:
    """Describe the nodes that the check names, or else those that last changed their state."""
    witness = candidates.witness
    is_bundled = witness.record is not None and witness.record.is_bundled
    if is_bundled and CheckName.parse(witness.check).id == "converged":
        return ()  # the verdict quotes both states, and no timer is the user's
    # A program's host runs all of its timers by one of its own, so the trace does not show them.
    servers = candidates.servers - candidates.hidden.keys()
    replay = StateReplay(initial_states)
    changed_at: dict[str, dict[str, int]] = {}  # by node and field, the id of the last change
    for event in candidates.events.state_changes(servers, candidates.end):
        replay.apply(event)
        for field, change in event.get("delta", {}).items():
            if event["kind"] in STEPS and change != event["t"]:  # not merely a timestamp
                changed_at.setdefault(event["node"], {})[field] = event["id"]

    named = witness.quoted_nodes if witness.is_predicate else witness.nodes + witness.quoted_nodes
    nodes = [node for node in dict.fromkeys(named) if node in servers and replay.is_up(node)]
    if not nodes:
        nodes = [node for node in changed_at if replay.is_up(node)]
        nodes.sort(key=lambda node: -max(changed_at[node].values()))
    nodes = nodes[:_MAX_NODES]

    sentences = []
    timers = _pending_timers(candidates, nodes)
    for node, room in zip(nodes, _ROOMS[len(nodes)], strict=True):
        opening = f"{node} now has "
        ending = _describe_timers(timers[node], room // 2, candidates)
        changes = changed_at.get(node, {})
        latest_first = sorted(changes, key=lambda field: -changes[field])[:_MAX_FIELDS]
        values = dict(_narrow(one, replay.fields(node)[one], candidates) for one in latest_first)
        fields = _describe_fields(values, room - len(opening + ending), candidates)
        sentences.append(opening + fields + ending)
    return tuple(sentences)


def _pending_timers(candidates: Candidates, nodes: Sequence[str]) -> dict[str, list[Any]]:
    """Return the timers that each node has set, and that have not fired or been cancelled."""
    pending: dict[str, dict[str, Any]] = {node: {} for node in nodes}  # by the timer's text
    for event in candidates.events.naming(nodes):
        if event["id"] > candidates.end:
            break
        if (timers := pending.get(event["node"])) is None:
            continue
        if UP_AFTER.get(event["kind"]) is False:
            timers.clear()
        elif event["kind"] == "timer":
            timers.pop(str(event["value"]), None)
        for effect in event.get("effects", ()):
            if "set" in effect:
                timers[str(effect["set"])] = effect["set"]
            elif "cancel" in effect:
                timers.pop(str(effect["cancel"]), None)
    return {node: [*timers.values()] for node, timers in pending.items()}


def _describe_timers(timers: Sequence[Any], room: int, candidates: Candidates) -> str:
    """List timers with their fields if they fit, and otherwise count them by class."""
    if not timers:
        return "no pending timer"
    text = ", ".join(format_payload(timer, room, candidates.subject) for timer in timers)
    if len(text) > room:
        counts = Counter(type_name(payload(timer)) for timer in timers)
        text = ", ".join(f"{n} × {name}" if n > 1 else name for name, n in counts.items())
    return f"{'timer' if len(timers) == 1 else 'timers'} {shorten(text, room)}"


def _narrow(field: str, value: Any, candidates: Candidates) -> tuple[str, Any]:
    """Reduce a map or a log to the entry that the violation is about, if it has one."""
    keys = {canonical(key) for key in candidates.witness.keys}
    for key, entry in (entries_of(value) or {}).items():
        if canonical(key) in keys:
            return subscript(field, key), entry
    return field, value


def _describe_fields(values: Mapping[str, Any], room: int, candidates: Candidates) -> str:
    """List the first fields that fit, each with its separator.

    A long value is only summarized at first, so that it cannot crowd out the other fields.
    """
    parts: dict[str, str] = {}
    for field, value in values.items():
        part = f"{field}={_summarize(value, candidates)}; "
        if len(part) <= room:
            parts[field] = part
            room -= len(part)
    wholes = {
        field: f"{field}={format_payload(values[field], 3 * _SHORT_VALUE, candidates.subject)}; "
        for field in parts
    }
    for field in sorted(wholes, key=lambda field: len(wholes[field])):
        growth = len(wholes[field]) - len(parts[field])
        if growth <= room and "…" not in wholes[field]:
            parts[field] = wholes[field]
            room -= growth
    return "".join(parts.values())


def _summarize(value: Any, candidates: Candidates) -> str:
    """Format a short value whole. Of a longer one, give the size or the class."""
    text = format_payload(value, _SHORT_VALUE, candidates.subject)
    if len(text) <= _SHORT_VALUE and "…" not in text:
        return text
    items = value if isinstance(value, list) else entries_of(value)
    if items is not None:
        return f"({pluralize(len(items), 'item')})"
    return f"{type_name(value)}(…)" if type_name(value) else text
