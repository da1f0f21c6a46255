"""A Raft scenario for live sessions, and a search in their events."""

from __future__ import annotations

from typing import Any

from splitbrain.classroom.live.session import Session

RAFT: dict[str, Any] = {
    "name": "live",
    "title": "Made for a test",
    "protocol": "raft",
    "nodes": 3,
    "link": {"latency": "1ms..5ms", "loss": "1%"},
    "traffic": {"clients": 2, "think": "50ms", "keys": 2, "from": "500ms"},
    "faults": [{"at": "1s", "for": "500ms", "partition": {"isolate": "leader"}}],
    "checks": ["linearizable"],
    "duration": "3s",
}


def last_event_before(live: Session, us: int) -> int:
    times = [live.course.time_of(i) for i in range(len(live.course.lines()))]
    return max((i for i, t in enumerate(times) if t < us), default=-1)
