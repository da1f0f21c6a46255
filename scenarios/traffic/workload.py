"""Parse and schedule a scenario's ``workload``: operations invoked on nodes at fixed times."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MAPS, NodeId
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.process.parameter_types import check_nodes, read_named
from splitbrain.scenarios.traffic.argument_syntax import is_record, parse_fields, record_fields
from splitbrain.scenarios.traffic.declared_callers import caller_classes, callers_in, is_caller
from splitbrain.scenarios.traffic.earlier_results import NEW, EarlierResults, ReusingCall
from splitbrain.scenarios.traffic.membership_roles import first_not_removed, resolve_roles, roles_in
from splitbrain.scenarios.traffic.running_callers import Callers
from splitbrain.scenarios.traffic.spec import CALLS, COMMANDS, WorkItem
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.roles import nodes_with_role
from splitbrain.sim.units import format_duration, parse_positive_duration, parse_time_in_run
from splitbrain.sim.validation import (
    FieldError,
    Fields,
    numbered_node_hint,
    parse_each,
    parse_flag,
    parse_integer,
    unknown_name_error,
)

# (node, role), of which at most one is set. With neither, the run chooses the node.
WorkloadTarget = tuple[NodeId | None, str | None]
MAX_CALLS = 1_000_000
FIRST_RUNNING = {"first": "running"}
"""The target that selects the first node that is neither down nor paused."""
_KEYS = ("at", "every", "times", "node", "invoke", "with", "optional", "reuse")
_ITEM = "a mapping such as {at: 1s, node: n1, invoke: Publish, with: {rumor: r1}}"


def operations_of(protocol: type) -> dict[str, type]:
    """Return the operation classes that a process class handles, by name."""
    return {operation.__name__: operation for operation in spec_of(protocol).operations}


def invocable_by_name(protocol: type) -> dict[str, type]:
    """Return what a workload may invoke at a process class: its operations and its callers."""
    return operations_of(protocol) | {one.__name__: one for one in caller_classes(protocol)}


def operation_class(kinds: Kinds, name: object, node: NodeId | None = None) -> type:
    """Look up an operation or a caller of ``node`` (default: any node), or raise FieldError."""
    classes = [kind.protocol.cls for kind in kinds.at(node)]
    known = {key: one for cls in reversed(classes) for key, one in invocable_by_name(cls).items()}
    if not isinstance(name, str) or name not in known:
        whose = " or ".join(dict.fromkeys(cls.__name__ for cls in classes))
        error = unknown_name_error(name, known, f"an operation of {whose}")
        hint = error.hint
        if str(name).lower() in COMMANDS and not hint:
            hint = "this is a client's command, for a protocol that serves clients, such as raft"
            if kinds.serving:
                hint = "this is a client's command; put it under `traffic.calls`"
        raise FieldError(name, error.allowed, hint=hint)
    return known[name]


def nodes_handling(kinds: Kinds, operation: type) -> tuple[NodeId, ...]:
    """Return the nodes whose process class handles ``operation``, or declares that caller."""
    having = (one for one in kinds if operation in invocable_by_name(one.protocol.cls).values())
    return tuple(node for kind in having for node in kind.nodes)


def started_callers(workload: Sequence[WorkItem], kinds: Kinds) -> list[str]:
    """Return the names of the callers that a workload starts."""
    declared = {one.__name__ for one in callers_in(kinds)}
    return [item.invoke for item in workload if item.invoke in declared]


def parse_workload(
    value: object,
    *,
    kinds: Kinds | None,
    nodes: tuple[NodeId, ...] | None,
    duration_us: int | None,
    roles: tuple[str, ...] = (),
) -> tuple[WorkItem, ...]:
    """Parse the ``workload`` list, or raise FieldErrors with all validation errors.

    If ``kinds``, ``nodes`` or ``duration_us`` is None, validation against it is skipped. ``roles``
    lists the roles that an entry may target, or name in a membership change.
    """
    if not isinstance(value, (list, tuple)):
        raise FieldError(value, f"a list, each item {_ITEM}")
    known = None if nodes is None else dict.fromkeys(nodes)
    named = None if kinds is None else kinds.named
    parse_node = partial(_parse_node, nodes=known, roles=roles, kinds=named)
    items = parse_each(value, partial(_parse_item, kinds, duration_us, parse_node, known, roles))
    calls = sum(item.times for item in items)
    if calls > MAX_CALLS:
        raise FieldError(calls, f"at most {MAX_CALLS} calls")
    return items


def _parse_item(
    kinds: Kinds | None,
    duration_us: int | None,
    parse_node: Callable[[object], WorkloadTarget],
    nodes: Mapping[str, None] | None,
    roles: tuple[str, ...],
    value: object,
) -> WorkItem:
    if not isinstance(value, Mapping):
        raise FieldError(value, _ITEM)
    fields = Fields(value, _KEYS, "a workload entry")
    at_us, every_us, times = _read_times(fields, duration_us)
    target: WorkloadTarget | None = fields.read_required(
        "node", parse_node, "a node or {random: 1}"
    )
    node, role = target or (None, None)

    def parse_invoke(value: object) -> type | str:
        if kinds is not None:
            return operation_class(kinds, value, node)
        if not isinstance(value, str):
            raise FieldError(value, "the name of an operation")
        return value

    invoke = fields.read_required("invoke", parse_invoke, "the name of an operation")
    arguments = _read_arguments(fields, invoke if isinstance(invoke, type) else None, nodes, roles)
    optional = fields.read_optional("optional", parse_flag, False)
    reuse = fields.read_optional("reuse", partial(_parse_reuse, invoke), {})
    _check_times(fields, at_us, every_us, times, duration_us)
    fields.raise_errors()
    name = invoke.__name__ if isinstance(invoke, type) else invoke
    return WorkItem(
        at_us=at_us,
        invoke=name,
        arguments=arguments,
        node=node,
        every_us=every_us,
        times=times,
        role=role,
        optional=optional,
        is_at_first_running=value["node"] == FIRST_RUNNING,
        reuse=reuse,
    )


def _parse_reuse(operation: type | str | None, value: object) -> dict[str, int]:
    if not isinstance(value, Mapping):
        raise FieldError(value, "a mapping from arguments to numbers, such as {receipt: 1}")
    if not isinstance(operation, type):
        return {}
    if is_caller(operation):
        raise FieldError(value, "no `reuse` for a caller, which gets its results from `yield`")
    return read_named(
        value,
        record_fields(operation),
        lambda _, number: (
            NEW if number == "new" else parse_integer(number, minimum=1, maximum=MAX_CALLS)
        ),
        what=f"the arguments of {operation.__name__}",
        kind="key",
    )


def parse_command_entry(
    value: Mapping[str, object],
    command: type,
    parse_node: Callable[[object], str],
    duration_us: int | None,
) -> WorkItem:
    """Parse a workload entry that invokes a client's ``command``, or raise FieldErrors."""
    keys = (key for key in _KEYS if key not in ("optional", "reuse"))
    fields = Fields(value, keys, "a client's call")
    at_us, every_us, times = _read_times(fields, duration_us)
    node = fields.read_optional("node", parse_node, None)
    arguments = _read_arguments(fields, command, None, ())
    _check_times(fields, at_us, every_us, times, duration_us)
    fields.raise_errors()
    return WorkItem(at_us, command.__name__, arguments, node, every_us, times)


