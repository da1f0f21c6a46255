"""Says which values of an explanation are bytes.

A trace writes ``b"v1"`` as the string ``7631``, which a reader takes for a number. Only the run
knows the type, from the values in its calls and processes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import join_first, truncate
from splitbrain.protocols.step import field_names
from splitbrain.report.explanation.model import Explanation, with_diagnoses

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MAX_LISTED = 4
_MAX_LENGTH = 30
_HEX_WORD = re.compile(r"(?<![\w.])[0-9a-f]+(?![\w.])")


def with_legend_of_bytes(explanation: Explanation, run: RunResult) -> Explanation:
    """Add a line that decodes the bytes in the steps, beginning with the last step."""
    values: list[Any] = [(call.call, call.outcome) for call in run.cluster.history]
    for node in run.cluster.nodes.values():
        if node.guest is None:  # a program's packets are shown as text
            values += (getattr(node.process, name, None) for name in field_names(node.process))
    by_hex = {value.hex(): value for value in _bytes_in(tuple(values))}
    words = (word for step in reversed(explanation.steps) for word in _HEX_WORD.findall(step.text))
    entries = [
        f"{truncate(word, _MAX_LENGTH)} is {truncate(repr(by_hex[word]), _MAX_LENGTH)}"
        for word in dict.fromkeys(words)
        if word in by_hex
    ]
    if not entries:
        return explanation
    legend = f"Bytes are shown in hex: {join_first(entries, _MAX_LISTED)}"
    return with_diagnoses(explanation, legend)


def _bytes_in(value: Any) -> Iterator[bytes]:
    if isinstance(value, bytes):
        yield value
    elif isinstance(value, tuple | frozenset):
        for part in value:
            yield from _bytes_in(part)
    elif isinstance(value, Mapping):
        yield from _bytes_in(tuple(value.values()))  # a trace shows the keys as Python does
    elif is_dataclass(value) and not isinstance(value, type):
        yield from _bytes_in(tuple(getattr(value, field.name, None) for field in fields(value)))
