"""Adapts the search of a store to the commands that it serves and the fields that it has.

Suppose that a quorum register answers every ``Cas`` with ``fail("unsupported")``. That is no bug,
so its clients send puts instead, and the report says so. A command that raises an exception or gets
no answer is not spared, and neither is a get or a put: the seeds then fail.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from splitbrain.protocols.machines import MACHINES
from splitbrain.scenarios.checks.failed_operations import has_succeeded, is_refused
from splitbrain.scenarios.model import split_entry
from splitbrain.scenarios.process.machines import supports
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.searches import pilots
from splitbrain.scenarios.traffic.custom_machines import servers_machine
from splitbrain.sim.check.result import Unknown
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.units import format_duration

READS_AND_WRITES = {"get": "50%", "put": "50%"}
_OPTIONAL_COMMANDS = ("cas", "append")
_LOG_CHECK = "replicated-log"
_FIRST_CALL, _END = 5, 40  # the pilot's times, in time scales
_CALLS_PER_CLIENT = 4


class Service(NamedTuple):
    """What a store does without faults.

    Attributes:
        refused: The optional commands that it explicitly refuses.
        unserved: The other commands that never succeed.
        has_log: Whether ``replicated-log`` can read its fields.
    """

    refused: tuple[str, ...]
    unserved: tuple[str, ...]
    has_log: bool


def with_fitting_commands(raw: Raw, changes: Mapping[str, Any]) -> Raw:
    """Leave the choice of commands to the user's overrides, or to the class's own machine."""
    given = with_overrides(raw, changes)
    traffic = given.get("traffic") or {}
    own = servers_machine(parse_kinds(raw["protocol"]), given.get("parameters") or {})
    has_other_machine = own is not None and not supports(own, MACHINES["kv"]())
    is_replaced = "traffic" in changes or "traffic.mix" in changes
    if traffic.get("machine") == "kv" and not (has_other_machine or is_replaced):
        return raw
    removed = ["draw.commands", "traffic.mix"]
    if has_other_machine:
        removed += ["traffic.machine", "traffic.keys"]
    return with_values(raw, {}, without=removed)


def observe_service(raw: Raw, system: Mapping[str, Any], scale_us: int) -> Service:
    """Run a store without faults, with the overrides ``system``."""
    base = with_overrides(raw, system)
    if base.get("traffic") is None:
        return Service((), (), has_log=False)
    is_our_mix = "commands" in raw["draw"]

    def run_with(mix: Mapping[str, str] | None, checks: list[str]) -> RunResult:
        traffic = {
            **base["traffic"],
            **({"mix": mix} if is_our_mix else {}),
            "from": format_duration(_FIRST_CALL * scale_us),
            "until": None,
            "operations": _CALLS_PER_CLIENT,
            # Otherwise a client takes a refused write for one whose duplicate may yet succeed.
            "client": {**(base["traffic"].get("client") or {}), "network-duplicates": False},
        }
        traffic = {key: value for key, value in traffic.items() if value is not None}
        duration = format_duration(_END * scale_us)
        return pilots.run_once({**base, "traffic": traffic, "checks": checks, "duration": duration})

    plain = run_with(READS_AND_WRITES, [_LOG_CHECK])
    calls = _by_command(plain)
    refused = []
    for command in _OPTIONAL_COMMANDS if is_our_mix else ():
        # Each has a run of its own, because an exception or a hanging client hides the others.
        run = run_with({command: "100%"}, [])
        if run.error is None and run.history and all(map(_is_explicitly_refused, run.history)):
            refused.append(command)
        else:
            calls[command] = list(run.history)
    unserved = [name for name, of_name in calls.items() if not any(map(has_succeeded, of_name))]
    results = (result for name, result in plain.checks if name == _LOG_CHECK)
    has_log = any(not isinstance(result, Unknown) for result in results)
    return Service(tuple(refused), tuple(unserved), has_log)


def _by_command(run: RunResult) -> dict[str, list[OperationRecord]]:
    calls: dict[str, list[OperationRecord]] = {}
    for record in run.history:
        if record.node not in run.scenario.nodes:
            calls.setdefault(type(record.call).__name__.lower(), []).append(record)
    return calls


def _is_explicitly_refused(call: OperationRecord) -> bool:
    return is_refused(call) and call.outcome is not None and call.outcome.kind == "fail"


def with_service(raw: Raw, service: Service, *, crashes_last: bool) -> Raw:
    """Choose a store's commands and checks. ``crashes_last`` says that no node ever restarts."""
    left_out = [] if service.has_log else [_LOG_CHECK]
    if service.unserved:  # an answer must not pass for service, if it is never a success
        raw = with_values(raw, {}, without=["checks.progress.may_fail"])
    elif crashes_last:  # as in the seeds with a lasting fault
        left_out.append("progress")
    raw = {**raw, "checks": [one for one in raw["checks"] if split_entry(one)[0] not in left_out]}
    if not service.refused:
        return raw
    alternatives = [
        {**one, "traffic.mix": _with_puts(one["traffic.mix"], service.refused)} if one else one
        for one in raw["draw"]["commands"]["one_of"]
    ]
    mix = _with_puts(raw["traffic"]["mix"], service.refused)
    return with_values(raw, {"traffic.mix": mix, "draw.commands": {"one_of": alternatives}})


def _with_puts(mix: Mapping[str, str], refused: tuple[str, ...]) -> dict[str, str]:
    """Give the shares of the refused commands to ``put``."""
    kept = {name: share for name, share in mix.items() if name not in (*refused, "put")}
    others = sum(int(share.removesuffix("%")) for share in kept.values())
    return {**kept, "put": f"{100 - others}%"} if others < 100 else kept
