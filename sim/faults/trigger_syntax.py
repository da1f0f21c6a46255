"""Parse and serialize the ``after`` key of a triggered fault: ``{sends: Vote, node: n1}``."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import get_args

from splitbrain.sim.faults.faults import Targets, Trigger, TriggerEvent
from splitbrain.sim.faults.targets import PlanScope, parse_targets, serialize_targets
from splitbrain.sim.units import format_duration, parse_duration, parse_positive_duration
from splitbrain.sim.validation import FieldError, Fields, parse_integer

EVENTS: tuple[TriggerEvent, ...] = get_args(TriggerEvent)
_TIMING = ("skip", "delay", "within", "max_down")


def parse_trigger(value: object, scope: PlanScope, *, timing: bool = True) -> Trigger:
    """Parse the description of the protocol event that triggers a fault, or raise FieldError.

    If ``timing`` is false, only the event and its nodes may be given, and options such as a delay
    are rejected.
    """
    fields = Fields(value, (*EVENTS, "node", *(_TIMING if timing else ())), "a trigger")
    fields.raise_errors()
    events = [event for event in EVENTS if event in fields.value]
    if len(events) != 1:
        raise FieldError(value, f"exactly one of {', '.join(EVENTS)}, as in {{sends: Vote}}")
    trigger = Trigger(
        events[0],
        fields.read_required(events[0], _parse_class_name, "a class name"),
        nodes=fields.read_optional("node", partial(_parse_nodes, scope=scope), ()),
        skip=fields.read_optional("skip", parse_integer, 0),
        delay_us=fields.read_optional("delay", parse_duration, 0),
        within_us=fields.read_optional("within", parse_positive_duration, None),
        max_down=fields.read_optional("max_down", parse_integer, None),
    )
    fields.raise_errors()
    return trigger


def _parse_class_name(value: object) -> str:
    if not isinstance(value, str) or not value.isidentifier():
        raise FieldError(value, "the class name of a message or observation, such as Vote")
    return value


def _parse_nodes(value: object, scope: PlanScope) -> Targets:
    targets = parse_targets(value, replace(scope, triggered=False))
    if any(target.kind == "random" for target in targets):
        raise FieldError(
            value,
            "nodes, roles or failure domains",
            hint="omit this field to let an event at any node trigger the fault",
        )
    return targets


def serialize_trigger(trigger: Trigger) -> dict[str, object]:
    """Serialize a trigger to the value of a fault's ``after`` key in a scenario file.

    The duration ``for_us`` is left out, because it is written separately as the fault's ``for``
    key.
    """
    value: dict[str, object] = {
        trigger.event: trigger.type,
        "node": serialize_targets(trigger.nodes) or None,
        "skip": trigger.skip or None,
        "delay": format_duration(trigger.delay_us) if trigger.delay_us else None,
        "within": None if trigger.within_us is None else format_duration(trigger.within_us),
        "max_down": trigger.max_down,
    }
    return {key: setting for key, setting in value.items() if setting is not None}
