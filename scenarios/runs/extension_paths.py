"""Find the extensions that a scenario names, so that their code can be hashed and shipped."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from splitbrain.scenarios.process.plugins import REGISTRIES
from splitbrain.scenarios.traffic.generators import COMMAND_GENERATORS
from splitbrain.sim.validation import FieldError

_SETTINGS = re.compile(
    r"(?P<protocols>protocol(\.\w+)?)|(?P<seeded_bugs>mistake)|(?P<checks>checks)"
    r"|(?P<simpy>simpy)|(?P<metrics>metrics)|(?P<models>checks\..+\.model)|(?P<workloads>traffic\.workload)"
    r"|(?P<machines>(traffic|parameters|node_parameters)(\.[^.]+)?\.machine)"
    r"|(?P<estimators>(parameters|node_parameters|faults)\.(.+\.)?detectors(\..+)?\.use)"
)
"""The paths of the settings that name an extension, by entry point group if it has one."""
_INDEX = re.compile(r"\.\d+\b|\[\d+]")  # a list index in a path: ".0" or "[0]"
_SECTIONS = (
    *("protocol", "mistake", "checks", "metrics", "traffic", "parameters", "node_parameters"),
    *("simpy", "faults"),  # a restart may change a node's parameters
)


def extension_paths(raw: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the ``module:name`` of each extension that a scenario uses or may draw."""
    fixed = {key: raw.get(key) for key in _SECTIONS}
    names = [*_names(fixed, ""), *_names(raw.get("draw"), "")]
    for group, name in tuple(names):
        if group == "workloads":
            with suppress(FieldError):  # a worker may not have received the module yet
                generator = COMMAND_GENERATORS.find(name)
                names += [("machines", generator.machine), ("models", generator.model)]
    return tuple(dict.fromkeys(path for group, name in names if (path := _path(group, name))))


def _path(group: str, name: str) -> str | None:
    if group == "simpy":  # there are neither bundled processes nor entry points
        return name
    if group == "estimators":
        return name if ":" in name and _is_estimator(name) else None
    registry = REGISTRIES.get(group)
    if registry is None or (path := registry.path_of(name)) is None:
        return None
    try:
        registry.find(name)
    except FieldError:  # such as the value of a protocol's own parameter called ``machine``
        return None
    return path


def _is_estimator(path: str) -> bool:
    from splitbrain.scenarios.process.user_estimators import UserEstimator  # imports the detectors

    try:
        UserEstimator(path)
    except FieldError:  # a user's protocol may read a parameter `detectors` in its own way
        return False
    return True


def _names(value: object, setting: str) -> Iterator[tuple[str, str]]:
    """Yield (group, name) pairs. ``setting`` is the dotted path of ``value``, without indexes."""
    if isinstance(value, str):
        if match := _SETTINGS.fullmatch(setting):
            yield str(match.lastgroup), value
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _names(item, setting)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if setting == "checks":
                yield "checks", key
            nested = _INDEX.sub("", f"{setting}.{key}").lstrip(".")
            # The keys of an alternative under `one_of` are full paths again.
            yield from _names(item, "" if key == "one_of" else nested)
