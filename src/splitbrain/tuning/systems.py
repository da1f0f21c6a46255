"""The systems that can be tuned: their configuration keys, ranges and detection rules."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from math import ceil, inf

from splitbrain.protocols.detectors.catalogue import build_estimator
from splitbrain.protocols.membership.swim import suspicion_timeout_us
from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.recording import Recording
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError
from splitbrain.tuning.replay import Heartbeats, Outcome, failure_streaks


@dataclass(frozen=True)
class Deployment:
    """The recorded link, the cluster's size, and the fixed timeouts to try."""

    recording: Recording
    members: int = 10
    timeouts_us: Sequence[int] = ()
    round_trip: bool = False

    def heartbeats(self, period_us: int, *, round_trip: bool = False) -> Heartbeats:
        """Send periodic heartbeats over the link. Raise FieldError if none arrives."""
        beats = Heartbeats(self.recording, period_us, round_trip=round_trip or self.round_trip)
        if not beats.arrivals_us:
            raise FieldError(self.recording.probes, "enough probes for one heartbeat to arrive")
        return beats


@dataclass(frozen=True)
class Setting:
    """A ``value`` of the parameter that ``series`` names, with its configuration text.

    ``objection`` says why the vendor advises against it.
    """

    series: str
    value: str
    config: str
    outcome: Outcome
    period_us: int = SECOND
    default: bool = False
    objection: str = ""


@dataclass(frozen=True)
class System:
    """A system's candidate settings, where they are configured, and the model's assumptions.

    A probe whose round trip exceeds ``max_rtt_us`` fails under every setting.
    """

    settings: Callable[[Deployment], Iterator[Setting]]
    location: str
    assumptions: tuple[str, ...] = ()
    max_rtt_us: float = inf


def _cassandra(deployment: Deployment) -> Iterator[Setting]:
    """Try the range that DatabaseDescriptor.java accepts. The timeout is proportional to φ."""
    beats, key = deployment.heartbeats(SECOND), "phi_convict_threshold"
    timeouts = beats.timeouts(build_estimator("cassandra", threshold=8))
    for phi in range(5, 17):
        outcome = beats.outcome(timeouts, scale=phi / 8)
        yield Setting(key, str(phi), f"{key}: {phi}", outcome, default=phi == 8)


def _akka(prefix: str, deployment: Deployment) -> Iterator[Setting]:
    """Replay each pause separately: it decides which intervals enter the history."""
    beats = deployment.heartbeats(SECOND, round_trip=True)  # the monitor requests each heartbeat
    key = "acceptable-heartbeat-pause"
    for pause in (1, 2, 3, 5, 7, 10, 15, 30, 60):
        timeouts = beats.timeouts(build_estimator("akka", acceptable_pause_us=pause * SECOND))
        config = f"{prefix}.cluster.failure-detector.{key} = {pause}s"
        yield Setting(key, f"{pause}s", config, beats.outcome(timeouts), default=pause == 3)


def _etcd(deployment: Deployment) -> Iterator[Setting]:
    """Try 5 heartbeats to 50 s (embed/config.go). Raft draws each timeout from [T, 2T)."""
    recording, tick_us = deployment.recording, 100 * MS
    period_us = max(tick_us, recording.interval_us)
    beats = deployment.heartbeats(period_us)
    for ms in (500, 1000, 1500, 2000, 2500, 3000, 5000, 7500, 10_000, 15_000, 25_000, 50_000):
        # An answered probe stands for all heartbeats until the next probe.
        times = beats.longer_than(ms * MS + period_us - tick_us)
        outcome = Outcome(1.5 * ms * MS - tick_us + recording.median_rtt_us / 2, times)
        config = f"--heartbeat-interval=100 --election-timeout={ms}"
        objection = "under 10 round trips" if ms * MS < 10 * recording.median_rtt_us else ""
        yield Setting("election-timeout", str(ms), config, outcome, tick_us, ms == 1000, objection)


def _memberlist(
    key: str, template: str, period_us: int, default: int, deployment: Deployment
) -> Iterator[Setting]:
    """Count unrefuted suspicions. An ack counts until the probe interval ends (state.go)."""
    streaks = failure_streaks(deployment.recording, period_us, period_us)
    for mult in (1, 2, 3, 4, 5, 6, 8, 10, 12, 16, 24):
        timeout_us = suspicion_timeout_us(mult, deployment.members, period_us)
        times = [at for at, length in streaks if length > ceil(timeout_us / period_us)]
        outcome = Outcome(1.5 * period_us + timeout_us, times)
        yield Setting(key, str(mult), template % (key, mult), outcome, period_us, mult == default)


