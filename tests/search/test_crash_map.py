"""Crash maps of commit protocols: blocking, aborts, and split decisions from seeded bugs."""

from __future__ import annotations

from functools import cache

import pytest

from splitbrain.scenarios.loader import load, scenario_of
from splitbrain.search.crash_map import CrashMap, CrashMapError, crash_map

pytestmark = pytest.mark.moderate


NAME = "two-phase-participant-crash"


@cache
def made(mistake: str | None = None, presume: str = "abort") -> CrashMap:
    scenario = scenario_of(NAME, {"parameters.presume": presume, "mistake": mistake})
    return crash_map(scenario, nodes=("n1", "n3"))


def fates(found: CrashMap, node: str, *, recovers: bool) -> tuple[str, ...]:
    (row,) = [r for r in found.rows if r.node == node and r.recovers == recovers]
    return row.fates


@pytest.mark.slow
@pytest.mark.parametrize("presume", ["nothing", "abort", "commit"])
def test_correct_two_phase_commit_never_splits_and_blocks_only_on_the_coordinator(
    presume: str,
) -> None:
    found = made(presume=presume)
    assert not any("split" in row.fates for row in found.rows)
    assert "blocked" in fates(found, "n1", recovers=False)
    assert "blocked" not in fates(found, "n1", recovers=True)
    assert "blocked" not in fates(found, "n3", recovers=True)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["three-phase-commit", "paxos-commit"])
def test_nonblocking_protocols_survive_a_coordinator_crash(name: str) -> None:
    found = crash_map(load(name), nodes=("n5",))
    assert {"committed", "aborted"} <= {fate for row in found.rows for fate in row.fates}
    assert not any({"blocked", "split"} & {*row.fates} for row in found.rows)


@pytest.mark.slow
def test_a_decision_that_was_not_forced_splits_when_the_coordinator_comes_back() -> None:
    found = made("decision-not-forced")
    assert "split" in fates(found, "n1", recovers=True)
    assert "split" not in fates(found, "n1", recovers=False)


@pytest.mark.slow
def test_every_crash_point_has_an_outcome() -> None:
    found = made()
    data = found.to_json()
    assert all(len(row.fates) == len(found.instants) == len(found.times_us) for row in found.rows)
    assert sum(data["counts"].values()) == len(found.rows) * len(found.instants)


def test_invalid_crash_map_requests_are_rejected() -> None:
    with pytest.raises(CrashMapError, match="no node 'n9'"):
        crash_map(load(NAME), nodes=("n9",))
    with pytest.raises(CrashMapError, match="no transaction begins"):
        crash_map(load("paxos-duelling"))
    with pytest.raises(CrashMapError, match="must be 1 or 2, got 3"):
        crash_map(load(NAME), crashes=3)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["three-phase-split", "paxos-commit-partition"])
def test_second_crash_blocks_paxos_commit_but_not_three_phase_commit(name: str) -> None:
    """n1 and n2 are two of the three acceptors."""
    scenario = scenario_of(name, {"duration": "2s"})
    one, two = (
        crash_map(scenario, nodes=("n1", "n2"), recover_after_us=None, crashes=crashes).to_json()
        for crashes in (1, 2)
    )
    assert one["counts"]["blocked"] == two["counts"]["split"] == 0
    if name == "three-phase-split":
        assert (two["counts"]["blocked"], two["examples"]) == (0, {})
    else:
        assert two["counts"]["blocked"] > 0
        assert two["examples"]["blocked"].count("crashes permanently") == 2


def test_decision_that_a_crash_kept_from_the_disk_neither_splits_nor_blocks() -> None:
    write = {"invoke": "Transact", "with": {"write": {"n2/a": 1, "n3/b": 1}}}
    scenario = {
        "protocol": "two-phase-commit",
        "nodes": 3,
        "duration": "5s",
        "link": "5ms",
        "disk": {"sync": "30ms"},
        "workload": [{"at": "1s", "node": "n1", **write}],
    }
    found = crash_map(scenario_of(scenario))
    assert found.to_json()["counts"]["split"] == 0
    assert [(row.node, row.recovers) for row in found.rows if "blocked" in row.fates] == [
        ("n1", False)
    ]
