"""The faults that an explanation lists or dismisses, on scenarios with several episodes of faults.

The oracle removes faults from the scenario itself, and reads each run's trace to see whether the
reported nodes still miss the original deadline. It uses none of the checks.
"""

import random
import re

import pytest

import splitbrain as sb

SECOND = 1_000_000
NODES = ("n1", "n2", "n3")


def episodes(draw, kinds, gap_s):
    """Draw two or three faults, each of which is over before the next begins."""
    faults = []
    for number in range(draw.randint(2, 3)):
        node = draw.choice(NODES)
        fault = {
            "partition": {"partition": [[node]], "for": draw.choice([1, 2])},
            "restart": {"crash": node, "for": draw.choice([1, 2])},
            "outage": {"crash": node, "for": gap_s - 1},
            "crash": {"crash": node},
        }[draw.choice(kinds)]
        if "crash" not in fault or not any(
            other.get("crash") == node and "for" not in other for other in faults
        ):
            faults.append({"at": 2 + number * gap_s, **fault})
    return faults


def simulate(scenario, faults, seed):
    def in_seconds(fault):
        return fault | {
            key: f"{round(fault[key] * 1000)}ms" for key in fault.keys() & {"at", "for"}
        }

    return sb.run({**scenario, "faults": [*map(in_seconds, faults)]}, seed=seed)


def observed(run, name):
    for event in run.cluster.recorder.events():
        for effect in event.get("effects", ()):
            if effect.get("observe", {}).get("$") == name:
                yield event["t"], event["node"], effect["observe"]


def over_us(faults):
    return round(max(fault["at"] + fault.get("for", 0) for fault in faults) * SECOND)


def is_down(faults, node, at_us):
    return any(
        fault["at"] <= at_us / SECOND < fault["at"] + fault.get("for", 999)
        for fault in faults
        if fault.get("crash") == node
    )


def detector(check):
    """A timeout of 4 s, which misses a bound of 2 s after a crash."""

    def generate(draw):
        faults = episodes(draw, ["partition", "restart", "outage", "crash", "crash"], gap_s=6)
        scenario = {
            "protocol": "heartbeat",
            "parameters": {"detectors": {"d": {"use": "fixed", "timeout": "4s"}}},
            "nodes": 3,
            "checks": [{check: {"bound": "2s"}}],
            "duration": "24s",
        }
        return scenario, faults

    def fails(run, faults, original, all_faults):
        """Whether the monitor trusts the crashed target at the time of the original violation."""
        monitor, target = original.counterexample.nodes
        at_us = original.counterexample.time_us
        outputs = [
            (time_us, name)
            for name in ("Suspect", "Trust")
            for time_us, node, seen in observed(run, name)
            if (node, seen["peer"]) == (monitor, target) and time_us <= at_us
        ]
        outputs += [
            (event["t"], "Trust")  # a monitor forgets its suspicions
            for event in run.cluster.recorder.events()
            if (event["kind"], event["node"]) == ("crash", monitor) and event["t"] <= at_us
        ]
        _, output = max(outputs, default=(0, "Trust"))
        return is_down(faults, target, at_us) and output == "Trust"

    return generate, fails


def generate_commit(draw):
    """A transaction begins just before each fault, which may block it for a while or for good."""
    faults = episodes(draw, ["partition", "partition", "restart"], gap_s=4)
    faults[-1] = {"at": faults[-1]["at"], "crash": "n1"} if draw.random() < 0.6 else faults[-1]
    workload = [
        {"at": f"{fault['at']}s", "node": "n1", "invoke": "Transact"}
        | {"with": {"write": {f"n2/{number}": 1, f"n3/{number}": 1}}}
        for number, fault in enumerate(faults)
    ]
    scenario = {
        "protocol": "two-phase-commit",
        "parameters": {"inquire": "700ms"},
        "nodes": 3,
        "link": "10ms",
        "workload": workload,
        "checks": [{"atomic-commit": {"bound": "50ms", "may_block": "never"}}],
        "duration": "16s",
    }
    return scenario, [fault | {"at": fault["at"] + 0.015} for fault in faults]


