"""The small scenarios to which the laws add faults, and what the laws compare about their runs."""

import json
import warnings
from dataclasses import dataclass
from functools import cached_property, lru_cache
from hashlib import blake2b

import msgspec

from splitbrain.scenarios.checks.inputs.deadlines import stable_from
from splitbrain.scenarios.checks.recovery.recovers import healed_at
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.setup_advice.ignored_settings import ignored_settings

BUSY_NODE = "n2"
DEAD_NODE = "n4"


@dataclass(frozen=True, eq=False)
class Base:
    """A scenario in which n2 is busy for ``length_ms`` from ``busy_ms`` on, while n4 is down.

    Attributes:
        class_names: The names of a message and of a timer that the protocol uses then.
        other_parameters: Parameters with which a node may restart.
        missed_checks: Checks whose deadline the scenario misses.
    """

    data: dict
    busy_ms: int
    length_ms: int
    max_latency_ms: int
    class_names: tuple[str, str]
    other_parameters: dict
    missed_checks: list

    def window(self, start=0.0, length=1.0):
        """Return the keys of a period, in units of the busy one and counted from its start."""
        at_ms = self.busy_ms + int(start * self.length_ms)
        return {"at": f"{at_ms}ms", "for": f"{int(length * self.length_ms)}ms"}

    def with_faults(self, *faults, **keys):
        return {**self.data, "faults": [*self.data["faults"], *faults], **keys}

    def run(self, *faults, **keys):
        return run(self.with_faults(*faults, **keys))

    def show(self, *faults):
        return f"{self.data['protocol']} with {json.dumps(faults)}"


COMMIT = Base(
    {
        "protocol": "two-phase-commit",
        "nodes": 4,
        "link": "8ms..12ms",
        "workload": [
            {
                "at": "1s",
                "every": "500ms",
                "times": 4,
                "node": "n1",
                "invoke": "Transact",
                "with": {"add": {"n2/a{i}": 1, "n3/b{i}": 1}},
            }
        ],
        "faults": [{"at": "200ms", "crash": DEAD_NODE}],
        "checks": [{"atomic-commit": {"bound": "2s"}}],
        "duration": "10s",
    },
    busy_ms=1004,
    length_ms=1200,
    max_latency_ms=12,
    class_names=("Vote", "StillInDoubt"),
    other_parameters={"inquire": "12ms"},
    missed_checks=[{"atomic-commit": {"bound": "1ms"}}],
)
HEARTBEAT = Base(
    {
        "protocol": "heartbeat",
        "nodes": 4,
        "link": "10ms..40ms",
        "faults": [{"at": "3s", "crash": DEAD_NODE}],
        "checks": [{"eventually-perfect": {"bound": "6s"}}],
        "duration": "20s",
    },
    busy_ms=3500,
    length_ms=3000,
    max_latency_ms=40,
    class_names=("Heartbeat", "Expire"),
    other_parameters={"interval": "600ms"},
    missed_checks=[{"eventually-perfect": {"bound": "400ms"}}],
)
RAFT = Base(
    {
        "protocol": "raft",
        "nodes": 4,
        "link": "1ms..4ms",
        "traffic": {"clients": 1, "think": "100ms", "keys": 1, "from": "400ms"},
        "faults": [{"at": "100ms", "for": "450ms", "crash": DEAD_NODE}],
        "checks": ["linearizable"],
        "duration": "2s",
    },
    busy_ms=700,
    length_ms=300,
    max_latency_ms=4,
    class_names=("AppendReply", "ElectionTimeout"),
    other_parameters={"heartbeat": "25ms"},
    missed_checks=[{"progress": {"bound": "1ms"}}],
)
BASES = (COMMIT, HEARTBEAT, RAFT)

_UNSEEN_KINDS = ("fault", "heal", "disk", "clock", "drop", "delay", "hold", "duplicate", "corrupt")
_SEEN_FIELDS = ("t", "node", "kind", "src", "value", "delta", "effects")


class Run:
    """One recorded run."""

    def __init__(self, scenario):
        self.result = run_scenario(scenario, scenario.seeds[0], raises=False)
        self.verdict = self.result.verdict.verdict

    @cached_property
    def events(self):
        return self.result.cluster.recorder.events()

    @cached_property
    def behaviour(self):
        """A digest of what the nodes did. It leaves out how the faults were written."""
        end_us = self.result.scenario.duration_us
        seen = [
            [event.get(name) for name in _SEEN_FIELDS]
            for event in self.events
            if event["kind"] not in _UNSEEN_KINDS and event["t"] < end_us
        ]
        return blake2b(msgspec.json.encode(seen)).hexdigest()

    @property
    def judgement(self):
        """The verdict, and the times from which the deadlines and ``recovers`` count."""
        return self.verdict, stable_from(self.result), healed_at(self.result)

    def reports_as_ignored(self, key):
        subjects = (line.partition("no effect")[0] for line in ignored_settings(self.result))
        return any(f"`{key}`" in subject for subject in subjects)


def load(data):
    """Return a scenario, or None if the loader refuses it."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return from_value(data)
    except ScenarioError:
        return None


def run(data):
    """Return the run of a scenario, or None if the loader refuses it."""
    return _run_once(json.dumps(data))


@lru_cache(maxsize=128)
def _run_once(text):
    scenario = load(json.loads(text))
    with warnings.catch_warnings(action="ignore"):  # extreme settings get warnings about timing
        return None if scenario is None else Run(scenario)
