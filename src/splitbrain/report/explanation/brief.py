"""The short form of an explanation, which reduces a step to one line of the terminal."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Sequence

from splitbrain._runtime.text import join_nodes, truncate
from splitbrain.report.explanation.model import READ_LATER, Explanation, Location, Step
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.report.sanitize import one_line

WIDTH = 100
_MAX_FRAMES, _QUOTED, _MAX_NODE, _MAX_LABEL = 3, 3, 16, 28
_TOKEN = re.compile(r'"[^"]*"|[(\[{]|[)\]}]|, ')
_OBJECT = re.compile(r'"[^"]*"|\w\((?=\w+=)')
_OTHER_FIELDS = re.compile(r"… \([^()]*\)$")
_LISTS = ("emits ", "sends ", "returns ", "files: ")
_OUTCOMES = ("raises ", "fails (", "hangs", "exits", "no effect", "crashes before ")

Forms = dict[float, str]
"""Ever longer ways to write a part of a step, by rank. Rank 0 is always shown."""


def wrapped(text: str, indent: str = "", hanging: str = "  ") -> list[str]:
    """Wrap a sentence to the width of the short reports."""
    return textwrap.wrap(
        one_line(text),
        WIDTH,
        initial_indent=indent,
        subsequent_indent=indent + hanging,
        break_on_hyphens=False,
    )


def counterexample_lines(heading: str, found: Explanation) -> Iterator[str]:
    """Yield the property that was violated, after ``heading``, and the short form below it."""
    yield from wrapped(f"{heading} violates: {found.property}")
    yield from brief_lines(found, faults=True)


def brief_lines(found: Explanation, faults: bool) -> Iterator[str]:
    """Yield the lines of `Explanation.brief_lines`."""
    yield from wrapped(f"At {format_timestamp(found.time_us)}: {found.happened}", "  ")
    for fault in found.faults if faults else ():
        yield from wrapped(f"Fault: {fault}", "  ")
    for one in found.operations:
        end = NOTHING if one.end_us is None else format_timestamp(one.end_us)
        call = f"{one.request} → {one.result}{f'  ({one.note})' if one.note else ''}"
        yield from wrapped(f"{one.client}, {format_timestamp(one.start_us)} to {end}: {call}", "  ")
    yield from _step_lines(found)
    for frame in found.frames[-_MAX_FRAMES:]:
        yield from wrapped(f"in {frame.function} ({frame})", "  ")
    for note in found.notes:
        title, *quoted = note.split("\n")
        yield from wrapped(title, "  ")
        if len(quoted) > 2 * _QUOTED + 1:  # threads matter most at the start, output at the end
            quoted[_QUOTED:-_QUOTED] = [f"  … {len(quoted) - 2 * _QUOTED} more lines"]
        yield from (truncate(one_line(f"  {line}"), WIDTH) for line in quoted)


def _step_lines(found: Explanation) -> Iterator[str]:
    suspects = [step for step in found.steps if step.witness or step.time_us == found.time_us]
    failing = max(suspects, key=lambda s: (s.time_us, s.witness, s.event), default=None)
    groups: list[list[Step]] = []
    for step in found.steps:
        if groups and step is not failing and _repeats(groups[-1], step):
            groups[-1].append(step)
        else:
            groups.append([step])
    # One node's repeats build up to the last. Other nodes' repeats merely follow the first.
    shown = [group[-1] if group[0].nodes == group[-1].nodes else group[0] for group in groups]
    times = [format_timestamp(step.time_us) for step in shown]
    nodes = [truncate(one_line(step.nodes[0]), _MAX_NODE) if step.nodes else "!" for step in shown]
    for group, step, time, node in zip(groups, shown, times, nodes, strict=True):
        start = f"{'>' if step is failing else ' '} {time:>{max(map(len, times))}}"
        start += f"  {node:{max(map(len, nodes))}}  "
        end = f"  {_short_location(step.location)}" if step.location else ""
        room = WIDTH - len(start) - len(end)
        parts = [_action_forms(step, group), *(_effect_forms(one, step) for one in step.effects)]
        text = _fit(parts, room)
        # Any field of its message may be what made the failing step go wrong.
        fields = _flat(one_line(step.label)) if step.label in step.action else ""
        if step is failing and step.effects and fields not in text:
            yield f"{start}{_fit(parts[:1], room):{room}}{end}".rstrip()
            yield f"{' ' * len(start)}{_fit(parts[1:], WIDTH - len(start))}"
        else:
            yield f"{start}{text:{room}}{end}".rstrip()


def _repeats(group: Sequence[Step], step: Step) -> bool:
    """Return whether a step is the group's step again: on the same node, or on one more node."""
    first, last = group[0], group[-1]
    if (step.kind, step.location) != (last.kind, last.location) or not step.nodes or last.witness:
        return False
    if step.nodes == first.nodes == last.nodes:
        return _action_from(step, "") == _action_from(last, "") and (
            step.sender != last.sender or step.effects == last.effects
        )
    is_new = len({one.nodes for one in (*group, step)}) > len(group)
    return is_new and len(step.nodes) == 1 and _outline(step) == _outline(last)


