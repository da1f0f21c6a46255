"""Plain phrases for what a node does in a step of a trace: "answer yes", "commit entry 2"."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from splitbrain.protocols.values import SECOND

Step = Mapping[str, Any]

# Each phrase begins with a regular verb. An earlier kind of observation says more than a later one.
_OBSERVATIONS = {
    "Decided": "decide to {decision}",
    "Forced": "force its {record} record to disk",
    "Wrote": "leave its {record} record in memory",
    "Suspect": "suspect {peer}",
    "Trust": "trust {peer} again",
    "Removed": "stop spreading {rumor}",
}
_FIELDS = {"commit_index": "commit entry {}", "generation": "begin generation {}"}
_TIMERS = {"Expire": "timeout for {peer}", "CleanupDue": "timer to forget {member}"}
_LIKE_DELAYS = 1.5
"""Delays that differ by at most this factor count as equal, since a class would see no change."""


class Action(NamedTuple):
    """Something that a node does. ``identity`` says what, and ``delay_us`` is that of a timer."""

    identity: object
    phrase: str
    delay_us: int = 0

    @property
    def third_person(self) -> str:
        """The phrase as it follows a node's name."""
        verb, rest = self.phrase.split(" ", 1)
        return f"{verb}s {rest}"

    def is_like(self, other: Action) -> bool:
        """Return whether both are the same action, up to a small difference in their delays."""
        shorter, longer = sorted((self.delay_us, other.delay_us))
        return self.identity == other.identity and longer <= _LIKE_DELAYS * shorter


def describe_cause(step: Step) -> str:
    """Say what made the node take the step, or nothing if it acts by itself."""
    if step["kind"] == "message":
        return f"gets {step['value']['$']} from {step['src']}"
    return "restarts" if step["kind"] == "start" and step["t"] > 0 else ""


def list_actions(step: Step, *, names_detectors: bool) -> list[Action]:
    """Return a step's actions, the most telling first: observations, progress, messages, timers.

    With ``names_detectors``, a timeout is named after its failure detector.
    """
    return [*_observations(step), *_progress(step), *_sends(step), *_timers(step, names_detectors)]


def _observations(step: Step) -> Iterator[Action]:
    observed = [effect["observe"] for effect in step.get("effects", ()) if "observe" in effect]
    for kind, template in _OBSERVATIONS.items():
        for fields in observed:
            if fields["$"] == kind:
                decision = "commit" if fields.get("commit") else "abort"
                phrase = template.format_map({**fields, "decision": decision})
                yield Action(phrase, phrase)


def _progress(step: Step) -> Iterator[Action]:
    """Yield the changes of fields that have no effect of their own, such as a commit."""
    changed = step.get("delta", {})
    for field, template in _FIELDS.items():
        if field in changed:
            phrase = template.format(changed[field])
            yield Action(phrase, phrase)


def _sends(step: Step) -> Iterator[Action]:
    # A seeded bug may send a message class of its own, so the class is not part of the identity.
    for effect in step.get("effects", ()):
        if "send" not in effect:
            continue
        receiver, message = effect["send"], effect["value"]
        flags = [value for value in message.values() if isinstance(value, bool)]
        if receiver == step.get("src") and len(flags) == 1:
            phrase = "answer yes" if flags[0] else "answer no"
            yield Action(phrase, phrase)
        else:
            yield Action(("send", receiver), f"send {message['$']} to {receiver}")


def _timers(step: Step, names_detectors: bool) -> Iterator[Action]:
    last_effects = {}  # a later effect on a timer replaces an earlier one
    for effect in step.get("effects", ()):
        if timer := effect.get("set") or effect.get("cancel"):
            name = _TIMERS.get(timer["$"], "{$} timer").format_map(timer)
            if names_detectors and "detector" in timer:
                name = f"{timer['detector']} {name}"
            last_effects[name] = effect
    for name, effect in last_effects.items():
        if "set" in effect:
            delay_us = effect["after"]
            yield Action(("set", name), f"set its {name} to {delay_us / SECOND:.3g} s", delay_us)
        else:
            yield Action(("cancel", name), f"cancel its {name}")
