"""Parsing, serialization and validation of nemesis configurations."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given

from splitbrain.sim.faults.nemesis_spec import NemesisSpec, parse_nemesis
from splitbrain.sim.validation import FieldErrors
from tests.sim.faults.nemesis_specs import S, both_modes


def test_a_specification_is_read_with_its_defaults() -> None:
    assert parse_nemesis({"stop": "30s"}) == NemesisSpec(stop_us=30 * S)
    assert parse_nemesis({}, duration_us=60 * S).stop_us == 60 * S
    assert parse_nemesis({"mode": "liveness"}, duration_us=60 * S).latest_fault_end_us == 30 * S
    healed = parse_nemesis({"mode": "liveness", "heal_at": "20s"}, duration_us=60 * S)
    assert (healed.stop_us, healed.heal_at_us) == (20 * S, 20 * S)
    assert parse_nemesis({"stop": "9s", "kinds": "crash"}).kinds == ("crash",)
    assert parse_nemesis({"stop": "9s", "intensity": "25%"}).intensity == 0.25


@pytest.mark.slow
@given(both_modes)
def test_specification_round_trips(spec: NemesisSpec) -> None:
    assert parse_nemesis(spec.to_value()) == spec


@pytest.mark.parametrize(
    ("value", "path", "says"),
    [
        ({}, ("stop",), "add this key"),
        ({"stop": "9s", "intensity": 0}, ("intensity",), "above 0"),
        ({"stop": "9s", "intensity": 2}, ("intensity",), "a probability"),
        ({"stop": "9s", "budget": 0}, ("budget",), "at least 1"),
        ({"stop": "9s", "budget": 6_572_800_830_480_965}, ("budget",), "at most 10000"),
        ({"stop": "9s", "mode": "fast"}, ("mode",), "a mode: safety, liveness"),
        ({"stop": "9s", "kinds": []}, ("kinds",), "at least one kind"),
        ({"stop": "9s", "kinds": ["crahs"]}, ("kinds", 0), "did you mean 'crash'?"),
        ({"stop": "9s", "kinds": 7}, ("kinds",), "a list of fault names"),
        ({"stop": "9s", "start": "9s"}, ("stop",), "a time after start (9s)"),
        ({"stop": "9s", "heal_at": "10s"}, ("heal_at",), "only with mode: liveness"),
        ({"stop": "9s", "max_down": -1}, ("max_down",), "at least 0"),
        ({"stop": "9s", "kind": "crash"}, ("kind",), "did you mean 'kinds'?"),
        (
            {"stop": "9s", "heal_at": "8s", "mode": "liveness"},
            ("heal_at",),
            "at or after stop (9s)",
        ),
        (
            {"stop": "9s", "mode": "liveness", "kinds": ["crash", "clock_step"]},
            ("kinds", 1),
            "clock_step: the clock jump is permanent",
        ),
        (
            {"stop": "9s", "mode": "liveness", "kinds": ["disk:wipe"]},
            ("kinds", 0),
            "disk:wipe: data loss is permanent",
        ),
    ],
)
def test_a_wrong_specification_says_where_and_what_is_allowed(
    value: Any, path: tuple[str | int, ...], says: str
) -> None:
    with pytest.raises(FieldErrors) as raised:
        parse_nemesis(value)
    assert {error.path: str(error) for error in raised.value.errors}.keys() == {path}
    assert says in str(raised.value)


def test_all_validation_errors_are_collected() -> None:
    with pytest.raises(FieldErrors) as raised:
        parse_nemesis({"stop": "x", "mode": "y", "budget": 0, "zzz": 1, "kinds": 3})
    paths = [error.path for error in raised.value.errors]
    assert sorted(map(str, paths)) == sorted(
        map(str, [("zzz",), ("mode",), ("budget",), ("kinds",), ("stop",)])
    )
