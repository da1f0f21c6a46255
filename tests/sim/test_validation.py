"""Validation errors are collected together, each with its path and a hint."""

from __future__ import annotations

import pickle

import pytest

from splitbrain.sim.units import (
    UnitError,
    parse_duration,
)
from splitbrain.sim.validation import FieldError, FieldErrors, Fields, did_you_mean, parse_integer


def test_field_error_names_path_given_allowed_and_survives_pickling() -> None:
    error = FieldError(3, "1 or 2", path=("b", 0), hint="try 1").with_path_prefix("a")
    assert str(error) == "a.b[0]: given 3, allowed: 1 or 2; try 1"
    both = FieldErrors([error, UnitError("x", "y")])
    assert (both.path, both.given, len(both.errors)) == (("a", "b", 0), 3, 2)
    assert [e.path for e in both.with_path_prefix("z").errors] == [("z", "a", "b", 0), ("z",)]
    for one in (error, both):
        again = pickle.loads(pickle.dumps(one))
        assert (type(again), str(again), again.path) == (type(one), str(one), one.path)


def test_fields_collects_every_error() -> None:
    fields = Fields({"mean": 10, "sdd": "1ms", "n": -1}, ("mean", "sd", "n"), "normal")
    fields.read_required("mean", parse_duration, "a duration")
    fields.read_required("sd", parse_duration, "a duration")
    fields.read_optional("n", parse_integer, 3)
    with pytest.raises(FieldErrors) as caught:
        fields.raise_errors()
    assert [e.path for e in caught.value.errors] == [("sdd",), ("mean",), ("sd",), ("n",)]
    assert "did you mean 'sd'?" in str(caught.value)


def test_did_you_mean() -> None:
    assert did_you_mean("Frankfrut", ["Dallas", "Frankfurt"]) == "did you mean 'Frankfurt'?"
    assert did_you_mean("zzz", ["Dallas"]) == ""
