r"""Escape control characters in untrusted text before it reaches a terminal, plot or page.

Titles, values and messages may contain characters that move the cursor, change colours or reverse
the text direction. These are shown as escapes such as ``\x1b``.
"""

from __future__ import annotations

import re
from typing import IO, Any

import click

from splitbrain._runtime.manual import with_manual_paths

# The ASCII and Latin-1 controls except tab and newline, then Unicode's direction marks, line
# separators and other invisible formatting characters.
_CONTROL_RANGES = (
    "\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufff9-\ufffb"
    "\ud800-\udfff"  # lone surrogates, which UTF-8 cannot encode
)
_CONTROL = re.compile(f"[{_CONTROL_RANGES}]")
_COLOUR_OR_CONTROL = re.compile(f"\x1b\\[;[0-9]*m|[{_CONTROL_RANGES}]")
"""Matches a colour code in the distinctive form that `styled` writes, or a control character."""


def printable(text: str) -> str:
    """Escape all control characters in ``text`` except newlines and tabs."""
    return _CONTROL.sub(_escape, text)


def one_line(text: str) -> str:
    """Escape all control characters in ``text``, and replace newlines and tabs with spaces."""
    return printable(re.sub(r"\s*[\r\n\t]\s*", " ", text))


def printable_json(text: str) -> str:
    r"""Escape control characters in JSON text (as ``\u009b``) without changing its value."""
    return _CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def _escape(match: re.Match[str]) -> str:
    return match[0].encode("unicode_escape").decode()


def styled(text: str, *codes: int) -> str:
    """Wrap ``text`` in ECMA-48 SGR colour codes, which `echo` strips when colour is off."""
    if not codes:
        return text
    # The empty first parameter marks a code as ours: see `_COLOUR_OR_CONTROL`.
    return "".join(f"\x1b[;{code}m" for code in codes) + f"{text}\x1b[;m"


def echo(text: str, *, err: bool = False, file: IO[Any] | None = None, nl: bool = True) -> None:
    """Print ``text``, escaping all control sequences except the colours added by `styled`.

    Stderr never carries data, so there a page of the manual is named by its path.
    """
    if err:
        text = with_manual_paths(text)
    click.echo(safe(text), file=file, err=err, nl=nl)


def safe(text: str) -> str:
    """Escape all control sequences in ``text`` except the colours added by `styled`."""
    return _COLOUR_OR_CONTROL.sub(_escape_unless_colour, text)


def _escape_unless_colour(match: re.Match[str]) -> str:
    is_colour = len(match[0]) > 1  # any other match is a single control character
    return match[0] if is_colour else _escape(match)
