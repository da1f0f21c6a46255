"""Generates scenarios of correct Rafts under faults that last, none of which may be violated.

The one exception is a plain miss: the bundled class, with timeouts that its links rule out.

    python -m tests.scenarios.checks.lasting_scenarios FIRST COUNT [unusual]

runs COUNT of them, from the number FIRST on, which is also the first seed. It prints each violated
scenario, and how many runs owed service under a lasting fault. It exits with 1 after a violation.

With ``unusual``, each has a correct subclass, and settings under which only the control shows that
service is owed. An inconclusive ``recovers`` then counts as a violation.
"""

import json
import sys
import time
import warnings
from collections import Counter
from random import Random

import splitbrain as sb
from splitbrain.scenarios.checks.hints.timing_warnings import (
    short_timeout_warnings,
    timing_warnings,
)
from splitbrain.scenarios.checks.recovery import recovers, tolerance

SUBCLASS = "tests.scenarios.checks.changed_rafts:DrawsOnceMore"
CORRECT_CHANGES = [
    f"benchmarks.changes.correct_changes:{name}"
    for name in ("BacksOffElections", "ResendsVoteRequests", "CommitsInGroups", "CoalescesRetries")
]
LATENCIES = ["1ms", "1ms", "1ms..10ms", "10ms..30ms", "40ms", "20ms..70ms", "110ms"]
LOSSES = ["0%", "0%", "0%", "1%", "5%", "10%", "20%", "35%"]
RARE_OPTIONS = {
    "sticky_leader": False,
    "forward": True,
    "follower_reads": True,
    "reads": "log",
    "snapshot_every": 8,
    "noop": False,
    "pipeline": False,
    "max_uncommitted": 2,
    "batch": "10ms",
    "session_lifetime": "500ms",
}


def lasting_scenario(number):
    rng = Random(f"lasting faults {number}")
    nodes = _names(rng.choice([3, 3, 3, 4, 5, 5]))
    parameters = {"pre_vote": rng.random() < 0.65, "check_quorum": rng.random() < 0.65}
    parameters |= {key: value for key, value in RARE_OPTIONS.items() if rng.random() < 0.08}
    if rng.random() < 0.2:
        parameters["election_timeout"] = rng.choice(["150ms..180ms", "100ms..200ms", "600ms..1s"])
    scenario = {
        # A subclass is checked beyond the limits on loss and latency, against a control.
        "protocol": SUBCLASS if rng.random() < 0.4 else "raft",
        "nodes": len(nodes),
        "parameters": parameters,
        "link": {"latency": rng.choice(LATENCIES), "loss": rng.choice(LOSSES)},
        "faults": [_fault(rng, nodes) for _ in range(rng.choice([1, 1, 1, 2, 2, 3]))],
        "checks": "auto",
        "duration": "3s",
    }
    if rng.random() < 0.25:
        scenario["traffic"] = _traffic(rng)
    return scenario


def unusual_scenario(number):
    scenario = lasting_scenario(number)
    rng = Random(f"unusual settings {number}")
    scenario["protocol"] = rng.choice([SUBCLASS, rng.choice(CORRECT_CHANGES)])
    settings = [_short_sessions, _few_uncommitted, _pinned_clients, _some_voters, _changing_voters]
    for add_setting in rng.sample(settings, rng.choice([1, 1, 2])):
        add_setting(rng, scenario)
    # Many abandoned transfers make the search for a linearization take minutes.
    traffic = scenario.get("traffic", {})
    if traffic.get("machine") == "bank" and traffic["client"].keys() & {"attempts", "deadline"}:
        traffic["machine"] = "kv"
    return scenario


def _short_sessions(rng, scenario):
    scenario["parameters"]["session_lifetime"] = rng.choice(["20ms", "200ms", "1s", "10s"])


def _few_uncommitted(rng, scenario):
    scenario["parameters"] |= {"max_uncommitted": rng.choice([1, 2, 5]), "check_quorum": False}


def _pinned_clients(rng, scenario):
    scenario["parameters"]["forward"] = True
    scenario["traffic"] = _traffic(rng) | {"pinned": True}


