"""The short form of an explanation, which reduces a step to one line of the terminal."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence

from splitbrain._runtime.text import join_nodes, truncate
from splitbrain.report.explanation.model import Effect, Explanation, Location, Step
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.report.sanitize import one_line

WIDTH = 100
_MAX_FRAMES, _QUOTED, _MAX_NODE, _MAX_LABEL = 3, 3, 16, 28
_SENTENCE_ENDS, _MAX_FAULTS = 4, 6
_MAX_CONTINUED = 3  # steps that take a second line for their part in the chain
_LABEL_RANKS = 0, 3, 5, 8
_RANKS: dict[str, tuple[float, ...]] = {
    "outcome": (0,),
    "removal": (0, 9.5),
    "waiting": (0, 7, 9),
    "loss": (1, 9),
    "emits": (1, 2, 6, 9),
    "list": (2, 3, 6, 9),
    "state": (2.5, 2.75, 7, 9, 10),
    "sends": (3, 4, 7, 9),
}
"""The rank of each of an `Effect`'s forms, by kind. `_fit` gives room to lower ranks first.

Forms with a rank up to `_FLAT` show objects without their collections.
"""
_FLAT = 7
_MINOR_STATE_RANKS = 6, 6.25, 7, 9, 10
_ESSENTIAL_RANKS = 0.5, 2.25

Forms = dict[float, str]
"""Ever longer ways to write a part of a step, by rank. Rank 0 is always shown."""


def wrapped(text: str, indent: str = "", hanging: str = "  ") -> list[str]:
    """Wrap a sentence to the width of the short reports. A very long one loses its middle."""
    lines = textwrap.wrap(
        one_line(text),
        WIDTH,
        initial_indent=indent,
        subsequent_indent=indent + hanging,
        break_on_hyphens=False,
    )
    return _without_middle(lines, _SENTENCE_ENDS, indent + hanging)


def first_few(items: Sequence[str | list[str]], limit: int, noun: str) -> Iterator[str]:
    """Yield the lines of the first ``limit`` items, and count the rest unless only one is left."""
    shown = items[:limit] if len(items) > limit + 1 else items
    for item in shown:
        yield from [item] if isinstance(item, str) else item
    if more := len(items) - len(shown):
        yield f"  … and {more:,} more {noun} (see --verbose)"


def _without_middle(lines: list[str], kept: int, indent: str) -> list[str]:
    """Keep ``kept`` lines at each end."""
    if (omitted := len(lines) - 2 * kept) < 2:
        return lines
    return [*lines[:kept], f"{indent}… {omitted:,} more lines", *lines[-kept:]]


def counterexample_lines(heading: str, found: Explanation) -> Iterator[str]:
    """Yield the property that was violated, after ``heading``, and the short form below it."""
    yield from wrapped(f"{heading} violates: {found.property}")
    yield from brief_lines(found, faults=True)


def brief_lines(found: Explanation, faults: bool) -> Iterator[str]:
    """Yield the lines of `Explanation.brief_lines`."""
    yield from wrapped(f"At {format_timestamp(found.time_us)}: {found.happened}", "  ")
    if faults or found.needless_faults:
        lines = [wrapped(f"Fault: {fault}", "  ") for fault in found.faults]
        yield from first_few(lines, _MAX_FAULTS, "faults")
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
        # Keep both ends: the start matters most in a list of threads, and the end in output.
        quoted = _without_middle(quoted, _QUOTED, "  ")
        yield from (truncate(one_line(f"  {line}"), WIDTH) for line in quoted)


def _step_lines(found: Explanation) -> Iterator[str]:
    suspects = [step for step in found.steps if step.witness or step.time_us == found.time_us]
    if found.is_missed_deadline:  # a step that coincides with the deadline has no part in it
        suspects = [step for step in suspects if step.witness]
    failing = max(suspects, key=lambda s: (s.time_us, s.witness, s.event), default=None)
    groups: list[list[Step]] = []
    for step in found.steps:
        if groups and step is not failing and _repeats(groups[-1], step):
            groups[-1].append(step)
        else:
            groups.append([step])
    # If one node repeats a step, show the last repeat, which the others lead up to. If several
    # nodes take the same step, show the first.
    shown = [group[-1] if group[0].nodes == group[-1].nodes else group[0] for group in groups]
    times = [format_timestamp(step.time_us) for step in shown]
    nodes = [truncate(one_line(step.nodes[0]), _MAX_NODE) if step.nodes else "!" for step in shown]
    rows = []
    for group, step, time, node in zip(groups, shown, times, nodes, strict=True):
        start = f"{'>' if step is failing else ' '} {time:>{max(map(len, times))}}"
        start += f"  {node:{max(map(len, nodes))}}  "
        end = f"  {_short_location(step.location)}" if step.location else ""
        rows.append(_Row(step, group, start, end))
    cramped = [row for row in rows if row.step is not failing and row.lacks_essentials()]
    cramped.sort(key=lambda row: row.step.kind == "start" or isinstance(row.step.main, int))
    continued = cramped[-_MAX_CONTINUED:]
    for row in rows:
        is_failing = row.step is failing and (row.lacks_fields() or row.lacks_essentials())
        yield from row.lines(is_continued=is_failing or row in continued)


class _Row:
    """Lays out a step, or a group of equal steps, between its time and its location."""

    def __init__(self, step: Step, group: Sequence[Step], start: str, end: str) -> None:
        self.step, self._group, self._start, self._end = step, group, start, end
        self._action, self._effects = _action_forms(step, group, _labels(step)), _effect_forms(step)
        self._room = WIDTH - len(start) - len(end)
        self._text = _fit([self._action, *self._effects], self._room)

    def lacks_fields(self) -> bool:
        """Return whether one line omits fields of the message, any of which may be the cause."""
        return bool(self.step.action_parts) and _labels(self.step)[2] not in self._text

    def lacks_essentials(self) -> bool:
        """Return whether one line omits a link of the chain, or the values in it."""
        return not self._has_essentials(self._text)

    def _has_essentials(self, text: str) -> bool:
        links = (one for one in self.step.short_effects if one.essential)
        return all(
            any(one_line(form) in text for form in one.forms[_with_values(one) :]) for one in links
        )

    def _lacks_required(self) -> bool:
        """Return whether one line is too short for the parts that are always shown."""
        required = [forms[0] for forms in (self._action, *self._effects) if 0 in forms]
        return len(required) > 1 and len("; ".join(required)) > self._room

    def lines(self, is_continued: bool) -> Iterator[str]:
        """Yield the step's line, and a second one for its effects or for what a crash lost."""
        effects, indent = self.step.short_effects, " " * len(self._start)
        losses = [one.forms[0] for one in effects if one.kind == "loss"]
        if losses and one_line(losses[0]) not in self._text:
            pairs = zip(effects, self._effects, strict=True)
            others = [forms for effect, forms in pairs if effect.kind != "loss"]
            yield self._first_line(_fit([self._action, *others], self._room))
            yield from wrapped(losses[0], indent)
        elif (is_continued or self._lacks_required()) and self._effects:
            yield from self._continued_lines(indent)
        else:
            yield self._first_line(self._text)

    def _continued_lines(self, indent: str) -> Iterator[str]:
        """Yield the action, and the effects below it. A removal must not crowd out the others."""
        action, room = self._longest_action(), WIDTH - len(indent)
        text = _fill(self._effects, room)
        has_removal = any(one.kind == "removal" for one in self.step.short_effects[:1])
        if has_removal and self._effects[1:] and not self._has_essentials(text):
            removal, others = self._effects[0], _fill(self._effects[1:], room)
            if len(beside := f"{action}; {removal[0]}") <= self._room:
                yield from (self._first_line(beside), indent + others)
                return
            if self._has_essentials(others):
                yield self._first_line(action)
                yield from (indent + _fill([removal], room), indent + others)
                return
        yield from (self._first_line(action), indent + text)

    def _longest_action(self) -> str:
        """Return the action with as many of the message's fields as fit on a line of its own."""
        action, (_, bare, flat, _) = _fit([self._action], self._room), _labels(self.step)
        if self.step.action_parts and action == self._action[_LABEL_RANKS[1]]:
            label = truncate(flat, len(bare) + self._room - len(action))
            return _action_forms(self.step, self._group, [label])[0]
        return action

    def _first_line(self, text: str) -> str:
        return f"{self._start}{text:{self._room}}{self._end}".rstrip()


