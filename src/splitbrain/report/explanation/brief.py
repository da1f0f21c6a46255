"""The short form of an explanation, which reduces a step to one line of the terminal."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from splitbrain._runtime.text import join_nodes, shorten, truncate
from splitbrain.report.explanation.model import Effect, Explanation, Step, remarks_on
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.report.sanitize import one_line

# Each part of a step, its action or an effect, has several forms of increasing length. Each form
# has a rank. A line grows by trying the forms from the lowest rank up, and keeps those that fit.

WIDTH = 100
_NODE_WIDTH = 16
_LABEL_WIDTH = 28
_LINE_WIDTH = len("  :1234")
_FILE_AND_LINE_WIDTH = len("  replication.py:123")
_MAX_LINES_BY_PARTS = 3
_MAX_FRAMES = 3
_MAX_FAULTS = 6
_QUOTATION_ENDS = 3  # lines that a long quotation keeps at each end
_SENTENCE_ENDS = 4  # and those that a long sentence keeps
_MAX_CONTINUED = 3  # steps that take a second line for their part in the chain
_SHORT_LIST = re.compile(r"\[[^][]{1,20}\]")
_BARE_LABEL_RANK = 3
_LABEL_RANKS = 0, _BARE_LABEL_RANK, 5, 8
"""The rank of an action with each of its `_Labels`."""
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
_ESSENTIAL_RANK = 0.5
_ESSENTIAL_VALUES_RANK = 2.25
"""The ranks of an essential effect's shortest form, and of its first form with values."""

Forms = dict[float, str]
"""Ever longer ways to write a part of a step, by rank. Rank 0 is always shown."""


class _Labels(NamedTuple):
    """A step's label in ever longer forms. The last three are those of a `Phrase`."""

    truncated: str
    bare: str
    flat: str
    full: str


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
        if isinstance(item, str):
            yield item
        else:
            yield from item
    if more := len(items) - len(shown):
        yield f"  … and {more:,} more {noun} (see --verbose)"


def _without_middle(lines: list[str], kept: int, indent: str) -> list[str]:
    """Keep ``kept`` lines at each end."""
    omitted = len(lines) - 2 * kept
    if omitted < 2:
        return lines
    return [*lines[:kept], f"{indent}… {omitted:,} more lines", *lines[-kept:]]


def counterexample_lines(heading: str, explanation: Explanation) -> Iterator[str]:
    """Yield the property that was violated, after ``heading``, and the short form below it."""
    yield from wrapped(f"{heading} violates: {explanation.property}")
    yield from brief_lines(explanation, faults=True)


def brief_lines(explanation: Explanation, faults: bool) -> Iterator[str]:
    """Yield the lines of `Explanation.brief_lines`."""
    yield from wrapped(f"At {format_timestamp(explanation.time_us)}: {explanation.happened}", "  ")
    if faults or explanation.needless_faults:
        lines = [wrapped(f"Fault: {fault}", "  ") for fault in explanation.faults]
        yield from first_few(lines, _MAX_FAULTS, "faults")
    for op in explanation.operations:
        start = format_timestamp(op.start_us)
        end = NOTHING if op.end_us is None else format_timestamp(op.end_us)
        note = f"  ({op.note})" if op.note else ""
        yield from wrapped(f"{op.client}, {start} to {end}: {op.request} → {op.result}{note}", "  ")
    yield from _step_lines(explanation)
    for frame in explanation.frames[-_MAX_FRAMES:]:
        yield from wrapped(f"in {frame.function} ({frame})", "  ")
    for note in explanation.notes:
        title, *quoted = note.split("\n")
        yield from wrapped(title, "  ")
        # Keep both ends: the start matters most in a list of threads, and the end in output.
        for line in _without_middle(quoted, _QUOTATION_ENDS, "  "):
            yield truncate(one_line(f"  {line}"), WIDTH)


