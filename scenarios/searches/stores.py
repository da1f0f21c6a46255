"""Adapts the search of a store to the commands that it serves and the fields that it has.

Suppose that a quorum register answers every ``Cas`` with ``fail("unsupported")``. That is no bug,
so its clients send puts instead, and the report says so. A command that raises an exception or gets
no answer is not spared, and neither is a get or a put: the seeds then fail.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

from splitbrain.protocols.machines import MACHINES
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded, is_refused
from splitbrain.scenarios.model import split_entry
from splitbrain.scenarios.nemesis_auto.pilot import round_coarsely
from splitbrain.scenarios.process.machines import supports
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.draw_syntax import LASTING_FAULTS
from splitbrain.scenarios.reading.overrides import with_overrides
from splitbrain.scenarios.reading.setting_paths import Raw, with_values
from splitbrain.scenarios.runs.family_notes import Family
from splitbrain.scenarios.runs.fitting_record import FITTED, Fitting
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.store_names import LOG_CHECK, LeaderSign, StoreNames
from splitbrain.scenarios.searches import name_guesses, pilots
from splitbrain.scenarios.traffic.custom_machines import servers_machine
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.units import format_duration, parse_duration

READS_AND_WRITES = {"get": "50%", "put": "50%"}
_DEFAULT_MIX = {"get": "50%", "put": "30%", "cas": "10%", "append": "10%"}
_OPTIONAL_COMMANDS = ("cas", "append")
_FIRST_CALL, _END = 5, 60  # the pilot's times, in time scales
_ALONE = {"clients": 1, "keys": 1, "operations": 16}
_CONTENDING = {"clients": 4, "keys": 1, "think": "1us", "operations": 8}
_CRASH_AT_US, _CALLS_END_US, _OUTAGE_END_US = 2 * SECOND, 4 * SECOND, 10 * SECOND
_USUAL_OUTAGE = 3  # in time scales: a timeout, a second election, and the client's own timeout


class Service(NamedTuple):
    """What a store does without faults.

    Attributes:
        refused: The optional commands that it explicitly refuses.
        unserved: The other commands that never succeed.
        may_fail: Whether single requests end without success by design, as under contention.
        has_log: Whether ``replicated-log`` can read its fields.
        names: What was recognized of its role and its log.
    """

    refused: tuple[str, ...] = ()
    unserved: tuple[str, ...] = ()
    may_fail: bool = False
    has_log: bool = False
    names: StoreNames | None = None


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


def scale_for_outage_us(base: Raw, scale_us: int) -> int:
    """Return the time scale, or the clients' outage after a crash if that is clearly longer.

    Suppose that a standby takes over after 20 silent ticks, and sends no new type of message. Its
    timers show only the tick. ``base`` is the data of its search, at the default time scale.
    """
    traffic = base.get("traffic")
    if not traffic or not traffic.keys().isdisjoint(("calls", "also")):
        return scale_us
    if parse_duration(traffic.get("from", "0s")) >= _CRASH_AT_US:  # the crash must meet calls
        traffic = {**traffic, "from": "0s"}
    crash = {"at": format_duration(_CRASH_AT_US), "after": {"sends": "Response"}}
    changes = {
        "traffic": {**traffic, "until": format_duration(_CALLS_END_US)},
        "faults": [{**crash, "crash": "trigger", "optional": True}],
        "duration": format_duration(_OUTAGE_END_US),
    }
    history = pilots.run_once({**base, **changes, "workload": None, "checks": []}).history
    served = sorted(
        (call.completed_us or 0, call.invoked_us) for call in history if has_succeeded(call)
    )
    waits_us = (  # while a call was open, and none succeeded
        completed_us - max(previous_us, invoked_us)
        for (previous_us, _), (completed_us, invoked_us) in pairwise(served)
        if completed_us > _CRASH_AT_US
    )
    outage_us = max(waits_us, default=0)
    is_long = outage_us > _USUAL_OUTAGE * max(scale_us, pilots.DEFAULT_SCALE_US)
    return round_coarsely(outage_us) if is_long else scale_us


def observe_service(base: Raw, scale_us: int, *, is_our_mix: bool, may_guess: bool) -> Service:
    """Run a store without faults. ``base`` is the data of its search."""
    if not base.get("traffic"):
        return Service()

    def run_with(
        load: Raw, mix: Mapping[str, str], checks: list[str], base: Raw = base
    ) -> RunResult:
        traffic = {key: value for key, value in base["traffic"].items() if key != "until"}
        # Otherwise a client takes a refused write for one whose duplicate may yet succeed.
        traffic["client"] = {**(traffic.get("client") or {}), "network-duplicates": False}
        if is_our_mix:
            traffic["mix"] = mix
        if traffic.get("loop", "closed") == "closed" and traffic.keys().isdisjoint(
            ("calls", "also")
        ):
            # A user's generator may have only the keys and the commands that the file asks of it.
            kept = () if is_our_mix else ("keys", *(traffic.keys() & {"operations"}))
            traffic |= {key: value for key, value in load.items() if key not in kept}
            traffic["from"] = format_duration(_FIRST_CALL * scale_us)
        duration = format_duration(max(_END * scale_us, parse_duration(base["duration"])))
        return pilots.run_once({**base, "traffic": traffic, "checks": checks, "duration": duration})

    alone = run_with(_ALONE, READS_AND_WRITES, [])
    calls = _by_command(alone)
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

    names = StoreNames(name_guesses.guess_names(alone) if may_guess else {})
    counting = _with_names(base, replace(names, leader=LeaderSign.ACKNOWLEDGEMENTS))
    busy = run_with(_CONTENDING, _with_puts(_DEFAULT_MIX, tuple(refused)), [LOG_CHECK], counting)
    result = dict(busy.checks).get(LOG_CHECK)
    if unread := name_guesses.refute_guesses(busy, result, names.guessed):
        names = StoreNames({name: own for name, own in names.guessed.items() if name == "role"})
    else:
        unread = name_guesses.explain_unread_log(busy, result)
    has_log = unread is None
    if unread is not None:
        names = replace(names, unread_log=unread.why, undeclared=unread.undeclared)
    if may_guess and not pilots.finds_leader(_with_names(base, names)):
        is_evident = name_guesses.has_acknowledging_leader(busy)
        names = replace(
            names, leader=LeaderSign.ACKNOWLEDGEMENTS if is_evident else LeaderSign.NONE
        )
    traffic = busy.scenario.traffic
    gives_up = traffic is not None and bool(traffic.options.attempts_max)
    may_fail = not unserved and (gives_up or any(map(is_refused, busy.history)))
    return Service(tuple(refused), tuple(unserved), may_fail, has_log, names)


def _with_names(base: Raw, names: StoreNames) -> Raw:
    return {**base, FITTED: Fitting(family=Family.STORE, names=names).to_value()}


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
    left_out = [] if service.has_log else [LOG_CHECK]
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
