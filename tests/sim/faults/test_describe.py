"""One-line descriptions of faults."""

from __future__ import annotations

import pytest
from hypothesis import given

from splitbrain.sim.faults.plan import Plan, describe, serialize_plan
from tests.sim.faults.test_plan import FORMS, plans


@pytest.mark.slow
@given(plans)
def test_each_description_is_one_line_that_says_when(plan: Plan) -> None:
    for fault, value in zip(plan, serialize_plan(plan), strict=True):
        said = describe(fault)
        assert "\n" not in said
        assert all(str(value[key]) in said for key in ("at", "until") if key in value)


def test_different_faults_are_described_differently() -> None:
    said = [describe(fault) for _, fault in FORMS]
    assert len(set(said)) == len(said)