def _step_lines(explanation: Explanation) -> Iterator[str]:
    failing = _failing_step(explanation)
    departed = next((step for step in explanation.steps if remarks_on(step, explanation)), None)
    rows = _lay_out(_group_repeats(explanation.steps, failing, departed), failing, departed)
    # Only a few rows may take a second line. Restarts, and steps that matter for an output or an
    # observation, take precedence, and then the latest.
    unmarked = [row for row in rows if row.step not in (failing, departed)]
    cramped = [row for row in unmarked if row.lacks_essentials()]
    # `main` is an index if it points to an output or an observation, and a name for a field.
    cramped.sort(key=lambda row: row.step.kind == "start" or isinstance(row.step.main, int))
    continued = cramped[-_MAX_CONTINUED:]
    for row in rows:
        if row.step is failing:
            yield from row.whole_lines()
        else:
            yield from row.lines(is_continued=row in continued)
        yield from row.lines_below(remarks_on(row.step, explanation))


def _failing_step(explanation: Explanation) -> Step | None:
    """Return the step at which the check failed, if there is one."""
    steps = explanation.steps
    if explanation.is_missed_deadline:  # a step that coincides with the deadline has no part in it
        suspects = [step for step in steps if step.witness]
    else:
        suspects = [step for step in steps if step.witness or step.time_us == explanation.time_us]
    return max(suspects, key=lambda step: (step.time_us, step.witness, step.event), default=None)


def _group_repeats(
    steps: Sequence[Step], failing: Step | None, departed: Step | None
) -> list[list[Step]]:
    groups: list[list[Step]] = []
    for step in steps:
        may_join = groups and step not in (failing, departed) and groups[-1][-1] is not departed
        if may_join and _repeats(groups[-1], step):
            groups[-1].append(step)
        else:
            groups.append([step])
    return groups


def _lay_out(groups: list[list[Step]], failing: Step | None, departed: Step | None) -> list[_Row]:
    """Make a row for each group of steps, with their times and nodes in aligned columns."""
    steps = [_representative(group) for group in groups]
    times = [format_timestamp(step.time_us) for step in steps]
    nodes = [_node_column(step) for step in steps]
    time_width = max(map(len, times), default=0)
    node_width = max(map(len, nodes), default=0)
    rows = []
    for group, time, node, names_file in zip(
        groups, times, nodes, _name_their_files(steps, failing), strict=True
    ):
        step = _representative(group)
        marker = "*" if step is departed else " "
        if step is failing:
            marker = ">"
        prefix = f"{marker} {time:>{time_width}}  {node:{node_width}}  "
        rows.append(_Row(step, group, prefix, names_file or step is departed))
    return rows


def _name_their_files(steps: Sequence[Step], failing: Step | None) -> Iterator[bool]:
    """Yield for each step whether it names its file, which it does if the last one had another.

    If all steps are in one file, the failing step names it, since that is the line to open.
    """
    files = {step.location.file for step in steps if step.location}
    if len(files) == 1 and any(step is failing and step.location for step in steps):
        yield from (step is failing for step in steps)
        return
    previous = None
    for step in steps:
        file = step.location.file if step.location else previous
        yield file != previous
        previous = file


def _representative(group: Sequence[Step]) -> Step:
    # If one node repeats a step, show the last repeat, which the others lead up to. If several
    # nodes take the same step, show the first.
    is_on_one_node = group[0].nodes == group[-1].nodes
    return group[-1] if is_on_one_node else group[0]


def _node_column(step: Step) -> str:
    if not step.nodes:  # a fault
        return "!"
    return truncate(one_line(step.nodes[0]), _NODE_WIDTH)


