"""Parsers for the simple keys of a scenario file, such as name, title, nodes and seeds."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from inspect import isgeneratorfunction
from pathlib import Path
from typing import Any

from splitbrain.protocols.hints import signature_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.measurement.metrics import METRICS
from splitbrain.scenarios.process.class_loading import import_object
from splitbrain.sim.cluster.inbox_limit import InboxLimit
from splitbrain.sim.links.latency_syntax import parse_latency
from splitbrain.sim.node_lists import MAX_NODES as MAX_NODES
from splitbrain.sim.node_lists import corrected_range, parse_node_list
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import (
    FieldError,
    FieldErrors,
    Fields,
    parse_each,
    parse_each_value,
    parse_integer,
    quoted_number_hint,
    require_list,
    unknown_name_error,
)

MAX_SEEDS = 100_000
NODE_ID = r"[A-Za-z][A-Za-z0-9_-]{0,63}"
NAME = r"[a-z0-9]+(-[a-z0-9]+)*"
_SEEDS = re.compile(r"\s*([0-9]{1,18})\s*\.\.\s*([0-9]{1,18})\s*")


def parse_name(value: object) -> str:
    """Validate a scenario name: lowercase words joined by hyphens."""
    if isinstance(value, str) and re.fullmatch(NAME, value) and len(value) <= 80:
        return value
    hint = ""
    if isinstance(value, str):
        tried = _as_name(value)
        hint = f"try {tried}" if tried else ""
    raise FieldError(value, "words of a-z and 0-9 joined by -, at most 80 characters", hint=hint)


def default_name(source: Path | None) -> str:
    """Return the name of a scenario that gives none: that of its file, made valid."""
    return ("" if source is None else _as_name(source.stem)) or "scenario"


def _as_name(text: str) -> str:
    return "-".join(re.findall(r"[a-z0-9]+", text.lower()))[:80].rstrip("-")


def parse_title(value: object) -> str:
    """Validate a scenario's one-line title and strip surrounding whitespace."""
    if isinstance(value, str) and value.strip() and "\n" not in value.strip():
        return value.strip()
    raise FieldError(value, "a one-line string", hint="put a longer description under text:")


def parse_text(value: object) -> str:
    """Validate a scenario's description, a string of any number of lines."""
    if isinstance(value, str):
        return value
    raise FieldError(
        value, "a string", hint="for several lines, write `text: |` and indent the lines below it"
    )


def parse_seeds(value: object) -> tuple[int, ...]:
    """Parse seeds from a list or an inclusive range such as "1..20"."""
    if isinstance(value, str):
        return _parse_seed_range(value)
    if isinstance(value, int) and not isinstance(value, bool):
        if value != 1:  # the only number that is the same as a count and as a seed
            hint = f"write 1..{value} for that many seeds, or [{value}] for that seed alone"
            raise FieldError(value, "a list or a range of seeds", hint=hint)
        value = [value]
    if not isinstance(value, (list, tuple)) or not value:
        raise FieldError(value, 'seeds such as [1, 2, 3] or "1..20"')
    return _parse_unique(value, parse_integer, "seed")


def _parse_unique[T](
    values: Iterable[object], parse: Callable[[object], T], what: str, before: Iterable[T] = ()
) -> tuple[T, ...]:
    """Parse each value, and reject one that occurred earlier or is in ``before``."""
    seen = set(before)

    def parse_new(value: object) -> T:
        parsed = parse(value)
        if parsed in seen:
            raise FieldError(parsed, f"each {what} once")
        seen.add(parsed)
        return parsed

    return parse_each(values, parse_new)


def _parse_seed_range(value: str) -> tuple[int, ...]:
    match = _SEEDS.fullmatch(value)
    if match is None:
        # Recognize "1-20" and "1 to 20", to suggest the right syntax.
        ends = re.fullmatch(r"\s*([0-9]{1,18})\s*(?:-|–|to)\s*([0-9]{1,18})\s*", value)
        hint = f"write {ends[1]}..{ends[2]}" if ends is not None else ""
        raise FieldError(value, 'seeds such as [1, 2, 3] or "1..20"', hint=hint)
    first, last = map(int, match.groups())
    if not first <= last < first + MAX_SEEDS:
        allowed = f"an ascending range of at most {MAX_SEEDS} seeds"
        raise FieldError(value, allowed)
    return tuple(range(first, last + 1))


