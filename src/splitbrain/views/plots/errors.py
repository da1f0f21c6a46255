"""Exceptions for invalid plot requests and missing optional dependencies."""

from __future__ import annotations

from splitbrain._runtime.extras import MissingExtra as MissingExtra


class PlotError(ValueError):
    """The requested plot cannot be drawn from the given data or options."""
