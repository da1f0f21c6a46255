"""The calls of a script that a user wrote, each with its result, as facts.

They are what the user wants to know about, so they do not count toward a timeline's length.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.clients.directed import NO_SERVER
from splitbrain.protocols.clients.messages import NOT_LEADER, STEPPED_DOWN
from splitbrain.protocols.clients.session_client import TIMEOUT
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import Fact, joined
from splitbrain.report.run_timeline.operations import find_servers, format_call, is_read
from splitbrain.report.run_timeline.values import format_result, shorten
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.units import parse_duration

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

MAX_CALLS = 40
_NOTABLE_WAIT_US = 100_000


def script_of(record: RunRecord) -> dict[int, Mapping[str, Any]]:
    """Return the entry of each scripted operation by its id, unless the script is a long one.

    A script that states its ``clients`` and names no server may be the shrinker's, whose calls are
    listed like other operations.
    """
    traffic = record.scenario.get("traffic")
    if not isinstance(traffic, Mapping) or "maelstrom" in traffic:
        return {}
    entries = [*traffic.get("calls", ()), *traffic.get("also", ())]
    implies_clients = "calls" in traffic and "clients" not in traffic
    if len(entries) > MAX_CALLS or not (implies_clients or any("server" in e for e in entries)):
        return {}
    script: dict[int, Mapping[str, Any]] = {}
    for entry in entries:
        # A real cluster makes a call a little after its time.
        due_us = record.untraced.startup_us + parse_duration(entry["at"])
        made = (
            call.id
            for call in record.history
            if call.node == entry["client"] and call.node not in record.group_of
            if call.invoked_us >= due_us and call.id not in script
            if type(call.call).__name__.lower() in entry
        )
        if (number := next(made, None)) is not None:
            script[number] = entry
    return script


def script_facts(record: RunRecord, until_us: int) -> Iterator[Fact]:
    """Yield each scripted call at the time of its answer, or of its start if it got none."""
    script = record.cached(script_of)
    if not script:
        return
    asked = find_servers(record).asked_first
    for call in (call for call in record.history if call.id in script):
        name, server = shorten(format_call(call.call)[1]), script[call.id].get("server")
        if call.outcome and call.outcome.kind == "fail" and call.outcome.value == NO_SERVER:
            at_us, text = call.invoked_us, f"{name} is not sent: there is no {server}"
        else:
            target = server or call.node
            if server and server not in record.group_of:  # a role, which only a trace resolves
                target = asked.get(call.id, f"the {server}")
            at_us, result = _result(call, target, until_us)
            text = f"{name} at {target} {result}"
        yield Fact(at_us, "operation", joined, (call.node,), text, key=call.id)


def _result(call: OperationRecord, target: str, until_us: int) -> tuple[int, str]:
    """Return the time at which to show a call, and its result in words."""
    outcome, completed_us = call.outcome, call.completed_us
    if outcome is None or completed_us is None:
        return call.invoked_us, "gets no answer"
    waited_us = completed_us - call.invoked_us
    if outcome.kind != "ok" and outcome.value == TIMEOUT:
        doubt = ", and may have taken effect" if outcome.kind == "info" else ""
        return call.invoked_us, f"times out after {duration(waited_us)}{doubt}"
    if completed_us > until_us:
        return call.invoked_us, "is pending"
    after = f" after {duration(waited_us)}" if waited_us >= _NOTABLE_WAIT_US else ""
    value = format_result(outcome.value)
    if outcome.kind == "ok":
        if value or is_read(format_call(call.call)[0]):
            return completed_us, f"returns {value or 'no value'}{after}"
        return completed_us, f"succeeds{after}"
    # A client that chooses its servers may have had an earlier attempt accepted.
    if outcome.value == NOT_LEADER and target != call.node:
        return completed_us, f"is refused{after}: {target} replies that it is not the leader"
    reason = "the leader has stepped down" if outcome.value == STEPPED_DOWN else value
    verb = "fails" if outcome.kind == "fail" else "has an unknown outcome"
    return completed_us, f"{verb}{after}: {reason}" if reason else f"{verb}{after}"
