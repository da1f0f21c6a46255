"""Availability and staleness of strict and sloppy quorums; see `docs/more-protocols.md`."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import read_raw, scenario_of
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.slow


def freshness(quorum):
    parameters = {**read_raw("cap-partition")["parameters"], "quorum": quorum}
    run = run_scenario(scenario_of("cap-partition", {"parameters": parameters}), 1, trace=False)
    return run.metrics["freshness"], dict(run.checks)["linearizable"].verdict


def test_strict_quorums_refuse_the_smaller_side() -> None:
    """Two of five clients are in the minority for 10 of 11 seconds, which gives 36 %.

    Other requests are first sent across the partition.
    """
    found, verdict = freshness("strict")
    assert 0.3 < found["refused"] < 0.45 and found["stale"] == 0 and verdict == "ok"


def test_sloppy_quorums_return_stale_reads() -> None:
    found, verdict = freshness("sloppy")
    assert found["refused"] < 0.05 and verdict == "violated"
    assert found["stale"] > 0.25 and found["siblings"] > 0
