"""Translates the clients' commands in a ``workload`` into the scripted calls of ``traffic``.

Suppose that a file for Raft has this entry, in the form that two-phase commit takes:

    workload: [{at: 1s, node: leader, invoke: Put, with: {key: x, value: 1}}]

A Raft server has no operation ``Put``. It takes that command only in a client's request, so we
remove the entry, and add a call:

    traffic: {calls: [{at: 1s, client: c1, server: leader, put: [x, 1]}]}

A run stores the translated data. An entry that names one of the protocol's own operations is never
translated, so a file that was valid without this module means what it did.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, replace
from math import inf
from typing import NamedTuple

from splitbrain.scenarios.model import Completion, Scenario
from splitbrain.scenarios.process.client_settings import NO_TRAFFIC
from splitbrain.scenarios.process.node_kinds import Kinds, parse_kinds
from splitbrain.scenarios.process.profiles import plain_sections
from splitbrain.scenarios.reading.draw_syntax import parse_draw
from splitbrain.scenarios.reading.setting_paths import Raw
from splitbrain.scenarios.traffic.custom_machines import servers_machine
from splitbrain.scenarios.traffic.generators import by_name
from splitbrain.scenarios.traffic.parse import is_client_name, parse_traffic
from splitbrain.scenarios.traffic.spec import (
    COMMANDS,
    MAX_CLIENTS,
    ScriptedCall,
    Traffic,
)
from splitbrain.scenarios.traffic.workload import call_of, invocable_by_name, parse_command_entry
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import (
    FieldError,
    FieldErrors,
    Path,
    format_flow,
    unknown_name_error,
)

_SYNONYMS = {"write": "put", "set": "put", "read": "get"}
KEYS_WITHOUT_LOAD = {"client", "machine", "workload", "balance", "keys", "pinned"}
"""The keys of ``traffic`` that also apply to a script, and so ask for no generated operations."""


class _Call(NamedTuple):
    """One call of the entry with the index ``entry``. Its client is "" until one is chosen."""

    entry: int
    call: ScriptedCall


def read_scripted(written: Raw, read: Callable[[Raw], Scenario]) -> Scenario:
    """Build a scenario with ``read``, after translating the commands in its workload.

    Raises:
        FieldErrors: With the paths of the data as it was written.
    """
    entries = written.get("workload")
    if not isinstance(entries, list) or (kinds := _kinds_with_clients(written)) is None:
        return read(written)
    own = [name for cls in kinds.classes for name in invocable_by_name(cls)]
    scripted = [index for index, entry in enumerate(entries) if _is_for_client(entry, own)]
    if not scripted:
        return read(written)
    kept = [index for index in range(len(entries)) if index not in scripted]
    data = {**written, "workload": [entries[index] for index in kept] or None}
    section = None if written.get("traffic") == NO_TRAFFIC else written.get("traffic")
    try:
        machine = servers_machine(kinds, written.get("parameters") or {})
        traffic = parse_traffic({} if section is None else section, machine)
    except FieldError:  # the commands depend on this section, whose errors `read` reports
        return read(data)

    errors = _draw_errors(written)
    duration_us = _written_duration_us(written)
    calls: list[_Call] = []
    for index in scripted:
        try:
            of_entry = _calls_of(entries[index], traffic, own, duration_us)
            calls += (_Call(index, call) for call in of_entry)
        except FieldError as error:
            errors += error.with_path_prefix("workload", index).errors
    has_load = section is not None and not (section and section.keys() <= KEYS_WITHOUT_LOAD)
    key = "also" if has_load and not traffic.calls else "calls"
    n_earlier = len(getattr(traffic, key))
    calls = _with_clients(calls, traffic, taken=len(traffic.names) if has_load else 0)
    section = dict(section or {})
    section[key] = [*section.get(key, ()), *(traffic.call_value(call) for _, call in calls)]
    if key == "calls" and "clients" in section:
        section["clients"] = max([traffic.clients, *(int(call.client[1:]) for _, call in calls)])
    # The calls have their clients by now, so no further ones may be assumed.
    section = plain_sections({**data, "traffic": section}, kinds).get("traffic", section)
    try:
        scenario = read({**data, "traffic": section})
    except FieldError as error:
        for one in error.errors:
            path = _written_path(one.path, kept, key, [None] * n_earlier + [*calls])
            errors.append(FieldError(one.given, one.allowed, path=path, hint=one.hint))
    if errors:
        raise FieldErrors(errors)
    # A sweep's overrides address the workload as it was written.
    as_written = {"name": scenario.name, "title": scenario.title, **written}
    completion = scenario.completion or Completion(as_written, scenario.raw, {}, (), ())
    return replace(scenario, completion=replace(completion, written=as_written))


def _kinds_with_clients(written: Raw) -> Kinds | None:
    """Return the protocols, if they serve the clients c1, c2, … of an ordinary ``traffic``."""
    try:
        kinds = parse_kinds(written.get("protocol"))
    except FieldError:
        return None
    return kinds if kinds.serving and not {"client", "maelstrom"} & {*kinds.protocols} else None


def _is_for_client(entry: object, own_operations: Sequence[str]) -> bool:
    if not isinstance(entry, Mapping):
        return False
    if "invoke" not in entry:
        return any(_SYNONYMS.get(key, key) in COMMANDS for key in entry)
    return str(entry["invoke"]).lower() not in map(str.lower, own_operations)


def _calls_of(
    entry: Raw, traffic: Traffic, own_operations: Sequence[str], duration_us: int | None
) -> list[ScriptedCall]:
    commands = by_name(traffic.commands)
    if "invoke" not in entry:
        hint = f"write {format_flow(_respelled(entry, commands))}"
        raise FieldError(entry, "an entry with the keys at, node, invoke and with", hint=hint)
    name = str(entry["invoke"]).lower()
    command = commands.get(name) or commands.get(_SYNONYMS.get(name, name))
    if command is None:
        names = [*(cls.__name__ for cls in traffic.commands), *own_operations]
        error = unknown_name_error(entry["invoke"], names, "a client's command or an operation")
        hint = "name its state machine in `traffic.machine`" if name in COMMANDS else error.hint
        raise FieldError(error.given, error.allowed, path=("invoke",), hint=hint)
    if "client" in entry and not is_client_name(entry["client"]):
        raise FieldError(entry["client"], "a client, such as c1", path=("client",))
    unnamed = {key: value for key, value in entry.items() if key != "client"}
    try:
        item = parse_command_entry(unnamed, command, _parse_target, duration_us)
    except FieldError as error:
        raise FieldErrors(_with_example(error.errors, entry, command)) from None
    client, server = (item.node, None) if is_client_name(item.node) else (None, item.node)
    return [
        ScriptedCall(
            item.at_us + index * item.every_us,
            entry.get("client", client or ""),
            call_of(item, command, index + 1),
            server,
        )
        for index in range(item.times)
    ]


def _parse_target(value: object) -> str:
    """Return a client, a server or a role. The parser of ``traffic`` checks that it exists."""
    if isinstance(value, Mapping) and value.keys() == {"role"}:
        value = value["role"]
    if isinstance(value, str):
        return value
    hint = "leave this key out to let the client find a server"
    if isinstance(value, Mapping) and "role" in value:
        hint = f"write `node: {value['role']}`"
    elif type(value) is int:
        hint = f"write `node: n{value}`"
    raise FieldError(value, "one server, role or client, such as n1, leader or c1", hint=hint)


def _with_example(errors: Sequence[FieldError], entry: Raw, command: type) -> Sequence[FieldError]:
    """Replace the errors about missing or misplaced arguments by one that shows them."""
    names = [field.name for field in fields(command)]
    others = [error for error in errors if error.path[0] not in ("with", *names)]
    given = entry.get("with") or {name: entry[name] for name in names if name in entry}
    arguments = _arguments(command, given)
    if len(others) == len(errors) or arguments == entry.get("with"):
        return errors
    allowed = f"the arguments of {command.__name__}: {', '.join(names) or 'none'}"
    hint = f"write `with: {format_flow(arguments)}`"
    return [*others, FieldError(entry.get("with"), allowed, path=("with",), hint=hint)]


def _respelled(entry: Raw, commands: Mapping[str, type]) -> Raw:
    """Return an entry in the form of ``traffic.calls`` in the form of ``workload``."""
    line = {"at": entry.get("at", "1s")}
    line["node"] = entry.get("server") or entry.get("node") or entry.get("client") or "leader"
    for key, value in entry.items():
        if command := commands.get(key) or commands.get(_SYNONYMS.get(key, key)):
            line |= {"invoke": command.__name__, "with": _arguments(command, value)}
        elif key not in ("node", "server", "client"):
            line[key] = value
    return line


def _arguments(command: type, given: object) -> Raw:
    """Guess a command's arguments from a value such as ``[x, 1]``, ``{x: 1}`` or ``x``."""
    names = [field.name for field in fields(command)]
    if not isinstance(given, Mapping):
        values = given if isinstance(given, list) else [given]
    elif len(given) == 1 and len(names) == 2 and given.keys().isdisjoint(names):
        values = [*given.keys(), *given.values()]
    else:
        others = iter([value for name, value in given.items() if name not in names])
        values = [given[name] if name in given else next(others, name.upper()) for name in names]
    return {name: values[i] if i < len(values) else name.upper() for i, name in enumerate(names)}


