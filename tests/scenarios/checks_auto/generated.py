"""Generates short scenarios of the core protocols, with varied timing, networks and faults.

`short_scenario` mostly stays where time bounds can be derived. `deployed_scenario` puts the same
scenario into an environment as users have them: clocks drift, not all nodes are linked, disks and
nodes are slow, and some faults never end. `studied_scenario` also breaks an assumption.

`python -m tests.scenarios.checks_auto.generated FIRST LAST` runs the deployed scenarios with these
numbers, which are their seeds too. It prints those that do not hold, counts the verdicts and the
runs that checked nothing, and exits with 1 if a run is violated.
"""

import json
import sys
import warnings
from collections import Counter
from random import Random

import splitbrain as sb
from splitbrain.scenarios.loader import ScenarioError
from tests.laws.convictions import conviction

PROTOCOLS = ("raft", "2pc", "gossip", "heartbeat", "phi-accrual")
WITHOUT_BOUND = {
    "raft": ["progress", "eventual-leader"],
    "gossip": ["delivered-to-all"],
    "heartbeat": ["strong-completeness", "eventual-strong-accuracy", "timely-detection"],
    "phi-accrual": ["strong-completeness", "eventually-perfect", "timely-detection"],
}
_OFFSETS = ("-30s", "-2s", "-50ms", "300us", "50ms", "2s", "1h")
# From a quartz crystal to a virtual machine whose clock is broken.
_DRIFTS_PPM = (50, 50, 100, 200, 500, 1_000, 10_000, 100_000, 300_000)
_REPLICATION = (
    *({}, {}, {"pipeline": False}, {"noop": False}, {"fast_backup": False}, {"batch": "20ms"}),
    *({"max_batch": 1, "window": 2}, {"snapshot_every": 5}, {"snapshot_every": 3, "chunk": 1}),
)


def short_scenario(number):
    rng = Random(number)
    protocol = PROTOCOLS[number % len(PROTOCOLS)]
    scenario = {"protocol": protocol, "checks": "auto"}
    n_nodes = 5
    if rng.random() < 0.6:
        large = [9, 20] if protocol == "gossip" else []
        n_nodes = scenario["nodes"] = rng.choice([3, 3, 4, 5, 7, *large])
    if rng.random() < 0.7:
        scenario["link"] = _link(rng)
    if rng.random() < 0.7:
        scenario["parameters"] = _parameters(rng, protocol)
    unit_ms = _unit_ms(protocol)
    n_faults = rng.choice([0, 1, 1, 2, 2, 3, 4])
    start = rng.choice([120, 400]) if rng.random() < 0.08 else 0  # in units
    scenario["faults"] = [_fault(rng, protocol, n_nodes, unit_ms, start) for _ in range(n_faults)]
    if rng.random() < 0.15:
        scenario["nemesis"] = "auto"
    elif rng.random() < 0.1:
        scenario["duration"] = f"{(start + rng.randint(45, 65)) * unit_ms}ms"
    # Only a detector has bounds with these, so the other protocols get them less often.
    share = 0.3 if protocol in ("heartbeat", "phi-accrual") else 0.05
    if rng.random() < share:
        scenario["clocks"] = {
            f"n{rng.randint(1, n_nodes)}": {"offset": rng.choice(_OFFSETS)} for _ in range(2)
        }
    if rng.random() < share:
        scenario["nodes"] = n_nodes
        scenario["topology"] = _topology(rng, n_nodes)
    return scenario


def _unit_ms(protocol):
    return 300 if protocol in ("raft", "2pc") else 1300


