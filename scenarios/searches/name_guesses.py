"""Recognizes the role and the log of a store that has names of its own for them.

The role is recognized by its values, and Raft's other fields by a list of spellings. That list is
closed: there is always another spelling, and a pass says which name it lacked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any, NamedTuple

from splitbrain._runtime.text import join_with_and, join_with_or
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.contract import field_of, has_role, is_name_free
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.standing import peek, role_of
from splitbrain.protocols.values import MAPS, Log
from splitbrain.scenarios.runs.acknowledgements import Acknowledgements
from splitbrain.scenarios.runs.broken_rules import broken_rule_fields
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.replicated_log import FIELDS
from splitbrain.sim.check.replicated_log.watcher import UNREAD_LOG
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated

_ROLE_VALUES = ("leader", "follower", "primary", "backup")
_SPELLINGS = {  # in lower case, without underscores
    "current_term": ("currentterm", "curterm", "term", "termnumber"),
    "voted_for": ("votedfor",),
    "log": ("log", "logs", "raftlog", "entries", "logentries"),
    "commit_index": ("commitindex", "commitidx", "committedindex", "commitlength"),
    "last_applied": ("lastapplied",),
    "match_index": ("matchindex",),
    "chosen": ("decided", "decisions"),
}
_INDEXES = ("commit_index", "last_applied")
_NO_ENTRY = (0, -1)  # an index that starts elsewhere counts something else, such as a sentinel
_COMMIT_WITHIN_LOG = "commit ≤ last index"
_LEADER_PROPERTY = (
    'replace `role`, or its declaration, with a property `role` that returns "leader" while a '
    "server leads"
)
_MAX_MISSING = 2  # of Raft's five fields; other protocols have a role and a log too
_LEADERS_SHARE = 0.9  # of the writes; without a leader, the clients spread them by chance


class UnreadLog(NamedTuple):
    """Why ``replicated-log`` cannot read a store, and the documented names that it lacks."""

    why: str
    undeclared: tuple[str, ...] = ()


def guess_names(run: RunResult) -> dict[str, str]:
    """Map each documented name that the servers lack to the only field that fits it."""
    servers = _servers(run)
    if len({type(server) for server in servers}) != 1:
        return {}
    cls = type(servers[0])
    fields = spec_of(cls).fields
    fitting = {"role": _role_fields(servers, fields) or _role_fields(servers, _properties(cls))}
    for name, spellings in _SPELLINGS.items():
        fitting[name] = [own for own in fields if own.lower().replace("_", "") in spellings]
    for name in _INDEXES:
        fitting[name] = [one for one in fitting[name] if spec_of(cls).defaults[one] in _NO_ENTRY]
    # A record around a request may hold local data, such as the ballot in which it was learned.
    fitting["chosen"] = [own for own in fitting["chosen"] if _is_log_of_requests(servers, own)]
    guessed = {
        name: own[0] for name, own in fitting.items() if len(own) == 1 and is_name_free(cls, name)
    }
    return {name: guessed[name] for name in _useful_guesses(servers[0], list(guessed))}


def _useful_guesses(server: Any, guessed: list[str]) -> list[str]:
    """Choose between Raft's names and ``chosen``. A log that is read anyway keeps its rules."""
    missing = _missing_fields(server)
    if not missing:
        return [name for name in guessed if name != "chosen"]
    if _has_chosen(server) and missing == ("role",):
        return []
    unguessed = [name for name in missing if name not in guessed]
    if _has_chosen(server) or (unguessed and "chosen" in guessed):
        return [name for name in guessed if name in ("role", "chosen")]
    is_raft = len(unguessed) <= _MAX_MISSING
    return [name for name in guessed if name == "role" or (is_raft and name != "chosen")]


def _is_log_of_requests(servers: list[Any], name: str) -> bool:
    logs = (getattr(server, name) for server in servers)
    return any(isinstance(one, Request) for log in logs if isinstance(log, Log) for one in log)


def _has_chosen(server: Any) -> bool:
    return isinstance(field_of(server, "chosen"), (Log, tuple, *MAPS))


def _servers(run: RunResult) -> list[Any]:
    processes = (run.cluster.nodes[node].process for node in run.scenario.kinds.servers)
    return [process for process in processes if process is not None]


