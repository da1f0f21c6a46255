"""The sequential specification of a data type, against which histories are checked."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from splitbrain.protocols.persistent_map import PersistentMap


class _Pending:
    """The type of the :data:`PENDING` sentinel, which stands for an unknown operation result."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "PENDING"

    def __reduce__(self) -> str:
        return "PENDING"


PENDING: Final = _Pending()
"""The result of an operation that never completed; it matches any result."""


class ModelError(ValueError):
    """The history does not fit the model, or the model itself is invalid."""


class Call(NamedTuple):
    """The input of an operation, as passed to a model.

    Operations with equal calls and results are interchangeable. ``client`` is None unless the model
    sets ``by_client``.
    """

    op: str
    key: Any
    value: Any
    client: str | None = None


def key_of_call(call: Call) -> Hashable:
    """Return the call's key.

    Models with one independent object per key use this function to split a history by object.
    """
    key: Hashable = call.key
    return key


Step = Callable[[Any, Call, Any], tuple[bool, Any]]


@dataclass(frozen=True)
class Model:
    """The sequential specification of a data type.

    States, values and results must be immutable and hashable, and are compared with ``==``.

    Attributes:
        initial: The initial state of each object.
        step: ``step(state, call, result)`` returns a pair: whether ``call`` may return ``result``
            in ``state``, and the next state. If ``result`` is :data:`PENDING`, the real result is
            unknown, so accept any. The function must be pure, because it is memoized.
        answer: ``answer(state, call)`` returns the expected result, for explanations.
        ops: The valid operation names; empty to allow any.
        reads: The operations that never change the state.
        register: The names of two operations, if the data type has them: a read that returns the
            whole state, and a write that replaces it. An object that uses only these operations,
            and whose writes all have different values, is checked in near-linear time.
        partition: ``partition(call)`` returns the object that a call accesses, such as its key.
            Omit it if there is only one object. Objects are checked independently, since
            linearizability is local (Herlihy and Wing, TOPLAS 12(3), 1990, Theorem 1).
        by_client: Whether behaviour depends on the calling client.
        check: ``check(call, result)`` raises ValueError for a malformed operation. The result may
            be PENDING.
        succeeds: The operations whose result is a success flag, such as a compare-and-set. Python
            considers ``True == 1``, which could hide a wrong value. So if you set this, all
            booleans other than those flags are passed to ``step`` as special values that do not
            equal 1 or 0.
    """

    name: str
    initial: Any
    step: Step
    answer: Callable[[Any, Call], Any] | None = None
    ops: tuple[str, ...] = ()
    reads: tuple[str, ...] = ()
    register: tuple[str, str] | None = None
    partition: Callable[[Call], Hashable] | None = None
    by_client: bool = False
    check: Callable[[Call, Any], None] | None = None
    about: str = ""
    succeeds: tuple[str, ...] | None = None

    def object_accessed_by(self, call: Call) -> Hashable:
        """Return the object that a call accesses, or None if the model has a single object.

        Raises:
            ModelError: If ``partition`` gives no hashable key for the call.
        """
        if self.partition is None:
            return None
        try:
            key = self.partition(call)
            hash(key)
        except TypeError as why:
            raise ModelError(
                f"model {self.name!r} cannot determine which object {call} accesses: {why}"
            ) from why
        return key

    @classmethod
    def machine(
        cls,
        name: str,
        initial: Any,
        apply: Callable[[Any, Call], tuple[Any, Any]],
        *,
        silent: tuple[str, ...] = (),
        **more: Any,
    ) -> Model:
        """Build a model from a deterministic ``apply(state, call) -> (next state, result)``.

        The result that a history records for an operation must equal the one that ``apply``
        returns. The results of the operations named in ``silent`` are not compared.
        """

        def step(state: Any, call: Call, result: Any) -> tuple[bool, Any]:
            after, answer = apply(state, call)
            if result is PENDING or call.op in silent:
                return True, after
            return bool(result == answer), after

        def expected_result(state: Any, call: Call) -> Any:
            return apply(state, call)[1]

        return cls(name, initial, step, expected_result, **more)


def as_single_object_model(model: Model) -> Model:
    """Return an equivalent model that treats all keys as a single object.

    Checking with this model gives the same verdicts but is much slower. It serves as a baseline for
    per-key checking.
    """
    split = model.partition
    if split is None:
        return model

    def step(state: PersistentMap[Any, Any], call: Call, result: Any) -> tuple[bool, Any]:
        key = split(call)
        held = state.get(key, model.initial)
        possible, after = model.step(held, call, result)
        if after == held:
            return possible, state
        return possible, state.set(key, after)

    whole: PersistentMap[Any, Any] = PersistentMap()
    return Model(
        f"{model.name} (as one object)",
        whole,
        step,
        ops=model.ops,
        reads=model.reads,
        by_client=model.by_client,
        check=model.check,
        succeeds=model.succeeds,
    )
