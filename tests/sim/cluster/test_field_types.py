"""Unrecorded steps reject mutable field values, and sample fields only where that is safe."""

from __future__ import annotations

from typing import Any

import pytest

import splitbrain as sb
from splitbrain._runtime.error_attribution import RunError
from splitbrain.protocols.api import Map, ProtocolError, process, volatile
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.cluster.field_types import FieldChecks, compile_immutability_check


@process
class Fields:
    count: Any = volatile(0)
    leader: Any = volatile(None)
    voters: Any = volatile(frozenset())
    table: Any = volatile(Map())


@pytest.mark.parametrize("name", spec_of(Fields).fields)
def test_field_may_take_any_immutable_type_but_no_mutable_one(name: str) -> None:
    check, fields = compile_immutability_check(spec_of(Fields)), Fields()
    for value in (None, "text", range(3), ()):
        setattr(fields, name, value)
        check(fields)
    setattr(fields, name, set())  # equal to the default of `voters`
    with pytest.raises(ProtocolError, match=rf"Fields\.{name} = set\(\): a set is mutable"):
        check(fields)


def test_mutable_default_is_rejected() -> None:
    class Box:
        pass

    @process
    class Boxed:
        box: Any = volatile(Box())

    with pytest.raises(ProtocolError, match="a Box is mutable"):
        compile_immutability_check(spec_of(Boxed))(Boxed())
    with pytest.raises(ProtocolError, match="a Box is mutable"):
        FieldChecks(boxed := Boxed()).check_new_values(boxed)


@pytest.mark.parametrize("name", spec_of(Fields).fields)
@pytest.mark.parametrize("mutable", [set(), (1, ([],))])
def test_check_of_new_values_looks_inside_each_assigned_field(name: str, mutable: object) -> None:
    fields = Fields()
    check = FieldChecks(fields).check_new_values
    setattr(fields, name, (1, ((),)))
    check(fields)
    setattr(fields, name, mutable)
    with pytest.raises(ProtocolError, match=rf"Fields\.{name} = .* is mutable"):
        check(fields)


def test_only_a_class_that_assigns_undeclared_attributes_is_validated_at_every_step() -> None:
    class Undeclared(Fields):
        def tick(self) -> None:
            self.clock = 1

    assert [spec_of(type(one)).validate_every_step for one in (Fields(), Undeclared())] == [
        False,
        True,
    ]


@sb.timer
class Tick:
    pass


class LateMisuse(Fields):
    """Assigns a list after the warm-up, between two samples, and unseen by the bytecode scan."""

    attribute: str

    def on_start(self, ctx: sb.Context) -> None:
        ctx.set_timer(Tick(), after=sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx: sb.Context, t: Tick) -> None:
        self.count += 1
        if self.count == 595:
            setattr(self, self.attribute, [])
        ctx.set_timer(t, after=sb.MS)


@pytest.mark.moderate
@pytest.mark.parametrize("trace", [False, True])
@pytest.mark.parametrize(("name", "error"), [("voters", "is mutable"), ("votrs", "not declared")])
def test_crash_does_not_hide_an_invalid_field(name: str, error: str, trace: bool) -> None:
    faults = [{"at": "597ms", "crash": "n1"}]
    scenario = {"protocol": LateMisuse, "nodes": 1, "duration": "600ms", "faults": faults}
    with pytest.raises(RunError, match=error):
        sb.run(scenario, 1, trace=trace, parameters={"attribute": name})
