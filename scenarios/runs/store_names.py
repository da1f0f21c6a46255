"""What the search of a store made of its fields: the names it guessed, and what it could not find.

Suppose that a Raft keeps its role in a field ``state``. Its search records ``role: state`` under
the scenario's key ``fitted``. Whoever reads that scenario, such as a worker or a replay, then runs
the class as if it had declared ``@sb.contract(role="state")``. No other scenario is affected.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.contract import STATE_ROLES, declaration_of, is_name_free
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.sim.validation import FieldError

LOG_CHECK = "replicated-log"
_MEANINGS = {  # a likely field that means something else would convict a correct store, or not help
    "role": '`role` must be "leader" while a server leads',
    "commit_index": "`commit_index` must be the index of the last committed entry",
    "chosen": "`chosen` must hold only committed commands",
}


class LeaderSign(StrEnum):
    """How a search knows a store's leader."""

    ROLE = "role"
    ACKNOWLEDGEMENTS = "acknowledgements"
    NONE = "none"


@dataclass(frozen=True, slots=True)
class StoreNames:
    """What the pilots recognized in a store.

    Attributes:
        guessed: The class's own field for each documented name that it neither has nor declares.
        leader: How faults find its leader.
        unread_log: Why the logs cannot be compared, or "" if they can.
        undeclared: The documented names that its log needs. It is empty if it has no log. With
            ``chosen``, the other names are the alternative for a Raft.
    """

    guessed: Mapping[str, str] = field(default_factory=dict)
    leader: LeaderSign = LeaderSign.ROLE
    unread_log: str = ""
    undeclared: tuple[str, ...] = ()

    def to_value(self) -> dict[str, Any]:
        """Serialize to the value of ``fitted.names``."""
        return {
            "guessed": dict(self.guessed),
            "leader": self.leader.value,
            "unread_log": self.unread_log,
            "undeclared": list(self.undeclared),
        }

    def bind(self, kinds: Kinds) -> Kinds:
        """Give the guesses to the nodes that serve clients."""
        guessed = tuple(sorted(self.guessed.items()))
        infers_leader = self.leader is LeaderSign.ACKNOWLEDGEMENTS
        bound = []
        for kind in kinds:
            protocol = replace(kind.protocol, guessed=guessed, infers_leader=infers_leader)
            bound.append(replace(kind, protocol=protocol) if kind in kinds.serving else kind)
        return Kinds(tuple(bound))


def parse_store_names(value: object) -> StoreNames:
    """Parse ``fitted.names``, or raise FieldError."""
    match value:
        case {
            "guessed": {**guessed},
            "leader": str(leader),
            "unread_log": str(unread_log),
            "undeclared": [*undeclared],
        } if (
            leader in tuple(LeaderSign)
            and all(name in STATE_ROLES for name in (*guessed, *undeclared))
            and all(isinstance(own, str) for own in guessed.values())
        ):
            fields = {str(name): str(own) for name, own in guessed.items()}
            return StoreNames(fields, LeaderSign(leader), unread_log, tuple(undeclared))
    raise FieldError(value, "what splitbrain wrote here", hint="remove this key")


def name_remarks(scenario: Scenario, names: StoreNames) -> Iterator[Remark]:
    """Say what was guessed, and what a pass does not cover for want of a name."""
    # The class may have been edited since, so ask it which guesses still apply.
    declarations = [declaration_of(cls) for cls in scenario.right.classes]
    guesses = [
        f"`{one.fields[name]}` means `{name}`" for one in declarations for name in one.guessed
    ]
    if names.leader is LeaderSign.ACKNOWLEDGEMENTS:
        guesses.append("the leader is the server that last acknowledged a write")
    if guesses:
        yield Remark(f"guessed that {join_with_and(list(dict.fromkeys(guesses)))}", Kind.PREMISE)

    gaps: list[str] = []
    for_leader: tuple[str, ...] = ()
    for_log: tuple[str, ...] = ()
    if names.leader is LeaderSign.NONE:
        gaps.append("no leader was found to aim faults at")
        if all(is_name_free(cls, "role") for cls in scenario.right.classes):
            for_leader = ("role",)
    if names.unread_log and all(spec.id != LOG_CHECK for spec in scenario.checks):
        gaps.append(f"no log was compared, because {names.unread_log}")
        for_log = names.undeclared
    if gaps:
        # The declaration is no `advice`, which a report shows for only one of its remarks.
        yield Remark(f"{', and '.join(gaps)}{_advice(for_leader, for_log)}", Kind.LIMIT)


def _advice(for_leader: tuple[str, ...], for_log: tuple[str, ...]) -> str:
    names = (*for_leader, *for_log)
    if not names:
        return ""
    condition = "if it has a leader, " if not for_log else ""
    place = " on the class of an entry" if names == ("term",) else ""
    advice = f"{condition}declare {_declaration(names)}{place}"
    if "chosen" in for_log and len(for_log) > 1:
        for_raft = _declaration(tuple(name for name in names if name != "chosen"))
        for_others = _declaration((*for_leader, "chosen"))
        advice = f"for a Raft, declare {for_raft}, and for another design {for_others}"
    if meanings := [text for name, text in _MEANINGS.items() if name in names]:
        advice += f". A FIELD may be a property; {join_with_and(meanings)}"
    return f"; {advice}"


def _declaration(names: tuple[str, ...]) -> str:
    arguments = ", ".join(f'{name}="FIELD"' for name in dict.fromkeys(names))
    return f"`@sb.contract({arguments})`"
