"""A lecture: all playgrounds as the tabs of one server, which shows the class one at a time.

A lecture's folder has ``lecture.json``, and an ordinary session folder for each playground that has
been opened.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import msgspec

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.shared_session import Room
from splitbrain.sim.cluster.recorder import write_bytes_atomically

SCHEMA = "splitbrain.lecture/1"
LECTURE = "lecture.json"
_COURSE = ("detectors", "gossip", "two-phase-commit", "raft")


def tab_titles() -> dict[str, str]:
    """Return the playgrounds' titles by name: first those of a course, in its order."""
    return {name: PLAYGROUNDS[name].title for name in (*_COURSE, *PLAYGROUNDS)}


class LectureRecord(msgspec.Struct, frozen=True):
    """The contents of ``lecture.json``.

    Attributes:
        id: The name under which the lecture's access tokens are stored, outside of its folder.
        shown: The playground that the class saw last.
    """

    id: Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{16}\Z")]
    shown: str
    schema: str

    @classmethod
    def new(cls) -> LectureRecord:
        """Return the record of a lecture that has not begun."""
        return cls(os.urandom(8).hex(), _COURSE[0], SCHEMA)

    @classmethod
    def read(cls, folder: Path) -> LectureRecord | None:
        """Return the folder's record, if it has one. Raises ValueError if that is damaged."""
        try:
            data = (folder / LECTURE).read_bytes()
        except OSError:
            return None
        try:
            record = msgspec.json.decode(data, type=cls)
        except msgspec.MsgspecError as error:
            raise ValueError(str(error)) from None
        if record.schema != SCHEMA or record.shown not in PLAYGROUNDS:
            raise ValueError(f"expected the schema {SCHEMA}, and a playground's name as `shown`")
        return record

    def write(self, folder: Path) -> None:
        """Save the record in a lecture's folder."""
        write_bytes_atomically(folder / LECTURE, msgspec.json.encode(self) + b"\n")


class Lecture:
    """The rooms of a lecture. Each is opened when it is first shown. Methods are thread-safe.

    Args:
        first: The playground to show at first.
        open_room: Returns a new room for a playground. Its caller closes that room.
        on_show: Is called with a playground's name whenever that is shown.
    """

    def __init__(
        self,
        first: str,
        open_room: Callable[[str], Room],
        on_show: Callable[[str], object] = lambda name: None,
    ) -> None:
        self._open_room, self._on_show = open_room, on_show
        self._lock = threading.Lock()
        self._is_closed = False
        self.rooms: dict[str, Room] = {}
        """The rooms that have been opened, by the name of their playground."""
        self.shown = first
        self.show(first)

    @property
    def room(self) -> Room:
        """The room that the class sees."""
        return self.rooms[self.shown]

    def show(self, name: str) -> None:
        """Show a playground to the class. If its room cannot be opened, nothing changes."""
        with self._lock:
            if self._is_closed:
                return
            if name not in self.rooms:
                self.rooms[name] = self._open_room(name)
            self.shown = name
            self._on_show(name)

    def close(self) -> None:
        """Wait for a room that is being opened, and open no further one."""
        with self._lock:
            self._is_closed = True
