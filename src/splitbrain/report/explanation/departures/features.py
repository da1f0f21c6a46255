"""Decides whether an override is a small edit, or a part of a feature.

Suppose that followers collect their acknowledgements in a field, and send them from a timer of
their own. One method computes a wrong index, and the timer's handler sends it. A takeover at that
handler prevents the failure, but only because it switches the whole feature off. It would prevent
any bug in the feature, so it does not say which line is wrong, and neither may the report.

The rule reads only the code. It begins at the blamed override, and follows the helpers, fields,
messages and timers that the subclass has added to every method that shares one of them.
"""

from __future__ import annotations

import inspect
from typing import NamedTuple

from splitbrain._compat.inspection import function_of, names_used
from splitbrain.protocols.spec import spec_of
from splitbrain.report.explanation.departures.overrides import Method, Subclass
from splitbrain.report.explanation.departures.statements import statements_by_line

_MAX_STATEMENTS_OF_EDIT = 11  # the largest edit among the bugs of `benchmarks.changes`
_OUTPUTS = frozenset({"send", "reply", "observe"})


class Feature(NamedTuple):
    """The names of the methods, fields, and messages or timers that belong together."""

    methods: tuple[str, ...]
    fields: frozenset[str]
    events: frozenset[str]


def feature_of(override: Method, subclass: Subclass) -> Feature | None:
    """Return the feature of which an override is a part, or None if it is a small edit."""
    fields = _own_fields(subclass)
    events = {one.__name__ for one in subclass.own_events if _can_act(one, subclass)}
    helpers = {one.name for one in subclass.methods} - {one.name for one in subclass.overrides}
    own = fields | events | helpers
    links = {
        method: (_names_in(method) | {method.name} | _handled(method, subclass)) & own
        for method in subclass.methods
    }
    reached = set(links[override])
    while more := {name for names in links.values() if names & reached for name in names} - reached:
        reached |= more
    methods = [one for one in subclass.methods if one == override or links[one] & reached]
    changed_statements = sum(_count_changed(one, subclass.base) for one in methods)
    if changed_statements <= _MAX_STATEMENTS_OF_EDIT and not reached & events:
        return None
    names = tuple(dict.fromkeys(one.name for one in methods))
    return Feature(names, frozenset(reached & fields), frozenset(reached & events))


def _own_fields(subclass: Subclass) -> set[str]:
    spec = spec_of(subclass.cls)
    return {*spec.fields, *spec.inner} - {*spec_of(subclass.base).declared}


def _can_act(event: type, subclass: Subclass) -> bool:
    """Return whether an event's handler can affect the protocol, as that of a counter cannot."""
    handler = spec_of(subclass.cls).timers.get(event)
    if handler is None:  # a message
        return True
    names = names_used(handler)
    spec = spec_of(subclass.base)
    inherited_timers = {timer.__name__ for timer in spec.timers}
    members = {*spec.declared, *dir(subclass.base), *(one.name for one in subclass.methods)}
    # A function that is given the context or the process could do anything.
    calls_function = any(inspect.isfunction(handler.__globals__.get(name)) for name in names)
    return calls_function or not names.isdisjoint(_OUTPUTS | inherited_timers | members)


def _handled(method: Method, subclass: Subclass) -> set[str]:
    """Return the names of the events that a method of this name handles."""
    spec = spec_of(subclass.cls)
    handlers = (*spec.handlers.items(), *spec.timers.items(), *spec.operations.items())
    return {event.__name__ for event, handler in handlers if handler.__name__ == method.name}


def _names_in(method: Method) -> set[str]:
    """Return the names that a method uses, also in the functions of its module that it calls."""
    function = method.function
    names = names_used(function)
    for name in [*names]:
        value = function.__globals__.get(name)
        if inspect.isfunction(value) and value.__globals__ is function.__globals__:
            names |= names_used(value)
        elif isinstance(value, type):  # it may have been imported under another name
            names.add(value.__name__)
        elif name in function.__globals__:  # such as a timer that is made only once
            names.add(type(value).__name__)
    return names


def _count_changed(method: Method, base: type) -> int:
    original = function_of(inspect.getattr_static(base, method.name, None))
    copied = {one.normalized for one in statements_by_line(original).values()} if original else ()
    own = statements_by_line(method.function).values()
    return len({one.line for one in own if one.normalized not in copied})