def _some_voters(rng, scenario):
    nodes = _names(scenario["nodes"])
    some = sorted(rng.sample(nodes, rng.randint(1, len(nodes) - 1)))
    scenario["parameters"][rng.choice(["learners", "voters"])] = some


def _changing_voters(rng, scenario):
    nodes = _names(scenario["nodes"])
    scenario["parameters"]["sticky_leader"] = rng.random() < 0.7
    scenario["workload"] = []
    for _ in range(rng.randint(1, 3)):
        changed = rng.sample(nodes, rng.choice([1, 1, 2]))
        arguments = {"changes": [{rng.choice(["add", "learner", "remove"]): n} for n in changed]}
        if rng.random() < 0.2:
            arguments |= {"joint": True, "auto_leave": False}
        call = {"node": "leader", "invoke": "ChangeMembership", "with": arguments, "optional": True}
        scenario["workload"].append({"at": f"{rng.randint(4, 29) * 100}ms", **call})


def _names(count):
    return [f"n{index + 1}" for index in range(count)]


def _fault(rng, nodes):
    a, b = rng.sample(nodes, 2)
    one = rng.choice([a, "leader", "leader", {"role": "follower", "random": 1}])
    minority = rng.sample(nodes, (len(nodes) - 1) // 2)
    kinds = [
        {"crash": one},
        {"crash": minority},
        {"pause": one},
        {"partition": {"isolate": one}},
        {"partition": {"minority": one}},
        {"partition": [[one, "c1"]]},
        {"partition": rng.choice(["halves", "bridge", "ring"])},
        {"partition": {"from": one, "to": nodes}},
        {"partition": {"from": nodes, "to": one}},
        {"link": {"from": one, "to": b}, "loss": "100%", "both": rng.random() < 0.5},
        {"link": one, "loss": rng.choice(["10%", "50%"])},
        {"link": one, "delay": rng.choice(["20ms", "200ms"])},
        {"hold": one, "both": rng.random() < 0.5},
        {"disk": a, "fault": "full"},
        {"crash_loop": a, "up": "400ms", "down": "200ms"},
    ]
    fault = {"at": f"{rng.randint(5, 15) * 100}ms", **rng.choice(kinds), "optional": True}
    if rng.random() < 0.3:  # a supposition may then make it last
        fault["for"] = rng.choice(["200ms", "500ms", "1s"])
    return fault


def _traffic(rng):
    clients = [{"attempts": 1}, {"timeout": "200ms", "deadline": "300ms"}, {"hedge": "100ms"}, {}]
    return {
        "clients": rng.choice([1, 2, 3]),
        "think": "100ms",
        "machine": rng.choice(["kv", "bank", "lock", "counter"]),
        "client": rng.choice(clients),
        "pinned": rng.random() < 0.1,
    }


def owed_service(run):
    """Return whether the run had to serve under a fault or a loss that lasts."""
    recovery = recovers.recovery_of(run)
    return bool(recovery and recovery.core and tolerance.has_lasting_faults(run))


def is_wrongly_convicted(run):
    """Return whether a run is violated, and not by settings under which no Raft can work."""
    violations = [result for _, result in run.checks if result == "violated"]
    has_bad_timing = bool(timing_warnings(run) or [*short_timeout_warnings(run)])
    is_late = all(result.obligation and result.obligation.liveness for result in violations)
    is_plain_miss = has_bad_timing and is_late and not run.scenario.has_changed_class
    return bool(violations) and not is_plain_miss


def main(first, count, is_unusual):
    warnings.simplefilter("ignore")  # some of the timing is bad on purpose
    counts = Counter()
    for number in range(first, first + count):
        scenario = unusual_scenario(number) if is_unusual else lasting_scenario(number)
        run = sb.run(scenario, seed=number, trace=False)
        counts[run.verdict.verdict] += 1
        counts["owed service"] += owed_service(run)
        if is_wrongly_convicted(run):
            counts["failed"] += 1
            print(f"seed {number}: {run.verdict.why}\n  {json.dumps(scenario)}", flush=True)
    print(f"{dict(counts)}, in {time.process_time():.0f} s of CPU time")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:] == ["unusual"]))