def _read_times(fields: Fields, duration_us: int | None) -> tuple[int, int, int]:
    """Parse ``at``, ``every`` and ``times``, recording errors in ``fields``."""
    parse_time = partial(parse_time_in_run, run_us=duration_us)
    at_us = fields.read_required("at", parse_time, 'a time such as "1s"')
    every_us = fields.read_optional("every", parse_positive_duration, 0)
    min_times = 0 if fields.value.get("optional") is True else 1
    parse_times = partial(parse_integer, minimum=min_times, maximum=MAX_CALLS)
    return at_us, every_us, fields.read_optional("times", parse_times, 1)


def _parse_node(
    value: object,
    nodes: Mapping[str, None] | None,
    roles: tuple[str, ...],
    kinds: Mapping[str, tuple[NodeId, ...]] | None,
) -> WorkloadTarget:
    """Parse a workload entry's target into (node, role), or (None, None) if it is neither."""
    is_random = value == {"random": 1} and not isinstance(value["random"], bool)
    if is_random or value == FIRST_RUNNING:
        return None, None
    role = value.get("role") if isinstance(value, Mapping) and len(value) == 1 else value
    is_node = isinstance(value, str) and nodes is not None and value in nodes
    # If the protocol is unknown, any name may be one of its roles.
    if isinstance(role, str) and (kinds is None or role in roles) and not is_node:
        return None, role
    if isinstance(role, str) and kinds and role in kinds and not is_node:
        if len(kinds[role]) == 1:
            return kinds[role][0], None
        allowed = f"one node: {', '.join(kinds[role])} are of this kind"
        raise FieldError(
            role, allowed, hint="write {random: 1} to pick any node that handles this operation"
        )
    if not isinstance(value, str):
        hint = numbered_node_hint(value, nodes or ())
        raise FieldError(value, "a node such as n1, or {random: 1}", hint=hint)
    if nodes is not None and value not in nodes:
        error = unknown_name_error(value, nodes, "a node or {random: 1}; the nodes")
        hint = "write {random: 1}" if value == "random" else error.hint
        raise FieldError(value, error.allowed, hint=hint)
    return value, None


def _read_arguments(
    fields: Fields, operation: type | None, nodes: Mapping[str, None] | None, roles: tuple[str, ...]
) -> dict[str, Any]:
    """Parse an operation's arguments from the ``with`` key, recording errors in ``fields``."""
    given = fields.value.get("with", {})
    if given is not None and not isinstance(given, Mapping):
        allowed = "a mapping of arguments such as {rumor: r1}"
        fields.errors.append(FieldError(given, allowed, path=("with",)))
        return {}
    if operation is None:
        return {}
    try:
        arguments = parse_arguments(operation, given or {})
        if nodes is not None and "{i}" not in str(arguments):
            named_roles = roles_in(arguments.get("changes"), roles, nodes)
            check_nodes(operation, arguments, [*nodes, *named_roles])
        return arguments
    except FieldError as error:
        fields.errors.append(error.with_path_prefix("with"))
        return {}


