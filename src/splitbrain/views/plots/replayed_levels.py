"""Computes φ for a run that did not record it, by replaying the heartbeats in its trace.

Sampling the levels during the run (``sample_every``) takes a timer, which changes the trace.

Sampling is still needed for detectors other than phi accrual, for a monitor whose clock drifts or
jumps, and for traces of more than 200,000 events.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from splitbrain.sim.trace.query import value_type_name
from splitbrain.views.plots.recorded_events import RecordedEvents
from splitbrain.views.plots.suspicion_data import choose_pairs

if TYPE_CHECKING:
    from splitbrain.protocols.detectors.estimator import Estimator
    from splitbrain.sim.trace.validate import Event
    from splitbrain.views.plots.single_run_results import RunView
    from splitbrain.views.plots.suspicion_data import Key, Level

_SAMPLES = 2000
"""Points on each curve: about one for each pixel of the plot."""


def heartbeat_arrivals(run: RunView, pairs: Sequence[tuple[str, str]] | None = None) -> list[Event]:
    """Return the trace events that `replay_levels` reads; none if it has nothing to compute.

    ``pairs`` are (monitor, target), and default to those of the run's default plot.
    """
    if not run.accrual_detectors or any(run.of_kind("SuspicionLevel")):
        return []
    wanted = set(choose_pairs(run, {}) if pairs is None else pairs)
    source = run.recorded
    events = source.containing(b"Heartbeat") if isinstance(source, RecordedEvents) else source()
    return [
        event
        for event in events
        if event["kind"] == "message" and (event["node"], event["src"]) in wanted
        if value_type_name(event["value"]) == "Heartbeat"
        if event.get("effects")  # a stale heartbeat has none
    ]


def replay_levels(run: RunView, pairs: Sequence[tuple[str, str]]) -> dict[Key, list[Level]]:
    """Return φ over time for each accrual detector and (monitor, target) pair.

    A series is left out unless the replay reproduces every deadline in the trace. It does not if
    the monitor's clock drifts or jumps, for example.
    """
    events, found = heartbeat_arrivals(run, pairs), {}
    for monitor, target in pairs:
        own = [e for e in events if (e["node"], e["src"]) == (monitor, target)]
        for name, fresh in run.accrual_detectors.items():
            states = _replay(name, fresh, own)
            if series := list(_sample(run, monitor, states)):
                found[name, monitor, target] = series
    return found


def _replay(name: str, fresh: Estimator, arrivals: Sequence[Event]) -> list[tuple[int, Estimator]]:
    states, state = [], fresh
    for event in arrivals:
        now, sequence = event["t"], event["value"].get("sequence")
        deadlines = [
            now + effect["after"]
            for effect in event["effects"]
            if value_type_name(effect.get("set")) == "Expire"
            if effect["set"].get("detector") == name and isinstance(effect["after"], int)
        ]
        if not isinstance(sequence, int):
            return []
        # The monitor starts afresh after a restart or a long outage; the deadline shows when.
        for known in (state, fresh):
            state = known.heartbeat(sequence, now)
            if state.deadline_us() in (None, *deadlines):
                break
        else:
            return []
        states.append((now, state))
    return states


def _sample(run: RunView, monitor: str, states: Sequence[tuple[int, Estimator]]) -> Iterator[Level]:
    step = max(1, (run.end_us - run.begin_us) // _SAMPLES)
    crashes = [start for start, _ in run.downs(monitor)]
    for index, (since, state) in enumerate(states):
        following = states[index + 1][0] if index + 1 < len(states) else run.end_us
        next_crash = bisect_left(crashes, since)
        until = min([following, run.end_us, *crashes[next_crash : next_crash + 1]])
        if (start := max(since, run.begin_us)) < until:
            for at in (*range(start, until, step), until):
                if (level := state.suspicion_level(at)) is not None:
                    yield at, level
