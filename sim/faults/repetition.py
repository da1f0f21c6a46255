"""Reads the keys that make a plan's entry repeat: ``every``, and ``repeat`` or ``times``.

Timed repetitions become ordinary faults here, so nothing that reads a plan's times has to know
about them. A triggered fault keeps its count, and the injector adds its repetitions to the run.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.syntax import stays_in_force
from splitbrain.sim.faults.usage import postponed
from splitbrain.sim.units import format_duration, parse_positive_duration
from splitbrain.sim.validation import FieldError, Fields, parse_integer, quoted_number_hint

MAX_REPETITIONS = 1_000
"""The limit for one entry, including its first fault."""
MAX_REPETITIONS_IN_PLAN = 5_000
"""The limit for all timed repetitions of a plan. Written out, they still fit a scenario file."""


def repetition_keys(keyword: str) -> tuple[str, ...]:
    """Return the keys that make a fault repeat. For ``message``, ``times`` counts messages."""
    return ("every", "repeat") if keyword == "message" else ("every", "repeat", "times")


def parse_repetitions(
    entry: Mapping[object, object], first: f.Fault, run_us: int | None
) -> tuple[f.Fault, ...]:
    """Return all faults of an entry, given the first, or raise FieldError.

    With ``every``, the entry's ``until`` ends the series, so ``first`` must be parsed without it.
    """
    keys = repetition_keys(f.NAMES[type(first)])
    if not any(key in entry for key in keys):
        return (first,)
    count_key = "times" if "times" in keys and "times" in entry else "repeat"
    if count_key == "times" and "repeat" in entry:
        allowed = "either 'repeat' or 'times', not both"
        raise FieldError(entry["times"], allowed, path=("times",), hint="keep one of them")
    fields = Fields(entry, map(str, entry), "a fault")
    count = fields.read_optional(count_key, _parse_count, None)
    every_us = fields.read_optional("every", parse_positive_duration, None)
    until_us = fields.read_optional("until", parse_positive_duration, None)
    fields.raise_errors()
    if count != 1 and "for" not in entry and _needs_length(first):
        allowed = 'the length of each repetition, such as "1s", so that they do not overlap'
        raise FieldError(None, allowed, path=("for",), hint="add this key")
    if first.after is not None:
        if every_us is not None:
            allowed = "either 'every' or 'after', not both"
            hint = "to fire the trigger again, write repeat: 3 or repeat: all"
            raise FieldError(entry["every"], allowed, path=("every",), hint=hint)
        return (replace(first, after=replace(first.after, repeat=count)),)
    if every_us is None:
        allowed = 'the time between the starts of two repetitions, such as "10s"'
        raise FieldError(None, allowed, path=("every",), hint=f"add this key to use '{count_key}'")
    return _timed_repetitions(
        entry,
        first,
        count=count,
        count_key=count_key,
        every_us=every_us,
        until_us=until_us,
        run_us=run_us,
    )


def _timed_repetitions(
    entry: Mapping[object, object],
    first: f.Fault,
    *,
    count: int | None,
    count_key: str,
    every_us: int,
    until_us: int | None,
    run_us: int | None,
) -> tuple[f.Fault, ...]:
    """Return ``count`` faults that start ``every_us`` apart, or as many as fit if it is None."""
    if first.until_us is not None and first.until_us - first.at_us > every_us:
        allowed = (
            f"at most 'every' ({format_duration(every_us)}), so that repetitions do not overlap"
        )
        raise FieldError(entry["for"], allowed, path=("for",))
    if until_us is not None and until_us <= first.at_us:
        allowed = f"a time after 'at' ({format_duration(first.at_us)})"
        raise FieldError(entry["until"], allowed, path=("until",))
    if isinstance(first, f.OneMessage) and first.until_us is None and not first.in_flight:
        # Too few messages may match to use the fault up, so end it when the next repetition starts.
        first = replace(first, until_us=first.at_us + every_us)

    end_us = min((us for us in (until_us, run_us) if us is not None), default=None)
    if end_us is not None:
        # The number of repetitions that start before the end: a division that rounds up.
        fitting = max(1, (end_us - first.at_us + every_us - 1) // every_us)
        if count is None:
            count = fitting
        elif count > fitting:
            end = format_duration(end_us)
            allowed = f"at most {fitting}, the repetitions that start before {end}"
            hint = "omit this key to repeat until then"
            raise FieldError(count, allowed, path=(count_key,), hint=hint)
    if count is None or count > MAX_REPETITIONS:
        given = "no end" if count is None else f"{count:,}"
        allowed = f"at most {MAX_REPETITIONS:,} repetitions, but this gives {given}"
        hint = "use a longer interval, or add 'repeat' or 'until'"
        raise FieldError(entry["every"], allowed, path=("every",), hint=hint)
    faults = [postponed(first, number * every_us) for number in range(count)]
    if until_us is not None and (faults[-1].until_us or 0) > until_us:
        faults[-1] = replace(faults[-1], until_us=until_us)
    return tuple(faults)


def _parse_count(value: object) -> int | None:
    try:
        return None if value == "all" else parse_integer(value, minimum=1, maximum=MAX_REPETITIONS)
    except FieldError:
        allowed = f"a number of repetitions from 1 to {MAX_REPETITIONS:,}, or all"
        raise FieldError(value, allowed, hint=quoted_number_hint(value)) from None


def _needs_length(fault: f.Fault) -> bool:
    """Return whether a fault without ``for`` would still be in effect when it is repeated."""
    match fault:
        case f.Crash():  # a role, a draw or a trigger selects another node each time
            return all(target.kind not in ("role", "random", "trigger") for target in fault.targets)
        case f.OneMessage():  # a timed repetition ends when the next begins, at the latest
            is_open = fault.times == f.ALL_MESSAGES or fault.after is not None
            return is_open and not fault.in_flight
    return stays_in_force(fault)
