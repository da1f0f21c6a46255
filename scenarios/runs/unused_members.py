"""Finds a method or an attribute that a user added to a bundled protocol, and that has no effect.

Suppose that a subclass of ``PushHeartbeat`` sets ``interval`` instead of ``interval_us``. A pass is
then about the bundled class, and not about the user's change, so the run is inconclusive.

That must not be a guess. An invariant or a test may use a member that no run does, so we search the
source of all the user's imported modules for its name. If a class has no source, or its module
computes the names that it looks up, we cannot tell, and the verdict stands.
"""

from __future__ import annotations

import ast
import linecache
import os
import re
import sys
from collections.abc import Iterator
from functools import cache, lru_cache
from typing import TYPE_CHECKING

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain._runtime.introspection.none_analysis import is_bundled
from splitbrain._stored_names import is_ours
from splitbrain.protocols.hints import own_annotations
from splitbrain.scenarios.process import user_methods
from splitbrain.scenarios.process.ignore_comments import SILENCED
from splitbrain.scenarios.process.user_methods import IdleMember
from splitbrain.sim.validation import did_you_mean

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.sim.cluster import Cluster

UNUSED_MEMBER = "unused-member"
"""The rule by which such a run is inconclusive."""
_KEYS_THAT_NAME_FIELDS = ("checks", "sometimes", "metrics", "faults")
_PLAIN_DECORATORS = ("property", "staticmethod", "classmethod", "override")


def describe_unused_member(scenario: Scenario, cluster: Cluster) -> str:
    """Describe the first such member of a finished run's classes, or return ""."""
    calls = cluster.get_or_create_shared_state(user_methods.MethodCalls)
    attributes = (one for cls in calls.variants for one in _added_attributes(cls))
    for member in (*calls.unreachable, *attributes):
        if member.is_hidden or not _may_be_used(member, scenario):
            return member.description
    return ""


def _may_be_used(member: IdleMember, scenario: Scenario) -> bool:
    own = _source_of(member.owner.__module__)
    if not own or _names(own, member.name) or _computes_names(own):
        return True
    settings = repr([scenario.raw.get(key) for key in _KEYS_THAT_NAME_FIELDS])
    if member.name in re.findall(r"\w+", settings):
        return True
    sources = map(_source_of, [*sys.modules])
    return any(member.name in source and _names(source, member.name) for source in sources)


@lru_cache(maxsize=128)
def _added_attributes(cls: type) -> tuple[IdleMember, ...]:
    """Return the attributes, parameters and fields of a class that its bundled bases lack."""
    bundled = [base for base in cls.__mro__ if is_bundled(base)]
    inherited = {name for base in bundled for name in dir(base)}
    inherited.update(*(own_annotations(base) for base in bundled))
    added = []
    for owner in (base for base in cls.__mro__ if base not in bundled):
        source = _source_of(owner.__module__)
        for target in _assigned_in_class(source, owner.__name__):
            name, line = target.id, source.split("\n")[target.lineno - 1]
            is_ours_to_read = name in user_methods.LOOKED_UP or name.startswith("__")
            if name in inherited or is_ours_to_read or SILENCED.search(line):
                continue
            file = os.path.basename(str(sys.modules[owner.__module__].__file__))
            text = (
                f"{owner.__name__}.{name} ({file}:{target.lineno}) has no effect: it overrides "
                "nothing, and nothing reads it"
            )
            hint = did_you_mean(name, sorted(inherited)) or user_methods.HOW_TO_KEEP
            added.append(IdleMember(owner, name, f"{text}; {hint}"))
    return tuple(added)


def _assigned_in_class(source: str, name: str) -> Iterator[ast.Name]:
    """Yield the targets of the assignments in the body of a class, if only one has that name."""
    classes = (node for node in ast.walk(_parse(source)) if isinstance(node, ast.ClassDef))
    bodies = [node.body for node in classes if node.name == name]
    for statement in bodies[0] if len(bodies) == 1 else ():
        match statement:
            case ast.Assign([ast.Name() as target]) | ast.AnnAssign(ast.Name() as target):
                yield target


def _source_of(module: str) -> str:
    """Return the text of a module, or "" if it is not the user's."""
    file = getattr(sys.modules.get(module), "__dict__", {}).get("__file__")
    if isinstance(file, str) and not is_ours(module) and _is_users_file(file):
        return "".join(linecache.getlines(file))
    return ""


_is_users_file = cache(is_user_code)


@lru_cache(maxsize=128)
def _parse(source: str) -> ast.AST:
    try:
        return ast.parse(source)
    except SyntaxError:  # the user is editing the file
        return ast.Module([], [])


@lru_cache(maxsize=1024)
def _names(source: str, name: str) -> bool:
    """Return whether source code has a name, other than in the definitions of that name."""

    def has_name(node: ast.AST) -> bool:
        match node:
            case ast.FunctionDef(defined) if defined == name:  # a decorator may register it
                return any(ast.unparse(one) not in _PLAIN_DECORATORS for one in node.decorator_list)
            case ast.Attribute(attr=word) | ast.Name(word, ast.Load()) if word == name:
                return True
            case ast.Constant(str(text)) if " " not in text:  # a name or a path, and not prose
                return name in re.split("[.:]", text)
        return any(map(has_name, ast.iter_child_nodes(node)))

    return has_name(_parse(source))


@lru_cache(maxsize=128)
def _computes_names(source: str) -> bool:
    """Return whether source code has a lookup such as ``getattr(self, f"on_{kind}")``."""
    for node in ast.walk(_parse(source)):
        match node:
            case ast.Call(ast.Name("getattr"), [_, name, *_]) if not isinstance(name, ast.Constant):
                return True
    return False