def parse_nodes(value: object, before: Sequence[NodeId] = ()) -> tuple[NodeId, ...]:
    """Parse a scenario's ``nodes`` value: a number of nodes, or their ids, as in ``n1..n5``.

    For a number, the ids n1, n2, ... are generated. ``before`` holds the ids of earlier node
    groups; numbering continues after them.
    """
    value = expand_node_ranges(value)
    if isinstance(value, (list, tuple)):
        if not 1 <= len(value) <= MAX_NODES:
            raise FieldError(value, f"1 to {MAX_NODES} nodes")
        return _parse_unique(value, _parse_node, "node", before)
    if not isinstance(value, int):
        allowed = "a number of nodes such as 5, or ids such as [n1, n2] or n1..n5"
        raise FieldError(value, allowed, hint=quoted_number_hint(value) or _nodes_hint(value))
    count = parse_integer(value, minimum=1, maximum=MAX_NODES)
    nodes = tuple(f"n{len(before) + at}" for at in range(1, count + 1))
    if taken := [node for node in nodes if node in before]:
        raise FieldError(
            taken[0],
            "a unique id for each node",
            hint="this automatically numbered id is already in use; list the ids of all nodes "
            "explicitly",
        )
    return nodes


def expand_node_ranges(value: object) -> object:
    """Convert ids in a string, or ranges in a list, to a list of ids. Keep any other value.

    In a list, ``n1-n3`` is one id. A string of one word is more likely a mistake than one node.
    """
    if isinstance(value, str):
        ids = parse_node_list(value)
        return ids if len(ids) > 1 and all(map(_is_node_id, ids)) else value
    if not isinstance(value, (list, tuple)):
        return value
    expanded: list[object] = []
    for item in value:
        may_be_range = isinstance(item, str) and not _is_node_id(item)
        if may_be_range and len(expanded) <= MAX_NODES:
            item_ids = expand_node_ranges(item)
            expanded += item_ids if isinstance(item_ids, list) else [item]
        else:
            expanded.append(item)
    return expanded


def _is_node_id(value: object) -> bool:
    return isinstance(value, str) and re.fullmatch(NODE_ID, value) is not None and value != "all"


def parse_nodes_of(value: object, kinds: Sequence[str]) -> dict[str, tuple[NodeId, ...]]:
    """Parse named groups of nodes, such as ``{monitor: 1, store: [s1, s2, s3]}``.

    A group given as a number gets generated ids (n1, n2, ...). Numbering continues from one group
    to the next.
    """
    if not isinstance(value, Mapping):
        example = ", ".join(f"{name}: {at}" for at, name in enumerate(kinds, 1))
        raise FieldError(value, f"the nodes of each kind, such as {{{example}}}")
    errors = [unknown_name_error(key, kinds, "a kind", (key,)) for key in value if key not in kinds]
    allowed = "a node count or a list of node ids"
    errors += [FieldError(None, allowed, path=(name,)) for name in kinds if name not in value]
    if errors:
        raise FieldErrors(errors)
    all_nodes: list[NodeId] = []

    def parse(given: object) -> tuple[NodeId, ...]:
        nodes = parse_nodes(given, all_nodes)
        all_nodes.extend(nodes)
        return nodes

    return parse_each_value(value.items(), parse)


def _nodes_hint(value: object) -> str:
    """Suggest a fix for ``nodes`` given as a mapping, "n1 to n5", "n1 n2" or "3 nodes"."""
    if isinstance(value, Mapping):
        return f"write [{', '.join(map(str, value))}]; per-node settings go in node_parameters"
    if not isinstance(value, str):
        return ""
    if meant := corrected_range(value):
        return f"write {meant}"
    if count := re.fullmatch(r"\s*([0-9]+) *[A-Za-z]+\s*", value):
        return f"write {count[1]}"
    words = re.split(r"[\s,;]+", value.strip())
    are_ids = all(_is_node_id(word) and word not in ("to", "nodes") for word in words)
    return f"write [{', '.join(words)}]" if len(words) > 1 and are_ids else ""