def _with_values(effect: Effect) -> int:
    """Return the index of an effect's first form that has the scalar fields of its objects."""
    return 1 if effect.kind in ("state", "emits") else 2


def _repeats(group: Sequence[Step], step: Step) -> bool:
    """Return whether a step is the group's step again: on the same node, or on one more node."""
    first, last = group[0], group[-1]
    if (step.kind, step.location) != (last.kind, last.location) or not step.nodes or last.witness:
        return False
    if step.nodes == first.nodes == last.nodes:
        return _action(step, step.label, "") == _action(last, last.label, "") and (
            step.sender != last.sender or step.effects == last.effects
        )
    is_new = len({one.nodes for one in (*group, step)}) > len(group)
    return is_new and len(step.nodes) == 1 and _outline(step) == _outline(last)


def _outline(step: Step) -> list[str]:
    """Return a step's action and effects without the collections in their objects."""
    parts = [_action_forms(step, [step], _labels(step)), *_effect_forms(step)]
    return [forms[max(rank for rank in forms if rank <= _FLAT)] for forms in parts]


def _action(step: Step, label: str, senders: str) -> str:
    """Return a step's action with another label and other senders."""
    if not step.action_parts:
        return step.action
    before, between, after = step.action_parts
    return f"{before}{label}{between}{senders if between else ''}{after}"