def _properties(cls: type) -> tuple[str, ...]:
    return tuple(name for name in dir(cls) if isinstance(getattr(cls, name, None), property))


def _role_fields(servers: list[Any], names: tuple[str, ...]) -> list[str]:
    def words(name: str) -> Iterator[str]:
        for value in (peek(server, name) for server in servers):
            word = value.name if isinstance(value, Enum) else value
            # A field such as `voted_for` holds the id of a node, which may be called "leader".
            if isinstance(word, str) and not any(word == peek(one, "me") for one in servers):
                yield word.lower()

    return [name for name in names if any(word in _ROLE_VALUES for word in words(name))]


def has_acknowledging_leader(run: RunResult) -> bool:
    """Return whether one of several servers has acknowledged nearly all writes."""
    totals = run.cluster.get_or_create_shared_state(Acknowledgements).totals
    kinds = run.scenario.kinds
    has_choice = len(kinds.servers) > 1 and "leader" not in kinds.named
    return has_choice and max(totals.values(), default=0) > _LEADERS_SHARE * totals.total()


def refute_guesses(
    run: RunResult, result: Result | None, guessed: Mapping[str, str]
) -> UnreadLog | None:
    """Doubt the spellings if the logs look wrong under them in a pilot without faults.

    A field that counts differently is then likelier than a bug, and would fail every seed.
    """
    spelled = tuple(name for name in guessed if name in (*FIELDS, "chosen") and name != "role")
    is_beyond_log = _COMMIT_WITHIN_LOG in broken_rule_fields(run).get("tolerated", ())
    if not spelled or not (is_beyond_log or isinstance(result, Violated)):
        return None
    meanings = join_with_and([f"`{guessed[name]}` means `{name}`" for name in spelled])
    return UnreadLog(f"a run without faults breaks the log's rules if {meanings}", spelled)


def explain_unread_log(run: RunResult, result: Result | None) -> UnreadLog | None:
    """Explain the ``result`` of ``replicated-log`` in that pilot, unless it has read the logs."""
    why = result.why if isinstance(result, Unknown) else ""
    if isinstance(result, Ok):
        why = str(result.facts().get(UNREAD_LOG, ""))
    if result is not None and not why:
        return None
    reason = f"`replicated-log` was inconclusive without faults: {why}"
    if result is None or not _servers(run):
        return UnreadLog("a run without faults ended with an error")
    server = min(_servers(run), key=lambda one: len(_missing_fields(one)))
    missing = _missing_fields(server)
    if not missing:
        log = field_of(server, "log")
        entries = log if isinstance(log, Log | tuple) else ()
        records = [one for one in entries if hasattr(one, "__dataclass_fields__")]
        lacks_term = any(not hasattr(one, "term") for one in records)
        if not lacks_term and all(role_of(one) != "leader" for one in _servers(run)):
            return UnreadLog(f"{reason}; {_LEADER_PROPERTY}")
        return UnreadLog(reason, ("term",) if lacks_term else ())
    if _has_chosen(server):
        return UnreadLog(reason)
    name = type(server).__name__
    if len(missing) <= _MAX_MISSING:
        lacking = join_with_or([f"`{one}`" for one in missing])
        return UnreadLog(f"{name} has no field {lacking}", missing)
    if log_field := _growing_field(run, server):
        why = f"{name} does not say which commands in `{log_field}` are committed"
        return UnreadLog(why, (*missing, "chosen"))
    return UnreadLog(f"no field of {name} looks like one")


def _missing_fields(server: Any) -> tuple[str, ...]:
    return tuple(name for name in FIELDS if not has_role(server, name))


def _growing_field(run: RunResult, server: Any) -> str | None:
    """Return a field that is a `Log`, or a sequence with an item for each acknowledged write."""
    writes = run.cluster.get_or_create_shared_state(Acknowledgements).totals.total()
    least = max(writes, len(run.cluster.nodes) + 1)  # which excludes a table by node or client
    for name in spec_of(type(server)).fields:
        value = getattr(server, name)
        is_by_slot = isinstance(value, MAPS) and all(type(key) is int for key in value)
        is_sequence = is_by_slot or isinstance(value, tuple)
        if isinstance(value, Log) or (is_sequence and len(value) >= least):
            return name
    return None
