"""Parses the moves of a ``script``, and gives each its time and the entries that stand for it.

Suppose that the second move is ``{deliver: Vote, from: n2, to: n1}``. It becomes this fault:

    {at: 20us, message: {from: n2, to: n1}, type: Vote, in_flight: true, does: deliver}
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from splitbrain.sim.units import format_duration, parse_positive_duration
from splitbrain.sim.validation import (
    FieldError,
    FieldErrors,
    Fields,
    Path,
    did_you_mean,
    parse_flag,
    parse_integer,
    unknown_name_error,
)

Raw = dict[str, Any]

MOVE_US = 10
"""The time from one move to the next, which is so short that hardly any timer is due."""
LATENCY_US = 1
"""The latency of every link, which only the messages that are not held back experience."""
OWN, CLIENTS = HOLDS = ("own", "clients")
"""What a script can hold back too: a node's messages to itself, and those from and to clients."""

_NODE_KEYS = ("from", "to", "fire", "restart", "crash", "recover")
_MESSAGE_KEYS = ("from", "to", "with", "skip")
OPTIONS_BY_VERB: Mapping[str, tuple[str, ...]] = {
    "deliver": (*_MESSAGE_KEYS, "keep", "crash_after"),
    "drop": _MESSAGE_KEYS,
    "duplicate": _MESSAGE_KEYS,
    "fire": ("type", "with", "skip", "crash_after"),
    "invoke": ("with", "node", "client", "optional", "lose_answer", "crash_after"),
    "restart": (),
    "crash": (),
    "recover": (),
    "wait": (),
}
_VERBS = f"a move: {', '.join(OPTIONS_BY_VERB)}"


class Move(NamedTuple):
    """One step of a script. A line that lists several nodes has one for each.

    Attributes:
        path: Where its line is in the key ``script``.
        line: That line, with only this step's nodes.
        faults: The entries of ``faults`` that stand for it.
        calls: The entries of ``workload`` that do.
    """

    path: Path
    line: Mapping[str, Any]
    at_us: int
    faults: list[Raw]
    calls: list[Raw]


class Script(NamedTuple):
    """A parsed script. Its holds last until ``end_us``.

    Attributes:
        is_optional: Whether a run may pass although a move could not be made.
        holds: Those of `HOLDS` that apply.
    """

    moves: list[Move]
    end_us: int
    is_optional: bool
    holds: tuple[str, ...]


def parse_script(value: object) -> Script:
    """Parse a list of moves, or a mapping with that list under ``moves``, or raise FieldErrors."""
    if isinstance(value, list):
        return _parse_lines(value, (), is_optional=False, holds=())
    if not isinstance(value, Mapping):
        raise FieldError(value, "a list of moves, such as [{fire: n1}, {deliver: Vote, to: n1}]")
    fields = Fields(value, ("moves", "optional", "hold"), "a script")
    lines = fields.read_required("moves", _parse_list, "a list of moves")
    is_optional = fields.read_optional("optional", parse_flag, False)
    holds = fields.read_optional("hold", _parse_holds, ())
    fields.raise_errors()
    return _parse_lines(lines, ("moves",), is_optional=is_optional, holds=holds)


def lines_of(script: list[Raw] | Mapping[str, Any]) -> list[Raw]:
    """Return the lines of a valid script, in either of its forms."""
    return [*(script["moves"] if isinstance(script, Mapping) else script)]


def _parse_list(value: object) -> list[Any]:
    if not isinstance(value, list):
        raise FieldError(value, "a list")
    return value


def _parse_holds(value: object) -> tuple[str, ...]:
    names = value if isinstance(value, list) else [value]
    for name in names:
        if name not in HOLDS:
            raise unknown_name_error(name, HOLDS, "what a script can hold back too")
    return tuple(map(str, names))


def _parse_lines(
    lines: list[Any], path: Path, *, is_optional: bool, holds: tuple[str, ...]
) -> Script:
    moves: list[Move] = []
    errors: list[FieldError] = []
    now_us = MOVE_US
    for index, line in enumerate(lines):
        try:
            verb, fields = _parse_line(line)
            if verb == "wait":
                wait_us = fields.read_optional(verb, parse_positive_duration, 0)
                fields.raise_errors()
                now_us += wait_us
                continue
            _check_options(verb, fields)
        except FieldError as error:
            errors += error.with_path_prefix(*path, index).errors
            continue
        for single in split_line(line):
            faults, calls = [*_faults(verb, single, now_us)], [*_calls(verb, single, now_us)]
            move = Move((*path, index), single, now_us, faults, calls)
            if moves and _prolongs_crash(move, moves[-1]):
                # A restart in between would let the node recover, and send what it had not sent.
                del next(one for one in moves[-1].faults if "escape" in one)["until"]
                faults.clear()
            moves.append(move)
            now_us += MOVE_US
    if errors := errors or [*_calls_at_crashed_nodes(moves)]:
        raise FieldErrors(errors)
    return Script(moves, now_us + MOVE_US, is_optional, holds)


def _prolongs_crash(move: Move, earlier: Move) -> bool:
    """Return whether a move crashes the node that the one before it has crashed within a step."""
    crashed = [fault["crash"] for fault in earlier.faults if "escape" in fault]
    return crashed == [move.line.get("crash")]


