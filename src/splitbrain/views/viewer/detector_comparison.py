"""Builds the score of the picture in which several failure detectors judge the same heartbeats.

The score is the metric ``qos`` as it stood at each moment, so the page only has to look it up.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping
from dataclasses import replace
from statistics import fmean
from typing import Any, NamedTuple

from splitbrain.report.run_timeline.record import RunRecord
from splitbrain.report.run_timeline.suspicions import find_detectors, pair_records
from splitbrain.sim.check.detector_episodes import extract_qos_samples
from splitbrain.sim.check.suspicion_timeline import PairRecord, count_changes_before


class _Detection(NamedTuple):
    """The detection times at a moment: of the latest crash, and the mean of all crashes so far."""

    at_us: int
    crash_us: int
    latest_us: int | None
    mean_us: float | None


def detector_comparison(record: RunRecord) -> dict[str, Any] | None:
    """Return each detector's suspicions and score, if a run compares them on one directed link."""
    topology = record.scenario.get("topology")
    if len(record.nodes) != 2 or not isinstance(topology, Mapping):
        return None
    edges, names = topology.get("edges", ()), find_detectors(record)
    is_heartbeat = record.scenario.get("protocol") == "heartbeat"
    if not (is_heartbeat and names and topology.get("directed") and len(edges) == 1):
        return None
    peer, monitor = edges[0][:2]
    pairs = {one.run: one for one in pair_records(record) if one.monitor == monitor}
    quiet = PairRecord(monitor, peer, 0, record.end_us)
    detectors = [{"name": name, **_score(pairs.get(name, quiet))} for name in names]
    return {"monitor": monitor, "peer": peer, "detectors": detectors}


def _score(pair: PairRecord) -> dict[str, Any]:
    mistakes = pair.mistakes()
    wrong = set(mistakes)
    right = [one for one in pair.suspicion_changes() if one.suspected and one not in wrong]
    return {
        "mistakes": [one.time_us for one in mistakes],
        "right": [one.time_us for one in right],
        "detections": [one._asdict() for one in _detections(pair)],
    }


def _detections(pair: PairRecord) -> Iterator[_Detection]:
    """Yield the detection times whenever they may change.

    A late heartbeat can take back a suspicion, so a crash's detection time is final only once the
    target has recovered. Until then, it is what a run that ended at that moment would report.
    """
    changes = pair.suspicion_changes()
    times = [one.time_us for one in changes]
    final: tuple[int, ...] = ()
    for crash_us, recovery_us in pair.target_downtimes():
        first, stop = (count_changes_before(changes, us) for us in (crash_us, recovery_us))
        downtime = replace(
            pair,
            start_us=crash_us,
            initially_suspected=first > 0 and changes[first - 1].suspected,
            downs=((crash_us, recovery_us),),
        )
        samples: tuple[int, ...] = ()
        for at_us in (crash_us, *times[first:stop]):
            seen = changes[first : bisect_right(times, at_us)]
            transitions = tuple((one.time_us, one.suspected) for one in seen)
            so_far = replace(downtime, end_us=at_us + 1, transitions=transitions)
            samples = extract_qos_samples(so_far).t_d_us
            known = final + samples
            latest_us = samples[0] if samples else None
            yield _Detection(at_us, crash_us, latest_us, fmean(known) if known else None)
        final += samples
