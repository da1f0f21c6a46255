"""Presets of the φ detector from production systems. Keyword arguments override the options."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.derived_defaults import derived_default
from splitbrain.protocols.detectors.phi_accrual import PhiAccrual, PhiOptions
from splitbrain.protocols.values import MS, SECOND

_AKKA = PhiOptions(
    form="logistic",
    threshold=8.0,
    window=1000,
    min_std_us=100 * MS,
    acceptable_pause_us=3 * SECOND,
    suspected_gap="skip",
)


def akka(**changed: object) -> PhiAccrual:
    """Return Akka's and Pekko's cluster detector.

    Source: cluster/reference.conf and PhiAccrualFailureDetector.scala.
    """
    return _build_preset_detector(_AKKA, changed)


def pekko_remote_watch(**changed: object) -> PhiAccrual:
    """Return Pekko's remote death watch detector (remote/reference.conf)."""
    return _build_preset_detector(
        _AKKA, changed, window=200, acceptable_pause_us=10 * SECOND, threshold=10.0
    )


def hazelcast(**changed: object) -> PhiAccrual:
    """Return Hazelcast's detector, a port of Akka's (PhiAccrualFailureDetector.java).

    The acceptable pause of 60 s is inferred from Hazelcast's documentation
    (max-no-heartbeat-seconds). Hazelcast mistakenly records every pause as a heartbeat interval;
    this preset does not.
    """
    return _build_preset_detector(
        _AKKA, changed, window=200, acceptable_pause_us=60 * SECOND, threshold=10.0
    )


def greptime(**changed: object) -> PhiAccrual:
    """Return GreptimeDB's detector: Akka's with a 10 s pause (meta-srv/src/failure_detector.rs)."""
    return _build_preset_detector(_AKKA, changed, acceptable_pause_us=10 * SECOND)


def cassandra(**changed: object) -> PhiAccrual:
    """Return Cassandra's exponential detector (gms/FailureDetector.java).

    Its first estimate is two heartbeat intervals, and longer intervals are not recorded. The bug
    CASSANDRA-21025 made that cap 23 days instead of 2 s.
    """
    two_intervals = derived_default(2 * SECOND, times=2)
    base = PhiOptions(
        form="exponential",
        threshold=8.0,
        first_heartbeat_estimate_us=two_intervals,
        first_heartbeat_deviation_us=0,
        max_interval_us=two_intervals,
    )
    return _build_preset_detector(base, changed)


def chitchat(**changed: object) -> PhiAccrual:
    """Return a φ detector configured like Chitchat's (failure_detector.rs).

    It suspects a peer until two heartbeats have arrived. Chitchat clears its window of samples when
    it declares a node dead; this preset clears the window when that node's next heartbeat arrives.
    Its prior of 5 s and its cap of 10 s are raised to one and two heartbeat intervals if shorter.
    """
    base = PhiOptions(
        form="ratio",
        threshold=8.0,
        first_heartbeat_estimate_us=None,
        max_interval_us=derived_default(10 * SECOND, times=2, is_minimum=True),
        suspected_gap="forget",
        undefined="dead",
        prior_us=derived_default(5 * SECOND, is_minimum=True),
        prior_weight=5,
    )
    return _build_preset_detector(base, changed)


def _build_preset_detector(
    base: PhiOptions, changed: dict[str, object], **own: object
) -> PhiAccrual:
    return PhiAccrual(replace(base, **{**own, **changed}))  # type: ignore[arg-type]
