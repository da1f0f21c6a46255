"""Recognizes the documented observations by their fields, and lists all other observations."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from typing import Any

from splitbrain.protocols.contract import field_of, has_role, kind_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    format_repeats,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.values import as_data
from splitbrain.sim.check.commit import parse_vote_or_decision
from splitbrain.sim.check.stream import NodeEvent
from splitbrain.sim.programs.output import TRACE_ONLY

_OF_TRANSACTIONS = {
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
    **_OF_TRANSACTIONS,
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


def _is_configuration(value: object) -> bool:
    return _are_names(field_of(value, "voters")) and _are_names(field_of(value, "learners") or ())


_IS_READABLE: Mapping[str, Callable[[object], bool]] = {
    "peer": lambda value: isinstance(value, str),
    "configuration": _is_configuration,
    "participants": _are_names,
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


def observation_facts(
    stream: Iterable[tuple[int, str, Any, int]], has_transactions: bool
) -> Iterator[Fact]:
    """Yield the observations that no other fact covers, such as those that users define."""
    for at, node, seen, _ in stream:
        known = documented_kind(seen)
        is_covered = known and (has_transactions or known not in _OF_TRANSACTIONS)
        if not is_covered and type(seen) is not NodeEvent:
            data = as_data(seen)
            kind = "a message" if type(data) is str else kind_of(seen)
            text = repr(data) if type(data) is str else kind + _format_fields(data)
            yield Fact(at, "observation", _describe_observations, (node,), text, kind, label=kind)


def _format_fields(data: object) -> str:
    """Format the scalar fields only, to keep the line short."""
    values = [*data.items()][1:] if isinstance(data, dict) and "$" in data else []
    shown = [f"{name}={v!r}" for name, v in values if type(v) in (bool, int, float, str)]
    return f"({', '.join(shown)})" if shown else ""


def _describe_observations(facts: Sequence[Fact]) -> str:
    def listed(groups: Mapping[str, Sequence[Fact]]) -> str:
        return "; ".join(
            f"{with_verb(nodes_of(same), 'reports', 'report')} {text}{format_repeats(same)}"
            for text, same in groups.items()
        )

    kinds = group_by(facts, lambda fact: fact.label)
    counts = ", ".join(f"{len(same):,} × {kind}" for kind, same in kinds.items())
    total = f"{format_nodes(nodes_of(facts))}: {counts}"
    return first_fitting(listed(group_by(facts, lambda fact: fact.text)), listed(kinds), total)
