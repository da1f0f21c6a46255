"""Says which values of an explanation are bytes.

A trace writes ``b"v1"`` as the string ``7631``, which a reader takes for a number. Only the run
knows the type, from the values in its calls and processes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import join_first, truncate
from splitbrain.protocols.step import field_names
from splitbrain.report.explanation.model import Explanation, with_diagnoses

if TYPE_CHECKING:
    from splitbrain.report.trace_index import LazyEvents
    from splitbrain.scenarios.runs.result import RunResult

_MAX_LISTED = 4
_MAX_LENGTH = 30


def with_legend_of_bytes(
    explanation: Explanation, run: RunResult, events: LazyEvents
) -> Explanation:
    """Add a line that decodes the bytes in the steps, beginning with the last step."""
    if run.on != "simulator":
        return explanation
    values: list[Any] = [(call.call, call.outcome) for call in run.cluster.history]
    for node in run.cluster.nodes.values():
        if node.guest is None:  # a program's packets are shown as text
            values += (getattr(node.process, name, None) for name in field_names(node.process))
    by_hex = {leaf.hex(): leaf for leaf in _leaves(values) if isinstance(leaf, bytes) and leaf}
    steps = [events[step.event] for step in reversed(explanation.steps)]
    words = (leaf for leaf in _leaves(steps) if isinstance(leaf, str))
    entries = [
        f"{truncate(word, _MAX_LENGTH)} is {truncate(repr(by_hex[word]), _MAX_LENGTH)}"
        for word in dict.fromkeys(words)
        if word in by_hex
    ]
    if not entries:
        return explanation
    legend = f"Bytes are shown in hex: {join_first(entries, _MAX_LISTED)}"
    return with_diagnoses(explanation, legend)


def _leaves(value: Any) -> Iterator[Any]:
    """Yield the scalars in a value, but not a map's keys, which a trace shows as Python does."""
    if isinstance(value, list | tuple | frozenset):
        for part in value:
            yield from _leaves(part)
    elif isinstance(value, Mapping):
        yield from _leaves(list(value.values()))
    elif is_dataclass(value) and not isinstance(value, type):
        yield from _leaves([getattr(value, field.name, None) for field in fields(value)])
    else:
        yield value
