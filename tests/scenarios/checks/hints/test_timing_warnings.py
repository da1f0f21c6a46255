"""A run warns of timing that cannot work, and the setting that it suggests cures the run."""

import warnings

import pytest

import splitbrain as sb

RAFT = {
    "protocol": "raft",
    "nodes": 3,
    "traffic": {"clients": 1, "think": "500ms", "client": {"timeout": "500ms"}},
    "checks": ["replicated-log"],
    "metrics": ["elections"],
    "duration": "8s",
}
DISTANT_RAFT = {
    **RAFT,
    "parameters": {"election_timeout": "13s..26s", "heartbeat": "1s"},
    "link": "1300ms",
    "traffic": {"clients": 1, "think": "1s", "from": "60s", "client": {"timeout": "500ms"}},
    "duration": "100s",
}
WRITE = {"write": {"n2/x": 1, "n3/y": 1}}
COMMIT = {
    "protocol": "2pc",
    "nodes": 4,
    "workload": [
        {"at": "0s", "every": "3s", "times": 8, "node": "n1", "invoke": "Transact", "with": WRITE}
    ],
    "checks": ["atomic-commit"],
    "duration": "25s",
}
FREQUENT = {"interval": "50ms", "detectors": {"fixed": {"timeout": "120ms"}}}
NFD_E = {
    "protocol": "heartbeat",
    "parameters": {"interval": "2s", "detectors": {"nfd-e": {"eta": "1s", "alpha": "500ms"}}},
    "nodes": 2,
    "checks": ["strong-accuracy"],
    "duration": "20s",
}


def run_and_warnings(scenario):
    with warnings.catch_warnings(action="ignore"):
        run = sb.run(scenario, trace=False)
    return run, run.cluster.warnings


def works(run):
    are_ok = all(one.outcome is None or one.outcome.kind == "ok" for one in run.history)
    return run.passed and are_ok and run.metrics.get("elections", {}).get("elected", 1) == 1


@pytest.mark.parametrize(
    ("scenario", "changes", "path"),
    [
        (RAFT, {"link": "100ms"}, "parameters.election_timeout"),
        (RAFT, {"parameters": {"election_timeout": "1s"}}, "parameters.election_timeout"),
        (RAFT, {"parameters": {"heartbeat": "400ms"}}, "parameters.election_timeout"),
        (DISTANT_RAFT, {}, "traffic.client.timeout"),
        (COMMIT, {"link": "300ms"}, "parameters.vote_timeout"),
        (COMMIT, {"link": "150ms..350ms"}, "parameters.vote_timeout"),
        (COMMIT, {"topology": {"ring": {}}}, "topology.mode"),
        (
            NFD_E,
            {"parameters": FREQUENT, "link": "150ms", "duration": "1s"},
            "parameters.initial_grace",
        ),
        (NFD_E, {}, "parameters.detectors.nfd-e.eta"),
    ],
)
def test_suggested_setting_cures_the_run(scenario, changes, path):
    loaded = sb.load(scenario, **changes)
    run, (warning,) = run_and_warnings(loaded)
    assert not works(run)
    assert {"message": warning} in run.to_json()["warnings"]
    value = warning.rpartition(f"{path.rpartition('.')[2]}: ")[2].strip("`")
    cured, remaining = run_and_warnings(sb.load(loaded, **{path: value}))
    assert works(cured)
    assert not remaining


@pytest.mark.parametrize(
    "changes",
    [
        {"link": "50ms"},
        {"nodes": 1, "parameters": {"election_timeout": "1s"}},
        {
            "parameters": {"election_timeout": "1s"},
            "node_parameters": {"n1": {"election_timeout": "200ms"}},
        },
    ],
)
def test_timing_that_works_gets_no_warning(changes):
    run, found = run_and_warnings(sb.load(RAFT, **changes))
    assert works(run)
    assert not found


def test_distant_node_that_takes_no_part_gets_no_warning():
    edges = [["n1", "n2"], ["n1", "n3"], ["n1", "n4", {"latency": "2s"}]]
    assert not run_and_warnings(sb.load(COMMIT, topology={"edges": edges}))[1]


def test_search_warns_only_if_no_operation_succeeds():
    assert run_and_warnings(sb.load(COMMIT, draw={"link": ["300ms"]}))[1]
    assert not run_and_warnings(sb.load(COMMIT, draw={"link": ["150ms..350ms"]}))[1]