class _Row:
    """Lays out a step, or a group of equal steps, between its time and its location."""

    def __init__(self, step: Step, group: Sequence[Step], prefix: str, names_file: bool) -> None:
        self.step = step
        self._group = group
        self._prefix = prefix
        self._suffix = ""
        self._room = WIDTH - len(prefix)
        if step.location:
            _, _, name = one_line(step.location.file).rpartition("/")
            name = truncate(name, _LABEL_WIDTH) if names_file else ""
            self._suffix = f"  {name}:{step.location.line}"
            # The room is fixed, so that a file's name does not decide what a step says.
            self._room -= _FILE_AND_LINE_WIDTH if names_file else _LINE_WIDTH
        self._labels = _labels(step)
        self._action = _action_forms(step, group, self._labels)
        self._effects = _effect_forms(step)
        self._single_line = _fit([self._action, *self._effects], self._room)

    def whole_lines(self) -> Iterator[str]:
        """Yield the step with its effects in their longest forms, on as many lines as needed."""
        indent = " " * len(self._prefix)
        room = WIDTH - len(indent)
        action = _group_action(self.step, self._group, self._labels.full)
        parts = [action, *map(one_line, self.step.effects)]
        first_room = room - len(self._suffix)
        lines = _wrap_parts(parts, first_room, room)
        if len(lines) > _MAX_LINES_BY_PARTS:  # a long step reads as a paragraph anyway
            lines = _split(_join(parts), first_room, room)
        yield from self._with_location([lines[0], *(indent + line for line in lines[1:])])

    def lines_below(self, remarks: Iterable[str]) -> Iterator[str]:
        """Yield a line for each remark on the step. Their last parts matter least."""
        indent = " " * len(self._prefix)
        room = WIDTH - len(indent)
        texts = [*map(one_line, remarks)]
        shown = [_without_last_parts(text, room) for text in texts]
        # After a heading, two lines contrast the classes. They must not be cut to the same text.
        cut_bodies = [text.partition(":")[2].strip() for text in shown[1:3]]
        n_cut = 3 if len(cut_bodies) == 2 and not _begin_alike(*cut_bodies) else 1
        yield from (indent + text for text in shown[:n_cut])
        for text in texts[n_cut:]:
            yield from (indent + line for line in textwrap.wrap(text, room, subsequent_indent="  "))

    def lacks_essentials(self) -> bool:
        """Return whether one line omits a link of the chain, or the values in it."""
        return not self._has_essentials(self._single_line)

    def _has_essentials(self, text: str) -> bool:
        for effect in self.step.short_effects:
            with_values = effect.forms[_first_form_with_values(effect) :]
            if effect.essential and not any(one_line(form) in text for form in with_values):
                return False
        return True

    def _lacks_required(self) -> bool:
        """Return whether one line is too short for the parts that are always shown."""
        required = [forms[0] for forms in (self._action, *self._effects) if 0 in forms]
        return len(required) > 1 and len("; ".join(required)) > self._room

    def lines(self, is_continued: bool) -> list[str]:
        """Return the step's line, and a second one for its effects or for what a crash lost."""
        return self._with_location(list(self._texts(is_continued)))

    def _texts(self, is_continued: bool) -> Iterator[str]:
        effects = self.step.short_effects
        indent = " " * len(self._prefix)
        losses = [effect.forms[0] for effect in effects if effect.kind == "loss"]
        if losses and one_line(losses[0]) not in self._single_line:
            pairs = zip(effects, self._effects, strict=True)
            others = [forms for effect, forms in pairs if effect.kind != "loss"]
            yield _fit([self._action, *others], self._room)
            yield from wrapped(losses[0], indent)
        elif (is_continued or self._lacks_required()) and self._effects:
            yield from self._continued_lines(indent)
        else:
            yield self._single_line

    def _continued_lines(self, indent: str) -> list[str]:
        """Return the action, and the effects below it. A removal must not crowd out the others."""
        action = self._longest_action()
        room = WIDTH - len(indent)
        all_effects = _fill(self._effects, room)
        effects = self.step.short_effects
        has_removal_and_more = len(effects) > 1 and effects[0].kind == "removal"
        if has_removal_and_more and not self._has_essentials(all_effects):
            removal, *others = self._effects
            other_effects = _fill(others, room)
            action_and_removal = f"{action}; {removal[0]}"
            if len(action_and_removal) <= self._room:
                return [action_and_removal, indent + other_effects]
            if self._has_essentials(other_effects):
                removal_line = indent + _fill([removal], room)
                return [action, removal_line, indent + other_effects]
        return [action, indent + all_effects]

    def _longest_action(self) -> str:
        """Return the action with as many of the message's fields as fit on a line of its own."""
        action = _fit([self._action], self._room)
        if not self.step.action_parts or action != self._action[_BARE_LABEL_RANK]:
            return action
        spare = self._room - len(action)
        label = shorten(self._labels.flat, len(self._labels.bare) + spare)
        return _group_action(self.step, self._group, label)

    def _with_location(self, texts: list[str]) -> list[str]:
        """Add the prefix to the first line, and the location to the first line that has room."""
        lines = [f"{self._prefix}{texts[0]}".rstrip(), *texts[1:]]
        if not self._suffix:
            return lines
        width = WIDTH - len(self._suffix)
        if all(len(line) > width for line in lines):
            lines.append("")
        index = next(index for index, line in enumerate(lines) if len(line) <= width)
        lines[index] = f"{lines[index]:{width}}{self._suffix}"
        return lines


