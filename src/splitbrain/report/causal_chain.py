"""Format the causal chain of trace events that led to a violation."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from splitbrain.report.number_format import format_timestamp
from splitbrain.report.preceding_faults import altered_messages
from splitbrain.report.trace_index import LazyEvents
from splitbrain.report.value_summary import brief, describe_event, truncate
from splitbrain.sim.trace.fold_repeats import Repetition, collapse_chain_repeats

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.trace.validate import Event

_MAX_CAUSES = 5
_WIDTH = 94


def causes(run: RunResult, event_ids: Sequence[int]) -> Iterator[str]:
    """Yield the causal chain of the last event in ``event_ids``, newest event first."""
    from splitbrain.sim.trace.query import causal_chain
    from splitbrain.sim.trace.read import Trace

    recorder = run.cluster.recorder
    known = [number for number in event_ids if number >= 0]
    if recorder is None or not known:
        return
    chain = [
        *collapse_chain_repeats(
            causal_chain(Trace(recorder.header, LazyEvents(recorder), ""), known[-1])
        )
    ]
    if len(chain) == 1:
        return
    shown, network_effects = chain[:_MAX_CAUSES], altered_messages(run)
    for number, one in enumerate(shown):
        earlier = {*_fields(shown[number + 1 :])}
        line = (
            f"({one})"
            if isinstance(one, Repetition)
            else f"{'because ' * (number > 0)}{_line(one, earlier, network_effects)}"
        )
        yield f"  {'  ' * (number > 0)}{line}"
    if len(chain) > _MAX_CAUSES:
        yield "    and more causes before that"


def _fields(chain: Iterable[Event | Repetition]) -> Iterator[str]:
    """Yield ``name=value`` for each field of the messages and timers in a causal chain."""
    for one in chain:
        value = None if isinstance(one, Repetition) else one.get("value")
        if isinstance(value, dict):
            yield from (f"{k}={brief(v)}" for k, v in value.items() if k != "$" and v != "")


def _line(
    event: Event, earlier: Collection[str], network_effects: Mapping[tuple[int, int], str]
) -> str:
    """Format one event of a causal chain, omitting fields repeated from the ``earlier`` events."""
    fields = ", ".join(field for field in _fields([event]) if field not in earlier)
    what = (
        f"#{event['id']} {format_timestamp(event['t'])} "
        f"{event['node']} {describe_event(event, network_effects)}"
    )
    return truncate(f"{what}: {fields}" if fields else what, _WIDTH)
