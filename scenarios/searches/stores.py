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
from splitbrain.scenarios.reading.draw_syntax import LASTING_FAULTS
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.searches import pilots
from splitbrain.scenarios.traffic.custom_machines import servers_machine
from splitbrain.sim.check.result import Unknown
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.units import format_duration, parse_duration

READS_AND_WRITES = {"get": "50%", "put": "50%"}
_DEFAULT_MIX = {"get": "50%", "put": "30%", "cas": "10%", "append": "10%"}
_OPTIONAL_COMMANDS = ("cas", "append")
_LOG_CHECK = "replicated-log"
_FIRST_CALL, _END = 5, 60  # the pilot's times, in time scales
_ALONE = {"clients": 1, "keys": 1, "operations": 16}
_CONTENDING = {"clients": 4, "keys": 1, "think": "1us", "operations": 8}


class Service(NamedTuple):
    """What a store does without faults.

    Attributes:
        refused: The optional commands that it explicitly refuses.
        unserved: The other commands that never succeed.
        may_fail: Whether single requests end without success by design, as under contention.
        has_log: Whether ``replicated-log`` can read its fields.
    """

    refused: tuple[str, ...] = ()
    unserved: tuple[str, ...] = ()
    may_fail: bool = False
    has_log: bool = False


def chooses_commands(changes: Mapping[str, Any]) -> bool:
    """Return whether the search may choose the key-value commands, because no override does."""
    given = _given_traffic(changes)
    is_listed = not given.keys().isdisjoint(("mix", "calls", "workload", "generator"))
    return given.get("machine", "kv") == "kv" and not (is_listed or _has_other_machine(changes))


def _given_traffic(changes: Mapping[str, Any]) -> Raw:
    whole = changes.get("traffic")
    given = dict(whole) if isinstance(whole, Mapping) else {}
    paths = (path for path in changes if path.startswith("traffic."))
    return given | {path.split(".")[1]: changes[path] for path in paths}


def _has_other_machine(changes: Mapping[str, Any]) -> bool:
    system = {path: one for path, one in changes.items() if path.startswith("parameters")}
    parameters = with_overrides({"protocol": changes["protocol"]}, system).get("parameters")
    own = servers_machine(parse_kinds(changes["protocol"]), parameters or {})
    return own is not None and not supports(own, MACHINES["kv"]())


def without_our_commands(raw: Raw, changes: Mapping[str, Any]) -> Raw:
    """Leave the choice of commands to the user's overrides, or to the class's own machine."""
    of_machine = ["traffic.machine", "traffic.keys"] if _has_other_machine(changes) else []
    return with_values(raw, {}, without=["draw.commands", *of_machine])


def observe_service(base: Raw, scale_us: int, *, is_our_mix: bool) -> Service:
    """Run a store without faults. ``base`` is the data of its search."""
    if not base.get("traffic"):
        return Service()

    def run_with(load: Raw, mix: Mapping[str, str], checks: list[str]) -> RunResult:
        traffic = {key: value for key, value in base["traffic"].items() if key != "until"}
        # Otherwise a client takes a refused write for one whose duplicate may yet succeed.
        traffic["client"] = {**(traffic.get("client") or {}), "network-duplicates": False}
        if is_our_mix:
            traffic["mix"] = mix
        if traffic.get("loop", "closed") == "closed" and traffic.keys().isdisjoint(
            ("calls", "also")
        ):
            traffic |= {key: value for key, value in load.items() if is_our_mix or key != "keys"}
            traffic["from"] = format_duration(_FIRST_CALL * scale_us)
        duration = format_duration(max(_END * scale_us, parse_duration(base["duration"])))
        return pilots.run_once({**base, "traffic": traffic, "checks": checks, "duration": duration})

    calls = _by_command(run_with(_ALONE, READS_AND_WRITES, []))
    refused = []
    optional_commands = _OPTIONAL_COMMANDS if is_our_mix else ()
    for command in optional_commands:
        # Each has a run of its own, because an exception or a hanging client hides the others. The
        # puts create the key, without which a store that has the command may refuse it too.
        run = run_with(_ALONE, {"put": "50%", command: "50%"}, [])
        if own := _by_command(run).get(command):
            if run.error is None and all(map(_is_explicitly_refused, own)):
                refused.append(command)
            else:
                calls[command] = own
    unserved = [name for name, of_name in calls.items() if not any(map(has_succeeded, of_name))]

    busy = run_with(_CONTENDING, _with_puts(_DEFAULT_MIX, tuple(refused)), [_LOG_CHECK])
    results = (result for name, result in busy.checks if name == _LOG_CHECK)
    has_log = any(not isinstance(result, Unknown) for result in results)
    traffic = busy.scenario.traffic
    gives_up = traffic is not None and bool(traffic.options.attempts_max)
    may_fail = not unserved and (gives_up or any(map(is_refused, busy.history)))
    return Service(tuple(refused), tuple(unserved), may_fail, has_log)


def _by_command(run: RunResult) -> dict[str, list[OperationRecord]]:
    calls: dict[str, list[OperationRecord]] = {}
    for record in run.history:
        if record.node not in run.scenario.nodes:
            calls.setdefault(type(record.call).__name__.lower(), []).append(record)
    return calls


def _is_explicitly_refused(call: OperationRecord) -> bool:
    return is_refused(call) and call.outcome is not None and call.outcome.kind == "fail"


def with_checks_for(raw: Raw, service: Service, *, crashes_last: bool) -> Raw:
    """Choose a store's checks. ``crashes_last`` says that no node ever restarts."""
    left_out = [] if service.has_log else [_LOG_CHECK]
    if service.may_fail:
        raw = with_values(raw, {"checks.progress.may_fail": True})
    if not service.unserved:
        if crashes_last:  # as in the seeds with a lasting fault
            left_out.append("progress")
    elif LASTING_FAULTS in raw["draw"]:  # whose seeds lack `progress`, and so could hold
        raw = with_values(raw, {}, without=[f"draw.{LASTING_FAULTS}"])
    return {**raw, "checks": [one for one in raw["checks"] if split_entry(one)[0] not in left_out]}


def with_mix(data: Raw, service: Service) -> Raw:
    """Give the finished data of a search its commands, without the refused ones."""
    refused = service.refused
    if not data.get("traffic"):
        return data
    if service.unserved:  # every seed must send one often, or a short campaign could hold
        mix = {"get": "25%", "put": "25%", service.unserved[0]: "50%"}
        is_optional = service.unserved[0] in _OPTIONAL_COMMANDS
        return with_overrides(data, {"traffic.mix": mix if is_optional else READS_AND_WRITES})
    data = with_values(data, {"traffic.mix": _with_puts(_DEFAULT_MIX, refused)})
    entry = (data.get("draw") or {}).get("commands")
    if not (refused and isinstance(entry, dict)):
        return data
    for alternative in entry.get("one_of", ()):
        if "traffic.mix" in alternative:
            alternative["traffic.mix"] = _with_puts(alternative["traffic.mix"], refused)
    return data


def _with_puts(mix: Mapping[str, str], refused: tuple[str, ...]) -> dict[str, str]:
    """Return a mix of commands in which ``put`` replaces each refused command."""
    kept = {name: share for name, share in mix.items() if name not in (*refused, "put")}
    others = sum(int(share.removesuffix("%")) for share in kept.values())
    return {**kept, "put": f"{100 - others}%"} if others < 100 else kept