def stays_in_doubt(run, faults, original, all_faults):
    (node,) = original.counterexample.nodes
    due_us = over_us(all_faults) + 50_000

    def transactions(name):
        events = observed(run, name)
        return {str(seen["tx"]) for at_us, at, seen in events if at == node and at_us <= due_us}

    return bool(transactions("Voted") - transactions("Decided"))


def raft(check):
    """Elections that take longer than the bound, which only a fault of the leader can cause."""

    def generate(draw):
        scenario = {
            "protocol": "raft",
            "parameters": {"election_timeout": "1500ms..1900ms", "heartbeat": "500ms"},
            "nodes": 3,
            "traffic": {"clients": 1, "think": "150ms", "mix": {"put": 1}, "from": "2s"}
            | {"client": {"timeout": "50ms", "deadline": "200ms"}},
            "checks": [{check: {"bound": "450ms"}}],
            "duration": "14s",
        }
        faults = episodes(draw, ["restart"], gap_s=4)
        return scenario, [fault | {"at": fault["at"] + 1, "for": 0.1} for fault in faults]

    def fails(run, faults, original, all_faults):
        stable_us = over_us(all_faults)
        later = [call for call in run.history if stable_us < call.invoked_us < 13 * SECOND]
        served = [call for call in later if call.outcome and call.outcome.kind == "ok"]
        if check == "progress":
            return len(served) < len(later)
        return all(call.completed_us > stable_us + 450_000 for call in served)

    return generate, fails


FAMILIES = {
    "eventually-perfect": detector("eventually-perfect"),
    "strong-completeness": detector("strong-completeness"),
    "timely-detection": detector("timely-detection"),
    "atomic-commit": (generate_commit, stays_in_doubt),
    "progress": raft("progress"),
    "recovers": raft("recovers"),
}
ABOUT_LIVE_TARGETS = ("eventual-strong-accuracy", "trust-time")  # `detector` does not model these


def confirm(family, seed):
    """Check the explanation of one scenario. Return whether it dismisses any fault."""
    generate, fails = FAMILIES[family]
    scenario, faults = generate(random.Random(seed))
    run = simulate(scenario, faults, seed)
    original = run.verdict
    if len(faults) < 2 or original.verdict != "violated" or original.rule in ABOUT_LIVE_TARGETS:
        return False

    def fails_with(subset):
        return fails(simulate({**scenario, "checks": []}, subset, seed), subset, original, faults)

    found = sb.explain(run)
    context = (seed, faults, found.happened, found.faults, found.notes)
    assert fails(run, faults, original, faults), context
    starts = [float(re.search(r"(?:at|from) ([\d.]+)s", line)[1]) for line in found.faults]
    listed = [fault for fault in faults if round(fault["at"], 3) in starts]
    assert len(listed) == len(found.faults), context
    (finding,) = (note for note in found.notes if "this seed" in note.lower())
    if finding.startswith("Without any one"):
        assert listed == faults, context
    else:
        assert re.match(r"This seed also fails (with only|without any)", finding), context
        assert fails_with(listed), context
    for fault in listed:
        assert not fails_with([other for other in listed if other is not fault]), context
    return len(listed) < len(faults)


@pytest.mark.slow
@pytest.mark.parametrize("family", FAMILIES)
def test_listed_faults_suffice_and_each_is_needed(family):
    assert sum(confirm(family, seed) for seed in range(1, 14)) >= 2


@pytest.mark.long
@pytest.mark.parametrize("family", FAMILIES)
def test_listed_faults_suffice_and_each_is_needed_for_more_seeds(family):
    assert sum(confirm(family, seed) for seed in range(14, 100)) >= 10
