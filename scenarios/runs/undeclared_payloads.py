"""Lists the arguments that differ in every call of a search, although no annotation says so."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from splitbrain.protocols.machines import grow_only_set, kv
from splitbrain.scenarios.model import split_entry
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.traffic.drawn_arguments import argument_path
from splitbrain.scenarios.traffic.drawn_calls import operations_in
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.history.from_simulation import value_fields

_WRITES = ("put", "write", "append")  # as the models of histories call them
_BUNDLED_WRITES = (kv.Put, kv.Append, grow_only_set.Add)


def found_payloads(raw: Mapping[str, Any]) -> Collection[str]:
    """Return the undeclared payloads of a search: its `written_values`, and those of a pilot."""
    return [*written_values(raw), *(raw.get("fitted") or {}).get("payloads", ())]


def written_values(raw: Mapping[str, Any]) -> list[str]:
    """Return the arguments that a store's writes carry, by which a check tells them apart.

    The bundled commands cannot declare that, since `command_sampler` would then heed it too.
    """
    has_model = any(split_entry(entry)[0] in MODELS for entry in raw.get("checks") or ())
    paths: list[str] = []
    for operation in operations_in(parse_kinds(raw["protocol"])):
        is_write = has_model and operation.__name__.lower() in _WRITES
        if is_write or operation in _BUNDLED_WRITES:
            paths += (argument_path(operation, name) for name in value_fields(operation)[-1:])
    return paths