def _first_form_with_values(effect: Effect) -> int:
    """Return the index of an effect's first form that has the scalar fields of its objects."""
    return 1 if effect.kind in ("state", "emits") else 2


def _repeats(group: Sequence[Step], step: Step) -> bool:
    """Return whether a step is the group's step again: on the same node, or on one more node."""
    first = group[0]
    last = group[-1]
    if (step.kind, step.location) != (last.kind, last.location) or not step.nodes or last.witness:
        return False
    if step.nodes == first.nodes == last.nodes:
        without_sender = _action(step, step.label, senders="")
        is_same_action = without_sender == _action(last, last.label, senders="")
        return is_same_action and (step.sender != last.sender or step.effects == last.effects)
    nodes_with_step = {member.nodes for member in (*group, step)}
    is_one_more_node = len(step.nodes) == 1 and len(nodes_with_step) > len(group)
    return is_one_more_node and _outline(step) == _outline(last)


def _outline(step: Step) -> list[str]:
    """Return a step's action and effects without the collections in their objects."""
    outline = []
    for forms in (_action_forms(step, [step], _labels(step)), *_effect_forms(step)):
        longest_flat_rank = max(rank for rank in forms if rank <= _FLAT)
        outline.append(forms[longest_flat_rank])
    return outline


def _action(step: Step, label: str, senders: str) -> str:
    """Return a step's action with another label and other senders."""
    if not step.action_parts:
        return step.action
    before, between, after = step.action_parts
    return f"{before}{label}{between}{senders if between else ''}{after}"


def _group_action(step: Step, group: Sequence[Step], label: str) -> str:
    """Return a step's action with all senders of its group, and its other nodes or its count."""
    senders = list(dict.fromkeys(member.sender or "" for member in group))
    action = _action(step, label, join_nodes(senders))
    other_nodes = [member.nodes[0] for member in group if member.nodes != step.nodes]
    if other_nodes:
        action += f" (also {join_nodes(other_nodes)})"
    elif len(group) > len(senders):
        action += f" ({len(group)} times)"
    return one_line(action)


def _labels(step: Step) -> _Labels:
    bare, flat = map(one_line, step.short_labels or (step.label, step.label))
    return _Labels(truncate(bare, _LABEL_WIDTH), bare, flat, one_line(step.label))


def _action_forms(step: Step, group: Sequence[Step], labels: _Labels) -> Forms:
    """Return a step's action in each of its lengths, by rank."""
    return {
        rank: _group_action(step, group, label)
        for rank, label in zip(_LABEL_RANKS, labels, strict=True)
    }