def deployed_scenario(number):
    """Return `short_scenario` in a drawn environment. About a third stay as they are."""
    rng = Random(f"environment {number}")
    scenario = short_scenario(number)
    protocol = scenario["protocol"]
    n_nodes = scenario.get("nodes", 5)
    has_log = protocol in ("raft", "2pc")
    if rng.random() < 0.3:
        _add_drift(rng, scenario, n_nodes)
    # Hardly anyone runs a log over a sparse graph, whereas gossip is made for one.
    if rng.random() < (0.05 if has_log else 0.25):
        scenario["nodes"] = n_nodes
        scenario["topology"] = _sparse_topology(rng, n_nodes)
    if rng.random() < (0.3 if has_log else 0.05):
        scenario["disk"] = {"sync": rng.choice(["500us", "2ms", "1ms..10ms", "20ms", "150ms"])}
    if rng.random() < 0.1:
        scenario["service"] = rng.choice(["100us", "100us..1ms", "2ms"])
    if rng.random() < (0.25 if has_log else 0.1):
        scenario["faults"].append(_slowdown(rng, protocol, n_nodes))
    if rng.random() < 0.2:
        scenario["faults"].append(_lasting_fault(rng, protocol, n_nodes))
    return scenario


def studied_scenario(number):
    """Return `deployed_scenario` with a setting under which some guarantee is not owed."""
    rng = Random(f"study {number}")
    scenario = deployed_scenario(number)
    protocol = scenario["protocol"]
    scenario.pop("nemesis", None)
    times = _times(rng, protocol, lasts=True)
    settings = ["loss", "loss", "loss", "one-way"]
    settings += {"gossip": ["k", "k"], "raft": ["crashes"]}.get(protocol, [])
    match rng.choice(settings):
        case "loss":
            scenario["link"] = {**scenario.get("link", {}), "loss": rng.choice(["1%", "10%"])}
        case "one-way":
            scenario["faults"].append({**times, "partition": {"from": "n2", "to": "n3"}})
        case "k":
            scenario["parameters"] = {**scenario.get("parameters", {}), "k": rng.choice([2, 4])}
        case "crashes":
            scenario["faults"] += [{**times, "crash": {"random": 2}}, {**times, "crash": "n1"}]
    return scenario


def _add_drift(rng, scenario, n_nodes):
    def ppm():
        return rng.choice([1, -1]) * rng.choice(_DRIFTS_PPM)

    nodes = [f"n{number}" for number in range(1, n_nodes + 1)]
    if rng.random() < 0.25:
        times = _times(rng, scenario["protocol"], lasts=rng.random() < 0.5)
        scenario["faults"].append({**times, "clock_drift": rng.choice(nodes), "ppm": ppm()})
        return
    clocks = scenario.setdefault("clocks", {})
    for node in rng.choice([[rng.choice(nodes)], nodes]):
        clocks[node] = {**clocks.get(node, {}), "ppm": ppm()}


def _sparse_topology(rng, n_nodes):
    tree = [[f"n{number // 2}", f"n{number}"] for number in range(2, n_nodes + 1)]
    routed_tree = {"edges": tree, "mode": "hops"}
    return rng.choice(["ring", "ring", "line", "star", {"edges": tree}, routed_tree])


def _times(rng, protocol, lasts):
    unit_ms = _unit_ms(protocol)
    times = {"at": f"{rng.randint(1, 10) * unit_ms}ms", "optional": True}
    if not lasts:
        times["for"] = f"{rng.randint(2, 15) * unit_ms}ms"
    return times


def _slowdown(rng, protocol, n_nodes):
    times = _times(rng, protocol, lasts=rng.random() < 0.5)
    target = rng.choice([f"n{rng.randint(1, n_nodes)}", {"random": 1}, "all"])
    if protocol in ("raft", "2pc") and rng.random() < 0.6:
        delay = rng.choice(["5ms", "30ms", "200ms", "1500ms"])
        return {**times, "disk": target, "fault": "slow", "delay": delay}
    return {**times, "slow": target, "factor": rng.choice([2, 5, 20])}


def _lasting_fault(rng, protocol, n_nodes):
    times = _times(rng, protocol, lasts=True)
    named = f"n{rng.randint(1, n_nodes)}"
    return rng.choice(
        [
            {**times, "link": "all", "loss": rng.choice(["1%", "5%", "30%"])},
            {**times, "link": "all", "delay": rng.choice(["5ms", "50ms", "400ms"])},
            {**times, "link": "all", "jitter": rng.choice(["10ms", "100ms"])},
            {**times, "partition": {"isolate": named}},
            {**times, "partition": rng.choice(["halves", {"minority": named}])},
        ]
    )


