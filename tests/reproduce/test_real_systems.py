"""The comparison with real etcd and Serf. Only the last test needs a server."""

import json
from itertools import groupby

import pytest
from click.testing import CliRunner

from splitbrain.cli import main
from splitbrain.protocols.membership.swim import Swim
from splitbrain.protocols.values import MINUTE, MS, SECOND
from splitbrain.reproduce import real_clusters as clusters
from splitbrain.reproduce import real_systems, registry
from splitbrain.reproduce.comparison_table import Estimate, Source
from splitbrain.reproduce.real_clusters import Event
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.output import Output
from splitbrain.sim.recordings.recording import LOST

pytestmark = pytest.mark.moderate


def swim(me, members, rng):
    return Swim(me=me, members=members)


def reproduce(*arguments):
    return CliRunner().invoke(main, ["reproduce", "real-systems", *arguments])


def test_a_synthetic_recording_leaves_time_to_recover_after_each_outage():
    recording = real_systems.synthetic_recording(1, (SECOND, 4 * SECOND), 3 * SECOND)
    runs = [len(list(run)) for _, run in groupby(recording.round_trip_times(), LOST.__eq__)]
    assert recording.duration_us == 10 * MINUTE
    assert len(runs) > 100
    for lost, answered in zip(runs[1::2], runs[2::2], strict=True):
        assert 10 <= lost <= 40
        assert answered >= lost + 30


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("raft INFO: 3e became leader at term 2", ("leader", None)),
        ('{"logger":"raft","msg":"3e became pre-candidate at term 2"}', ("pre-candidate", None)),
        ("[INFO] serf: EventMemberFailed: n2 10.0.0.2", ("failed", "n2")),
        ("raft INFO: raft.node: 3e elected leader ee at term 2", None),
        ("[INFO] agent: Received event: member-failed", None),
    ],
)
def test_log_lines_become_events(line, expected):
    event = clusters.parse_event(5, "n1", Output("stderr", line))
    assert event == (expected and Event(5, "n1", *expected))


def test_the_retries_of_a_pre_vote_count_once():
    roles = [
        "n1 pre-candidate",
        "n2 follower",
        "n1 pre-candidate",
        "n1 follower",
        "n1 pre-candidate",
    ]
    events = [Event(at, *text.split()) for at, text in enumerate(roles)]
    assert clusters.count_pre_votes(events) == 2


@pytest.mark.parametrize(("outage_ms", "elections"), [(500, 0), (2500, 3)])
def test_a_recording_follows_the_leader(outage_ms, elections):
    recording = real_systems.synthetic_recording(1, (outage_ms * MS,) * 2, 4 * SECOND, 32 * SECOND)
    events = clusters.play_on_leader_link(clusters.raft(100, 1000, pre_vote=False), recording, 1)
    assert sum(event.kind == "leader" for event in events) == elections


def test_an_outage_is_one_false_positive_however_many_members_report_it():
    recording = real_systems.synthetic_recording(1, (5 * SECOND,) * 2, SECOND, 40 * SECOND)
    reports = [(6, "n1", "failed"), (7, "n2", "failed"), (15, "n1", "join"), (29, "n2", "failed")]
    events = [Event(at * SECOND, node, kind) for at, node, kind in reports]
    assert clusters.count_false_positives(events, recording) == 2


def test_failover_is_timed_from_the_crash():
    times = clusters.failover_times_us(clusters.raft(100, 1000, pre_vote=False), 4, 1)
    assert len(times) == 4
    assert all(900 * MS < time < 2010 * MS for time in times)  # the timeout, less one heartbeat


def test_detection_takes_a_probe_and_a_suspicion():
    # Up to 1 s until the next probe, 1 s for that probe, and 4 s of suspicion.
    assert 5 * SECOND - MS <= clusters.detection_time_us(swim, 2, 1) <= 6 * SECOND


def test_an_event_that_never_comes_is_an_error():
    with clusters.start(swim, 2, 1) as experiment, pytest.raises(CannotRun, match="new leader"):
        experiment.wait_for(None, "leader", None, 0)


def test_estimates_have_textbook_intervals():
    assert real_systems.estimate_count(10) == pytest.approx((10, 4.795, 18.39), abs=0.001)
    assert real_systems.estimate_count(0) == pytest.approx((0, 0, 3.689), abs=0.001)
    half = 4.303 / 3**0.5  # Student's t with two degrees of freedom
    mean = real_systems.estimate_mean_ms([1000, 2000, 3000])
    assert mean == pytest.approx((2, 2 - half, 2 + half), abs=0.001)


def test_missing_servers_are_skipped_with_the_reason(monkeypatch, tmp_path):
    monkeypatch.setattr("shutil.which", lambda *_, **__: None)
    done = reproduce("--out", str(tmp_path))
    assert done.exit_code == 0
    assert "nothing was compared; 4 of 4 experiments skipped" in done.stdout
    data = json.loads((tmp_path / "reproduce.json").read_text())
    assert data["rows"] == []
    for part, skipped in zip(registry.parts("real-systems"), data["skipped"], strict=True):
        assert skipped["part"] == part.title
        assert skipped["reason"].startswith(part.server)
        assert skipped["reason"] in done.stderr
        assert skipped["reason"] in (tmp_path / "reproduce.md").read_text()


def test_overlapping_intervals_are_reported_but_do_not_widen_the_tolerance(monkeypatch):
    row = Source("etcd").measured(
        "x", Estimate(100, 81, 122), Estimate(121, 100, 145), relative=0.2
    )
    monkeypatch.setattr(clusters, "why_unavailable", lambda name: "absent" * (name == "serf"))
    monkeypatch.setattr(real_systems, "failover_rows", lambda runs: [row])
    done = reproduce("--quick")
    assert done.exit_code == 1
    assert "100 (81 to 122)  121 (100 to 145)" in done.stdout
    assert "0 of 1 results within their tolerance; 1 of 2 experiments skipped" in done.stdout
    (found,) = json.loads(reproduce("--quick", "--json").stdout)["rows"]
    assert (found["published_interval"], found["ours_interval"]) == ([81, 122], [100, 145])


@pytest.mark.slow
def test_real_serf_declares_a_member_failed_only_in_a_long_outage():
    if reason := clusters.why_unavailable("serf"):
        pytest.skip(reason)

    def count(outage_us):
        recording = real_systems.synthetic_recording(1, (outage_us,) * 2, 4 * SECOND, 24 * SECOND)
        events = clusters.play_on_member(clusters.serf("lan"), 2, recording, 1)
        return clusters.count_false_positives(events, recording)

    assert (count(2 * SECOND), count(8 * SECOND)) == (0, 1)
