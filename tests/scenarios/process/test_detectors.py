"""Tests for parsing the ``detectors`` parameter of a heartbeat process."""

from __future__ import annotations

import pytest

from splitbrain.protocols.detectors.observations import SuspicionLevel
from splitbrain.protocols.detectors.phi_presets import akka
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.process.detectors import mute_level_samples
from splitbrain.scenarios.runner import run_scenario
from tests.scenarios.process.building import made, mistakes


def test_heartbeat_has_default_parameters() -> None:
    process = made("heartbeat", {})
    assert (process.me, process.peers) == ("n2", ("n1", "n3", "n4"))
    assert process.detectors == (("heartbeat", FixedTimeout(3 * SECOND)),)


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("change", "muted"),
    [
        ("random_ties=true", True),
        ("faults=[{at: 3s, for: 5s, pause: n1}, {at: 4s, for: 5s, crash: n2}]", True),
        ("service=1ms..5ms", False),
        ("faults=[{at: 5s, after: {observes: SuspicionLevel}, crash: trigger}]", False),
    ],
)
def test_muting_level_samples_changes_no_other_observation(change: str, muted: bool) -> None:
    short = ["faults=[]", "checks=[]", "metrics=[qos]", "duration=20s", "link.loss=40%"]
    scenario = load_scenario("detectors-five-regions", [*short, change])
    quiet = run_scenario(scenario, 2, trace=False, prepare=mute_level_samples)
    full = run_scenario(scenario, 2, trace=False)
    got, expected = (
        [one for one in run.observations if type(one[2]) is not SuspicionLevel]
        for run in (quiet, full)
    )
    assert got == expected != []
    assert quiet.metrics == full.metrics
    assert not muted or len(quiet.observations) < len(full.observations) / 10


def test_detectors_are_parsed_by_name() -> None:
    process = made(
        "heartbeat",
        {
            "interval": "500ms",
            "first_beat": "0s..1s",
            "initial_grace": None,
            "monitors": ["n1"],
            "detectors": {
                "slow": {"use": "fixed", "timeout": "9s"},
                "fixed": {"timeout": "3s"},
                "akka": {},
                "phi": {"use": "akka", "threshold": 9.5, "max_interval": None},
            },
        },
    )
    assert (process.interval_us, process.first_beat_us) == (500_000, (0, SECOND))
    assert (process.initial_grace_us, process.monitors) == (None, ("n1",))
    assert process.detectors == (
        ("slow", FixedTimeout(9 * SECOND)),
        ("fixed", FixedTimeout(3 * SECOND)),
        ("akka", akka(first_heartbeat_estimate_us=500_000)),
        ("phi", akka(threshold=9.5, first_heartbeat_estimate_us=500_000)),
    )


def test_seeded_bug_variants_take_the_same_parameters() -> None:
    process = made(
        "splitbrain.protocols.seeded_bugs.detectors:NeverTrustsAgain", {"detectors": {"akka": {}}}
    )
    assert process.detectors == (("akka", akka()),)
    assert mistakes("splitbrain.protocols.seeded_bugs.dissemination:NeverSetsBack", {"k": 0}) == [
        "k: given 0, allowed: at least 1"
    ]
