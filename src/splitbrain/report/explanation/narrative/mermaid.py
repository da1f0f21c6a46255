"""Renders an explanation as a Mermaid sequence diagram, for an issue or a pull request.

Each node has a lane. A delivered message is an arrow, and a dropped one a crossed arrow. Faults,
crashes, effects and client operations are notes.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Iterator
from operator import itemgetter

from splitbrain._runtime.text import truncate
from splitbrain.report.explanation.parts import ExplanationParts, Step, WitnessOperation, remarks_on
from splitbrain.report.number_format import format_timestamp
from splitbrain.report.sanitize import one_line

_SYNTAX = re.compile(r"[#;%<>&$`\\\ufb02\u00b6]|:(?! )|(?<=wrap):")
"""Mermaid's syntax inside a text: entities, statement ends, comments, directives, HTML, formulas,
code fences, line breaks, its internal markers for entities, and its ``style:`` and ``wrap:``."""
_WIDTH = 48
_LANE_WIDTH = 22
"""The characters that fit between two participants. A note over several does not widen them."""
_MAX_LENGTH = 400
"""Limit per text, since Mermaid refuses a diagram of more than 50,000 characters."""


def to_mermaid(explanation: ExplanationParts) -> str:
    """Return the source of a Mermaid sequence diagram of an explanation, without a code fence."""
    names = _participants(explanation)
    # Generated ids keep the names out of the statements, where `end` or `a->b` would be syntax.
    ids = {name: f"p{number}" for number, name in enumerate(names, 1)}
    violation = [f"Violated at {format_timestamp(explanation.time_us)}: {explanation.happened}"]
    violation += [f"{nodes}: {values}" for nodes, values in explanation.state]
    violation += [f"at {frame} {frame.function}" for frame in explanation.frames]
    lines = [
        *(f"participant {ids[name]} as {_text([name], _WIDTH)}" for name in names),
        _banner(ids, [f"Property: {explanation.property}"]),
        *(_banner(ids, [f"Fault: {fault}"]) for fault in explanation.faults),
        *_timeline(explanation, ids),
        "rect rgba(255, 0, 0, 0.15)",
        f"    {_banner(ids, violation)}",
        "end",
        *(_banner(ids, note.split("\n")) for note in explanation.notes),
    ]
    return "\n    ".join(["sequenceDiagram", *lines])


def _participants(explanation: ExplanationParts) -> list[str]:
    """Return the names of the lanes, with ``n2`` before ``n10``."""
    used = {op.client for op in explanation.operations}
    for step in explanation.steps:
        used.update(step.nodes)
        if step.sender is not None:
            used.add(step.sender)
    return sorted(used or explanation.nodes or ["cluster"], key=lambda name: (len(name), name))


def _timeline(explanation: ExplanationParts, ids: dict[str, str]) -> list[str]:
    """Return the statements for the steps and the operations, in order of time."""
    timed = [
        (step.time_us, line)
        for step in explanation.steps
        for line in _step(step, remarks_on(step, explanation), ids)
    ]
    timed += [(op.end_us or op.start_us, _operation(op, ids)) for op in explanation.operations]
    return [line for _, line in sorted(timed, key=itemgetter(0))]


def _step(step: Step, remarks: list[str], ids: dict[str, str]) -> Iterator[str]:
    time = format_timestamp(step.time_us)
    details = [*step.effects, *remarks]
    if step.location:  # without its folders, which would not fit on a line
        _, _, file_and_line = str(step.location).rpartition("/")
        details.append(f"[{file_and_line}]")
    if step.sender is None or not step.nodes:
        details.insert(0, f"{time} {step.action}")
    else:
        arrow = {"message": "->>", "drop": "-x"}.get(step.kind, "-->>")
        # Only the action says what the network did to a message, and why.
        label = _text([f"{time} {step.label if step.kind == 'message' else step.action}"], _WIDTH)
        for node in step.nodes:
            yield f"{ids[step.sender]}{arrow}{ids[node]}: {label}"
            label = "likewise"
    if details:
        yield _note(ids[step.nodes[0]], details) if step.nodes else _banner(ids, details)


def _operation(op: WitnessOperation, ids: dict[str, str]) -> str:
    start = format_timestamp(op.start_us)
    span = f"since {start}" if op.end_us is None else f"{start} to {format_timestamp(op.end_us)}"
    texts = [span, f"{op.request} → {op.result}"]
    if op.note:
        texts.append(f"({op.note})")
    return _note(ids[op.client], texts)


def _note(over: str, texts: Iterable[str], width: int = _WIDTH) -> str:
    return f"Note over {over}: {_text(texts, width)}"


def _banner(ids: dict[str, str], texts: Iterable[str]) -> str:
    """Return a note over all participants."""
    if len(ids) == 1:
        return _note("p1", texts)
    return _note(f"p1,p{len(ids)}", texts, _LANE_WIDTH * (len(ids) - 1) + 6)


def _text(texts: Iterable[str], width: int) -> str:
    """Wrap and escape texts, each beginning on a new line."""
    lines = [
        line
        for text in texts
        for line in textwrap.wrap(_visible(text), width, break_on_hyphens=False)
    ]
    escaped = (_SYNTAX.sub(lambda match: f"#{ord(match.group())};", line) for line in lines)
    return "<br/>".join(escaped) or "#160;"  # Mermaid rejects an empty text


def _visible(text: str) -> str:
    line = truncate(one_line(text), _MAX_LENGTH)
    # `ascii` puts quotes around an escape, which the slice removes.
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in line)
