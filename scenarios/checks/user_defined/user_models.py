"""Load users' sequential specifications for the history checks."""

from __future__ import annotations

from dataclasses import fields, replace
from typing import Any, NoReturn, cast

from splitbrain._runtime.error_attribution import error_location
from splitbrain.protocols.machines import Machine
from splitbrain.scenarios.process.class_loading import import_object
from splitbrain.scenarios.process.machines import load_machine
from splitbrain.scenarios.traffic.generators import by_name
from splitbrain.sim.check.linearizable import Call, Model, ModelError
from splitbrain.sim.history.from_simulation import traced_call_to_op_key_value
from splitbrain.sim.validation import FieldError


def load_model(name: str, path: str) -> Model:
    """Import a ``SequentialSpec``, or a `Machine` to use as one, or raise FieldError."""
    target = import_object(path)
    if isinstance(target, Model):
        model = target
    elif issubclass(target if isinstance(target, type) else type(target), Machine):
        model = _machine_model(name, load_machine(name, path))
    else:
        raise FieldError(name, "a splitbrain.SequentialSpec or a splitbrain.Machine")

    def step(state: Any, call: Call, result: Any) -> tuple[bool, Any]:
        try:
            legal, after = model.step(state, call, result)
            hash(after)  # the search needs hashable states, so fail here, where the model is named
        except ModelError:
            raise
        except Exception as error:  # a user's code may fail in any way
            problem = f"{type(error).__name__}: {error} ({error_location(error) or path})"
            raise ModelError(f"the model {name} failed on {call.op}: {problem}") from error
        return legal, after

    # Analyses are cached by model name, so it must be the unique one from the scenario.
    return replace(model, name=name, step=step)


def _machine_model(name: str, machine: Machine) -> Model:
    classes = by_name(machine.commands)
    now_us = cast(int, _UnknownTime())
    return Model.machine(
        name,
        machine,
        lambda state, call: state.apply(_command(classes[call.op], call), now_us),
        ops=tuple(classes),
        reads=tuple(by_name(machine.reads)),
    )


def _command(cls: type, call: Call) -> object:
    """Rebuild the command that a history has split into a key and a value."""
    # Split a dummy command in which each field holds its own name. That shows which field became
    # the key, and which became the value. In a trace, "$" holds the name of the class.
    dummy = {"$": "", **{field.name: field.name for field in fields(cls)}}
    _, key_field, value_fields = traced_call_to_op_key_value(dummy)
    arguments = {} if key_field is None else {key_field: call.key}
    if isinstance(value_fields, tuple):
        arguments.update(zip(value_fields, call.value, strict=True))
    elif value_fields is not None:
        arguments[value_fields] = call.value
    return cls(**arguments)


class _UnknownTime:
    """A ``now_us`` that refuses any use: with a fixed time, every expiry would be a violation."""

    def _refuse(self, *_: object) -> NoReturn:
        raise ModelError(
            "the model uses now_us, but a history has no log timestamps; "
            "write a SequentialSpec whose step allows the results of any timing"
        )

    __lt__ = __le__ = __gt__ = __ge__ = __eq__ = __hash__ = __bool__ = __index__ = _refuse
    __add__ = __radd__ = __sub__ = __rsub__ = __floordiv__ = __str__ = _refuse
