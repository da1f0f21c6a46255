"""`fire` can name a client, which then sends its request again."""

import pytest

import splitbrain as sb

LOST_ANSWER = {"at": "1s", "message": {"from": "all", "to": "c1"}, "does": "drop"}


def completed_us(*faults):
    traffic = {"calls": [{"at": "1s", "client": "c1", "server": "n1", "put": ["x", "a"]}]}
    scenario = {"protocol": "raft", "nodes": 1, "link": "1ms", "duration": "2s"}
    run = sb.run({**scenario, "traffic": traffic, "faults": [*faults]}, trace=False)
    return run.history[0].completed_us


@pytest.mark.moderate
def test_client_whose_timer_fires_early_retries_at_once():
    early = {"at": "1010ms", "fire": "c1", "type": "RequestTimeout"}
    assert completed_us(LOST_ANSWER, early) == 1_012_000
    assert completed_us(LOST_ANSWER) == 1_502_000
