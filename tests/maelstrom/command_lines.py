"""Arguments of ``splitbrain maelstrom``, and edits of the programs that they run."""

from __future__ import annotations

from pathlib import Path

ECHO = "-w echo --node-count 1 --time-limit 1 --bin echo.py"
BROADCAST = "-w broadcast --node-count 2 --time-limit 2 --bin broadcast.py"


def edit(name: str, old: str, new: str) -> None:
    text = Path(name).read_text(encoding="utf-8")
    assert old in text
    Path(name).write_text(text.replace(old, new), encoding="utf-8")
