"""Recognizes the documented observations by their kind and their fields.

A user's class may share the name of a documented observation, and mean something else.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Mapping

from splitbrain.protocols.contract import field_of, has_role, kind_of
from splitbrain.sim.check.commit_records import parse_vote_or_decision
from splitbrain.sim.programs.output import TRACE_ONLY

# This table and the next two map a kind of observation to the fields that it must have.
TRANSACTION_KINDS = {
    "Began": ("tx", "participants"),
    "Voted": ("tx", "yes"),
    "Counted": ("tx", "participant"),
    "Decided": ("tx", "commit"),
    **dict.fromkeys(("InDoubt", "Forced", "Wrote"), ("tx",)),
}
_ROUTINE: Mapping[str, tuple[str, ...]] = {
    **dict.fromkeys(("Committed", "SnapshotTaken"), ("index",)),
    **dict.fromkeys(("Stamped", "ClientStarted"), ()),
    "SuspicionLevel": ("peer",),
    "Sent": ("number",),
    **{cls.__name__: vars(cls)["__match_args__"] for cls in TRACE_ONLY},
}
_FIELDS: Mapping[str, tuple[str, ...]] = {
    **_ROUTINE,
    **TRANSACTION_KINDS,
    **dict.fromkeys(("BecameLeader", "SteppedDown"), ()),
    **dict.fromkeys(("Suspect", "Trust", "Forgot"), ("peer",)),
    **dict.fromkeys(("Learned", "Removed"), ("rumor",)),
    "Updated": ("key", "version", "writer"),
    "ConfigurationChanged": ("index", "configuration"),
}


def _are_names(value: object) -> bool:
    if isinstance(value, str) or not isinstance(value, Collection):
        return False
    return all(isinstance(one, str) for one in value)


def is_hashable(value: object) -> bool:
    """Return whether a value can be a key. A tuple cannot if it contains a list, for example."""
    try:
        hash(value)
    except TypeError:
        return False
    return True


def _is_configuration(value: object) -> bool:
    return _are_names(field_of(value, "voters")) and _are_names(field_of(value, "learners") or ())


# A test of the value, by the name of the field. Other fields may have any value.
_IS_READABLE: Mapping[str, Callable[[object], bool]] = {
    "peer": lambda value: isinstance(value, str),
    "configuration": _is_configuration,
    "participants": _are_names,
    **dict.fromkeys(("tx", "participant"), is_hashable),
    **dict.fromkeys(("yes", "commit"), lambda value: parse_vote_or_decision(value) is not None),
}


def documented_kind(seen: object, among: Container[str] = _FIELDS) -> str:
    """Return an observation's kind if it has that kind's documented fields, or else "".

    Validating the fields is the costly part, so a reader of a whole run should name the kinds that
    it wants as ``among``. Any other kind gives "".
    """
    kind = kind_of(seen)
    if kind not in among:
        return ""
    for name in _FIELDS[kind]:
        is_readable = _IS_READABLE.get(name)
        if not has_role(seen, name) or (is_readable and not is_readable(getattr(seen, name))):
            return ""
    return kind


def is_routine(seen: object) -> bool:
    """Return whether an observation is of a documented kind that is too common to mention."""
    return bool(documented_kind(seen, _ROUTINE))
