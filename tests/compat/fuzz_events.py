"""Hashes the events of some seeds of ``fuzz-*`` and ``auto``, as a release drew them.

In a checkout of 1.1, ``python -m tests.compat.fuzz_events 1.1`` prints its ``fuzz_events.json``.
"""

from __future__ import annotations

import hashlib
import json
import sys
from random import Random
from typing import Any, NamedTuple

from hypothesis import given, settings

import splitbrain as sb
from splitbrain._api.loading import dotted, load_with
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.testing import scenarios
from tests.compat import fuzzed_classes

SEEDS = (1, 2, 4)


class Unchanged(PushHeartbeat):
    """A user's subclass, whose checks have longer bounds since 1.1."""


def has_nodes(state: Any) -> bool:
    return bool(state.processes)


class Search(NamedTuple):
    """A bundled scenario, and overrides as `splitbrain.load` takes them."""

    scenario: str
    overrides: dict[str, Any]
    seeds: tuple[int, ...] = SEEDS

    def runs(self, release: str | None) -> list[sb.RunResult]:
        overrides = {**self.overrides, "release": release}
        with validating_values_late():
            scenario = load_with(self.scenario, dotted(overrides), prefers_portable=True)
        return [sb.run(scenario, seed) for seed in self.seeds]


class OwnFile(NamedTuple):
    """The content of a user's scenario file."""

    keys: dict[str, Any]
    seeds: tuple[int, ...] = SEEDS

    def runs(self, release: str | None) -> list[sb.RunResult]:
        scenario = sb.load({**self.keys, "release": release})
        return [sb.run(scenario, seed) for seed in self.seeds]


class Examples(NamedTuple):
    """The arguments of `splitbrain.testing.scenarios`."""

    subject: str | type
    keys: dict[str, Any]
    seeds: tuple[int, ...] = SEEDS

    def runs(self, release: str | None) -> list[sb.RunResult]:
        examples = []

        @settings(database=None, deadline=None)
        @given(scenarios(self.subject, **self.keys, release=release))
        def collect(example: dict[str, Any]) -> None:
            examples.append(example)

        # Hypothesis takes its choices from these bytes. With `derandomize`, they would also depend
        # on the constants in every module that happens to be imported.
        for seed in self.seeds:
            collect.hypothesis.fuzz_one_input(Random(seed).randbytes(4096))
        return [sb.run(example, example["seeds"][0]) for example in examples]


def textbook(name: str) -> str:
    return f"examples.textbook.{name}"


def own(name: str) -> str:
    return f"{fuzzed_classes.__name__}:{name}"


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
_AUTO = {"nemesis": "auto", "checks": "auto"}
_CORE = ("raft", "two-phase-commit", "gossip", "heartbeat", "phi-accrual")
_SPARSE_CALLS = {
    "nodes": 3,
    "workload": [
        {"at": "200ms", "every": "2s", "times": 5, "node": {"random": 1}, "invoke": "Census"}
    ],
    "checks": [{"progress": {"bound": "1s"}}],
    "duration": "12s",
}
_SENDS_TO_ITSELF = {"protocol": own("Broadcaster"), "nodes": 3, "duration": "5s"}
_MANY_SEEDS = tuple(range(1, 13))  # only some seeds have a one-way partition
SEARCHES_1_1 = {
    **{name: search for name, search in SEARCHES.items() if not name.startswith("positional")},
    "fitted raft": Search("fuzz-raft", {"protocol": own("SlowRaft")}),
    "fitted swim": Search("fuzz-swim", {"protocol": own("SlowSwim")}),
    **{f"auto {name}": OwnFile({"protocol": name, **_AUTO}) for name in _CORE},
    "sparse calls": OwnFile(
        {
            "protocol": own("Counter"),
            **_SPARSE_CALLS,
            "link": {"latency": "2ms..6ms"},
            "nemesis": "auto",
        }
    ),
    "sends to itself": OwnFile({**_SENDS_TO_ITSELF, "nemesis": "auto"}, _MANY_SEEDS),
    "sends to itself, listed cuts": OwnFile(
        {
            **_SENDS_TO_ITSELF,
            "faults": [
                {"at": "1s", "for": "1s", "partition": {"from": "n1", "to": "all"}},
                {"at": "3s", "for": "1s", "partition": {"from": "all", "to": {"random": 1}}},
            ],
        }
    ),
    "examples of a subclass": Examples("fuzz-raft", {"protocol": fuzzed_classes.SlowRaft}),
    "examples of portable gossip": Examples("fuzz-gossip", {"protocol": textbook("gossip:Site")}),
    "examples of sparse calls": Examples(fuzzed_classes.Counter, _SPARSE_CALLS),
    "examples of a class": Examples(fuzzed_classes.Broadcaster, {}, _MANY_SEEDS),
}
_ENVIRONMENTS = (1, 2, 4, 6)  # an aimed case, one node, two nodes, and the usual size
_ADDED_CHECK = [{"always": {"that": "tests.compat.fuzz_events:has_nodes"}}]
_LOSSY = {"nodes": 3, "link": {"loss": "1%"}, "checks": "auto"}
_RECOVERS = [{"at": "2s", "crash": "n2"}, {"at": "4s", "recover": "n2"}]
SEARCHES_1_2 = {
    **{
        name: search._replace(seeds=_ENVIRONMENTS)
        for name, search in SEARCHES_1_1.items()
        if name in _NAMES or name.startswith(("portable", "subclass", "auto"))
    },
    "store": Search("fuzz-store", {"protocol": textbook("raft:Server")}, _ENVIRONMENTS),
    "added check": Search("fuzz-gossip", {"checks": _ADDED_CHECK}),
    **{f"lossy {name}": OwnFile({"protocol": name, **_LOSSY}, (1,)) for name in _CORE},
    "recovering detector": OwnFile(
        {"protocol": textbook("phi_accrual:Detector"), "faults": _RECOVERS, "checks": "auto"}, (1,)
    ),
    "examples of gossip": Examples("fuzz-gossip", {}, _MANY_SEEDS),
    "examples of a subclass": SEARCHES_1_1["examples of a subclass"],
    "examples of a class": SEARCHES_1_1["examples of a class"],
}
SEARCHES_BY_RELEASE = {"1.0": SEARCHES, "1.1": SEARCHES_1_1, "1.2": SEARCHES_1_2}


def digests(search: Search | OwnFile | Examples, release: str | None) -> list[str]:
    """Hash the events of each run. A trace's own digest covers the version too."""
    found = []
    for run in search.runs(release):
        events = list(run.cluster.recorder.events())
        found.append(hashlib.blake2b(json.dumps(events).encode(), digest_size=8).hexdigest())
    return found


if __name__ == "__main__":
    version = sys.argv[1]
    searches = SEARCHES_BY_RELEASE[version]
    print(json.dumps({name: digests(one, version) for name, one in searches.items()}, indent=1))