def _topology(rng, n_nodes):
    nodes = [f"n{number}" for number in range(1, n_nodes + 1)]
    one_way_ring = [[src, dst] for src, dst in zip(nodes, [*nodes[1:], nodes[0]], strict=True)]
    directed = {"edges": one_way_ring, "directed": True}
    routed = {"edges": one_way_ring, "mode": "hops"}
    return rng.choice(["ring", "ring", "star", "line", directed, routed])


def with_listed_checks(scenario):
    """Return the scenario with checks that lack their bounds, or None if it can have none."""
    if scenario["protocol"] not in WITHOUT_BOUND:
        return None
    completed = sb.load(scenario).raw
    activity = {
        key: completed[key] for key in ("traffic", "workload", "parameters") if key in completed
    }
    if "traffic" in activity:
        client = {**activity["traffic"]["client"], "deadline": "10m"}
        activity["traffic"] = {**activity["traffic"], "client": client}
    checks = WITHOUT_BOUND[scenario["protocol"]]
    if not any("crash" in fault and "for" not in fault for fault in scenario["faults"]):
        checks = [check for check in checks if check != "strong-completeness"]
    listed = {**scenario, **activity, "checks": checks}
    try:
        sb.load(listed)
    except ScenarioError as error:
        assert all("cannot be derived" in problem.hint for problem in error.problems), error
        return None
    return listed


def _link(rng):
    low = rng.choice([1, 1, 2, 5, 10, 20, 80])
    latency = f"{low}ms..{low * rng.choice([1, 2, 5])}ms"
    if rng.random() < 0.15:
        latency = rng.choice(
            [
                {"normal": {"mean": f"{low}ms", "sd": f"{low * 200}us"}},
                {"exponential": {"mean": f"{low * 300}us"}},
                {"lognormal": {"median": f"{low}ms", "sigma": 0.3}},
            ]
        )
    link = {"latency": latency}
    if rng.random() < 0.25:
        link["loss"] = rng.choice(["1%", "10%", "30%"])
    if rng.random() < 0.15:
        link[rng.choice(["duplicate", "reorder"])] = "20%"
    return link


def _parameters(rng, protocol):
    if protocol == "raft":
        timeout_ms = rng.choice([60, 150, 400, 1000])
        spread = rng.choice([1.2, 2, 2, 3])
        return {
            "election_timeout": [f"{timeout_ms}ms", f"{int(timeout_ms * spread)}ms"],
            "heartbeat": f"{timeout_ms // rng.choice([2, 3, 5])}ms",
            "pre_vote": rng.random() < 0.5,
            "check_quorum": rng.random() < 0.5,
            **rng.choice(_REPLICATION),
        }
    if protocol == "2pc":
        waits = ("vote_timeout", "inquire", "resend")
        return {
            **{key: f"{rng.choice([40, 200, 1000, 2500])}ms" for key in waits},
            "presume": rng.choice(["abort", "commit", "nothing"]),
            "cooperative": rng.random() < 0.5,
        }
    if protocol == "gossip":
        return {
            "period": rng.choice(["50ms", "400ms", "2s"]),
            "fanout": rng.choice([1, 1, 2]),
            "mode": rng.choice(["push", "pull", "push-pull"]),
            "phase": rng.choice(["aligned", "random"]),
        }
    interval_ms = rng.choice([200, 500, 1000, 2000])
    parameters = {"interval": f"{interval_ms}ms"}
    if protocol == "heartbeat":
        timeout = f"{int(interval_ms * rng.choice([1.1, 1.5, 3, 6]))}ms"
        other = rng.choice(["nfd-e", "bertier", "deadline", "nfd-s"])
        parameters["detectors"] = rng.choice(
            [{"fixed": {"timeout": timeout}}, {"fixed": {"timeout": timeout}, other: {}}]
        )
    else:
        phi = {"threshold": rng.choice([1, 3, 8, 12]), "window": rng.choice([4, 20, 1000])}
        preset = {"use": rng.choice(["akka", "cassandra", "chitchat", "hazelcast"])}
        capped = {**phi, "max_interval": f"{3 * interval_ms}ms"}
        parameters["detectors"] = {"phi": rng.choice([phi, phi, preset, capped])}
    if rng.random() < 0.2:
        parameters["max_local_pause"] = f"{interval_ms}ms"
    return parameters


