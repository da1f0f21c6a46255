"""Validation errors in scenario files, with their source positions."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from splitbrain._runtime.manual import note_manual_paths
from splitbrain.sim.validation import FieldError, format_field_path, format_value_for_error

# Any whitespace but a space, a tab or a line end.
UNUSUAL_SPACE = re.compile(r"[^\S \t\r\n]")
UNUSUAL_SPACE_HINT = "the line contains unusual whitespace, such as a no-break space; retype it"


@dataclass(frozen=True, slots=True)
class Problem:
    """One validation error in a scenario.

    Attributes:
        file: The file name, or a label such as ``--set``.
        line: Line number, from 1; 0 if there is no source position.
        column: Column number, from 1; 0 if there is no source position.
        field: Path to the value, such as ``faults[2].until``; "" for the whole file.
        given: The invalid value; None if it is missing.
        allowed: A description of the valid values.
        hint: A suggested fix, or "".
    """

    file: str
    line: int
    column: int
    field: str
    given: object
    allowed: str
    hint: str = ""

    @classmethod
    def of(cls, error: FieldError, file: str, place: tuple[int, int] = (0, 0)) -> Problem:
        """Create a problem from a FieldError at position ``place`` (line, column) in ``file``."""
        hint, given = error.hint, error.given
        if (
            isinstance(given, str)
            and UNUSUAL_SPACE.search(given)
            and UNUSUAL_SPACE_HINT not in hint
        ):
            hint = "; ".join(filter(None, (UNUSUAL_SPACE_HINT, hint)))
        return cls(file, *place, format_field_path(error.path), given, error.allowed, hint)

    def __str__(self) -> str:
        place = f"{self.file}:{self.line}:{self.column}" if self.line else self.file
        field = f" {self.field}:" if self.field else ""
        hint = f"; {self.hint}" if self.hint else ""
        given = format_value_for_error(self.given)
        return f"{place}:{field} given {given}, allowed: {self.allowed}{hint}"


class ScenarioError(ValueError):
    """Raised when a scenario is missing or invalid. The message has one line per problem.

    Attributes:
        problems: Every validation error that was found.
    """

    def __init__(self, problems: Iterable[Problem]) -> None:
        self.problems: list[Problem] = list(problems)
        super().__init__("\n".join(map(str, self.problems)))
        note_manual_paths(self, str(self))

    def __reduce__(self) -> tuple[object, ...]:
        return ScenarioError, (self.problems,)
