"""Generates runs of correct protocols under one or two ordinary overrides.

    python -m tests.laws.innocent_runs SAMPLE COUNT

prints how many cases of a sample have each verdict, and the reason of each violation.
"""

import sys
import warnings
from collections import Counter
from random import Random
from typing import NamedTuple

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.loader import ScenarioError, read_raw
from splitbrain.sim.check.result import Violated
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.sim.validation import FieldError


class SameHeartbeat(PushHeartbeat):
    pass


class SameGossip(RumorMongering):
    pass


class SameRaft(RaftServer):
    pass


class SameCommit(TwoPhaseCommit):
    pass


class Family(NamedTuple):
    """A core protocol, with its empty subclass, a user's file, and its timers by their defaults."""

    subclass: type
    library: list[str]
    file: dict
    timers: dict[str, str]
    choices: dict[str, list]


_DETECTOR_FAULTS = [
    {"at": "5s", "for": "5s", "partition": {"isolate": "n1"}},
    {"at": "15s", "crash": "n2"},
]
_TRANSFER = {"read": ["n2/x", "n3/y"], "add": {"n2/x": 1, "n3/y": 1}}
FAMILIES = {
    "heartbeat": Family(
        SameHeartbeat,
        ["flapping-node", "heartbeat-lossy", "one-way-partition", "rack-failure", "slow-node"],
        {"parameters": {"detectors": {"fixed": {"timeout": "3s"}}}, "faults": _DETECTOR_FAULTS},
        {"interval": "1s", "initial_grace": "2s", "max_local_pause": "2s", "first_beat": "1s"},
        {},
    ),
    "phi-accrual": Family(
        SameHeartbeat,
        ["clock-skew", "gc-pause-local-pause-guard", "phi-vs-fixed-jitter"],
        {"parameters": {"detectors": {"phi": {"threshold": 8}}}, "faults": _DETECTOR_FAULTS},
        {"interval": "1s", "initial_grace": "2s", "max_local_pause": "2s"},
        {},
    ),
    "gossip": Family(
        SameGossip,
        ["rumor-push-pull", "rumor-push", "rumor-ring-topology"],
        {
            "parameters": {"mode": "push", "k": None},
            "workload": [{"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "a"}}],
            "faults": [{"at": "500ms", "for": "4s", "partition": {"isolate": "n2"}}],
        },
        {"period": "1s"},
        {"mode": ["push", "pull"], "k": [1, 2, 10], "fanout": [2], "connection_limit": [1]},
    ),
    "raft": Family(
        SameRaft,
        ["paused-leader", "raft-two-crashes", "raft-snapshot-lagging-follower"],
        {
            "traffic": {"clients": 3, "think": "100ms"},
            "faults": [{"at": "1s", "for": "1s", "partition": {"isolate": "leader"}}],
        },
        {"heartbeat": "50ms", "batch": "10ms", "session_lifetime": "10s"},
        {"pre_vote": [False], "noop": [False], "window": [1], "snapshot_every": [5, 50]},
    ),
    "two-phase-commit": Family(
        SameCommit,
        ["two-phase-cooperative", "two-phase-coordinator-crash", "two-phase-decision-lost"],
        {
            "workload": [
                {
                    "at": "500ms",
                    "every": "400ms",
                    "times": 6,
                    "node": "n1",
                    "invoke": "Transact",
                    "with": _TRANSFER,
                }
            ],
            "faults": [{"at": "905ms", "for": "1s", "crash": "n1"}],
        },
        {"vote_timeout": "200ms", "inquire": "200ms", "resend": "200ms"},
        {"presume": ["commit", "nothing"], "cooperative": [True]},
    ),
}
ROUTES = {"demo": 3, "library": 2, "search": 1, "auto": 2, "auto under a nemesis": 2}
_FACTORS = (0.25, 0.5, 2, 3, 5, 10)


class Case(NamedTuple):
    protocol: str
    route: str
    scenario: str | dict
    overrides: dict
    seed: int

    @property
    def tests_a_class(self):
        return self.route not in ("demo", "library")

    def run(self, **more):
        """Return the run, or None if the overrides are refused."""
        with warnings.catch_warnings(action="ignore"):
            try:
                return sb.run(self.scenario, self.seed, trace=False, **{**self.overrides, **more})
            except ScenarioError, FieldError:
                return None

    def run_subclass(self):
        return self.run(protocol=FAMILIES[self.protocol].subclass)


def generate(sample, index):
    rng = Random(f"{sample}/{index}")
    protocol = rng.choices([*FAMILIES], [2, 2, 2, 1, 2])[0]
    route = rng.choices([*ROUTES], [*ROUTES.values()])[0]
    family = FAMILIES[protocol]
    names = {
        "demo": f"demo-{protocol}",
        "library": rng.choice(family.library),
        "search": f"fuzz-{protocol}",
    }
    if route in names:
        scenario = names[route]
        raw = read_raw(scenario)
    else:
        scenario = raw = {"protocol": protocol, **family.file, "checks": "auto"}
        if route != "auto":
            raw |= {"faults": [], "nemesis": "auto"}
    overrides = dict(_override(rng, protocol, raw) for _ in range(rng.choice((1, 1, 2))))
    return Case(protocol, route, scenario, overrides, rng.choice((1, rng.randint(1, 50))))


def _override(rng, protocol, raw):
    family = FAMILIES[protocol]
    written = raw.get("parameters") or {}
    timers = {key: written.get(key) or default for key, default in family.timers.items()}
    for name, detector in (written.get("detectors") or {}).items():
        if "timeout" in (detector or {}):
            timers[f"detectors.{name}.timeout"] = detector["timeout"]
    if rng.random() < 0.4:
        key = rng.choice([key for key in timers if ".." not in timers[key]])
        return f"parameters.{key}", _scaled(timers[key], rng.choice(_FACTORS))
    choices = {f"parameters.{key}": values for key, values in family.choices.items()}
    choices |= {
        "nodes": [1, 2, 3, 4, 7, 9],
        "link.latency": ["1ms", "60ms", "100ms", "20ms..200ms"],
        "link.loss": ["1%", "5%", "10%", "30%"],
        "disk": [{"sync": "1ms"}, {"sync": "50ms"}],
        "duration": [_scaled(raw.get("duration", "20s"), factor) for factor in (0.5, 0.8, 2)],
    }
    if protocol == "raft":
        choices |= {"traffic.clients": [1, 5], "traffic.pinned": [True]}
    path = rng.choice([*choices])
    return path, rng.choice(choices[path])


def _scaled(duration, factor):
    return format_duration(max(1000, round(parse_duration(duration) * factor)))


def violations(run):
    return {name: result for name, result in run.checks if isinstance(result, Violated)}


def cured_by_more_time(case, run):
    """Name the violated checks that hold if the user writes a bound sixteen times as long."""
    cured = []
    for index, spec in enumerate(run.scenario.checks):
        bound_us = 16 * (spec.parameters.get("bound_us") or 0)
        names = [name for name in violations(run) if name.startswith(spec.id)]
        if bound_us and names and not case.tests_a_class:
            more_time = {
                f"checks.{index}.bound": format_duration(bound_us),
                "duration": format_duration(run.scenario.duration_us + 2 * bound_us),
            }
            results = dict(case.run(**more_time).checks)
            cured += [name for name in names if results.get(name) == "ok"]
    return cured


def main(sample, count):
    verdicts = Counter()
    for index in range(count):
        case = generate(sample, index)
        run = case.run()
        verdicts["refused" if run is None else run.verdict.verdict] += 1
        if run is not None and violations(run):
            name = case.scenario if isinstance(case.scenario, str) else case.route
            cured = cured_by_more_time(case, run)
            print(index, name, case.overrides, case.seed, [*violations(run)], "cured:", cured)
    print(dict(verdicts))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
