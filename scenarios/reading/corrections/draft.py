"""A corrected copy of an invalid scenario, which knows where each value is in the user's file."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any, NamedTuple

from splitbrain.scenarios.process.node_kinds import Kinds, parse_kinds
from splitbrain.sim.validation import FieldError, Path, format_field_path


class Item(NamedTuple):
    """A key and its value, with the key's path in the user's file."""

    key: str
    value: Any
    path: Path


def items_of(mapping: Mapping[str, Any], path: Path) -> list[Item]:
    """Return the items of the mapping at ``path``."""
    return [Item(key, value, (*path, key)) for key, value in mapping.items()]


def accepts(parse: Callable[[Any], object], value: object) -> bool:
    """Return whether a parser accepts a value."""
    with suppress(FieldError):
        parse(value)
        return True
    return False


class Correction(NamedTuple):
    """An error whose hint shows a line, and the paths of that line's values in the draft."""

    error: FieldError
    shown: tuple[Path, ...]


class Draft:
    """A copy of a scenario, and the corrections that have been applied to it.

    Attributes:
        data: The corrected scenario.
        corrections: One error for each change of ``data``.
    """

    def __init__(self, raw: Mapping[str, Any], errors: Sequence[FieldError]) -> None:
        self.data: dict[str, Any] = deepcopy(dict(raw))
        self.corrections: list[Correction] = []
        self._errors = {error.path: error for error in errors}
        is_invalid = any(error.path[:1] == ("protocol",) for error in errors)
        self._invalid_protocol = raw.get("protocol") if is_invalid else None
        self._origins: dict[Path, Path] = {}

    @property
    def kinds(self) -> Kinds | None:
        """The draft's protocols, or None if they are invalid."""
        protocol = self.data.get("protocol")
        if protocol != self._invalid_protocol:  # a failed import may have taken long
            with suppress(FieldError):
                return parse_kinds(protocol)
        return None

    def error_at(self, path: Path) -> FieldError | None:
        """Return the parser's error for a path in the user's file, unless it has been corrected."""
        return self._errors.get(path)

    def note_origin(self, path: Path, origin: Path) -> None:
        """Record that the draft's value at ``path`` is at ``origin`` in the user's file."""
        self._origins[path] = origin

    def origin_of(self, path: Path) -> Path:
        """Translate a path in the draft to one in the user's file."""
        for length in range(len(path), 0, -1):
            if path[:length] in self._origins:
                return (*self._origins[path[:length]], *path[length:])
        return path

    def add(self, error: FieldError, *shown: Path) -> None:
        """Record a correction, whose hint shows the draft's values at the paths ``shown``."""
        self._errors.pop(error.path, None)
        self.corrections.append(Correction(error, shown))

    def report(self, remaining: Sequence[FieldError], remark: str) -> list[FieldError]:
        """Return the corrections and the draft's ``remaining`` errors, with the file's paths.

        A ``remark`` on the whole scenario follows the last line that is shown.
        """
        last_shown = next((one.error for one in reversed(self.corrections) if one.shown), None)
        invalid: dict[Path, list[Path]] = {}  # the paths of the errors at or below each path
        for error in remaining:
            for end in range(len(error.path) + 1):
                invalid.setdefault(error.path[:end], []).append(error.path)
        errors = []
        for error, shown in self.corrections:
            hint = error.hint
            if paths := [path for line in shown for path in invalid.get(line, ())]:
                places = dict.fromkeys(format_field_path(self.origin_of(path)) for path in paths)
                hint += f"; this line still has errors (see {', '.join(places)})"
            if remark and error is last_shown:
                hint += f"; {remark}"
            errors.append(FieldError(error.given, error.allowed, path=error.path, hint=hint))
        for error in remaining:
            path = self.origin_of(error.path)
            errors.append(FieldError(error.given, error.allowed, path=path, hint=error.hint))
        return errors
