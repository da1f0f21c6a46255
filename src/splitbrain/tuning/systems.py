"""The systems that can be tuned: their configuration keys, guidance and detection rules.

A false positive is, for each system:

    Cassandra   a silence above the mean heartbeat interval * the threshold * ln 10
    Akka        phi reaching the threshold
    etcd        a silence, including TCP's retransmission, that outlasts the random timeout
    memberlist  a failed probe, then no ack for the minimum suspicion timeout
    Kubernetes  ``failureThreshold`` failed probes in a row

The objections for etcd come from its tuning guide, and Cassandra's from its operating guidance. The
others are our own rules.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import ceil, inf

from splitbrain.protocols.detectors.catalogue import build_estimator
from splitbrain.protocols.membership.swim import suspicion_timeout_us
from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.recording import Recording
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError
from splitbrain.tuning.etcd import election_probability, prolonged_silence_us
from splitbrain.tuning.parameters import Parameter, Values
from splitbrain.tuning.replay import Heartbeats, Outcome, count_phases, failure_streaks

_MAX_HEARTBEATS = 200_000
"""Beyond this, fewer phases are replayed. A long recording's outages fall on all phases anyway."""
_MAX_ELECTION_MS = 50_000


@dataclass(frozen=True)
class Deployment:
    """The recorded link, the cluster's size, the fixed timeouts to try, and the values in use."""

    recording: Recording
    members: int = 10
    timeouts_us: Sequence[int] = ()
    round_trip: bool = False
    current: Values = field(default_factory=dict)
    _heartbeats: dict[tuple[int, bool], Heartbeats] = field(default_factory=dict, init=False)
    _streaks: dict[tuple[int, int], list[tuple[int, int]]] = field(default_factory=dict, init=False)

    def heartbeats(self, period_us: int, *, round_trip: bool = False) -> Heartbeats:
        """Send periodic heartbeats over the link. Raise FieldError if none arrives."""
        recording, round_trip = self.recording, round_trip or self.round_trip
        if (period_us, round_trip) not in self._heartbeats:
            affordable = max(1, _MAX_HEARTBEATS * period_us // recording.duration_us)
            phases = min(count_phases(recording, period_us), affordable)
            beats = Heartbeats(recording, period_us, round_trip=round_trip, phases=phases)
            if not beats.arrivals_us:
                raise FieldError(recording.probes, "enough probes for one heartbeat to arrive")
            self._heartbeats[period_us, round_trip] = beats
        return self._heartbeats[period_us, round_trip]

    def failed_probes(self, period_us: int, timeout_us: int, count: int) -> tuple[list[int], int]:
        """Return the start of each run of ``count`` failed probes, and the number of phases."""
        key, phases = (period_us, timeout_us), count_phases(self.recording, period_us)
        if key not in self._streaks:
            self._streaks[key] = failure_streaks(self.recording, *key, phases)
        return [at for at, length in self._streaks[key] if length >= count], phases


@dataclass(frozen=True)
class Setting:
    """A ``value`` of the parameter that ``series`` names, with its configuration text.

    ``objection`` says why it is never recommended. It is ``unsuited`` if the objection comes from
    this link's round trip. A probe whose round trip exceeds ``max_rtt_us`` fails.
    """

    series: str
    value: str
    config: str
    outcome: Outcome
    period_us: int = SECOND
    objection: str = ""
    unsuited: bool = False
    max_rtt_us: float = inf
    default: bool = False
    current: bool = False


@dataclass(frozen=True)
class System:
    """A system's detection rule, its configuration, and the assumptions of its model.

    ``model`` replays one setting. ``alternatives`` yields the changes to try on the values in use.
    ``rivals`` yields the settings of other detectors. The first parameter is the main one.
    """

    model: Callable[[Deployment, Values], Setting]
    alternatives: Callable[[Deployment, Values], Iterable[Values]]
    parameters: tuple[Parameter, ...]
    location: str
    assumptions: tuple[str, ...] = ()
    rivals: Callable[[Deployment], Iterable[Setting]] = lambda _: ()

    @property
    def defaults(self) -> Values:
        """The vendor's values; splitbrain's own detectors have none."""
        return {one.key: one.default for one in self.parameters if one.default is not None}

    def settings(self, deployment: Deployment) -> Iterator[Setting]:
        """Replay the values in use, the default and the alternatives."""
        in_use = {**self.defaults, **deployment.current}
        changes = [{}, self.defaults, *self.alternatives(deployment, in_use)]
        for items in dict.fromkeys(tuple({**in_use, **change}.items()) for change in changes):
            if values := dict(items):
                current = bool(deployment.current) and values == in_use
                setting = self.model(deployment, values)
                yield replace(setting, default=values == self.defaults, current=current)
        yield from self.rivals(deployment)


def predict(deployment: Deployment, system: str, values: Values) -> Outcome:
    """Predict the false positives and detection time of one setting on the recorded link.

    Args:
        deployment: The link and the cluster's size.
        system: A key of ``SYSTEMS``.
        values: The values that differ from the default, such as ``{"election-timeout": 2000}``.
    """
    return SYSTEMS[system].model(deployment, {**SYSTEMS[system].defaults, **values}).outcome


def _vary(key: str, values: Iterable[float]) -> Callable[[Deployment, Values], list[Values]]:
    return lambda _deployment, _in_use: [{key: value} for value in values]


def _cassandra(deployment: Deployment, values: Values) -> Setting:
    """Scale one replay, because the timeout is proportional to φ."""
    key, beats = "phi_convict_threshold", deployment.heartbeats(SECOND)
    phi = values[key]
    outcome = beats.outcome(
        beats.timeouts(build_estimator("cassandra", threshold=8)), scale=phi / 8
    )
    objection = "above 12, the most that Cassandra's guidance allows" if phi > 12 else ""
    return Setting(key, f"{phi:g}", f"{key}: {phi:g}", outcome, objection=objection)


def _akka(prefix: str, deployment: Deployment, values: Values) -> Setting:
    """Replay each pause separately: it decides which intervals enter the history."""
    key, period_us = "acceptable-heartbeat-pause", int(values["heartbeat-interval"])
    beats = deployment.heartbeats(period_us, round_trip=True)  # the monitor requests each one
    estimator = build_estimator(
        "akka",
        threshold=values["threshold"],
        acceptable_pause_us=int(values[key]),
        first_heartbeat_estimate_us=period_us,
    )
    outcome, pause = beats.outcome(beats.timeouts(estimator)), f"{values[key] / SECOND:g}s"
    texts = {key: pause}
    if (values["threshold"], period_us) != (8, SECOND):
        texts["threshold"] = f"{values['threshold']:g}"
        texts["heartbeat-interval"] = f"{period_us / SECOND:g}s"
    lines = (f"{prefix}.cluster.failure-detector.{name} = {text}" for name, text in texts.items())
    others = "".join(f"{name} {text}, " for name, text in texts.items() if name != key)
    return Setting(others + key, pause, "\n".join(lines), outcome, period_us)


def _etcd(deployment: Deployment, values: Values) -> Setting:
    """Add up each silence's chance to outlast a follower's random election timeout."""
    recording, rtt_us = deployment.recording, deployment.recording.median_rtt_us
    tick_ms, election_ms = int(values["heartbeat-interval"]), int(values["election-timeout"])
    if election_ms < 5 * tick_ms:
        allowed = f"an election-timeout of at least 5 heartbeat intervals ({5 * tick_ms})"
        raise FieldError(
            election_ms, allowed, hint="etcd does not start otherwise; check --current"
        )
    tick_us = tick_ms * MS
    timeout_us = election_ms // tick_ms * tick_us  # etcd counts whole ticks
    period_us = max(tick_us, recording.interval_us)
    beats = deployment.heartbeats(period_us)
    times, probabilities = array("q"), array("d")
    for at_us, gap_us, has_loss in beats.gaps(timeout_us + period_us - 2 * tick_us):
        # An answered probe stands for all heartbeats until the next probe.
        outage_us = max(0, gap_us - period_us)
        silence_us = tick_us + outage_us
        if has_loss:
            silence_us = prolonged_silence_us(outage_us, tick_us, timeout_us, rtt_us)
        if probability := election_probability(silence_us, tick_us, timeout_us):
            times.append(at_us)
            probabilities.append(probability / beats.phases)
    detection_us = 1.5 * timeout_us - tick_us + rtt_us / 2
    outcome = Outcome(detection_us, timeout_us, times, probabilities)
    objection, unsuited = "", True
    if election_ms * MS < 10 * rtt_us:
        objection = "under the 10 round trips that etcd asks for"
    elif 2 * tick_us < rtt_us:
        objection = "etcd asks for a heartbeat of 0.5 to 1.5 round trips"
    else:
        unsuited = False
        if election_ms == _MAX_ELECTION_MS and rtt_us < 2500 * MS:
            objection = "etcd's upper limit, meant for global clusters"
    series = "election-timeout"
    if tick_ms != 100:
        series = f"heartbeat-interval {tick_ms}, {series}"
    config = f"--heartbeat-interval={tick_ms} --election-timeout={election_ms}"
    return Setting(series, str(election_ms), config, outcome, tick_us, objection, unsuited)


def _etcd_alternatives(deployment: Deployment, in_use: Values) -> Iterator[Values]:
    """Try timeouts of 5 heartbeats to 50 s (embed/config.go), with a heartbeat that suits the link.

    The heartbeat in use stays unless it is under half a round trip, or too long for the timeout.
    """
    rtt_ms, tick_in_use = deployment.recording.median_rtt_us / MS, in_use["heartbeat-interval"]
    link_tick = 100 if rtt_ms <= 200 else 10 * ceil(rtt_ms / 10)
    usual = (500, 1000, 1500, 2000, 2500, 3000, 5000, 7500, 10_000, 15_000, 25_000, 50_000)
    for ms in (*usual, in_use["election-timeout"], max(1000, 10 * rtt_ms)):
        tick = tick_in_use if rtt_ms / 2 <= tick_in_use <= ms / 5 else link_tick
        if ms >= 5 * tick:
            whole_ticks = min(ceil(ms / tick) * tick, _MAX_ELECTION_MS)
            if whole_ticks >= 5 * tick:
                yield {"heartbeat-interval": tick, "election-timeout": whole_ticks}


def _last_probe_of_two_members(deadline: int) -> dict[int, float]:
    """Return the distribution of the period in which the last probe before ``deadline`` starts.

    Only a probe tells the suspect to refute. Without a third member to send nacks, each failure
    makes the next probe take one period longer, up to eight (awareness.go). Three times in four,
    `probe` in state.go also spends a period on skipping itself and reshuffling the list.
    """
    last: dict[int, float] = defaultdict(float)
    starts, length = {0: 1.0}, 1
    while starts:
        following: dict[int, float] = defaultdict(float)
        for start, chance in starts.items():
            for at, share in ((start + length, 0.25), (start + length + 1, 0.75)):
                if at < deadline:
                    following[at] += chance * share
                else:
                    last[start] += chance * share
        starts, length = following, min(length + 1, 8)
    return last


def _memberlist(
    keys: tuple[str, str], block: str, usual_period_us: int, deployment: Deployment, values: Values
) -> Setting:
    """Count unrefuted suspicions. An ack counts until the probe interval ends (state.go)."""
    mult, period_us = int(values[keys[0]]), int(values[keys[1]])
    suspicion_us = suspicion_timeout_us(mult, deployment.members, period_us)
    count = 1 + ceil(suspicion_us / period_us)
    last_probes = _last_probe_of_two_members(count) if deployment.members == 2 else {count - 1: 1.0}
    times, probabilities = array("q"), array("d")
    for last, chance in last_probes.items():
        starts, phases = deployment.failed_probes(period_us, period_us, last + 1)
        times.extend(starts)
        probabilities.extend([chance / phases] * len(starts))
    detection_us = 1.5 * period_us + suspicion_us
    outcome = Outcome(detection_us, period_us + suspicion_us, times, probabilities)
    series, lines = keys[0], [f"{keys[0]} = {mult}"]
    if period_us != usual_period_us:
        period, ms = format_duration(period_us), period_us // MS
        series = f"{keys[1]} {period}, {series}"
        lines.append(f'{keys[1]} = "{period}"' if block else f"{keys[1]} = {ms} * time.Millisecond")
    if not block:
        config = "\n".join(f"config.{line}" for line in lines)
    elif len(lines) == 1:
        config = f"{block} {{ {lines[0]} }}"
    else:
        config = "\n  ".join([f"{block} {{", *lines]) + "\n}"
    objection = "leaves a member almost no time to refute" if mult == 1 else ""
    return Setting(series, str(mult), config, outcome, period_us, objection, max_rtt_us=period_us)


def _kubernetes(deployment: Deployment, values: Values) -> Setting:
    """Count runs of ``failureThreshold`` failed probes (kubelet's prober/worker.go)."""
    keys = ("periodSeconds", "timeoutSeconds", "failureThreshold")
    period, timeout, count = (int(values[key]) for key in keys)
    # A worker sends one probe at a time, so probes that time out are at least a timeout apart.
    period_us, timeout_us = max(period, timeout) * SECOND, timeout * SECOND
    max_rtt_us = timeout_us // 2  # an HTTP probe is two round trips: the handshake and the request
    times, phases = deployment.failed_probes(period_us, max_rtt_us, count)
    silence_us = count * period_us + timeout_us
    outcome = Outcome.over_phases(silence_us - period_us / 2, silence_us, times, phases)
    unusual_timeout = f"timeoutSeconds {timeout}, " if timeout != 1 else ""
    series = f"periodSeconds {period}, {unusual_timeout}{keys[2]}"
    config = "\n".join(f"{key}: {values[key]:g}" for key in keys)
    objection = "one slow probe restarts the container" if count == 1 else ""
    return Setting(series, str(count), config, outcome, period_us, objection, max_rtt_us=max_rtt_us)


def _kubernetes_alternatives(_deployment: Deployment, in_use: Values) -> Iterator[Values]:
    for period in (2, 5, 10, in_use["periodSeconds"]):
        for count in (1, 2, 3, 4, 6, 10):
            yield {"periodSeconds": period, "failureThreshold": count}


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


def _fixed(deployment: Deployment, values: Values) -> Setting:
    period_us, us = deployment.recording.interval_us, int(values["timeout"])
    beats = deployment.heartbeats(period_us)
    outcome = Outcome.over_phases(max(0, us + beats.lag_us), us, beats.longer_than(us), 1)
    return _own_setting("fixed", "timeout", format_duration(us), outcome, period_us)


def _fixed_alternatives(deployment: Deployment, _in_use: Values) -> list[Values]:
    period_us = deployment.recording.interval_us
    usual = [period_us + margin_us for margin_us in _margins(period_us)]
    return [{"timeout": us} for us in deployment.timeouts_us or usual]


def _adaptive_detectors(deployment: Deployment) -> Iterator[Setting]:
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
_ELECTION = (
    "A silence lasts until TCP retransmits, and counts with its chance to outlast a random 1 to 2 "
    "election timeouts. Detection time is one follower's mean.",
    "The count is cautious: pre-vote keeps the leader if only this link fails, and a follower that "
    "has drawn a long timeout keeps it.",
)
_SWIM = (
    "One link says little about indirect probes: here an outage cuts the member off from all.",
    "Suspicions get the minimum timeout for --members. Unconfirmed ones last up to 6 times longer.",
)
_KUBELET = "The kubelet probes from the pod's own node, so record there. A probe is 2 round trips."
_STARTUP = "A container must also start within the detection time, unless it has a startupProbe."
_MINUTE = 60 * SECOND


def _akka_system(prefix: str) -> System:
    key = "acceptable-heartbeat-pause"
    parameters = (
        Parameter(key, 3 * SECOND, 0, 10 * _MINUTE, "duration"),
        Parameter("threshold", 8, 1, 100, "number"),
        Parameter("heartbeat-interval", SECOND, 100 * MS, _MINUTE, "duration"),
    )
    pauses = _vary(key, [seconds * SECOND for seconds in (1, 2, 3, 5, 7, 10, 15, 30, 60)])
    return System(partial(_akka, prefix), pauses, parameters, "application.conf", (_TCP,))


def _memberlist_system(block: str, mult: int, period_us: int) -> System:
    """Describe a ``block`` of Consul's configuration or, without one, memberlist's Go struct."""
    keys = ("suspicion_mult", "probe_interval") if block else ("SuspicionMult", "ProbeInterval")
    return System(
        partial(_memberlist, keys, block, period_us),
        _vary(keys[0], (1, 2, 3, 4, 5, 6, 8, 10, 12, 16, 24)),
        (
            Parameter(keys[0], mult, 1, 1000),
            Parameter(keys[1], period_us, 100 * MS, 10 * _MINUTE, "duration"),
        ),
        "every agent's configuration" if block else "the LAN config",
        _SWIM,
    )


_FIXED = System(
    _fixed,
    _fixed_alternatives,
    (Parameter("timeout", None, MS, 1440 * _MINUTE, "duration"),),
    "the parameters of a heartbeat scenario",
)
SYSTEMS: Mapping[str, System] = {
    "cassandra": System(
        _cassandra,
        _vary("phi_convict_threshold", range(5, 17)),  # what DatabaseDescriptor.java accepts
        (Parameter("phi_convict_threshold", 8, 5, 16, "number"),),
        "cassandra.yaml",
        (_TCP, _GOSSIP),
    ),
    "akka": _akka_system("akka"),
    "pekko": _akka_system("pekko"),
    "etcd": System(
        _etcd,
        _etcd_alternatives,
        (
            Parameter("election-timeout", 1000, 50, _MAX_ELECTION_MS),
            Parameter("heartbeat-interval", 100, 10, _MAX_ELECTION_MS // 5),
        ),
        "every member's flags",
        _ELECTION,
    ),
    "consul": _memberlist_system("gossip_lan", 4, SECOND),
    "consul-wan": _memberlist_system("gossip_wan", 6, 5 * SECOND),
    "memberlist": _memberlist_system("", 4, SECOND),
    "kubernetes": System(
        _kubernetes,
        _kubernetes_alternatives,
        (
            Parameter("failureThreshold", 3, 1, 1000),
            Parameter("periodSeconds", 10, 1, 3600),
            Parameter("timeoutSeconds", 1, 1, 3600),
        ),
        "the container's livenessProbe",
        (_TCP, _KUBELET, _STARTUP),
    ),
    "fixed": _FIXED,
    "detectors": replace(_FIXED, rivals=_adaptive_detectors),
}
