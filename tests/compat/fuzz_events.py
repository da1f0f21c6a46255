"""Hashes the events of some seeds of each ``fuzz-*`` scenario, as release 1.0 drew them.

In a checkout of that release, ``python -m tests.compat.fuzz_events`` prints `RECORDED`.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
from typing import Any, NamedTuple

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.scenarios.loader import find
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.testing.portable import load_portable

RECORDED = Path(__file__).parent / "321c06e9" / "fuzz_events.json"
SEEDS = (1, 2, 4)


class Unchanged(PushHeartbeat):
    """A user's subclass, whose checks have longer bounds since 1.1."""


class Search(NamedTuple):
    """A bundled scenario, and overrides as `splitbrain.load` takes them."""

    scenario: str
    overrides: dict[str, Any]


def textbook(name: str) -> str:
    return f"examples.textbook.{name}"


_NAMES = (
    *("anti-entropy", "gossip-heartbeat", "heartbeat", "lifeguard", "multi-paxos", "phi-accrual"),
    *("ping-ack", "raft", "rumor", "swim", "two-phase-commit"),
)
_COMMIT = {
    "participant": textbook("two_phase_commit:Participant"),
    "coordinator": textbook("two_phase_commit:Coordinator"),
}
SEARCHES = {
    **{name: Search(f"fuzz-{name}", {}) for name in _NAMES},
    "positional raft": Search("fuzz-raft", {"faults__3__by": "5ms", "workload__5__times": 2}),
    "positional 2pc": Search("fuzz-2pc", {"workload__7__times": 3, "checks__0__bound": "3s"}),
    "positional heartbeat": Search("fuzz-heartbeat", {"faults__3__at": "41s"}),
    "positional phi": Search("fuzz-phi-accrual", {"faults__5__for": "10s"}),
    "positional gossip": Search("fuzz-gossip", {"workload__1__times": 2}),
    "subclass": Search("fuzz-heartbeat", {"protocol": "tests.compat.fuzz_events:Unchanged"}),
    "portable raft": Search("fuzz-raft", {"protocol": textbook("raft:Server")}),
    "portable 2pc": Search("fuzz-2pc", {"protocol": _COMMIT}),
    "portable heartbeat": Search("fuzz-heartbeat", {"protocol": textbook("phi_accrual:Detector")}),
    "portable phi": Search("fuzz-phi-accrual", {"protocol": textbook("phi_accrual:Detector")}),
    "portable gossip": Search("fuzz-gossip", {"protocol": textbook("gossip:Site")}),
}


def digests(search: Search, release: str | None = "1.0") -> list[str]:
    """Run each of `SEEDS`, and hash its events. A trace's own digest covers the version too."""
    overrides = {**search.overrides, "release": release}
    with validating_values_late():
        portable = load_portable(find(search.scenario).resolve(), overrides)
        scenario = portable or sb.load(search.scenario, **overrides)
    found = []
    for seed in SEEDS:
        events = list(sb.run(scenario, seed).cluster.recorder.events())
        found.append(hashlib.blake2b(json.dumps(events).encode(), digest_size=8).hexdigest())
    return found


if __name__ == "__main__":
    print(json.dumps({name: digests(search) for name, search in SEARCHES.items()}, indent=1))
