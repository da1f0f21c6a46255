"""Guesses the bundled checks that a class of no family promises, and drops those that do not fit.

Suppose that a class has the fields ``role`` and ``view``, so we guess ``one-leader-per-term``. If
its roles are "primary" and "backup", that check can never hold. Nobody asked for it, so it must not
make the class's campaign inconclusive: it is dropped, and the report says why.

A check is dropped only for what no fault can change. A pilot in which nobody leads is no such
reason, because a node may take over after a crash.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from types import FunctionType

from splitbrain._runtime.introspection.code_names import nested_code
from splitbrain.protocols.contract import OBSERVATION_ROLES, declaration_of
from splitbrain.protocols.standing import TERM_FIELDS, peek
from splitbrain.scenarios.checks.declared_checks import declared_in
from splitbrain.scenarios.checks.hints.suitable import has_field, suitable_checks
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.user_defined.caller_checks import CALLERS
from splitbrain.scenarios.process.emitted_values import emitted_values, reachable_from
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.searches.pilots import run_once
from splitbrain.scenarios.traffic.argument_syntax import is_record, record_fields
from splitbrain.sim.check.elections import BECAME

_OBSERVATIONS = {
    "agreement": ("Proposed", "Chosen", "Decided"),
    "mutual-exclusion": ("Entered", "Left"),
    "snapshots": ("Recorded",),
}
_ONE_LEADER, _EVENTUAL_LEADER = "one-leader-per-term", "eventual-leader"
_NO_LEADER = 'no `role` is called "leader"; a property named `role` can translate the names'


def guess_checks(kinds: Kinds) -> list[str]:
    """Return the bundled checks that a protocol plainly promises, although it does not say so."""
    suitable = suitable_checks(kinds)
    guessed = [check for check in _OBSERVATIONS if not _describe_extra_field(kinds, check)]
    # These two are weaker guesses, since `data` may be a shard, and a leader needed only at times.
    may_guess_weakly = not (declared_in(kinds) or CALLERS in suitable)
    if _has_role_and_term(kinds):
        guessed.append(_ONE_LEADER)
    if may_guess_weakly and any(has_field(cls, "role") for cls in kinds.classes):
        guessed.append(_EVENTUAL_LEADER)
    if may_guess_weakly and not kinds.named:
        guessed.append("converged")
    return [check for check in suitable if check in guessed or check == CALLERS]


def find_misfits(kinds: Kinds, raw: Raw, guessed: Collection[str]) -> dict[str, str]:
    """Say why each check that the protocol's names suggest does not fit, unless it is declared.

    ``raw`` is the data of the general search, and its ``checks`` include the ``guessed`` ones.
    """
    declared = {one.check for one in declared_in(kinds)}
    suitable = suitable_checks(kinds)
    reasons = {
        check: _describe_extra_field(kinds, check) for check in _OBSERVATIONS if check in suitable
    }
    if _has_role_and_term(kinds) and _ONE_LEADER not in suitable and not _mentions_leader(kinds):
        reasons[_ONE_LEADER] = _NO_LEADER
    doubted = [check for check in guessed if check != CALLERS and check not in declared]
    if doubted:
        pilot = run_once({**raw, "faults": [], "episodes": None})
        for check, result in pilot.checks:
            if check in doubted and result.verdict == "unknown":
                reasons[check] = _describe_misfit(kinds, pilot, check)
    dropped = {check: why for check, why in reasons.items() if why and check not in declared}
    # With nothing left to check, the campaign must stay inconclusive.
    return dropped if declared or set(guessed) - set(dropped) else {}


def _has_role_and_term(kinds: Kinds) -> bool:
    has_role = any(has_field(cls, "role") for cls in kinds.classes)
    return has_role and any(has_field(cls, term) for cls in kinds.classes for term in TERM_FIELDS)


def _describe_extra_field(kinds: Kinds, check: str) -> str:
    """Name a field that a check would ignore, such as the slot in ``Decided(slot, value)``."""
    for cls in filter(is_record, emitted_values(kinds.classes)):
        name = _kind(cls)
        if name in _OBSERVATIONS[check]:
            documented = {*OBSERVATION_ROLES[name], *declaration_of(cls).fields.values()}
            for field in record_fields(cls):
                if field not in documented:
                    return (
                        f"it would ignore `{field}` in {cls.__name__}; if it may, "
                        f'add "{check}" to `always` in @sb.contract'
                    )
    return ""


def _describe_misfit(kinds: Kinds, pilot: RunResult, check: str) -> str:
    """Say why a check that a pilot left inconclusive cannot hold in any run; "" if it might."""
    if check in (_ONE_LEADER, _EVENTUAL_LEADER):
        if not _mentions_leader(kinds):
            return _NO_LEADER
        return _describe_unreadable_term(pilot) if check == _ONE_LEADER else ""
    contract = CHECKS[check].contract
    if contract is None:
        return ""
    if expected := contract.mismatch(pilot):
        return f"it needs {expected}"
    if check == "mutual-exclusion":
        declared = (kind for cls in kinds.classes for kind in declaration_of(cls).emits)
        if "Left" not in (*declared, *map(_kind, emitted_values(kinds.classes))):
            return "no node emits Left"
    return ""


def _describe_unreadable_term(pilot: RunResult) -> str:
    processes = [node.process for node in pilot.cluster.nodes.values()]
    terms = [(name, peek(process, name)) for process in processes for name in TERM_FIELDS]
    known = [(name, term) for name, term in terms if term is not None]
    if not known or any(type(term) is int or isinstance(term, tuple) for _, term in known):
        return ""
    name, term = known[0]
    return f"it needs `{name}` as an integer or a tuple, got {type(term).__name__}"


def _mentions_leader(kinds: Kinds) -> bool:
    """Return whether the classes' code has a word by which a node could say that it leads."""
    words = (word for one in reachable_from(kinds.classes) for word in _words_of(one))
    return any(word.lower() == "leader" or word == BECAME for word in words)


def _words_of(one: object) -> Iterator[str]:
    if isinstance(one, str):
        yield one
    elif isinstance(one, type):
        yield _kind(one)
        if issubclass(one, Enum):
            yield from one.__members__
    elif isinstance(one, tuple | frozenset | Mapping):
        for item in one:
            yield from _words_of(item)
    elif isinstance(one, FunctionType):
        for code in nested_code(one.__code__):
            yield from _words_of(code.co_consts)


def _kind(cls: type) -> str:
    return declaration_of(cls).kind or cls.__name__
