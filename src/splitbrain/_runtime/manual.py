"""Finds the manual, whose pages, pictures and examples are installed with the package.

A message names a page as ``see docs/<page>.md`` or ``(docs/<page>.md)``, so that stored text and
JSON are the same on every machine. Only the terminal shows where the page is.
"""

from __future__ import annotations

import re
from pathlib import Path

_REFERENCE = re.compile(r"(?P<before>\bsee\s+|(?<!\S)\()docs/(?P<page>[a-z-]+\.md)\b")
"""Matches a reference to a page. The same path in a quoted value is the user's, and does not."""


def manual_folder() -> Path:
    """Return the folder of the pages: inside an installed package, or at the top of a checkout."""
    package = Path(__file__).absolute().parents[1]
    is_checkout = package.parent.name == "src" and not (package / "docs").is_dir()
    return package.parents[1] / "docs" if is_checkout else package / "docs"


def with_manual_paths(text: str) -> str:
    """Replace each reference to a page of the manual with the path of that page."""
    return _REFERENCE.sub(_with_path, text)


def note_manual_paths(error: BaseException, message: str) -> None:
    """Add the path of each page that an error's ``message`` names, as a note of the error.

    A traceback prints the notes, whereas ``str(error)``, which may be stored, leaves them out.
    """
    for reference in _REFERENCE.finditer(message):
        page = manual_folder() / reference["page"]
        note = f"Manual: {page}"
        if page.is_file() and note not in getattr(error, "__notes__", ()):
            error.add_note(note)


def _with_path(reference: re.Match[str]) -> str:
    page = manual_folder() / reference["page"]
    return f"{reference['before']}{page}" if page.is_file() else reference[0]
