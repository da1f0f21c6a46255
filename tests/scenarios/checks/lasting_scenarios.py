"""Generates scenarios of correct Rafts under faults that last, none of which may be violated.

    python -m tests.scenarios.checks.lasting_scenarios FIRST COUNT

runs COUNT of them, from the number FIRST on, which is also the first seed. It prints each violated
scenario, and how many runs owed service under a lasting fault. It exits with 1 after a violation.
"""

import json
import sys
import time
import warnings
from collections import Counter
from random import Random

import splitbrain as sb
from splitbrain.scenarios.checks import recovers, tolerance

SUBCLASS = "tests.scenarios.checks.changed_rafts:DrawsOnceMore"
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
    nodes = [f"n{index + 1}" for index in range(rng.choice([3, 3, 3, 4, 5, 5]))]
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


def main(first, count):
    warnings.simplefilter("ignore")  # some of the timing is bad on purpose
    counts = Counter()
    for number in range(first, first + count):
        scenario = lasting_scenario(number)
        run = sb.run(scenario, seed=number, trace=False)
        counts[run.verdict.verdict] += 1
        counts["owed service"] += owed_service(run)
        if run.verdict.verdict == "violated":
            print(f"seed {number}: {run.verdict.why}\n  {json.dumps(scenario)}", flush=True)
    print(f"{dict(counts)}, in {time.process_time():.0f} s of CPU time")
    return 1 if counts["violated"] else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2])))
