"""Finds the fields that hold sets, which a trace writes as lists, like sequences."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from itertools import islice
from typing import Any

from splitbrain.protocols.step import field_names
from splitbrain.sim.programs.snapshot_format import Members

_MAX_ENTRIES = 4  # the entries of one map are usually of one type


def sets_of_process(process: Any) -> Iterator[str]:
    """Yield the paths of a process's sets, without the keys of the maps that lead to them."""
    for path in field_names(process):
        value = process
        for name in path.split("."):
            value = getattr(value, name, None)
        yield from sets_in(path, value)


def sets_in(path: str, value: Any) -> Iterator[str]:
    """Yield the paths of the sets in a field of a process, or in that of a program's snapshot."""
    if isinstance(value, frozenset | Members):
        yield path
    elif isinstance(value, dict) and "$" in value:  # an object in a snapshot
        for name, part in value.items():
            yield from sets_in(f"{path}.{name}", part)
    elif isinstance(value, Mapping):
        for entry in islice(value.values(), _MAX_ENTRIES):
            yield from sets_in(path, entry)
    elif isinstance(value, tuple):
        # Only records, because an item that is itself a set would have the tuple's own path.
        for record in filter(is_dataclass, value[:_MAX_ENTRIES]):
            yield from sets_in(path, record)
    elif is_dataclass(value):
        for field in fields(value):
            yield from sets_in(f"{path}.{field.name}", getattr(value, field.name, None))
