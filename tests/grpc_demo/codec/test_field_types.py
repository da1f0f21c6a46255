"""Runtime checks of fields against their annotations."""

from __future__ import annotations

import dataclasses
from typing import Any, Literal, Protocol

import pytest

from splitbrain.grpc_demo.codec.field_types import field_checks
from splitbrain.protocols.api import Log, Map, Signed
from splitbrain.protocols.values import make_signed

pytestmark = pytest.mark.moderate


class Machine(Protocol):
    """Any state machine."""


@pytest.mark.parametrize(
    ("annotation", "right", "wrong"),
    [
        (int, (1,), (True, "1", 1.0, None)),
        (float, (1.5, 1), ("1", True)),
        (int | None, (1, None), ("1",)),
        (Literal["a", 1], ("a", 1), ("b", True)),
        (tuple[int, str], ((1, "a"),), ((1,), (1, 2), [1, "a"])),
        (tuple[int, ...], ((), (1, 2)), ((1, "a"), 1)),
        (tuple[()], ((),), ((1,),)),
        (frozenset[str], (frozenset("ab"),), (frozenset({1}), {"a"})),
        (Log[int], (Log([1]),), (Log(["a"]), (1,))),
        (Log[Any], (Log(["a"]),), ((1,),)),
        (Signed[int], (make_signed("n1", 1),), (make_signed("n1", "a"), 1)),
        (Map[str, int], (Map({"a": 1}),), (Map({"a": "b"}), Map({1: 1}))),
    ],
)
def test_a_value_must_fit_the_annotation(annotation: Any, right: Any, wrong: Any) -> None:
    cls = dataclasses.make_dataclass("Held", [("field", annotation)], frozen=True)
    (fits,) = field_checks(cls, ["field"])
    assert fits is not None
    assert [value for value in right if not fits(value)] == []
    assert [value for value in wrong if fits(value)] == []


def test_unconstrained_fields_are_not_checked() -> None:
    fields = [("a", Any), ("b", object), ("c", int | Any), ("d", Machine)]
    cls = dataclasses.make_dataclass("Free", fields, frozen=True)
    assert field_checks(cls, [name for name, _ in fields]) == [None] * 4