def _parse_node(value: object) -> NodeId:
    if _is_node_id(value):
        return str(value)
    allowed = "a node id: a letter, then letters, digits, _ and -, not the word all"
    tried = corrected_range(str(value)) or "-".join(re.findall(r"[A-Za-z0-9_]+", str(value)))
    hint = ""
    if tried not in ("", "all"):
        hint = f"try {tried}" if tried[0].isalpha() else f"try n{tried}"
    # A name with dots is probably a host name or an IP address.
    if isinstance(value, str) and re.fullmatch(r"[\w-]+(\.[\w-]+)+", value):
        hint = "use no dots; give a command such an address with the parameter `ip` or `hostnames`"
    raise FieldError(value, allowed, hint=hint)


def parse_metrics(value: object) -> tuple[str, ...]:
    """Parse a list of metric family names, dropping duplicates."""
    return tuple(dict.fromkeys(parse_each(require_list(value, "[qos]"), METRICS.parse)))


def parse_inbox(value: object) -> InboxLimit | None:
    """Parse ``inbox``: ``unbounded``, a number of messages, or ``{limit: 10, shed: oldest}``."""
    if value == "unbounded":
        return None
    if not isinstance(value, Mapping):
        if type(value) is not int or value < 0:
            raise FieldError(value, "unbounded, a number of messages, or {limit: 10, shed: oldest}")
        return InboxLimit(value)
    fields = Fields(value, ("limit", "shed"), "inbox")
    limit = fields.read_required("limit", parse_integer, "a number of messages")
    fields.raise_errors()
    shed = value.get("shed", "newest")
    if shed not in ("newest", "oldest"):
        raise FieldError(shed, "newest or oldest", path=("shed",))
    assert limit is not None
    return InboxLimit(limit, shed)


def parse_disk(value: object) -> Any:
    """Parse the ``disk`` section and return its fsync latency distribution."""
    fields = Fields(value, ("sync",), "disk")
    sync = fields.read_required("sync", parse_latency, 'a latency such as "2ms"')
    fields.raise_errors()
    return sync


def parse_simpy_processes(value: object) -> tuple[str, ...]:
    """Parse ``simpy``: the ``module:function`` of one SimPy process, or a list of them."""

    def parse(path: object) -> str:
        if isinstance(path, str) and isgeneratorfunction(function := import_object(path)):
            with suppress(TypeError):
                signature_of(function).bind("env", "cluster")  # does it take two arguments?
                return path
        raise FieldError(path, "module:function for a function of (env, cluster) that yields")

    return parse_each(value, parse) if isinstance(value, list | tuple) else (parse(value),)


def parse_clocks(value: object, nodes: tuple[NodeId, ...] | None) -> dict[NodeId, tuple[int, int]]:
    """Parse ``clocks`` into each node's offset in µs and drift in ppm."""
    if not isinstance(value, Mapping):
        raise FieldError(value, "a mapping such as {n1: {offset: 10ms, ppm: 50}}")
    known = dict.fromkeys(value if nodes is None else nodes)
    unknown_nodes = [
        unknown_name_error(n, known, "the nodes", (str(n),)) for n in value if n not in known
    ]
    try:
        clocks = parse_each_value(value.items(), _parse_clock)
    except FieldError as error:
        raise FieldErrors([*unknown_nodes, error]) from None
    if unknown_nodes:
        raise FieldErrors(unknown_nodes)
    return clocks


def _parse_clock(value: object) -> tuple[int, int]:
    fields = Fields(value, ("offset", "ppm"), "a clock")
    offset_us = fields.read_optional("offset", partial(parse_duration, allow_negative=True), 0)
    ppm = fields.read_optional(
        "ppm", partial(parse_integer, minimum=-999_999, maximum=999_999_999), 0
    )
    fields.raise_errors()
    return offset_us, ppm
