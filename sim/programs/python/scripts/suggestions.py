"""Suggests variables for ``watch``, from their names and from how they behaved in the run.

A message's field is never suggested, because it would make a correct program fail the checks: the
term of the last message is not the term of the node. No code of the program runs here, and no
reference to its objects is kept.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from splitbrain.protocols.api import MS
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.python.scripts.interpreter import interpreter_of

_MAX_SUGGESTIONS = 5
_MIN_INTERVAL_US = 50 * MS
_ROLES = frozenset({"leader", "candidate", "follower"})
_OUTCOMES = frozenset({"commit", "committed", "abort", "aborted"})
# For each key of `watch`, the shapes of a likely variable and patterns for its name, best first.
_LIKELY: Mapping[str, tuple[str, tuple[str, ...]]] = {
    "role": ("word bool int", ("role|is_?leader", "state", "status|leader|mode|type")),
    "term": ("int", ("cur.*term|^_*term", "epoch|ballot|view|round", "term")),
    "log": ("list dict", ("^_*(raft_?)?logs?$", "entries", "log")),
    "commit": ("int", ("commit_?(index|idx|len)", "commit")),
    "alive": ("dict set list", ("live|active", "member", "peer|node|neighbo")),
    "decisions": ("dict", ("decision|outcome", "tx|trans", "state|status|log")),
}


class _Reading(NamedTuple):
    """A value in brief: an integer or a size, and the word that it or its last item spells."""

    shape: str
    number: int = 0
    word: str = ""
    has_terms: bool = False  # whether its last item has a term, as an entry of a log does


@dataclass(slots=True)
class _Holder:
    """A container of variables: the globals, the instances of a class, or a dict.

    Its variables are suggested only if it appears to hold a node's state and not a message: it must
    have ``holds_state``, and must not be a class with several instances (``is_numerous``).
    """

    is_numerous: bool = False
    holds_state: bool = False


@dataclass(slots=True)
class _Variable:
    name: str
    holders: tuple[_Holder, ...]  # the outermost first
    last: dict[str, _Reading] = field(default_factory=dict)  # by node
    words: set[str] = field(default_factory=set)
    increases: int = 0
    has_decreased: bool = False

    def name_rank(self, key: str) -> int | None:
        patterns = enumerate(_LIKELY[key][1])
        return next((rank for rank, one in patterns if re.search(one, self.name.lower())), None)


class VariableHistory:
    """How the variables of a run's commands have behaved."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._holders: dict[str, _Holder] = {"": _Holder(holds_state=True)}
        self._variables: dict[str, _Variable] = {}  # by expression
        self._samples: dict[int, tuple[int, dict[str, _Reading]]] = {}  # the last one, by host

    def sample_if_due(self, host: Host) -> None:
        """Read a host's variables between two steps, less often as the run goes on."""
        now = self._cluster.now
        last_us, _ = self._samples.get(host.number, (None, None))
        if last_us is None or now - last_us >= max(_MIN_INTERVAL_US, now // 50):
            self._sample(host)

    def _sample(self, host: Host) -> None:
        _, before = self._samples.get(host.number, (0, {}))
        readings: dict[str, _Reading] = {}
        for expression, name, holders, value in self._find_variables(host):
            if expression in readings or (reading := _read(value)) is None:
                continue
            variable = self._variables.setdefault(expression, _Variable(name, holders))
            readings[expression] = variable.last[host.node.id] = reading
            if reading.word in _ROLES or reading.word in _OUTCOMES:
                variable.words.add(reading.word)
            old = before.get(expression, reading)
            variable.increases += reading.number > old.number
            variable.has_decreased |= reading.number < old.number
            # State changes in place, whereas each message is a new instance, which `is_numerous`
            # detects. Dicts are not counted, so a changed entry may just be another message. A dict
            # therefore needs stronger evidence: the role "follower", which messages seldom name.
            role = reading.word if reading.shape == "word" else ""
            if len(holders) == 1:
                holders[0].holds_state |= reading != old or role in _ROLES
            else:
                holders[1].holds_state |= role == "follower"
        self._samples[host.number] = self._cluster.now, readings

    def _find_variables(self, host: Host) -> Iterator[tuple[str, str, tuple[_Holder, ...], object]]:
        """Yield each global and attribute, and their entries, with its expression and name."""
        interpreter = interpreter_of(host)
        assert interpreter is not None
        modules = interpreter.overlay.current_modules().values()
        scopes = [("", vars(module)) for module in modules if type(module) is ModuleType]
        for name, count in interpreter.instances.created.items():
            instance = interpreter.instances.newest(name)
            holder = self._holders.setdefault(f"{name}.", _Holder())
            holder.is_numerous |= count > 1
            if instance is not None and not holder.is_numerous:
                holder.holds_state |= host.number not in self._samples and _is_actor(instance)
                scopes.append((f"{name}.", getattr(instance, "__dict__", {})))
        for prefix, scope in scopes:
            outer = self._holders[prefix]
            for name, value in _named_items(scope):
                yield prefix + name, name, (outer,), value
                if type(value) is dict:
                    is_state = bool(re.search("state|config", name.lower()))
                    inner = self._holders.setdefault(prefix + name, _Holder(holds_state=is_state))
                    for key, item in _named_items(value):
                        yield f"{prefix}{name}[{key!r}]", key, (outer, inner), item

    def suggest(self, nodes: Iterable[str], key: str) -> list[str]:
        """Return expressions that may suit a key of ``watch`` on these nodes, best first."""
        nodes = tuple(nodes)
        for node in nodes:
            host = getattr(self._cluster.nodes[node].guest, "host", None)
            if host is not None and interpreter_of(host) is not None:
                self._sample(host)
        return self._rank(nodes, key)[:_MAX_SUGGESTIONS]

    def _rank(self, nodes: tuple[str, ...], key: str) -> list[str]:
        roles = [] if key == "role" else self._rank(nodes, "role")
        role = self._variables[roles[0]] if roles else None
        scores: dict[str, tuple[int, ...]] = {}
        for expression, variable in self._variables.items():
            readings = [variable.last[node] for node in nodes if node in variable.last]
            is_state = all(one.holds_state and not one.is_numerous for one in variable.holders)
            has_shape = any(one.shape in _LIKELY[key][0].split() for one in readings)
            if is_state and has_shape and (score := _score(key, variable, readings, role)):
                is_apart = role is not None and role.holders[-1] is not variable.holders[-1]
                scores[expression] = (*score, is_apart, -len(readings), variable.increases)
        # A score's first item marks a last resort, which is suggested only if nothing else fits.
        likely = [expression for expression, score in scores.items() if not score[0]]
        return sorted(likely or scores, key=scores.__getitem__)


def _score(
    key: str, variable: _Variable, readings: list[_Reading], role: _Variable | None
) -> tuple[int, ...] | None:
    """Rate a variable for a key, with the lowest best. Return None if it cannot be right."""
    rank = variable.name_rank(key)
    is_unnamed, order = rank is None, rank or 0
    is_zero = all(one.number <= 0 for one in readings)
    if key in ("role", "decisions"):
        words = variable.words & (_ROLES if key == "role" else _OUTCOMES)
        return is_unnamed and not words, -len(words), is_unnamed, order
    if key == "alive":
        return is_unnamed, is_zero, order
    if key == "log":
        has_terms = any(one.has_terms for one in readings)
        has_texts = any(one.word for one in readings)
        return (
            None if is_unnamed and not has_terms else (is_unnamed, has_texts, not has_terms, order)
        )
    if variable.has_decreased:
        return None
    has_leader = role is not None and "leader" in role.words
    if key == "term" and has_leader and is_zero:  # an election would have raised it
        return None
    if is_unnamed and (key == "commit" or not variable.increases):
        return None
    return is_unnamed, not variable.increases, order


def _read(value: Any) -> _Reading | None:
    kind = type(value)
    if issubclass(kind, str | Enum) or kind.__name__.lower() in _ROLES:
        return _Reading("word", word=_word(value))
    if issubclass(kind, int):
        return _Reading("bool" if kind is bool else "int", int.__int__(value))
    if issubclass(kind, set):
        return _Reading("set", set.__len__(value))
    if issubclass(kind, dict):
        shape, size, last = "dict", dict.__len__(value), next(reversed(dict.values(value)), None)
    elif issubclass(kind, list | deque):
        base: Any = deque if issubclass(kind, deque) else list
        shape, size, last = "list", base.__len__(value), next(base.__reversed__(value), None)
    else:
        return _Reading("dict") if issubclass(kind, Mapping) else None
    return _Reading(shape, size, _word(last), "term" in _fields(last))


def _word(value: Any) -> str:
    """Return the text of a string, or the name of an enum member or of a role's class."""
    kind = type(value)
    if issubclass(kind, Enum):
        return str(value._name_).lower()
    if issubclass(kind, str):
        return str.lower(value)[-40:].rpartition(".")[2]
    return name if (name := kind.__name__.lower()) in _ROLES else ""


def _fields(value: object) -> Iterable[object]:
    if type(value) is dict:
        return value
    kind = type(value)
    own = object.__getattribute__(value, "__dict__") if kind.__dictoffset__ else {}
    return [*own, *vars(kind)]  # named tuple fields and slots are attributes of the class


def _is_actor(instance: object) -> bool:
    """Return whether an object has methods, and is no dataclass or model as messages often are."""
    members = vars(type(instance))
    is_record = not {"__dataclass_fields__", "__pydantic_fields__"}.isdisjoint(members)
    methods = (name for name, value in members.items() if type(value) is FunctionType)
    return not is_record and any(name[:2] != "__" for name in methods)


def _named_items(scope: dict[Any, Any]) -> list[tuple[str, Any]]:
    """Return the items whose keys look like the names of variables, and not of constants."""
    return [
        (name, value)
        for name, value in scope.items()
        if type(name) is str and name.isidentifier() and name[:2] != "__"
        if not name.isupper() or issubclass(type(value), Mapping)
    ]
