"""Adapts the data of a search to the class that the overrides put into it."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from splitbrain.scenarios.process.class_under_test import ClassUnderTest, under_test
from splitbrain.scenarios.process.core_protocols import core_protocol
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.releases import release_in
from splitbrain.sim.validation import FieldError


def fitted_data(raw: Raw, changes: Mapping[str, Any]) -> Raw:
    """Apply overrides to a search, so that the defaults of a subclass win over its parameters."""
    tested = _subclass_in(raw, changes)
    if tested is None or not release_in(changes).uses_class_defaults:
        return with_overrides(raw, changes)
    from splitbrain.scenarios.fitting.fit import with_fitted_overrides  # it imports detectors

    return with_fitted_overrides(raw, tested, changes)


def _subclass_in(raw: Raw, changes: Mapping[str, Any]) -> ClassUnderTest | None:
    for path, bundled in protocols_by_path(raw).items():
        with suppress(FieldError):  # the loader reports it
            tested = under_test(resolve(changes.get(path, bundled)).cls)
            if tested.is_subclass and tested.family == bundled:
                return tested
    return None


def protocols_by_path(raw: Mapping[str, Any]) -> dict[str, object]:
    """Return the protocol of each node kind, by the path with which ``--set`` replaces it."""
    protocol = raw.get("protocol")
    if isinstance(protocol, Mapping):
        return {f"protocol.{kind}": one for kind, one in protocol.items()}
    return {"protocol": protocol}


def foreign_data(raw: Raw, changes: Mapping[str, Any]) -> Raw | None:
    """Return the portable part of a core search, if the overrides give it a foreign protocol."""
    from splitbrain.scenarios.searches.portable_search import portable_data  # it simulates

    core = core_protocol(raw["name"].removeprefix("fuzz-"))
    if core is None or core.name == "gossip-heartbeat" or "protocol" not in changes:
        return None
    kinds = parse_kinds(changes["protocol"])
    if not kinds.named and issubclass(kinds.classes[0], resolve(core.registered).cls):
        return None
    return portable_data(core.name, kinds, changes)
