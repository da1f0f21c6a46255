"""Adds a remedy to a check's result: as data for the report, and in words for everyone else."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain.sim.check.result import Result, Unknown, Violated


def relaxation(condition: str, remedy: Mapping[str, str]) -> Remark:
    """Return the advice to demand less, for a ``condition`` that completes "if"."""
    return Remark(condition, Kind.RELAXATION, remedy=remedy)


def with_relaxation(result: Result, advice: Remark) -> Result:
    """Say how to relax the check of a violation. What happened stays free of that advice."""
    assert isinstance(result, Violated)
    why = advice.after(result.why)
    return replace(result, why=why, detail=result.happened, relaxation=advice)


def with_problem(result: Result, problem: Remark) -> Unknown:
    """Give an inconclusive result this reason and remedy."""
    assert isinstance(result, Unknown)
    return replace(result, why=str(problem), problem=problem)
