"""Decodes the texts that give the reason for a drop, a crash or an exit, and a crash's damage.

They are covered by the trace digest, so their wording is fixed. Only this module reads them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import NamedTuple

# The simulator's notes in the output of a command.
EXITED = "the command exited with status "
SIGTERM = "the command gets SIGTERM"
START_DELAY = "the node is down until its start_delay"

RANDOM_LOSSES = ("loss", "burst loss")
"""The kinds of drop that a link's ``loss`` and ``burst`` cause."""

# A kind, then perhaps a fault's index: "partition (0)" or "loss (fault (2))".
_DROP = re.compile(r"(.*?)(?: \((?:fault \()?(\d+)\)+)?", re.DOTALL)
_DEAD_RELAY = re.compile(r"relay (.+) down")
_MESSAGES_OUT = re.compile(r"(\d+) messages out")
# An absolute path, up to ": ", " to /" or the end of the note.
_PATH = re.compile(r"/.*?(?=: | to /|$)")


class DropReason(NamedTuple):
    """Why a message was dropped, and the index of the fault that dropped it, if any."""

    kind: str
    fault: int | None


@lru_cache(maxsize=1024)
def decode_drop_reason(reason: str) -> DropReason:
    """Decode a reason such as ``destination down``, ``partition (0)`` or ``loss (fault (2))``."""
    found = _DROP.fullmatch(reason)
    assert found is not None
    return DropReason(found[1], None if found[2] is None else int(found[2]))


def decode_dead_relay(reason: str) -> str | None:
    """Return the node in the drop reason ``relay n3 down``, or None for another reason."""
    found = _DEAD_RELAY.fullmatch(reason)
    return found[1] if found else None


def decode_messages_out(why: str) -> int:
    """Return how many messages left in the step that a crash, with this ``why``, interrupted."""
    found = _MESSAGES_OUT.search(why)
    return int(found[1]) if found else 0


def decode_damaged_paths(note: str) -> list[str]:
    """Return the paths in a note such as ``power loss: /data/log: lost the last 2 of 3 …``."""
    return _PATH.findall(note)


def decode_exit_status(note: str) -> int | None:
    """Return the status in the simulator's note of a command's exit, or None for another note."""
    status = note.removeprefix(EXITED)
    return int(status) if status != note and status.lstrip("-").isdecimal() else None
