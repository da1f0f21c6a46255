"""The calls that a state of the model checker lists under ``state.operations``."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import NoReturn

from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import Invoke, Reply
from splitbrain.protocols.values import NodeId
from splitbrain.sim.explore.history_variables import executed_effects
from splitbrain.sim.explore.refusals import NotInModel
from splitbrain.sim.explore.steps import CRASH, Step


@dataclass(frozen=True, slots=True)
class Call:
    """A simulation's `OperationRecord`, without its times. ``id`` is its position in the list."""

    id: int
    node: NodeId
    call: object
    outcome: Outcome | None = None
    crashed: bool = False

    @property
    def invoked_us(self) -> NoReturn:
        """Raises ``ProtocolError``: the model has no time."""
        raise NotInModel.of_reading("the time `invoked_us` of a call")

    @property
    def completed_us(self) -> NoReturn:
        """Raises ``ProtocolError``: the model has no time."""
        raise NotInModel.of_reading("the time `completed_us` of a call")


Calls = tuple[Call, ...]


def may_change_calls(step: Step) -> bool:
    """Return whether a step invokes, answers or interrupts a call."""
    return step.cost == CRASH or type(step.event) is Invoke or has_reply(step)


def has_reply(step: Step) -> bool:
    """Return whether a step's handler answers a call."""
    return any(type(effect) is Reply for effect in step.effects)


def calls_after_handler(calls: Calls, step: Step) -> Calls:
    """Add a step's invocation, and the replies that leave its node. Only the first reply counts."""
    if type(step.event) is Invoke:
        calls = (*calls, Call(step.event.id, step.node, step.event.operation))
    for effect in executed_effects(step):
        if type(effect) is Reply:
            calls = tuple(
                replace(one, outcome=effect.outcome)
                if one.id == effect.id and one.outcome is None
                else one
                for one in calls
            )
    return calls


def calls_after_step(calls: Calls, step: Step) -> Calls:
    """Return the calls after a step, which may end in a crash."""
    calls = calls_after_handler(calls, step)
    if step.cost != CRASH:
        return calls
    return tuple(
        replace(one, crashed=True) if one.node == step.node and one.outcome is None else one
        for one in calls
    )
