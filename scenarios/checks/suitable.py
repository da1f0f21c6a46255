"""Decide which checks can reach a verdict on a protocol, from its classes alone.

A check suits a protocol that has what the check reads: the observations of its contract, some
fields, or a history of operations. Protocols need not declare their observations, so these are
estimated from what their code mentions. The answer serves only to write error messages, and never
to refuse a check.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map
from splitbrain.scenarios.checks import contracts
from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.definition import Check
from splitbrain.scenarios.checks.isolation import PARAMETERS as ISOLATION_PARAMETERS
from splitbrain.scenarios.checks.registry import watch_keys_of
from splitbrain.scenarios.process.emitted_values import emitted_values
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.traffic.spec import COMMANDS


@dataclass(frozen=True, slots=True)
class _Features:
    """What the processes of a scenario offer to checks."""

    kinds: Kinds
    observations: frozenset[str]
    operations: frozenset[type]

    @classmethod
    def of(cls, kinds: Kinds) -> _Features:
        classes = kinds.classes
        found = {declaration_of(one).kind or one.__name__ for one in emitted_values(classes)}
        declared = {kind for one in classes for kind in declaration_of(one).emits}
        operations = {operation for one in classes for operation in spec_of(one).operations}
        return cls(kinds, frozenset(found | declared), frozenset(operations))

    def has_fields(self, *roles: str) -> bool:
        """Return whether some class has all these fields, perhaps under names that it declares."""
        return any(all(_has_field(cls, role) for role in roles) for cls in self.kinds.classes)

    @property
    def has_clients(self) -> bool:
        return bool(self.kinds.serving or self.kinds.callers)

    @property
    def has_calls(self) -> bool:
        return self.has_clients or bool(self.operations)

    @property
    def stores_data(self) -> bool:
        names = {operation.__name__.lower() for operation in self.operations}
        return self.has_clients or ("get" in names and names <= COMMANDS.keys())

    @property
    def replicates_data(self) -> bool:
        # Transactions run on shards, each of which has data of its own.
        return self.has_fields("data") and Transact not in self.operations

    @property
    def has_leader(self) -> bool:
        return "leader" in self.kinds.roles

    @property
    def has_log(self) -> bool:
        if self.has_fields("log", "commit_index") or self.has_fields("chosen", "last_applied"):
            return True
        return any(map(_has_chosen_slots, self.kinds.classes))

    @property
    def speaks_maelstrom(self) -> bool:
        return "maelstrom" in self.kinds.protocols


def _has_field(cls: type, role: str) -> bool:
    name = declaration_of(cls).fields.get(role, role)
    return name is not None and (name in spec_of(cls).fields or hasattr(cls, name))


def _has_chosen_slots(cls: type) -> bool:
    """Return whether ``chosen`` starts as a log. In single-decree Paxos it is one value."""
    name = declaration_of(cls).fields.get("chosen", "chosen")
    return name is not None and isinstance(spec_of(cls).defaults.get(name), Log | Map | tuple)


# The checks whose input neither a contract nor their parameters describe.
_CONDITIONS: Mapping[str, Callable[[_Features], bool]] = {
    "replicated-log": lambda features: features.has_log,
    "progress": lambda features: features.has_calls,
    "recovers": lambda features: features.has_clients,
    "jobs": lambda features: bool(features.kinds.callers),
    "eventual-leader": lambda features: features.has_leader,
    "one-leader-per-term": lambda features: features.has_leader,
    "raft-logs": lambda features: False,  # it reads only `watch`
    "atomic-transactions": lambda features: Transact in features.operations,
    "maelstrom": lambda features: features.speaks_maelstrom,
    "converged": lambda features: features.replicates_data,
}


def suitable_checks(kinds: Kinds) -> list[str]:
    """Return the bundled checks that suit a scenario's protocols, in the order of the registry."""
    features = _Features.of(kinds)
    return [name for name, check in BUNDLED_CHECKS.items() if _suits(check, features)]


def _suits(check: Check, features: _Features) -> bool:
    watch_keys = watch_keys_of(check)
    if watch_keys and features.kinds.watched.issuperset(watch_keys):
        return True
    if check.contract is not None:
        return _meets(check.contract, features.observations)
    if "that" in check.parameters:
        return True
    if "model" in check.parameters:  # a consistency model
        return features.stores_data and not features.speaks_maelstrom
    if check.parameters is ISOLATION_PARAMETERS:
        return Transact in features.operations
    return _CONDITIONS[check.id](features)


def _meets(contract: contracts.Contract, observations: frozenset[str]) -> bool:
    needed = contract.required or tuple(contract.absences.values())[:1]
    if contract is contracts.CONSENSUS:  # a commit protocol emits `Decided` too, but with no value
        needed += ("Proposed",)
    return all(not observations.isdisjoint(choices.split("|")) for choices in needed)
