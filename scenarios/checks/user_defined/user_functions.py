"""Adapt users' functions of a finished run to checks and metrics."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from inspect import Parameter
from typing import TYPE_CHECKING, Any, Self

from splitbrain._runtime.error_attribution import RunError, definition, error_location
from splitbrain.protocols.hints import signature_of
from splitbrain.scenarios.checks.user_defined.docstrings import without_markup
from splitbrain.scenarios.process.class_loading import import_object
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


class WitnessedMessage(str):
    """A check's message that also has a witness, given as arguments of `Evidence.violate`.

    If the check has several rules, ``requirement`` states the one that was violated. Reports show
    it in place of the function's docstring.
    """

    requirement: str
    witness: dict[str, Any]

    def __new__(cls, text: str, *, requirement: str = "", **witness: Any) -> Self:
        message = super().__new__(cls, text)
        message.requirement = requirement
        message.witness = witness
        return message


class RunFunction:
    """A user's function ``(run, **parameters)``, imported from ``path`` and known as ``name``.

    Raises:
        FieldError: If it cannot be imported or has another signature.
    """

    def __init__(self, name: str, path: str) -> None:
        self.name = name
        self._function = import_object(path)
        try:
            _, *parameters = signature_of(self._function).parameters.values()
        except TypeError, ValueError:
            raise FieldError(name, "a function whose first argument is the run") from None
        self.defaults = {parameter.name: self._default(parameter) for parameter in parameters}
        docstring = self._function.__doc__ or name
        self._summary = docstring.strip().partition("\n")[0].rstrip(".")
        scenario_keys = {parameter: parameter.removesuffix("_us") for parameter in self.defaults}
        self.text = without_markup(self._summary, scenario_keys)

    def _describe(self, parameters: Mapping[str, Any]) -> str:
        """Return the docstring's summary, with the values of the parameters that it names."""
        values = {}
        for name, value in {**self.defaults, **parameters}.items():
            is_duration = name.endswith("_us") and isinstance(value, int)
            values[name] = format_duration(value) if is_duration else str(value)
        return without_markup(self._summary, values)

    def _default(self, parameter: Parameter) -> Any:
        if type(parameter.default) not in (int, float, str):
            allowed = "a function whose parameters after the run default to a number or a string"
            hint = f"give {parameter.name} such a default ({definition(self._function)})"
            raise FieldError(self.name, allowed, hint=hint)
        return parameter.default

    def check(self, run: RunResult, parameters: Mapping[str, Any]) -> Result:
        """Call the function as a check. A missing ``return`` must not count as a pass."""
        returned = self._call(run, parameters)
        text = self._describe(parameters)
        result = self._to_result(returned, run, text)
        if isinstance(returned, WitnessedMessage) and returned.requirement:
            text = returned.requirement
        # A report shows the rule's text if it has one, and otherwise `self.text`.
        rule = result.obligation
        if isinstance(result, Violated) and rule and not rule.text and text != self.text:
            return replace(result, obligation=rule._replace(text=text))
        return result

    def _to_result(self, result: object, run: RunResult, text: str) -> Result:
        if isinstance(result, Result):
            return result
        if isinstance(result, Evidence):
            return result.verdict()
        rule = Obligation(self.name, "runs")
        evidence = Evidence(rule)
        if result is True:
            evidence.count(rule)
        elif isinstance(result, WitnessedMessage):
            evidence.violate(rule, str(result), **{"time_us": run.end_us, **result.witness})
        elif result is False or (isinstance(result, str) and result):
            evidence.violate(rule, result or f"{self.name} returned False", (), run.end_us)
        else:
            expected = "True, False, a message, Evidence, Ok, Violated or Unknown"
            evidence.undecided(rule, f"{self.name} returned {result!r:.80}; expected {expected}")
        return evidence.verdict(text)

    def measure(self, run: RunResult) -> dict[str, Any]:
        """Call the function as a metric family. A single number gets the name ``value``."""
        result = self._call(run, {})
        named = dict(result) if isinstance(result, Mapping) else {"value": result}
        try:
            return dict(json.loads(json.dumps(named, allow_nan=False)))
        except (TypeError, ValueError) as error:
            raise self._error(f"must return JSON data, with None for NaN: {error}", "") from error

    def _call(self, run: RunResult, parameters: Mapping[str, Any]) -> object:
        try:
            return self._function(run, **parameters)
        except (Exception, SystemExit) as error:  # a user's code may fail in any way
            problem = f"raised {type(error).__name__}: {error}"
            raise self._error(problem, error_location(error)) from error

    def _error(self, problem: str, location: str) -> RunError:
        error = RunError(f"{self.name} {problem}")
        error.place = location or definition(self._function)
        return error


def load_metric(name: str, path: str) -> Callable[[RunResult], dict[str, Any]]:
    """Import a user's metric family, or raise FieldError."""
    return RunFunction(name, path).measure