def _fault(rng, protocol, n_nodes, unit_ms, start):
    named = f"n{rng.randint(1, n_nodes)}"
    roles = {"raft": ["leader"] * 3, "2pc": ["coordinator"]}.get(protocol, [])
    target = rng.choice([named, named, {"random": 1}, *roles])
    at = {"at": f"{(start + rng.randint(1, 10)) * unit_ms}ms", "optional": True}
    timed = {**at, "for": f"{rng.randint(1, 7) * unit_ms}ms"}
    if rng.random() < 0.05:
        timed = at
    repeated = {**at, "for": f"{unit_ms}ms", "every": f"{2 * unit_ms}ms", "times": 3}
    return rng.choice(
        [
            {**at, "crash": target},
            {**at, "crash": target},
            {**at, "restart": target},
            {**timed, "crash": target},
            {**timed, "crash": target},
            {**at, "for": f"{rng.randint(10, 30) * unit_ms}ms", "crash": target},
            {**timed, "pause": target},
            {**timed, "slow": target, "factor": 20},
            {**timed, "crash_loop": target, "up": f"{unit_ms}ms", "down": f"{unit_ms // 3}ms"},
            {**timed, "partition": {"isolate": target}},
            {**timed, "partition": {"minority": named}},
            {**timed, "partition": "halves"},
            {**repeated, "partition": {"isolate": named}},
            {**timed, "hold": "all"},
            {**timed, "link": "all", "loss": rng.choice(["20%", "60%"])},
            {**timed, "link": "all", "delay": rng.choice(["50ms", "700ms"])},
            {**timed, "link": "all", "jitter": rng.choice(["100ms", "1500ms"])},
        ]
    )


def runs_of(number, generate=short_scenario):
    """Yield the run of a generated scenario and, for every third, one with listed checks."""
    scenario = generate(number)
    yield scenario, sb.run(scenario, number, trace=False)
    if number % 3 == 0 and (listed := with_listed_checks(scenario)):
        yield listed, sb.run(listed, number, trace=False)


def has_checked_nothing(run):
    """Return whether no check of a run has reached a verdict."""
    is_undecided = all(result.verdict == "unknown" for _, result in run.checks)
    return run.verdict.verdict == "unknown" and is_undecided


def main(first, last):
    warnings.simplefilter("ignore", UserWarning)  # some timings are unwise on purpose
    counts = Counter()
    n_scenarios = Counter()
    n_unchecked = Counter()
    for number in range(first, last + 1):
        for scenario, run in runs_of(number, deployed_scenario):
            verdict = "violated" if conviction(run) else run.verdict.verdict
            style = "auto" if scenario["checks"] == "auto" else "listed"
            counts[style, scenario["protocol"], verdict] += 1
            if style == "auto":
                n_scenarios[scenario["protocol"]] += 1
                n_unchecked[scenario["protocol"]] += has_checked_nothing(run)
            if verdict != "ok":
                omitted = run.scenario.completion.omitted
                why = omitted[0].why if omitted and not run.checks else run.verdict.why
                print(number, style, scenario["protocol"], verdict, why, flush=True)
            if verdict == "violated":
                print(" ", json.dumps(scenario), run.scenario.raw["checks"], flush=True)
    totals = Counter()
    for (style, protocol, verdict), count in sorted(counts.items()):
        print(style, protocol, verdict, count)
        totals[style, verdict] += count
    for style in ("auto", "listed"):
        held, violated, unknown = (totals[style, one] for one in ("ok", "violated", "unknown"))
        print(f"{style}: {held} hold, {violated} violated, {unknown} inconclusive")
    for protocol, count in sorted(n_scenarios.items()):
        print(f"checked nothing, {protocol}: {n_unchecked[protocol]} of {count}")
    print(f"checked nothing: {n_unchecked.total()} of {n_scenarios.total()}")
    return 1 if totals["auto", "violated"] or totals["listed", "violated"] else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2])))