def _calls_at_crashed_nodes(moves: list[Move]) -> Iterator[FieldError]:
    """Refuse a call that would never start, and so would let the script pass without its point."""
    down: list[object] = []
    for move in moves:
        line = move.line
        if "crash" in line:
            down.append(line["crash"])
        elif (node := line.get("recover", line.get("restart"))) is not None:
            down = [one for one in down if node not in (one, "all")]
        elif "node" in line and line["node"] in down:
            hint = f"add {{recover: {line['node']}}} before this move"
            yield FieldError(
                line["node"], "a node that is up", path=(*move.path, "node"), hint=hint
            )


def _parse_line(line: object) -> tuple[str, Fields]:
    """Return the verb of a line, and its keys with an error for each that the verb lacks."""
    if not isinstance(line, Mapping):
        raise FieldError(line, _VERBS, hint="write a mapping, such as {restart: n1}")
    verbs = [key for key in line if key in OPTIONS_BY_VERB]
    if len(verbs) > 1:
        raise FieldError(verbs, "one move on each line")
    if not verbs:
        first_key = str(next(iter(line), ""))
        raise FieldError(line, _VERBS, hint=did_you_mean(first_key, OPTIONS_BY_VERB))
    (verb,) = verbs
    if "at" in line:
        hint = "the order of the lines decides; to let time pass, add a line such as {wait: 1s}"
        raise FieldError("at", "a move without a time", path=("at",), hint=hint)
    return verb, Fields(line, (verb, *OPTIONS_BY_VERB[verb]), f"the move `{verb}`")


def _check_options(verb: str, fields: Fields) -> None:
    """Check what only a move has. The parsers of the faults and of the workload check the rest."""
    line = fields.value
    fields.read_optional("keep", parse_flag, False)
    for key in _NODE_KEYS:
        if line.get(key) == []:
            fields.errors.append(FieldError([], "at least one node", path=(key,)))
    if fields.read_optional("lose_answer", parse_flag, False) and "client" not in line:
        hint = "add `client: c1`, by which a later {fire: c1} can make it retry"
        fields.errors.append(FieldError(None, "a client", path=("lose_answer",), hint=hint))
    if "crash_after" in line:
        fields.read_optional("crash_after", lambda count: parse_integer(count, minimum=0), 0)
        if (key := _key_of_stepping_node(verb)) not in line:
            allowed = f"`{key}` beside it, which names the node that crashes"
            fields.errors.append(FieldError(None, allowed, path=("crash_after",)))
    fields.raise_errors()


def _key_of_stepping_node(verb: str) -> str:
    return {"deliver": "to", "fire": "fire", "invoke": "node"}[verb]


def split_line(line: Mapping[str, Any]) -> Iterator[Raw]:
    """Yield a line for each node that a line lists, or for each pair of a sender and a receiver."""
    listed = {key: line[key] for key in _NODE_KEYS if isinstance(line.get(key), list)}
    for nodes in product(*listed.values()):
        yield {**line, **dict(zip(listed, nodes, strict=True))}


def _faults(verb: str, line: Raw, at_us: int) -> Iterator[Raw]:
    at, just_before = {"at": format_duration(at_us)}, {"at": format_duration(at_us - 1)}
    selector: Raw = {key: line[key] for key in ("type", "with", "skip") if key in line}
    ends = {"from": line.get("from", "all"), "to": line.get("to", "all")}
    message: Raw = {"message": ends, "type": line[verb], **selector, "in_flight": True}
    copy = {**message, "does": "duplicate", "by": "1us"}
    if line.get("keep"):
        yield {**just_before, **copy}
    if "crash_after" in line:
        # A client's request takes its latency to reach the node.
        until = format_duration(at_us + 1 + (LATENCY_US if verb == "invoke" else 0))
        node = line[_key_of_stepping_node(verb)]
        yield {**just_before, "until": until, "crash": node, "escape": line["crash_after"]}
    match verb:
        case "deliver" | "drop":
            yield {**at, **message, "does": verb}
        case "duplicate":
            yield {**at, **copy}
        case "fire":
            yield {**at, verb: line[verb], **selector}
        case "invoke" if line.get("lose_answer"):
            yield {**at, "message": {"from": "all", "to": line["client"]}, "does": "drop"}
        case "restart" | "crash" | "recover":
            yield {**at, verb: line[verb]}


def _calls(verb: str, line: Raw, at_us: int) -> Iterator[Raw]:
    if verb == "invoke":
        keys = ("node", "client", "invoke", "with", "optional")
        yield {"at": format_duration(at_us), **{key: line[key] for key in keys if key in line}}


def joined_lines(lines: list[Raw]) -> list[Raw]:
    """Return the same moves, with one line for those in a row that differ only in one end."""
    joined: list[Raw] = []
    for line in lines:
        if joined and (both := _join(joined[-1], line, "to") or _join(joined[-1], line, "from")):
            joined[-1] = both
        else:
            joined.append(line)
    return joined


def _join(earlier: Raw, later: Raw, key: str) -> Raw | None:
    if key not in earlier or key not in later or {**earlier, key: later[key]} != later:
        return None
    if any(isinstance(later.get(end), list) for end in ("from", "to")):
        return None
    nodes = earlier[key] if isinstance(earlier[key], list) else [earlier[key]]
    return {**earlier, key: [*nodes, later[key]]}