def _labels(step: Step) -> list[str]:
    bare, flat = map(one_line, step.short_labels or (step.label, step.label))
    return [truncate(bare, _MAX_LABEL), bare, flat, one_line(step.label)]


def _action_forms(step: Step, group: Sequence[Step], labels: Sequence[str]) -> Forms:
    senders = [*dict.fromkeys(one.sender or "" for one in group)]
    repeats = ""
    if others := [one.nodes[0] for one in group if one.nodes != step.nodes]:
        repeats = f" (also {join_nodes(others)})"
    elif len(group) > len(senders):
        repeats = f" ({len(group)} times)"
    forms = (one_line(_action(step, form, join_nodes(senders)) + repeats) for form in labels)
    return dict(zip(_LABEL_RANKS, forms, strict=False))


def _effect_forms(step: Step) -> list[Forms]:
    """Rank the forms of each effect. One that is known only as text can only be truncated."""
    effects = step.short_effects or [Effect("text", (text,)) for text in step.effects]
    states = [one for one in effects if one.kind == "state"]
    # Minor changes of state get less room. An observation says more than any change, unless the
    # check named this step. Otherwise the first change, durable if any is, says the most.
    has_emitted = not step.witness and any(one.kind == "emits" for one in effects)
    minor = states if has_emitted else states[1:]

    def ranked(effect: Effect) -> Forms:
        forms = [*map(one_line, effect.forms)]
        if effect.kind == "text":
            return {2 + n / 4: truncate(forms[0], _MAX_LABEL + 8 * n) for n in range(9)}
        ranks = [*(_MINOR_STATE_RANKS if effect in minor else _RANKS[effect.kind])]
        if effect.essential:
            ranks = [*_RANKS[effect.kind]]
            ranks[0], ranks[_with_values(effect)] = _ESSENTIAL_RANKS
            ranks.sort()
        return dict(zip(ranks, forms, strict=True))

    return [*map(ranked, effects)]


def _fit(parts: Sequence[Forms], room: int, *, is_filling: bool = False) -> str:
    """Join the parts of a step, trying their forms in order of rank and keeping those that fit.

    With ``is_filling``, the lowest-ranked form that was too long is truncated to fill the room.
    """
    chosen = [forms.get(0, "") for forms in parts]
    too_long = []
    for rank, n, form in sorted(
        (rank, n, form) for n, forms in enumerate(parts) for rank, form in forms.items()
    ):
        longer = [*chosen[:n], form, *chosen[n + 1 :]]
        if len("; ".join(filter(None, longer))) <= room:
            chosen = longer
        elif rank <= _FLAT and chosen[n]:
            too_long.append((n, form))
    spare = room - len("; ".join(filter(None, chosen)))
    if is_filling and too_long and spare >= _MAX_LABEL:
        n, form = too_long[0]
        chosen[n] = truncate(form, len(chosen[n]) + spare)
    return truncate("; ".join(filter(None, chosen)), room)


def _fill(effects: Sequence[Forms], room: int) -> str:
    """Return a line for effects, with at least the beginning of the first."""
    first = effects[0]
    return _fit(effects, room, is_filling=True) or truncate(first[min(first)], room)


def _short_location(location: Location) -> str:
    name = one_line(location.file).rpartition("/")[2]
    return f"{truncate(name, _MAX_LABEL)}:{location.line}"
