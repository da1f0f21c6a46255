"""A shrunk case keeps the `Cause` of its original, although few of its other seeds fail."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.search.shrinking.candidates import CandidateRunner, explain_case
from tests.search.shrinking.conftest import first_failure

pytestmark = pytest.mark.slow


class Muting(PushHeartbeat):
    def is_mute(self):
        return False

    def disseminate_heartbeat(self, ctx):
        if not self.is_mute():
            super().disseminate_heartbeat(ctx)


class MuteAfterRestart(Muting):
    def is_mute(self):
        return self.me == "n1" and self.generation > 1


def failing_case(cls, target):
    scenario = {
        "protocol": cls,
        "nodes": 6,
        "faults": [{"at": "1s", "for": "1s", "crash": target}],
        "duration": "12s",
        "checks": [{"eventual-strong-accuracy": {"bound": "5s"}}],
    }
    seed = next(seed for seed in range(1, 40) if sb.run(scenario, seed).verdict == "violated")
    return first_failure(sb.load(scenario), seed)


def test_rare_case_has_a_cause_only_by_the_evidence_of_its_original():
    original, kind = failing_case(MuteAfterRestart, "n1")
    rare, _ = failing_case(MuteAfterRestart, {"random": 1})  # fails in a sixth of the seeds
    assert not explain_case(rare, kind).departure.is_cause
    assert not explain_case(replace(rare, original=rare), kind).departure.is_cause

    runner = CandidateRunner(kind)
    runner.original = original
    departure = explain_case(runner.attempt(rare.raw, rare.seed), kind).departure
    assert (departure.is_cause, departure.method) == (True, "is_mute")