def _kubernetes(deployment: Deployment) -> Iterator[Setting]:
    """Count runs of ``failureThreshold`` failed probes (kubelet's prober/worker.go)."""
    for period in (2, 5, 10):
        period_us, series = period * SECOND, f"periodSeconds {period}, failureThreshold"
        # An HTTP probe takes two round trips: the TCP handshake and the request.
        streaks = failure_streaks(deployment.recording, period_us, SECOND // 2)
        for count in (1, 2, 3, 4, 6, 10):
            times = [at for at, length in streaks if length >= count]
            outcome = Outcome((count - 0.5) * period_us + SECOND, times)
            keys = f"periodSeconds: {period}\ntimeoutSeconds: 1\nfailureThreshold: {count}"
            yield Setting(series, str(count), keys, outcome, period_us, (period, count) == (10, 3))


def _own_setting(name: str, key: str, value: str, outcome: Outcome, period_us: int) -> Setting:
    period = format_duration(period_us)
    required = {"fixed": "", "phi": f", first_heartbeat_estimate: {period}"}
    detector = f"use: {name}, {key}: {value}{required.get(name, f', eta: {period}')}"
    config = f"interval: {period}\ndetectors: {{tuned: {{{detector}}}}}"
    return Setting(f"{name} {key}", value, config, outcome, period_us)


def _margins(period_us: int) -> list[int]:
    """Return margins that end between two heartbeats, where jitter does not decide the count."""
    counts = [0, 1, 2, 4, 9, 14, 29]
    while (counts[-1] + 1) * period_us < 30 * SECOND:
        counts.append(2 * counts[-1] + 1)
    return [count * period_us + period_us // 2 for count in counts]


def _fixed(deployment: Deployment) -> Iterator[Setting]:
    period_us = deployment.recording.interval_us
    beats = deployment.heartbeats(period_us)
    for us in sorted(deployment.timeouts_us) or [period_us + one for one in _margins(period_us)]:
        outcome = Outcome(max(0, us + beats.lag_us), beats.longer_than(us))
        yield _own_setting("fixed", "timeout", format_duration(us), outcome, period_us)


def _detectors(deployment: Deployment) -> Iterator[Setting]:
    yield from _fixed(deployment)
    period_us = deployment.recording.interval_us
    beats = deployment.heartbeats(period_us)
    for name, key, parameters in (
        ("phi", "acceptable_pause", {"first_heartbeat_estimate_us": period_us}),
        ("nfd-e", "alpha", {"eta_us": period_us, "alpha_us": 0}),
    ):
        timeouts = beats.timeouts(build_estimator(name, **parameters))
        for us in _margins(period_us):
            outcome = beats.outcome(timeouts, extra_us=us)
            yield _own_setting(name, key, format_duration(us), outcome, period_us)
    outcome = beats.outcome(beats.timeouts(build_estimator("bertier", eta_us=period_us)))
    yield _own_setting("bertier", "phi", "4", outcome, period_us)


_TCP = "A lost ping counts as a lost message. TCP hides short losses and prolongs long ones."
_GOSSIP = "One heartbeat a second uses this link. Real gossip is less regular and has other paths."
_AKKA = (_TCP, "threshold (8) and heartbeat-interval (1s) keep their defaults.")
_ELECTION = (
    "A follower waits 1 to 2 election timeouts. Every silence above 1 counts, although pre-vote "
    "keeps the leader if only this link fails. Detection time is one follower's mean."
)
_SWIM = (
    "One link says little about indirect probes: here an outage cuts the member off from all.",
    "Suspicions get the minimum timeout for --members. Unconfirmed ones last up to 6 times longer.",
)
_KUBELET = "The kubelet probes from the pod's own node, so record there. A probe is 2 round trips."
_CONSUL, _SCENARIO = "the agent's configuration", "the parameters of a heartbeat scenario"
SYSTEMS: Mapping[str, System] = {
    "cassandra": System(_cassandra, "cassandra.yaml", (_TCP, _GOSSIP)),
    "akka": System(partial(_akka, "akka"), "application.conf", _AKKA),
    "pekko": System(partial(_akka, "pekko"), "application.conf", _AKKA),
    "etcd": System(_etcd, "every member's flags", (_TCP, _ELECTION)),
    "consul": System(
        partial(_memberlist, "suspicion_mult", "gossip_lan { %s = %d }", SECOND, 4),
        _CONSUL,
        _SWIM,
        SECOND,
    ),
    "consul-wan": System(
        partial(_memberlist, "suspicion_mult", "gossip_wan { %s = %d }", 5 * SECOND, 6),
        _CONSUL,
        _SWIM,
        5 * SECOND,
    ),
    "memberlist": System(
        partial(_memberlist, "SuspicionMult", "config.%s = %d", SECOND, 4),
        "the LAN config",
        _SWIM,
        SECOND,
    ),
    "kubernetes": System(
        _kubernetes, "the container's livenessProbe", (_TCP, _KUBELET), SECOND // 2
    ),
    "fixed": System(_fixed, _SCENARIO),
    "detectors": System(_detectors, _SCENARIO),
}
