"""The two Raft chaos scenarios pass their checks and exercise every feature that they enable.

Running ten thousand seeds of each takes hours; use ``python -m benchmarks._raft_chaos`` for that.
"""

from __future__ import annotations

from collections import Counter
from functools import cache
from typing import Any

import pytest

from splitbrain.protocols.consensus.raft.observations import ConfigurationChanged, SnapshotTaken
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.faults.nemesis_kinds import KINDS
from splitbrain.sim.faults.nemesis_spec import EXCLUDED_FROM_LIVENESS, find_kinds_by_name

pytestmark = pytest.mark.moderate


CHAOS = ("raft-chaos-safety", "raft-chaos-liveness")
OUTSIDE = {"disk:lose-unsynced", "disk:wipe", "disk:corrupt", "link:corrupt-deliver", "twin"}
"""Fault kinds that Raft does not claim to tolerate; docs/faults.md explains why."""


@cache
def ran(name: str, seed: int) -> RunResult:
    return run_scenario(load(name), seed, trace=False)


def kinds_of(name: str) -> set[str]:
    nemesis = load(name).nemesis
    assert nemesis is not None and nemesis.kinds is not None
    return {kind.name for word in nemesis.kinds for kind in find_kinds_by_name(word)}


@pytest.mark.slow
@pytest.mark.parametrize("name", CHAOS)
@pytest.mark.parametrize("seed", [1, 2])
def test_chaos_breaks_nothing(name: str, seed: int) -> None:
    found = ran(name, seed)
    assert found.verdict.verdict == "ok", found.verdict.why


def test_nemesis_draws_every_fault_kind_that_raft_tolerates() -> None:
    opt_in = {"crash:permanent", "crash:instant", "link:late-duplicate"}  # in hunt-snapshots
    opt_in.add("partition:one")  # Maelstrom's special case of partition:isolate
    opt_in.add("reset")  # only programs have connections
    assert kinds_of("raft-chaos-safety") == set(KINDS) - OUTSIDE - opt_in
    heal = kinds_of("raft-chaos-liveness")
    assert {kind for kind in heal if kind not in EXCLUDED_FROM_LIVENESS} >= (
        set(KINDS) - OUTSIDE - opt_in - set(EXCLUDED_FROM_LIVENESS) - {"clock_offset"}
    )


@pytest.mark.parametrize("name", CHAOS)
def test_chaos_scenarios_exercise_every_enabled_feature(name: str) -> None:
    """Changes of members, transfers and snapshots succeed; snapshots are sent, reads answered."""
    calls: Counter[tuple[str, str]] = Counter()
    seen: Counter[Any] = Counter()
    for seed in (1, 2):
        found = ran(name, seed)
        calls.update(
            (type(r.call).__name__, r.outcome.kind) for r in found.history if r.outcome is not None
        )
        for _, _, observation, _ in found.observations:
            if isinstance(observation, SnapshotTaken):
                seen["installed" if observation.installed else "taken"] += 1
            elif isinstance(observation, ConfigurationChanged):
                seen["joint" if observation.configuration.is_joint else "simple"] += 1
    for operation in ("ChangeMembership", "TransferLeadership", "TakeSnapshot", "Get", "Put"):
        assert calls[operation, "ok"] >= 2, operation
    assert min(seen[what] for what in ("taken", "installed", "joint", "simple")) >= 1, seen
    assert calls["Get", "ok"] > 100


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize("name", CHAOS)
def test_chaos_scenarios_pass_twenty_seeds(name: str) -> None:
    for seed in range(3, 23):
        found = run_scenario(load(name), seed, trace=False).verdict
        assert found.verdict == "ok", f"seed {seed}: {found.why}"
