"""Scenario features that a real cluster rejects or approximates."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.grpc_runner.supported_features import check, remarks
from splitbrain.sim.validation import FieldErrors
from tests.grpc_runner.small_scenario import scenario

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"nodes": 40}, "at most 25 nodes"),
        ({"link": {"latency": "1ms", "corrupt": "1%", "corrupt_mode": "deliver"}}, "checksum"),
        (
            {"faults": [{"at": "1s", "disk": "n1", "fault": "corrupt", "detected": False}]},
            r"faults\[0\].detected",
        ),
        (
            {
                "faults": [
                    {"at": "1s", "pause": "n1"},
                    {"at": "2s", "message": "all", "does": "drop"},
                ]
            },
            r"faults\[1\].message.*each node counts only its own",
        ),
        ({"faults": [{"at": "1s", "fire": "n1"}]}, r"faults\[0\].fire.*cannot be fired early"),
        (
            {"faults": [{"at": "1s", "twin": "n1", "talks_to": "n2"}]},
            r"faults\[0\].twin.*twins are not supported",
        ),
        (
            {"faults": [{"at": "1s", "message": "n1", "does": "drop", "in_flight": True}]},
            r"faults\[0\].in_flight: given True.*in flight",
        ),
        (
            {"traffic": {"clients": 2}, "faults": [{"at": "1s", "partition": [["n1", "c2"]]}]},
            r"faults\[0\]: given 'c2'.*cannot target client links",
        ),
    ],
)
def test_unsupported_features_are_rejected(changes: Any, why: str) -> None:
    made = scenario(**changes)
    with pytest.raises(FieldErrors, match=why):
        check(made, made.faults)


def test_approximated_features_produce_remarks() -> None:
    made = scenario(
        disk={"sync": "1ms"},
        link={"latency": "1ms", "bandwidth": "10Mbit/s"},
        faults=[{"at": "1s", "crash": "n1", "escape": 1}, {"at": "2s", "slow": "n2", "factor": 5}],
    )
    check(made, made.faults)
    reported = remarks(made, made.faults)
    assert len(reported) == 4
    assert any("escape" in remark for remark in reported)
    assert remarks(scenario(), made.faults.without(0).without(0)) == ()
