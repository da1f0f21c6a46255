"""Reduce a release's fixtures to what differs from the release before it.

``support.py`` has the inverse operations, so the tests see whole fixtures.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.compat.support import (
    ALL_RELEASES,
    HERE,
    REDUCED,
    UNCHANGED,
    read_json,
    recorded,
    stored_files,
)
from tests.compat.tools.json_format import write_json


def reduce_json(release: str, name: str) -> None:
    path = HERE / release / f"{name}.json"
    new, old = read_json(path), recorded(REDUCED[release], name)
    if name == "modules":  # each path is tested on its own
        earlier = ALL_RELEASES[1 : ALL_RELEASES.index(release)]
        known = {module for one in earlier for module in recorded(one, name)}
        write_json(path, [module for module in new if module not in known])
    else:
        write_json(path, _changed(new, old))


def _changed(new: Any, old: Any) -> Any:
    if not (isinstance(new, dict) and isinstance(old, dict)):
        return new
    differing = (key for key in new if key not in old or new[key] != old[key])
    return {key: _changed(new[key], old.get(key)) for key in differing}


def drop_unchanged_files(folder: Path, previous: Path) -> None:
    """Replace the files that ``previous`` has too by a list of their names."""
    earlier = stored_files(previous.parent.name)
    unchanged = []
    for path in sorted(folder.rglob("*"), reverse=True):  # a folder comes after its files
        name = path.relative_to(folder).as_posix()
        if path.is_dir():
            if not any(path.iterdir()):
                path.rmdir()
        elif path.suffix == ".pyc":
            path.unlink()
        elif name in earlier and earlier[name].read_bytes() == path.read_bytes():
            path.unlink()
            unchanged.append(f"{name}\n")
    (folder.parent / UNCHANGED).write_text("".join(sorted(unchanged)))
