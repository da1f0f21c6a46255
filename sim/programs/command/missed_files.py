"""The files that a traced program looks for in its working directory, and that lie beside it.

Suppose that ``python server.py`` opens ``cluster.conf``. That works in a terminal and in process.
But a traced command starts in the node's empty ``/data``, and fails through no fault of its own.
"""

from __future__ import annotations

import json

from splitbrain._runtime.text import join_with_and
from splitbrain.sim.programs.command.keys import DATA

_MAX_NAMED = 3


class MissedFiles:
    """The files that one incarnation did not find, although they exist in ``directory``."""

    def __init__(self) -> None:
        self._is_recent_by_name: dict[str, bool] = {}  # the latest miss is last

    def __bool__(self) -> bool:
        return bool(self._is_recent_by_name)

    @property
    def has_recent(self) -> bool:
        """Whether the program has missed a file since it last waited."""
        return any(self._is_recent_by_name.values())

    def add(self, name: str) -> None:
        """Note that a file is missing. ``name`` is relative to both folders."""
        self.discard(name)
        self._is_recent_by_name[name] = True

    def discard(self, name: str) -> None:
        """Note that the program has found or created a file."""
        self._is_recent_by_name.pop(name, None)

    def begin_step(self) -> None:
        """Note that the program has waited."""
        self._is_recent_by_name = dict.fromkeys(self._is_recent_by_name, False)

    def describe(self) -> str:
        """Name the latest missed files, and the parameter that provides them, after a subject."""
        names = list(self._is_recent_by_name)[-_MAX_NAMED:]
        entries = ", ".join(f"{_quote(name)}: {{from: {_quote(name)}}}" for name in names)
        exist = "exists" if len(names) == 1 else "exist"
        return (
            f"did not find {join_with_and(names)}, which {exist} in `directory`: a traced command "
            f"starts in the node's own {DATA}. To give each node a copy, set the parameter "
            f"`files: {{{entries}}}`"
        )


def _quote(name: str) -> str:
    """Write a file name as a YAML string."""
    is_plain = name[0].isalpha() and all(char.isalnum() or char in "._-/" for char in name)
    return name if is_plain and name.isascii() else json.dumps(name)