def _with_clients(calls: list[_Call], traffic: Traffic, taken: int) -> list[_Call]:
    """Choose a client for each call that names none. The first ``taken`` clients have other work.

    A client performs one call at a time, and a call may last until its deadline. So that each call
    begins at its time, it gets a client whose earlier calls have all passed their deadlines.
    """
    n_clients = max([taken, *(int(call.client[1:]) for _, call in calls if call.client)])
    deadline_us = traffic.options.deadline_us or inf
    latest: deque[ScriptedCall] = deque()  # the last call of each chosen client, oldest first
    chosen = []
    for entry, call in sorted(calls, key=lambda one: one.call.at_us):
        if call.client:
            chosen.append(_Call(entry, call))
            continue
        if latest and latest[0].at_us + deadline_us < call.at_us:
            client = latest.popleft().client
        else:
            n_clients += 1
            client = f"c{n_clients}"
        if n_clients > MAX_CLIENTS:
            allowed = f"at most {MAX_CLIENTS} calls within a client's deadline"
            hint = "for more load, write `traffic: {loop: open, rate: 1000/s}`"
            raise FieldError("more calls", allowed, path=("workload", entry), hint=hint)
        latest.append(replace(call, client=client))
        chosen.append(_Call(entry, latest[-1]))
    return chosen


def _written_duration_us(written: Raw) -> int | None:
    try:
        return parse_duration(written.get("duration"))
    except FieldError:  # it is left to a default, or reported with the other sections
        return None


def _draw_errors(written: Raw) -> list[FieldError]:
    """Refuse to draw a part of the workload, because its entries move or disappear."""
    try:
        dimensions = parse_draw(written.get("draw"))
    except FieldError:  # reported with the other sections
        return []
    return [
        FieldError(
            path,
            "no path into a workload that has a client's commands",
            path=("draw", name),
            hint="write those under `traffic.calls`, and draw from there",
        )
        for name, dimension in dimensions.items()
        for path in dimension.paths
        if path.split(".")[0] == "workload"
    ]


def _written_path(path: Path, kept: Sequence[int], key: str, calls: Sequence[_Call | None]) -> Path:
    """Translate the path of an error in the translated data to one in the user's file."""
    match path:
        case ("workload", int(index), *rest):
            return ("workload", kept[index], *rest)
        case ("traffic", section, int(index), *rest) if section == key and (call := calls[index]):
            is_target = rest[:1] in (["server"], ["client"])
            return ("workload", call.entry, "node" if is_target else "with")
    return path
