"""Real processes cannot be simulated again, so their pass says what was not checked."""

import pytest

import splitbrain as sb
from tests.verdicts.experiment_cases import STALLING_RAFT, SUPPOSED_RAFT

pytestmark = [pytest.mark.slow, pytest.mark.realtime]


@pytest.mark.parametrize("scenario", [STALLING_RAFT, SUPPOSED_RAFT], ids=["stall", "supposition"])
def test_real_processes_say_what_they_could_not_check(scenario):
    # A busy machine needs slower elections, and time for some operations before the fault.
    changes = {
        "parameters": {"election_timeout": ["300ms", "600ms"], "heartbeat": "60ms"},
        "faults": [{**fault, "at": "2500ms"} for fault in scenario["faults"]],
        "duration": "5s",
    }
    assert sb.run(scenario, 1, trace=False, **changes).verdict == "violated"
    run = sb.run(scenario, 1, on="grpc", **changes)
    assert run.verdict == "ok"
    assert "service-not-checked" in [caveat.kind for caveat in run.caveats]
    assert any("not checked" in note for note in run.notes)