def parse_arguments(operation: type, given: Mapping[Any, object]) -> dict[str, Any]:
    """Parse the arguments that an entry has under ``with``, or raise FieldError."""
    arguments = parse_fields(operation, given, "argument")
    hook = getattr(operation, "scenario_arguments", None)
    if hook is None:
        return arguments
    try:
        return dict(hook(arguments))
    except ValueError as error:
        raise FieldError(None, f"valid arguments for {operation.__name__} ({error})") from None


def _check_times(
    fields: Fields,
    at_us: int | None,
    every_us: int | None,
    times: int | None,
    duration_us: int | None,
) -> None:
    for key, other in (("every", "times"), ("times", "every")):
        if key in fields.value and other not in fields.value:
            given = fields.value[key]
            together = f"{key} and {other} together"
            error = FieldError(given, together, path=(key,), hint=f"add {other}")
            fields.errors.append(error)
    if at_us is None or every_us is None or times is None or duration_us is None:
        return
    last_us = at_us + (times - 1) * every_us
    if last_us > duration_us:
        allowed = f"a last call within the duration, {format_duration(duration_us)}"
        given = f"a last call at {format_duration(last_us)}"
        fields.errors.append(FieldError(given, allowed, path=("at" if times == 1 else "times",)))


# -- scheduling -----------------------------------------------------------------------------------


def schedule(
    cluster: Cluster, workload: Sequence[WorkItem], kinds: Kinds, time_scale_us: int | None
) -> None:
    """Schedule every operation of the workload on the cluster's event queue."""
    if any(item.reuse for item in workload):
        results = cluster.get_or_create_shared_state(EarlierResults)
        results.workload = workload

    def call(due: tuple[WorkItem, type, int, tuple[NodeId, ...]]) -> None:
        item, operation, number, nodes = due
        node = item.node
        if not node and item.role:
            node = _node_with_role(cluster, nodes, item.role)
        if item.is_at_first_running:
            node = _first_running(cluster, nodes)
        if not node:
            node = cluster.streams["workload"].choice(nodes)
        changes = item.arguments.get("changes")
        roles = roles_in(changes, kinds.roles, cluster.nodes) if changes else []
        holders = {
            role: first_not_removed(nodes_with_role(cluster, nodes, role), cluster.history)
            for role in roles
        }
        request, failure = resolve_roles(call_of(item, operation, number), holders)
        if is_caller(operation):
            cluster.get_or_create_shared_state(Callers).start(node, request)
        elif failure is None and item.reuse:
            reusing = ReusingCall(node, request, item.reuse, partial(cluster.invoke, node))
            results.invoke_when_ready(reusing, time_scale_us)
        elif failure is None:
            cluster.invoke(node, request)
        else:  # like a call at a crashed node, it is in the history and not in the trace
            record = OperationRecord(len(cluster.history), node, request, cluster.now)
            cluster.history.append(record)
            cluster.refused_operations.add(record.id)
            cluster.complete_operation(record.id, failure)

    rank = CALLS
    for item in workload:
        cls = operation_class(kinds, item.invoke, item.node)
        nodes = nodes_handling(kinds, cls)
        for number in range(item.times):
            at_us = cluster.startup.offset_us + item.at_us + number * item.every_us
            cluster.engine.call_at_with_priority(at_us, rank, call, (item, cls, number + 1, nodes))
            rank += 1


def _node_with_role(cluster: Cluster, nodes: Sequence[NodeId], role: str) -> NodeId | None:
    """Return the first live node that has ``role``, or None."""
    return next(iter(nodes_with_role(cluster, nodes, role)), None)


def _first_running(cluster: Cluster, nodes: Sequence[NodeId]) -> NodeId | None:
    running = (name for name in nodes if cluster.nodes[name].up and not cluster.nodes[name].paused)
    return next(running, None)


def call_of(item: WorkItem, cls: type, number: int) -> object:
    """Instantiate the operation class ``cls`` with the arguments of a workload entry.

    ``number`` counts the entry's repetitions from 1, and replaces ``{i}`` in string arguments.
    """
    return cls(**{name: substitute_index(value, number) for name, value in item.arguments.items()})


def substitute_index(value: Any, number: int) -> Any:
    """Replace ``{i}`` with ``number`` in every string nested in ``value``, keys included."""
    if type(value) is str:  # a member of a StrEnum stays one
        return value.replace("{i}", str(number))
    if isinstance(value, bytes):
        return value.replace(b"{i}", b"%d" % number)
    if is_record(type(value)) and "{i}" in repr(value):
        parts = {name: getattr(value, name) for name in record_fields(type(value))}
        return type(value)(**substitute_index(parts, number))
    if type(value) in (list, tuple):
        return type(value)(substitute_index(item, number) for item in value)
    if isinstance(value, (dict, *MAPS)):
        items = dict(substitute_index(pair, number) for pair in value.items())
        return type(value)(items) if isinstance(value, MAPS) else items
    return value
