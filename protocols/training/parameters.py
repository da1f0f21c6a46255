"""Validation of the training protocols' parameters."""

from __future__ import annotations


def require_parameter_minimums(process: object, **minimums: int) -> None:
    """Raise ValueError if a parameter, or the low end of its range, is below its minimum."""
    for name, minimum in minimums.items():
        given = getattr(process, name)
        if (given[0] if isinstance(given, tuple) else given) < minimum:
            unit = "us" if name.endswith("_us") else ""
            raise ValueError(f"{name}={given}: at least {minimum}{unit}")
