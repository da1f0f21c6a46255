"""Clients can be paused by name, so that the holder of a lock outlives its lease."""

from pathlib import Path

import pytest

import splitbrain as sb

EXAMPLES = Path(__file__).parents[3] / "examples"
HOLDER = EXAMPLES / "fencing" / "paused-holder.yaml"


def run_with(*faults, **traffic):
    return sb.run(
        {
            "protocol": "raft",
            "nodes": 3,
            "duration": "4s",
            "traffic": {"clients": 2, "think": "50ms", **traffic},
            "checks": ["linearizable", {"progress": {"bound": "1s"}}],
            "faults": list(faults),
        }
    )


def served_during_pause(run):
    return {one.node for one in run.history if 10**6 < (one.completed_us or 0) < 2 * 10**6}


@pytest.mark.moderate
@pytest.mark.parametrize(
    "faults",
    [
        [{"at": "1s", "for": "1s", "pause": "c1"}],
        [{"at": "1s", "pause": ["c1"]}, {"at": "2s", "resume": "c1"}],
    ],
)
def test_paused_client_completes_nothing_until_it_resumes(faults):
    run = run_with(*faults)
    assert served_during_pause(run) == {"c2"}
    assert any(one.node == "c1" and one.invoked_us > 2 * 10**6 for one in run.history)
    assert run.passed


@pytest.mark.moderate
def test_node_of_protocol_client_can_be_paused(monkeypatch):
    monkeypatch.chdir(EXAMPLES / "classic_bugs")
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    run = sb.run(
        {
            "protocol": {"server": "store_asyncio:serve", "client": "client"},
            "nodes": {"server": 1, "client": 2},
            "parameters": {"client": {"command": "python store_client.py"}},
            "faults": [{"at": "1s", "for": "1s", "pause": "n2"}],
            "checks": ["linearizable"],
            "duration": "3s",
        }
    )
    assert served_during_pause(run) == {"n3"}
    assert run.passed


@pytest.mark.moderate
@pytest.mark.parametrize("target", ["all", {"random": 3}])
def test_all_and_random_leave_clients_out(target):
    run = run_with({"at": "1s", "for": "100ms", "pause": target})
    assert run.usage[0].targets == ("n1", "n2", "n3")


@pytest.mark.moderate
def test_paused_client_does_not_count_towards_max_down():
    after = {"sends": "AppendEntries", "max_down": 1, "within": "200ms"}
    crash = {"at": "1100ms", "after": after, "for": "100ms", "crash": "trigger"}
    assert not run_with({"at": "1s", "for": "1s", "pause": "c1"}, crash).unused


@pytest.mark.parametrize("fault", [{"pause": "c3"}, {"pause": {"random": 4}}, {"crash": "c1"}])
def test_other_targets_are_still_refused(fault):
    with pytest.raises(sb.ScenarioError):
        run_with({"at": "1s", **fault})


@pytest.mark.moderate
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_paused_holder_loses_an_increment_unless_it_is_fenced(seed):
    assert "c1 saved 1, which c2 had already saved" in sb.run(HOLDER, seed).verdict.why
    assert sb.run(HOLDER, seed, faults=[]).passed
    fenced = sb.run(HOLDER, seed, traffic__machine="fencing:Fenced")
    saves = [one for one in fenced.history if type(one.call).__name__ == "Save" and one.outcome]
    assert [one.node for one in saves if one.outcome.value is None] == ["c1"]
    assert fenced.passed


@pytest.mark.moderate
def test_pause_of_a_client_is_neither_an_outage_nor_a_lack_of_progress():
    def run_pausing(node):
        return sb.run(
            {
                "protocol": "raft",
                "nodes": 1,
                "duration": "4s",
                "traffic": {"clients": 1, "think": "50ms", "from": "500ms"},
                "checks": [{"progress": {"bound": "1s", "from": "500ms"}}],
                "metrics": ["operations"],
                "faults": [{"at": "1s", "for": "2s", "pause": node}],
            }
        )

    client, server = run_pausing("c1"), run_pausing("n1")
    assert client.passed and not client.metrics["operations"]["unavailable"]["windows"]
    assert "no request succeeds" not in str(client.timeline)
    assert server.verdict == "violated" and server.metrics["operations"]["unavailable"]["windows"]


def test_client_that_resume_all_misses_is_not_blamed_on_the_service():
    run = run_with({"at": "1s", "pause": ["c1", "n1"]}, {"at": "2s", "resume": "all"}, clients=1)
    assert run.verdict == "unknown"
