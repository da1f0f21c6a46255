"""Generates scenarios of two-phase commit with all its options, under faults that may last.

`python -m tests.scenarios.generated_commits FIRST LAST` runs the correct protocol in a range of
them. It prints each that is violated, counts what the late transactions showed, and exits with 1
if there was a violation.
"""

import json
import sys
import warnings
from collections import Counter
from random import Random

import splitbrain as sb


def commit_scenario(number):
    rng = Random(number)
    nodes = [f"n{index}" for index in range(1, rng.choice([2, 3, 3, 4, 5]) + 1)]
    waits = {
        key: f"{rng.choice([40, 200, 500, 2500])}ms"
        for key in ("vote_timeout", "inquire", "resend")
    }
    parameters = {
        **waits,
        "presume": rng.choice(["abort", "commit", "nothing"]),
        "cooperative": rng.random() < 0.5,
    }
    if rng.random() < 0.2:
        parameters["shards"] = rng.sample(nodes, 2)
    # A round trip on the slower links can exceed the shorter vote timeouts.
    low_ms = rng.choice([1, 1, 1, 5, 10, 80])
    link = {"latency": f"{low_ms}ms..{low_ms * rng.choice([1, 2, 5])}ms"}
    if rng.random() < 0.3:
        link["loss"] = rng.choice(["1%", "10%", "50%"])
    if rng.random() < 0.2:
        link[rng.choice(["duplicate", "reorder", "corrupt"])] = "20%"
    scenario = {
        "protocol": "2pc",
        "nodes": len(nodes),
        "parameters": parameters,
        "link": link,
        "faults": [_fault(rng, nodes) for _ in range(rng.choice([0, 1, 1, 2, 2, 3, 4]))],
        "checks": "auto",
    }
    if rng.random() < 0.5:
        scenario["workload"] = [
            _calls(rng, nodes, parameters.get("shards", nodes)) for _ in range(3)
        ]
    if rng.random() < 0.2:
        scenario["disk"] = {"sync": "1ms..10ms"}
    if rng.random() < 0.15:
        scenario["nemesis"] = "auto"
    elif rng.random() < 0.3:  # the run may end amid the faults
        scenario["duration"] = "3200ms"
    return scenario


def _calls(rng, nodes, shards):
    a, b = (f"{rng.choice(shards)}/{name}" for name in "ab")
    arguments = rng.choice(
        [
            {"read": [a, b], "add": {a: 1, b: 1}},
            {"read": [a], "write": {b: "value {i}"}},
            {"read": [a, b]},
            {"add": {a: -1, "hashed{i}": 1}},  # an overdraft is refused
        ]
    )
    return {
        "at": f"{rng.choice([0, 297, 299])}ms",  # just before the faults, which are 300 ms apart
        "every": "300ms",
        "times": 10,
        "node": rng.choice([rng.choice(nodes), {"random": 1}]),
        "invoke": "Transact",
        "with": arguments,
    }


def _fault(rng, nodes):
    one, other = rng.sample(nodes, 2)
    target = rng.choice([one, one, {"random": 1}, "coordinator"])
    times = {"at": f"{300 * rng.randint(1, 10)}ms", "optional": True}
    if rng.random() < 0.45:
        times["for"] = f"{300 * rng.randint(1, 7)}ms"
    return times | rng.choice(
        [
            {"crash": target},
            {"crash": target},
            {"crash": target, "escape": 1},
            {"pause": target},
            {"crash_loop": target, "up": "300ms", "down": "100ms"},
            {"partition": {"isolate": target}},
            {"partition": "halves"},
            {"partition": {"from": one, "to": [other]}},
            {"link": {"from": one, "to": other}, "loss": "100%"},
            {"link": "all", "loss": rng.choice(["20%", "90%"])},
            {"link": "all", "delay": rng.choice(["50ms", "3s"])},
            {"link": "all", "jitter": "1500ms"},
            {"hold": {"from": one, "to": other}},
            {"slow": target, "factor": 1000},
        ]
    )


def run_generated(number, **changes):
    with warnings.catch_warnings(action="ignore"):  # some vote timeouts are too short on purpose
        return sb.run(commit_scenario(number) | changes, number, trace=False)


def outcome_of(run):
    if run.verdict.verdict == "violated":
        return "violated"
    late = run.conclusion.outcomes["late-transactions"]
    if "commits a transaction only without" in late.text:
        return "committed once eased"
    return "committed" if late.is_extended else "not demanded"


if __name__ == "__main__":
    counts = Counter()
    for number in range(int(sys.argv[1]), int(sys.argv[2]) + 1):
        run = run_generated(number)
        counts[outcome_of(run)] += 1
        if outcome_of(run) == "violated":
            print(number, run.verdict.why, json.dumps(commit_scenario(number)), flush=True)
    print(dict(counts))
    sys.exit(1 if counts["violated"] else 0)