def _outline(step: Step) -> list[str]:
    return [*map(_flat, (step.action, *step.effects))]


def _action_from(step: Step, senders: str) -> str:
    return step.action.replace(f"{step.label} from {step.sender}", f"{step.label} from {senders}")


def _action_forms(step: Step, group: Sequence[Step]) -> Forms:
    senders = [*dict.fromkeys(one.sender or "" for one in group)]
    action = _action_from(step, join_nodes(senders))
    if others := [one.nodes[0] for one in group if one.nodes != step.nodes]:
        action += f" (also {join_nodes(others)})"
    elif len(group) > len(senders):
        action += f" ({len(group)} times)"
    label = one_line(step.label)
    labels = {0: truncate(_bare(label), _MAX_LABEL), 3: _bare(label), 5: _flat(label), 8: label}
    return {rank: one_line(action).replace(label, form, 1) for rank, form in labels.items()}


def _effect_forms(effect: str, step: Step) -> Forms:
    """Rank the forms of an effect. A stored step has its effects only as text."""
    text = one_line(effect)
    verb, _, listed = text.partition(" ")
    if text.startswith(_OUTCOMES):
        return {0: text}
    if verb == "emits":
        *earlier, last = _split(listed)
        only_last = f"emits {'…, ' * bool(earlier)}{last}"
        return {1: _bare(only_last), 2: _flat(only_last), 6: _flat(text), 9: text}
    if verb == "sends":
        first, *more = _bare(text).split(" and ")
        return {
            3: first.partition(" to ")[0] + ", …" * bool(more),
            4: _bare(text),
            7: _flat(text),
            9: text,
        }
    if step.kind == "crash" and READ_LATER in text:
        first = text.partition(READ_LATER)[0]
        return {1 + n / 9: truncate(first, _MAX_LABEL + 8 * n) + READ_LATER for n in range(9)}
    if verb == "logs":
        return {2 + n / 4: truncate(text, _MAX_LABEL + 8 * n) for n in range(9)}
    if text.startswith(_LISTS):
        return {2: truncate(_bare(text), _MAX_LABEL), 3: _bare(text), 6: _flat(text), 9: text}
    # What remains is mostly a change or loss of state, which lists the most relevant field first.
    is_main = step.witness or not any(one.startswith("emits ") for one in step.effects)
    first, shown = _split(text)[0], _OTHER_FIELDS.sub("…", text)
    rank = 2.5 if is_main else 6
    return {rank: _bare(first), rank + 0.25: _flat(first), 7: _flat(shown), 9: shown, 10: text}


def _fit(parts: Sequence[Forms], room: int) -> str:
    """Join the parts of a step, trying their forms in order of rank and keeping those that fit."""
    chosen = [forms.get(0, "") for forms in parts]
    for _, n, form in sorted(
        (rank, n, form) for n, forms in enumerate(parts) for rank, form in forms.items()
    ):
        longer = [*chosen[:n], form, *chosen[n + 1 :]]
        if len("; ".join(filter(None, longer))) <= room:
            chosen = longer
    return truncate("; ".join(filter(None, chosen)), room)


def _split(text: str) -> list[str]:
    """Split a list at the commas outside brackets and quotes. An unmatched bracket ends it."""
    items, start, depth = list[str](), 0, 0
    for token in _TOKEN.finditer(text):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth < 0:
            return [*items, text[start : token.start()]]
        if depth == 0 and token[0] == ", ":
            items.append(text[start : token.start()])
            start = token.end()
    return [*items, text[start:]]


def _flat(text: str, keep_scalars: bool = True) -> str:
    """Remove the fields that hold collections or objects from each object in a text."""
    found = next((one for one in _OBJECT.finditer(text) if one[0].endswith("(")), None)
    if found is None:
        return text
    fields = _split(text[found.end() :])
    kept = [one for one in fields if keep_scalars and "=" in one and not re.search(r"[(\[{]", one)]
    rest = text[found.end() + len(", ".join(fields)) + 1 :]
    inside = f"({', '.join(kept)})" if kept else ""
    return text[: found.end() - 1] + inside + _flat(rest, keep_scalars)


def _bare(text: str) -> str:
    return _flat(text, keep_scalars=False)


def _short_location(location: Location) -> str:
    name = one_line(location.file).rpartition("/")[2]
    return f"{truncate(name, _MAX_LABEL)}:{location.line}"
