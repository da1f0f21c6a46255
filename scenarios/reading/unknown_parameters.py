"""Completes the error for an unknown parameter with what a process class alone does not know."""

from __future__ import annotations

from collections.abc import Mapping

from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.process.parameters import accepted_keys, has_custom_parser
from splitbrain.scenarios.process.profiles import profile_of_kinds
from splitbrain.scenarios.reading.detector_parameters import allowed_bare_names
from splitbrain.sim.validation import FieldError


def with_alternatives(error: FieldError, kinds: Kinds | None, parameters: object) -> FieldError:
    """Add the detector's parameters to the allowed ones, and point to ``workload`` if it may help.

    ``parameters`` is that section as the user wrote it. Any other error is returned unchanged.
    """
    if kinds is None or kinds.named or not isinstance(parameters, Mapping):
        return error
    protocol = kinds.each[0].protocol
    is_about_key = error.path == ("parameters", error.given)
    if not is_about_key or has_custom_parser(protocol) or error.given in accepted_keys(protocol):
        return error
    allowed = ", ".join((error.allowed, *allowed_bare_names(kinds, parameters)))
    hint = error.hint or _workload_hint(kinds)
    return FieldError(error.given, allowed, path=error.path, hint=hint)


def _workload_hint(kinds: Kinds) -> str:
    profile = profile_of_kinds(kinds)
    if profile is None or profile.activity_key != "workload":
        return ""
    name = next(iter(spec_of(kinds.classes[0]).operations)).__name__
    entry = f"{{at: 1s, node: n1, invoke: {name}, with: {{...}}}}"
    return f"to choose the calls of {name}, write `workload: [{entry}]`"
