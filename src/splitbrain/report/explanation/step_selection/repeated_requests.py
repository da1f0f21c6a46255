"""Finds a request that a server executed twice.

Suppose that a server loses its table of responses in a crash, and a client's retry then increments
a counter again. The history may stay linearizable for a long time, for as long as an operation
without a result can account for the extra increment. The operations that finally conflict are then
innocent, and none of their steps shows the bug.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from splitbrain.report.explanation.events.facts import own_type
from splitbrain.report.explanation.step_selection.candidates import Candidates


class _Repetition(NamedTuple):
    """Two executions of a request. The greatest is the most likely to have done harm."""

    cells_changed_twice: int
    second: int
    first: int


def repeated_execution(candidates: Candidates, last: int) -> list[int]:
    """Return two steps, up to ``last``, that changed the same state for one request, or none.

    Both must have answered it with a success. A step that only logs a request may be repeated
    without harm, because duplicates can still be dropped when the log is applied.
    """
    witness = candidates.witness
    if witness.liveness:
        return []
    first_steps: dict[tuple[Any, ...], int] = {}  # by the request's identity
    repetitions = []
    for event_id in candidates.events.containing("Response", last):
        event = candidates.events[event_id]
        request = event.get("value", {})
        if event["kind"] != "message" or own_type(request) != "Request" or not event.get("delta"):
            continue
        if not any(_is_success(effect, request) for effect in event.get("effects", ())):
            continue
        identity = request["client"], request["session"], request["sequence"]
        first_id = first_steps.setdefault(identity, event_id)
        if first_id == event_id:
            continue
        second = candidates.facts(event_id)
        cells = set(candidates.facts(first_id).cells) & set(second.cells)
        if cells and (not witness.keys or candidates.mentions_subject(second)):
            repetitions.append(_Repetition(len(cells), event_id, first_id))
    if not repetitions:
        return []
    worst = max(repetitions)
    return [worst.first, worst.second]


def _is_success(effect: dict[str, Any], request: dict[str, Any]) -> bool:
    response = effect.get("value", {})
    if effect.get("send") != request["client"] or own_type(response) != "Response":
        return False
    return bool(response["sequence"] == request["sequence"] and response["outcome"]["kind"] == "ok")
