"""The exception raised for an unreadable or invalid history."""

from __future__ import annotations

from functools import partial

from splitbrain._runtime.text import truncate

_MAX_LENGTH = 80


class HistoryError(ValueError):
    """Raised for an invalid history.

    It holds the location in the file, the problem, and a description of valid input (``allowed``).

    ``line`` counts from 1 and is 0 if no line applies. ``field`` is "" if the error concerns the
    whole line, and ``path`` is "" for in-memory data.
    """

    def __init__(
        self, problem: str, allowed: str = "", *, line: int = 0, field: str = "", path: str = ""
    ) -> None:
        self.problem, self.allowed = problem, allowed
        self.line, self.field, self.path = line, field, path
        super().__init__(self._format_message())

    def with_line(self, line: int) -> HistoryError:
        """Return a copy of this error with the line number set, unless it already has one."""
        return self._with_location(self.line or line, self.path)

    def with_path(self, path: str) -> HistoryError:
        """Return a copy of this error with the file path set."""
        return self._with_location(self.line, path)

    def _with_location(self, line: int, path: str) -> HistoryError:
        return HistoryError(self.problem, self.allowed, line=line, field=self.field, path=path)

    def _format_message(self) -> str:
        place = ", ".join(filter(None, [self.path, f"line {self.line}" if self.line else ""]))
        field = f"field {self.field!r}" if self.field else ""
        text = ": ".join(filter(None, [place, field, self.problem]))
        return f"{text}; allowed: {self.allowed}" if self.allowed else text

    def __reduce__(self) -> tuple[object, ...]:
        make = partial(HistoryError, line=self.line, field=self.field, path=self.path)
        return make, (self.problem, self.allowed)


def short_repr(value: object) -> str:
    """Return a truncated ASCII repr of a value, for error messages."""
    return truncate(ascii(value), _MAX_LENGTH, "...")
