"""Lets a scenario name a parameter of its failure detector without the path that leads to it.

``parameters: {timeout: 3s}`` stands for ``parameters: {detectors: {fixed: {timeout: 3s}}}``. This
applies only without ``detectors``, so that a file never configures one detector in two places.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.class_loading import Protocol
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.process.parameter_types import written_name
from splitbrain.scenarios.process.parameters import accepted_keys, has_custom_parser
from splitbrain.sim.validation import FieldError


def detector_parameters(protocol: Protocol, written: object = None) -> dict[str, list[str]]:
    """Return the names of the parameters of each detector, which is ``written`` or the default."""
    if has_custom_parser(protocol) or "detectors" not in accepted_keys(protocol):
        return {}  # before the imports, which other protocols do not need
    from splitbrain.protocols.detectors.catalogue import KINDS
    from splitbrain.protocols.detectors.heartbeat import PushHeartbeat

    if not issubclass(protocol.cls, PushHeartbeat):
        return {}
    # A user's subclass may have any default, which a bare name must not replace.
    is_bundled = is_bundled_protocol(protocol.cls)
    default_of_class = spec_of(protocol.cls).params["detectors"]
    keeps_default = is_bundled or default_of_class == spec_of(PushHeartbeat).params["detectors"]
    default: Mapping[str, Any] = {"fixed": {}} if keeps_default else {}
    detectors = written or protocol.defaults.get("detectors", default)
    if not isinstance(detectors, Mapping):
        detectors = {}
    found = {}
    for detector, options in detectors.items():
        kind = str(options.get("use", detector) if isinstance(options, Mapping) else detector)
        if kind in KINDS:
            _, defaults = KINDS[kind]
            found[detector] = [written_name(name) for name in defaults]
    return found


def bare_names(protocol: Protocol) -> dict[str, str]:
    """Map each name that only one detector has, and the protocol itself lacks, to that detector."""
    owners: dict[str, list[str]] = {}
    for detector, names in detector_parameters(protocol).items():
        for name in names:
            owners.setdefault(name, []).append(detector)
    return {
        name: detectors[0]
        for name, detectors in owners.items()
        if len(detectors) == 1 and name not in accepted_keys(protocol)
    }


def allowed_bare_names(kinds: Kinds | None, parameters: Mapping[str, Any]) -> dict[str, str]:
    """Return the `bare_names` that a scenario may add to its ``parameters``."""
    if kinds is None or kinds.named or "detectors" in parameters:
        return {}
    return bare_names(kinds.each[0].protocol)


def written_bare_names(kinds: Kinds | None, parameters: object) -> dict[str, str]:
    """Return the `bare_names` that are keys of a scenario's ``parameters``."""
    if not parameters or not isinstance(parameters, Mapping):
        return {}
    known = allowed_bare_names(kinds, parameters)
    return {name: known[name] for name in parameters if name in known}


def nest(parameters: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    """Move the `written_bare_names` of a scenario's ``parameters`` under their detectors."""
    detectors: dict[str, dict[str, Any]] = {}
    for name, detector in names.items():
        detectors.setdefault(detector, {})[name] = parameters[name]
    others = {key: value for key, value in parameters.items() if key not in names}
    return {**others, "detectors": detectors}


def at_bare_name(error: FieldError, names: Mapping[str, str]) -> FieldError:
    """Point an error in a parameter that `nest` has moved at the key that the user wrote."""
    match error.path:
        case ("parameters", "detectors", _, name, *rest) if name in names:
            path = ("parameters", name, *rest)
            return FieldError(error.given, error.allowed, path=path, hint=error.hint)
    return error
