"""Open playgrounds and lectures, and act in them."""

from __future__ import annotations

from contextlib import contextmanager
from threading import Thread

from splitbrain.classroom.live.lecture import Lecture
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.server import Server
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room
from splitbrain.classroom.site.offline_classroom import TabRoom


def open_room(name):
    return Room(Session(PLAYGROUNDS[name].scenario()), playground=PLAYGROUNDS[name])


@contextmanager
def lecturing(first):
    lecture = Lecture(first, open_room)
    server = Server(lecture.room)
    server.lecture = lecture
    Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    try:
        yield server
    finally:
        for room in lecture.rooms.values():
            room.close()
        server.shutdown()
        server.server_close()


OPERATIONS = {
    "raft": {"client": "c4", "put": ["x", 1]},
    "two-phase-commit": {"node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}},
    "gossip": {"node": "n1", "invoke": "Publish", "with": {"rumor": "news"}},
}


def run_until(room, us):
    room.do({"do": "run", "until": f"{us}us"})
    while room.advance():
        pass


def room_of(name):
    return TabRoom(Session(PLAYGROUNDS[name].scenario()), playground=PLAYGROUNDS[name])


def act(room, action, us):
    room.do({"do": "act", "act": action, "us": us, "run": room.state()["run"]})


def wait_for_state(room, key):
    """Follow a room as a page does, until a flag of its state is true."""
    known = {}
    while not room.state()[key]:
        news = room.news(known, timeout_s=120)
        assert news, f"the room's state has no {key}"
        known |= {topic: serial for topic, (serial, _) in news.items()}


def final_result(room):
    """Return the result that a page shows once the room's run is over."""
    wait_for_state(room, "over")
    return room.data().page.about["result"]
