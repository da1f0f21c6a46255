"""The JSON Schema of a fault accepts and rejects the same input as the parser."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given

from splitbrain.sim.faults.faults import FAULTS
from splitbrain.sim.faults.plan import Plan, plan_entry_schema, serialize_plan
from tests.sim.faults.sample_plans import FORMS, load, mistakes, plans


@pytest.fixture(scope="module")
def schema_says() -> Any:
    jsonschema = pytest.importorskip("jsonschema")
    jsonschema.Draft202012Validator.check_schema(plan_entry_schema())
    return jsonschema.Draft202012Validator(plan_entry_schema()).is_valid


def test_the_schema_has_a_described_branch_for_every_fault() -> None:
    branches = plan_entry_schema()["oneOf"]
    assert [branch["title"] for branch in branches] == list(FAULTS)
    assert all(branch["description"] for branch in branches)


@pytest.mark.slow
@given(plan=plans)
def test_schema_accepts_serialized_plans(schema_says: Any, plan: Plan) -> None:
    assert all(schema_says(value) for value in serialize_plan(plan))


@pytest.mark.parametrize("line", [line for line, _ in FORMS])
def test_the_schema_accepts_each_form(schema_says: Any, line: str) -> None:
    assert schema_says(load(line))


@pytest.mark.parametrize(
    "line",
    [
        "{at: 5s, crahs: n1}",
        "{at: 5s, crash: n1, pause: n2}",
        "{at: 5s}",
        "{crash: n1}",
        "{at: 5, crash: n1}",
        "{at: -5s, crash: n1}",
        "{at: 5s, until: 9s, for: 4s, crash: n1}",
        "{at: 5s, for: 0s, crash: n1}",
        "{at: 5s, for: 0.000s, crash: n1}",
        "{at: 5s, until: 9s, recover: n1}",
        "{at: 5s, crash: n1, factor: 2}",
        "{at: 5s, crash: {rakc: r1}}",
        "{at: 5s, crash: {rack: r1, zone: z1}}",
        "{at: 5s, crash: []}",
        "{at: 5s, crash: [n1, n1]}",
        "{at: 5s, crash_loop: n1, up: 2s}",
        "{at: 5s, slow: n1, factor: 2.5}",
        "{at: 5s, partition: [n1, n2]}",
        "{at: 5s, partition: star}",
        "{at: 5s, partition: {from: n1}}",
        "{at: 5s, link: n1}",
        "{at: 5s, link: n1, loss: 1.2}",
        "{at: 5s, link: n1, loss: 1%, corrupt_mode: drop}",
        "{at: 5s, link: n1, loss: 1%, reorder_by: 1ms}",
        "{at: 5s, release: n1}",
        "{at: 5s, disk: n1}",
        "{at: 5s, disk: n1, fault: slow}",
        "{at: 5s, disk: n1, fault: full, delay: 1s}",
        "{at: 5s, disk: n1, fault: wipe, detected: true}",
        "{at: 5s, for: 3s, disk: n1, fault: wipe}",
        "{at: 5s, for: 3s, message: n1, does: drop, in_flight: true}",
        "{at: 5s, message: n1, does: deliver}",
        "{at: 5s, message: n1, does: deliver, in_flight: true, by: 1s}",
        "{at: 5s, for: 3s, fire: n1}",
        "{at: 5s, twin: n1}",
        "{at: 5s, twin: {random: 1}, talks_to: n2}",
        "{at: 5s, for: 3s, disk: n1, fault: corrupt, detected: false}",
    ],
)
def test_schema_rejects_input_that_the_parser_rejects(schema_says: Any, line: str) -> None:
    assert mistakes(line)
    assert not schema_says(load(line))
