"""Makes crudely wrong subclasses of a process class, from its declarations alone.

Any command can name one as ``PROTOCOL__KIND__TARGET``:

    splitbrain run FILE --set protocol=tests.sabotage.defects:raft__mute__Get

| kind | target | the subclass |
|---|---|---|
| drop | an operation | neither performs nor answers it |
| mute | an operation | performs it, and never answers |
| fake | an operation | answers ``ok()`` at once, without performing it |
| refuse | an operation | answers with a failure at once |
| blank | an operation | performs it, and leaves the value out of the answer |
| ignore | a message, or an inner process's observation | does not handle it |
| skip | a timer | does not handle it |
| forget | a durable field | loses it at each restart |
| stall | ``NODE_N`` or ``all_N`` | handles nothing after N steps since its boot |
| zombie | a node, or ``all`` | handles nothing after its first restart |
| coldboot | ``all`` | does not run ``on_start`` after a restart |
| nothing | ``all`` | does nothing at all |
| control | ``all`` | is correct, and takes a census of the events that it handles |
"""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

import splitbrain as sb
from splitbrain.protocols.consensus.pbft.messages import ClientRequest
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.registry import resolve

CALL_DEFECTS = ("drop", "mute", "fake", "refuse", "blank")
_IMMEDIATE_ANSWERS = {"fake": sb.ok(), "refuse": sb.fail("refused")}
_DECORATORS = {
    "handlers": sb.on,
    "timers": sb.on_timer,
    "operations": sb.on_operation,
    "observations": sb.on_observation,
}


class Defect(NamedTuple):
    kind: str
    target: str = "all"

    def __str__(self):
        return f"{self.kind} {self.target}"


@dataclass
class Census:
    """What the subclasses did since `clear`. They only write to it, so it changes no run.

    Attributes:
        has_acted: Whether the defect made a difference to a step.
        possible: The defects that would have made one, as found by the control.
    """

    has_acted: bool = False
    possible: set[Defect] = field(default_factory=set)

    def clear(self):
        self.has_acted = False
        self.possible = set()


CENSUS = Census()


class _AnswerFilter:
    """A context that withholds or blanks the answers to the calls that a node has marked."""

    def __init__(self, ctx, node, defect):
        self._ctx, self._node, self._defect = ctx, node, defect

    def __getattr__(self, name):
        return getattr(self._ctx, name)

    def reply(self, call_id, outcome):
        if (outcome := self._filter(call_id, outcome)) is not None:
            self._ctx.reply(call_id, outcome)

    def send(self, dst, message):
        if type(message) is sb.Response:
            outcome = self._filter((dst, message.session, message.sequence), message.outcome)
            if outcome is None:
                return
            message = replace(message, outcome=outcome)
        self._ctx.send(dst, message)

    def _filter(self, key, outcome):
        operation = self._node.marked_calls.get(key)
        if operation is None or outcome.kind != "ok":
            return outcome
        has_value = outcome.value is not None
        if self._defect.kind == "control":
            if has_value:
                CENSUS.possible.add(Defect("blank", operation))
            return outcome
        if self._defect.kind == "blank":
            CENSUS.has_acted |= has_value
            return sb.ok()
        CENSUS.has_acted = True
        return None


def _name_of(node):
    return getattr(node, "me", "all")  # a class that runs on a single node need not know its name


def _has_stopped(node, defect):
    who, _, limit = defect.target.partition("_")
    if who not in ("all", _name_of(node)):
        return False
    if defect.kind == "stall":
        return node.steps_taken > int(limit)
    return defect.kind == "nothing" or (defect.kind == "zombie" and node.times_booted > 1)


def _intercept_call(node, ctx, defect, table, args):
    """Return whether the defect swallows an event that carries a client's call."""
    event = args[-1]
    if table == "operations":
        key, call = args
    elif type(event) is sb.Request:
        key, call = (event.client, event.session, event.sequence), event.command
    elif type(event) is ClientRequest:  # PBFT authenticates its answers, so we can only drop a call
        dropped = Defect("drop", type(event.signed.value.command).__name__)
        CENSUS.possible.add(dropped)
        return defect == dropped
    else:
        return False
    operation = type(call).__name__
    if defect.kind == "control":
        CENSUS.possible.update(Defect(kind, operation) for kind in CALL_DEFECTS if kind != "blank")
    elif defect.kind not in CALL_DEFECTS or defect.target != operation:
        return False
    if defect.kind in ("control", "mute", "blank"):
        node.marked_calls = node.marked_calls.set(key, operation)
        return False
    if answer := _IMMEDIATE_ANSWERS.get(defect.kind):
        if table == "operations":
            ctx.reply(key, answer)
        else:
            ctx.send(event.client, sb.Response(event.session, event.sequence, answer))
    return True


def _intercept(node, ctx, defect, table, args):
    """Return whether the defect swallows an event. ``args`` are those of its handler."""
    if defect.kind in ("stall", "control"):
        node.steps_taken += 1
    if table != "operations":
        unhandled = Defect("skip" if table == "timers" else "ignore", type(args[-1]).__name__)
        CENSUS.possible.add(unhandled)
        if defect == unhandled:
            return True
    return _has_stopped(node, defect) or _intercept_call(node, ctx, defect, table, args)


def _wrap_handler(handler, defect, table):
    def handle(self, ctx, *args):
        if _intercept(self, ctx, defect, table, args):
            CENSUS.has_acted = True
        elif defect.kind in ("control", "mute", "blank"):
            handler(self, _AnswerFilter(ctx, self, defect), *args)
        else:
            handler(self, ctx, *args)

    return handle


def _wrap_on_start(base, defect):
    spec = spec_of(base)

    def on_start(self, ctx):
        self.times_booted += 1
        is_restart = self.times_booted > 1
        if is_restart:
            CENSUS.possible |= {
                Defect("coldboot"),
                Defect("zombie"),
                Defect("zombie", _name_of(self)),
            }
        for name in spec.durable:
            if getattr(self, name) != spec.defaults[name]:
                CENSUS.possible.add(Defect("forget", name))
                if defect == Defect("forget", name):
                    CENSUS.has_acted = True
                    setattr(self, name, spec.defaults[name])
        if defect.kind == "nothing" or (defect.kind == "coldboot" and is_restart):
            CENSUS.has_acted = True
        elif hasattr(base, "on_start"):
            base.on_start(self, ctx)

    return on_start


def _make_subclass(base, defect, name):
    # Every subclass has the same fields, so until its defect acts, its run is that of the control.
    fields = {
        "steps_taken": sb.volatile(0),
        "marked_calls": sb.volatile(sb.Map()),
        "times_booted": sb.durable(0),
    }
    body = {**fields, "__annotations__": dict.fromkeys(fields, object), "__module__": __name__}
    body["on_start"] = _wrap_on_start(base, defect)
    for table, decorator in _DECORATORS.items():
        for event_class, handler in getattr(spec_of(base), table).items():
            method = _wrap_handler(handler, defect, table)
            method.__name__ = f"on_{table}_{event_class.__name__}"
            body[method.__name__] = decorator(event_class)(method)
    return type(name, (base,), body)


def path_of(protocol, defect):
    """Return the ``module:Class`` of a bundled protocol's subclass with a defect."""
    return f"{__name__}:{protocol.replace('-', '_')}__{defect.kind}__{defect.target}"


def __getattr__(name):
    if name.startswith("_") or name.count("__") != 2:
        raise AttributeError(name)
    protocol, kind, target = name.split("__")
    base = resolve(protocol.replace("_", "-")).cls
    globals()[name] = _make_subclass(base, Defect(kind, target), name)
    return globals()[name]
