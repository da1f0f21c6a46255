"""A run that ends while something is owed is inconclusive, and names settings that would do."""

import re
from random import Random

import pytest

import splitbrain as sb


def verdict_of(scenario, seed=1, **changes):
    return sb.run(sb.load(scenario, **changes), seed, trace=False).verdict


def advised(verdict):
    settings = re.findall(r"`([\w.]+): ([^`]+)`", verdict.why.rpartition(": set ")[2])
    return {path.replace(".", "__"): value for path, value in settings}


def transaction(at_ms, *nodes):
    writes = {f"{node}/k{at_ms}": 1 for node in nodes}
    return {"at": f"{at_ms}ms", "node": "n1", "invoke": "Transact", "with": {"write": writes}}


def commit_case(rng):
    """One transaction before a permanent crash, perhaps one that it spares, and one it hits."""
    spared = [transaction(2500, "n3")] if rng.random() < 0.5 else []
    return {
        "protocol": "2pc",
        "parameters": {"vote_timeout": rng.choice(["300ms", "3s"])},
        "workload": [transaction(500, "n2", "n3"), *spared, transaction(4000, "n2", "n3")],
        "faults": [{"at": "2s", "crash": "n2"}],
        "checks": [{"atomic-commit": {"bound": "1s"}}],
    }


def gossip_case(rng):
    rumors = [
        {"at": f"{at}s", "node": "n1", "invoke": "Publish", "with": {"rumor": f"r{at}"}}
        for at in (1, 4)
    ]
    return {
        "protocol": "gossip",
        "parameters": {"mode": "push", "period": "200ms", "k": rng.choice([1, 5])},
        "workload": rumors,
        "checks": [{"delivered-to-all": {"bound": "1s"}}],
    }


def detector_case(rng):
    return {
        "protocol": "heartbeat",
        "parameters": {
            "interval": "200ms",
            "detectors": {"fixed": {"timeout": rng.choice(["500ms", "2s"])}},
        },
        "faults": [{"at": "4s", "crash": "n2"}],
        "checks": [{"strong-completeness": {"bound": "1s"}}],
    }


@pytest.mark.moderate
@pytest.mark.parametrize("case", [commit_case, gossip_case, detector_case])
def test_a_longer_run_does_not_turn_a_pass_into_a_violation(case):
    final = set()
    for seed in range(8):
        scenario = case(Random(seed)) | {"nodes": 4, "link": "10ms", "duration": "7s"}
        short = [verdict_of(scenario, seed, duration=f"{ms}ms") for ms in (4005, 4400, 4900)]
        final.add((long := verdict_of(scenario, seed)).verdict)
        assert long != "violated" or "ok" not in short, (seed, scenario)
    assert final == {"ok", "violated"}


def test_a_steady_load_of_transactions_may_end_in_the_middle_of_one():
    workload = [transaction(at_ms, "n2", "n3") for at_ms in range(100, 4000, 300)]
    scenario = {"protocol": "2pc", "nodes": 3, "link": "10ms", "workload": workload}
    scenario |= {"faults": [{"at": "1s", "for": "500ms", "crash": "n2"}], "duration": "3715ms"}
    assert verdict_of(scenario | {"checks": [{"atomic-commit": {"bound": "2s"}}]}) == "ok"


COUNTER = {
    "protocol": "crdt",
    "parameters": {"kind": "counter", "period": "200ms"},
    "nodes": 4,
    "link": "10ms..30ms",
    "workload": [{"at": "1s", "node": "n1", "invoke": "Add"}],
    "checks": ["converged"],
    "duration": "4s",
}


@pytest.mark.parametrize(
    "late",
    [
        {"workload": [{"at": "3990ms", "node": "n1", "invoke": "Add"}]},
        {"faults": [{"at": "500ms", "until": "3990ms", "partition": {"isolate": "n1"}}]},
        {"faults": [{"at": "500ms", "until": "4s", "partition": {"isolate": "n1"}}]},
        {"faults": [{"at": "500ms", "partition": {"isolate": "n1"}}]},
        {"link": "1500ms", "parameters__period": "100ms", "workload__0__at": "2600ms"},
        {"parameters__period": "2s", "workload__0__at": "2100ms"},
    ],
    ids=["update", "heal", "heal at the end", "no heal", "slow link", "long period"],
)
def test_replicas_that_may_still_converge_do_so_with_the_advised_settings(late):
    verdict = verdict_of(COUNTER, **late)
    assert verdict == "unknown" and verdict_of(COUNTER, **late | advised(verdict)) == "ok"


def test_replicas_that_have_had_their_time_are_violated():
    faults = [{"at": "500ms", "link": "n1", "loss": "99.9%"}]
    assert verdict_of(COUNTER | {"faults": faults}) == "violated"