def _effect_forms(step: Step) -> list[Forms]:
    """Rank the forms of each of a step's effects."""
    effects = step.short_effects or [Effect("text", (text,)) for text in step.effects]
    states = [effect for effect in effects if effect.kind == "state"]
    # Minor changes of state get less room. An observation says more than any change, unless the
    # check named this step. Otherwise the first change, durable if any is, says the most.
    has_emitted = not step.witness and any(effect.kind == "emits" for effect in effects)
    minor = states if has_emitted else states[1:]
    return [_rank_forms(effect, is_minor=effect in minor) for effect in effects]


def _rank_forms(effect: Effect, *, is_minor: bool) -> Forms:
    forms = [one_line(form) for form in effect.forms]
    if effect.kind == "text":
        # It has no shorter forms. Cut it at ever greater widths, with ranks from 2 to 4.
        return {2 + level / 4: shorten(forms[0], _LABEL_WIDTH + 8 * level) for level in range(9)}
    ranks = list(_RANKS[effect.kind])
    if effect.essential:
        ranks[0] = _ESSENTIAL_RANK
        ranks[_first_form_with_values(effect)] = _ESSENTIAL_VALUES_RANK
        ranks.sort()
    elif is_minor:
        ranks = list(_MINOR_STATE_RANKS)
    return dict(zip(ranks, forms, strict=True))


def _fit(parts: Sequence[Forms], room: int, *, is_filling: bool = False) -> str:
    """Join the parts of a step, trying their forms in order of rank and keeping those that fit.

    With ``is_filling``, the lowest-ranked form that was too long is truncated to fill the room.
    """
    chosen = [forms.get(0, "") for forms in parts]
    ranked = sorted((rank, index) for index, forms in enumerate(parts) for rank in forms)
    too_long = []
    for rank, index in ranked:
        form = parts[index][rank]
        longer = chosen.copy()
        longer[index] = form
        if len(_join(longer)) <= room:
            chosen = longer
        elif rank <= _FLAT and chosen[index]:
            too_long.append((index, form))
    spare = room - len(_join(chosen))
    if is_filling and too_long and spare >= _LABEL_WIDTH:
        index, form = too_long[0]
        chosen[index] = shorten(form, len(chosen[index]) + spare)
    return shorten(_join(chosen), room)


def _join(texts: Iterable[str]) -> str:
    return "; ".join(text for text in texts if text)


def _fill(effects: Sequence[Forms], room: int) -> str:
    """Return a line for effects, with at least the beginning of the first."""
    if text := _fit(effects, room, is_filling=True):
        return text
    first_forms = effects[0]
    return shorten(first_forms[min(first_forms)], room)


def _wrap_parts(parts: Sequence[str], first_room: int, room: int) -> list[str]:
    """Join a step's parts into lines. Only a part that exceeds a whole line is split."""
    lines = [""]
    for part in parts:
        room_of_last = room if len(lines) > 1 else first_room
        joined = _join([lines[-1], part])
        if len(joined) <= room_of_last:
            lines[-1] = joined
        elif lines[-1] and len(part) <= room:
            lines.append(part)
        else:
            lines[-1:] = _split(joined, room_of_last, room)
    return lines


def _split(text: str, first_room: int, room: int) -> list[str]:
    """Wrap a text at its spaces, but not within a short list, such as a transaction's id."""
    padding = " " * (room - first_room)  # stands for the location
    protected = _SHORT_LIST.sub(lambda match: match[0].replace(" ", "\0"), text)
    first, *others = textwrap.wrap(protected, room, initial_indent=padding, break_on_hyphens=False)
    return [line.replace("\0", " ") for line in (first.removeprefix(padding), *others)]


def _without_last_parts(text: str, room: int) -> str:
    text = shorten(text, room)
    whole_parts, _, _ = text.rpartition("; ")
    return f"{whole_parts}; …" if whole_parts and text.endswith("…") else text


def _begin_alike(one: str, other: str) -> bool:
    """Return whether one of two texts has been cut before they differ."""
    pairs = ((one, other), (other, one))
    return any(cut.endswith("…") and rest.startswith(cut[:-1]) for cut, rest in pairs)
