"""Compares `tune`'s predictions, our Raft and our SWIM with real etcd and Serf."""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from statistics import fmean

from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.membership.swim import Swim
from splitbrain.protocols.values import MINUTE, MS, SECOND
from splitbrain.reproduce import real_clusters as clusters
from splitbrain.reproduce.comparison_table import Estimate, MeasuredRow, Source
from splitbrain.reproduce.raft_setup import seeds
from splitbrain.sim.check.probability_distributions import gamma_quantile
from splitbrain.sim.check.stats import student_interval
from splitbrain.sim.recordings.recording import LOST, Recording, Segment
from splitbrain.tuning import systems
from splitbrain.tuning.replay import find_outages

TOLERANCE = 0.2
_PROBE_US = 100 * MS
_OUR_RUNS = 10
"""Our protocols are so much cheaper to run that they get this many times the samples."""


def synthetic_recording(
    seed: int, outage_us: tuple[int, int], recovery_us: int, duration_us: int = 10 * MINUTE
) -> Recording:
    """Generate what ``ping -i 0.1`` would record on a link with frequent outages.

    Their lengths are log-uniform in ``outage_us``. After each, the link works for as long again,
    which TCP may need to retransmit, and then for at least ``recovery_us``.
    """
    rng, (shortest, longest) = Random(seed), outage_us
    round_trips = array("q", [clusters.ROUND_TRIP_US]) * (duration_us // _PROBE_US)
    start = SECOND // _PROBE_US
    while True:
        lost = round(shortest * (longest / shortest) ** rng.random() / _PROBE_US)
        following = start + 2 * lost + round(recovery_us * (1 + rng.random() / 3) / _PROBE_US)
        if following > len(round_trips):
            sent = array("q", range(0, duration_us, _PROBE_US))
            return Recording((Segment(sent, round_trips),), _PROBE_US)
        round_trips[start : start + lost] = array("q", [LOST]) * lost
        start = following


def estimate_count(count: float) -> Estimate:
    """Give a count the exact 95 % Poisson interval, as `tune` does. It may be an expected count."""
    low = gamma_quantile(0.025, count) if count else 0.0
    return Estimate(count, low, gamma_quantile(0.975, count + 1))


def estimate_mean_ms(times_us: Sequence[float]) -> Estimate:
    """Return the mean in ms with its 95 % Student interval."""
    times_ms = [time / MS for time in times_us]
    mean, interval = fmean(times_ms), student_interval(times_ms)
    return Estimate(mean, interval.low, interval.high) if interval else Estimate(mean, mean, mean)


def _compare(server: str, name: str, real: Estimate, ours: Estimate, method: str) -> MeasuredRow:
    source = Source(f"{clusters.server_version(server)} in the simulator", method)
    return source.measured(name, real, ours, relative=TOLERANCE)


def _describe(recordings: Sequence[Recording], outage_us: tuple[int, int]) -> str:
    outages = sum(1 for recording in recordings for _ in find_outages(recording))
    minutes = sum(recording.duration_us for recording in recordings) / MINUTE
    shortest, longest = (us / SECOND for us in outage_us)
    lengths = f"{shortest:g} to {longest:g}" if shortest < longest else f"{longest:g}"
    return f"{outages} outages of {lengths} s in {minutes:g} minutes"


def _election_row(
    heartbeat_ms: int,
    timeout_ms: int,
    outage_us: tuple[int, int],
    *,
    pre_vote: bool,
    runs: int,
    duration_us: int = 10 * MINUTE,
) -> MeasuredRow:
    etcd = clusters.etcd(heartbeat_ms, timeout_ms, pre_vote=pre_vote)
    setting = {"heartbeat-interval": heartbeat_ms, "election-timeout": timeout_ms}
    recordings, elections, pre_votes, predicted = [], 0, 0, 0.0
    for seed in seeds(1, f"etcd {timeout_ms}", runs):
        recording = synthetic_recording(seed, outage_us, 3 * timeout_ms * MS, duration_us)
        recordings.append(recording)
        events = clusters.play_on_leader_link(etcd, recording, seed)
        elections += sum(event.kind == "leader" for event in events)
        pre_votes += clusters.count_pre_votes(events)
        deployment = systems.Deployment(recording, members=3)
        predicted += systems.predict(deployment, "etcd", setting).expected_count
    name = f"timeout {timeout_ms} ms: {'pre-votes' if pre_vote else 'elections'}"
    real = estimate_count(pre_votes if pre_vote else elections)
    method = f"{_describe(recordings, outage_us)}; heartbeat {heartbeat_ms} ms; "
    method += f"{elections} elections followed" if pre_vote else "no pre-vote"
    return _compare("etcd", name, real, estimate_count(predicted), method)


def election_rows(runs: int = 3) -> Iterator[MeasuredRow]:
    """Compare etcd's elections on a bad link between leader and follower with the prediction.

    etcd's random timeouts depend on its schedule, which differs between machines. One run's count
    can miss the tolerance by chance, so each row adds up several.
    """
    yield _election_row(100, 1000, (200 * MS, 4 * SECOND), pre_vote=False, runs=runs)
    # The model was developed on the other two timeouts, so this row tests it on new data.
    yield _election_row(100, 1700, (300 * MS, 6 * SECOND), pre_vote=False, runs=runs)
    yield _election_row(250, 2500, (500 * MS, 10 * SECOND), pre_vote=True, runs=runs)
    # A follower keeps its random timeout until its term or role changes (`reset` in raft.go), so it
    # soon holds one that outlasts these outages. `tune` does not count on that luck.
    row = _election_row(100, 1000, (900 * MS,) * 2, pre_vote=True, runs=1, duration_us=2 * MINUTE)
    name = "timeout 1000 ms, equal outages: pre-votes (ours is an upper bound)"
    yield replace(row, name=name, tolerance=0.0, ok=row.published <= row.ours)


def false_positive_rows(runs: int = 1) -> Iterator[MeasuredRow]:
    """Compare Serf's false positives about a badly connected member with the prediction."""
    outage_us = (SECOND, 12 * SECOND)
    for members, profile, mult, count in (
        (2, "lan", 4, 6 * runs),
        (2, "local", 3, 2 * runs),
        (5, "lan", 4, 10 * runs),  # one run's count is about 9, and varies by 2 with the schedule
    ):
        recordings, real, predicted = [], 0, 0.0
        for seed in seeds(1, f"serf {members} {profile}", count):
            recording = synthetic_recording(seed, outage_us, 12 * SECOND)
            recordings.append(recording)
            events = clusters.play_on_member(clusters.serf(profile), members, recording, seed)
            real += clusters.count_false_positives(events, recording)
            deployment = systems.Deployment(recording, members=members)
            outcome = systems.predict(deployment, "consul", {"suspicion_mult": mult})
            predicted += outcome.expected_count
        name = f"{members} members, suspicion_mult {mult}: false positives"
        method = f"{_describe(recordings, outage_us)}; profile {profile}"
        yield _compare("serf", name, estimate_count(real), estimate_count(predicted), method)


def failover_rows(runs: int = 3, crashes: int = 20) -> Iterator[MeasuredRow]:
    """Compare the time from the leader's crash to the next leader in etcd and in our Raft."""

    def measure(make: clusters.MakeProcess, count: int) -> Estimate:
        each = (clusters.failover_times_us(make, crashes, s) for s in seeds(1, "failover", count))
        return estimate_mean_ms([time for times in each for time in times])

    real = measure(clusters.etcd(100, 1000, pre_vote=False), runs)
    ours = measure(clusters.raft(100, 1000, pre_vote=False), _OUR_RUNS * runs)
    method = (
        f"{runs * crashes} crashes, {_OUR_RUNS * runs * crashes:,} of ours; 3 servers; "
        "heartbeat 100 ms, timeout 1000 ms, no pre-vote"
    )
    yield _compare("etcd", "Raft: mean failover time, ms", real, ours, method)


def detection_rows(runs: int = 30, members: int = 5) -> Iterator[MeasuredRow]:
    """Compare the time from a crash to its detection in Serf and in our SWIM and Lifeguard."""

    def measure(make: clusters.MakeProcess, count: int) -> Estimate:
        each = seeds(1, "detection", count)
        return estimate_mean_ms([clusters.detection_time_us(make, members, seed) for seed in each])

    real = measure(clusters.serf("lan"), runs)
    # Our defaults are the LAN profile's, but memberlist expects suspicion_mult - 2 confirmations.
    protocols: dict[str, clusters.MakeProcess] = {
        "SWIM": lambda me, names, rng: Swim(me=me, members=names),
        "Lifeguard": lambda me, names, rng: Lifeguard(me=me, members=names, confirmations=2),
    }
    method = f"{runs} crashes, {_OUR_RUNS * runs:,} of ours; {members} members; profile lan"
    for name, make in protocols.items():
        ours = measure(make, _OUR_RUNS * runs)
        yield _compare("serf", f"{name}: mean detection time, ms", real, ours, method)
