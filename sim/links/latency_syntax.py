"""Parses latency distributions from scenario files.

A latency is written as "10ms", "30ms..40ms" or a named distribution with parameters.
`Latency.to_value` is the inverse.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from splitbrain.sim.links.latency import (
    Constant,
    Empirical,
    Exponential,
    Latency,
    LogNormal,
    Normal,
    Pareto,
    Shifted,
    Uniform,
)
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError, FieldErrors, Fields, unknown_name_error

_LATENCY = (
    'a latency such as "10ms", "30ms..40ms", {exponential: {mean: 20ms}}; the distributions are '
    "constant, uniform, normal, exponential, lognormal, pareto, empirical, shifted"
)


def parse_latency(value: object) -> Latency:
    """Parse a latency: "10ms", "30ms..40ms" or `{distribution: parameters}`.

    The distributions are {uniform: [30ms, 40ms]}, {normal: {mean, sd, min}}, {exponential: {mean,
    min}}, {lognormal: {median, sigma, min}}, {pareto: {scale, alpha, cap}}, {empirical: [1ms,
    2ms]}, {constant: 10ms} and {shifted: {base, offset}}. A `Latency` is returned unchanged.

    Raises:
        FieldError: With all validation errors in its `errors`.
    """
    if isinstance(value, Latency):
        return value
    if isinstance(value, Mapping):
        return _parse_distribution(value)
    if isinstance(value, str) and ".." in value:
        return _parse_range(value)
    if isinstance(value, (str, int, float)) and not isinstance(value, bool):
        return Constant(parse_duration(value))
    raise FieldError(value, _LATENCY)


def _parse_distribution(value: Mapping[object, object]) -> Latency:
    if len(value) != 1:
        raise FieldError(dict(value), _LATENCY, hint="give exactly one distribution")
    ((name, parameters),) = value.items()
    if not isinstance(name, str) or name not in LATENCY_FORMS:
        raise unknown_name_error(name, LATENCY_FORMS, "a latency distribution", (str(name),))
    try:
        return LATENCY_FORMS[name](parameters)
    except FieldError as error:
        raise error.with_path_prefix(name) from None


def _parse_range(value: str) -> Latency:
    low, _, high = value.partition("..")
    return Uniform(parse_duration(low), parse_duration(high))


def _parse_uniform(value: object) -> Latency:
    if isinstance(value, str) and ".." in value:
        return _parse_range(value)
    if not isinstance(value, (list, tuple)) or len(value) != 2:
        raise FieldError(value, "[low, high] such as [30ms, 40ms]")
    return Uniform(*_parse_durations(value))


def _parse_empirical(value: object) -> Latency:
    if not isinstance(value, (list, tuple)):
        raise FieldError(
            value,
            "a list of recorded delays such as [1ms, 2ms, 7ms]",
            hint="scenario files stay self-contained: write the samples into the list",
        )
    return Empirical(_parse_durations(value))


def _parse_durations(values: list[object] | tuple[object, ...]) -> tuple[int, ...]:
    durations: list[int] = []
    errors: list[FieldError] = []
    for index, value in enumerate(values):
        try:
            durations.append(parse_duration(value))
        except FieldError as error:
            errors.append(error.with_path_prefix(index))
    if errors:
        raise FieldErrors(errors)
    return tuple(durations)


Parser = Callable[[object], Any]
# A required parameter is a pair: its parser, and what an error says is expected.
_DURATION: tuple[Parser, str] = (parse_duration, 'a duration such as "10ms"')


def _make_number_parser(allowed: str) -> tuple[Parser, str]:
    def parse(value: object) -> float:
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            return value
        raise FieldError(value, allowed, hint="write a plain number, without a unit")

    return parse, allowed


def _make_distribution_parser(
    name: str,
    distribution: Callable[..., Latency],
    needed: Mapping[str, tuple[Parser, str]],
    **durations: int | None,
) -> Callable[[object], Latency]:
    """Build a parser for the parameters of one latency distribution.

    ``needed`` lists the required parameters and ``durations`` the optional ones. They are passed to
    the distribution's constructor in that order.
    """

    def parse(value: object) -> Latency:
        fields = Fields(value, (*needed, *durations), name)
        given = [fields.read_required(key, *how) for key, how in needed.items()]
        given += [
            fields.read_optional(key, parse_duration, default) for key, default in durations.items()
        ]
        return fields.build_or_raise_errors(lambda: distribution(*given))

    return parse


_SIGMA = _make_number_parser("a number from 0 to 10 such as 0.5")
_ALPHA = _make_number_parser("a number from 0.1 to 1000 such as 2.5")
_OFFSET = (partial(parse_duration, allow_negative=True), 'a duration such as "5ms" or "-5ms"')

LATENCY_FORMS: Mapping[str, Callable[[object], Latency]] = {
    "constant": lambda value: Constant(parse_duration(value)),
    "uniform": _parse_uniform,
    "normal": _make_distribution_parser(
        "normal", Normal, {"mean": _DURATION, "sd": _DURATION}, min=0
    ),
    "exponential": _make_distribution_parser(
        "exponential", Exponential, {"mean": _DURATION}, min=0
    ),
    "lognormal": _make_distribution_parser(
        "lognormal", LogNormal, {"median": _DURATION, "sigma": _SIGMA}, min=0
    ),
    "pareto": _make_distribution_parser(
        "pareto", Pareto, {"scale": _DURATION, "alpha": _ALPHA}, cap=None
    ),
    "empirical": _parse_empirical,
    "shifted": _make_distribution_parser(
        "shifted", Shifted, {"base": (parse_latency, _LATENCY), "offset": _OFFSET}
    ),
}
"""The parameter parser of each latency distribution, by name."""
