"""Reconstructs the Raft logs at any point of a run, as sequences of entry terms."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from splitbrain.classroom.lessons.scene import Find, Scene
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.trace.replay import StateReplay
from splitbrain.sim.trace.validate import Event

Logs = dict[str, tuple[int, ...]]
"""The terms of each server's log entries, from index 1. Assumes no snapshots."""


def _history(scene: Scene) -> Iterator[tuple[Event, Logs]]:
    """Yield (event, all logs) for the start of the run and after each change to a log."""
    replay = StateReplay(initial_states(scene.run))

    def terms(node: str) -> tuple[int, ...]:
        return tuple(entry["term"] for entry in replay.fields(node)["log"]["entries"])

    logs = {node: terms(node) for node in scene.run.scenario.nodes}
    yield scene.events[0], dict(logs)
    for event in scene.events:
        if "log" in event.get("delta", ()) and event["node"] in logs:  # skips twins
            replay.apply(event)
            logs[event["node"]] = terms(event["node"])
            yield event, dict(logs)


def logs_after(scene: Scene, number: int) -> Logs:
    """Return all servers' logs after the event with id ``number``."""
    return [logs for event, logs in _history(scene) if event["id"] <= max(number, 0)][-1]


def logs_become(wanted: Callable[[Logs], bool]) -> Find:
    """Return a function that finds the next log change that makes ``wanted(logs)`` true."""

    def find(scene: Scene, after: int) -> Event | None:
        changes = ((event, logs) for event, logs in _history(scene) if event["id"] > after)
        return next((event for event, logs in changes if wanted(logs)), None)

    return find


def holders(logs: Logs, index: int, term: int) -> list[str]:
    """Return the servers whose log has an entry of ``term`` at ``index``."""
    return [node for node, log in logs.items() if log[index - 1 : index] == (term,)]
