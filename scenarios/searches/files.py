"""Finds the file of a search as a given release had it.

Suppose that release 1.2 adds an option to ``fuzz-raft``. With ``release: "1.1"``, no seed may draw
it. So the file is copied to ``frozen/1.1`` before that edit, and the copy is never edited. A search
without a copy has not changed since. The oldest copies also serve the releases before them; see
`splitbrain.scenarios.reading.former_entries`.
"""

from __future__ import annotations

from pathlib import Path

from splitbrain.scenarios.releases import CURRENT, Release, parse_release

PORTABLE = Path(__file__).parent / "portable"
FROZEN = Path(__file__).parent / "frozen"


def file_in_release(current: Path, release: Release) -> Path:
    """Return the frozen copy of a search's file, or the file itself if it has no later one."""
    if release == CURRENT:
        return current
    name = Path(PORTABLE.name, current.name) if current.parent == PORTABLE else current.name
    frozen = sorted(parse_release(folder.name) for folder in FROZEN.glob("*.*/"))
    copies = (FROZEN / str(one) / name for one in frozen if one >= release)
    return next((copy for copy in copies if copy.is_file()), current)
