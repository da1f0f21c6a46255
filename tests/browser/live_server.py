"""Serve a room to the browser."""

from __future__ import annotations

from collections.abc import Iterator
from threading import Thread

from splitbrain.classroom.live.server import Server
from splitbrain.classroom.live.shared_session import Room


def serving(room: Room) -> Iterator[Server]:
    made = Server(room)
    Thread(target=made.serve_forever, args=(0.01,), daemon=True).start()
    yield made
    room.close()
    made.shutdown()
    made.server_close()
