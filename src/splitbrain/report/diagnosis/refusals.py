"""Finds the rule that refused a Raft vote or append, and the lock behind a vote of no.

A rule is named only if the request and the recorded state satisfy it, so a refusal that is itself a
bug gets none. A refusal changes neither the log nor the locks, so the state after the step is used.
The picture applies the same rules in ``playground_raft.js`` and ``playground_commit.js``.
"""

from __future__ import annotations

from ast import literal_eval
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, TypedDict

import msgspec

from splitbrain.protocols.canonical import to_json_key
from splitbrain.report.diagnosis.model import Cause
from splitbrain.sim.check.commit import format_tx_id
from splitbrain.sim.trace.replay import StateReplay
from splitbrain.sim.trace.validate import Event

_Fields = Mapping[str, Any]


class _Delta(TypedDict, total=False):
    current_term: Any
    term: Any
    voted_for: Any
    log: Any
    locks: Any


class _Change(TypedDict, total=False):
    id: int
    node: str | None
    kind: str
    delta: _Delta


def find_refusals(
    steps: Iterable[Event], lines: Iterable[bytes], initial_states: Callable[[], _Fields]
) -> dict[int, Cause]:
    """Explain the refusals among some steps, by event id. ``lines`` are the trace's events."""
    wanted = {step["id"]: step for step in steps if _refuses_sender(step) or _votes_no(step)}
    if not wanted:
        return {}
    nodes, last = {step["node"] for step in wanted.values()}, max(wanted)
    replay, found = StateReplay(initial_states()), {}
    decode = msgspec.json.Decoder(_Change).decode
    for change in map(decode, lines):
        if change["node"] in nodes:
            replay.apply(change)
        if step := wanted.get(change["id"]):
            explain = _find_lock if _votes_no(step) else _find_raft_rule
            # Users' messages and fields may have these names, and values of any other shape.
            with suppress(AttributeError, LookupError, SyntaxError, TypeError, ValueError):
                if cause := explain(step, replay.fields(step["node"])):
                    found[step["id"]] = cause
            if step["id"] == last:
                break
    return found


def _refuses_sender(step: Event) -> bool:
    """Return whether a step answers its sender with a message whose only bool field is False."""
    return any(
        [field for field in effect["value"].values() if type(field) is bool] == [False]
        for effect in step.get("effects", ())
        if effect.get("send", "") == step.get("src") and isinstance(effect["value"], dict)
    )


def _votes_no(step: Event) -> bool:
    seen = (effect.get("observe") for effect in step.get("effects", ()))
    votes = (one for one in seen if isinstance(one, dict) and one.get("$") == "Voted")
    return any(vote.get("yes") is False for vote in votes)


def _find_lock(step: Event, state: _Fields) -> Cause | None:
    # A coordinator that is a participant too votes in the step of the operation.
    work = step["value"].get("work", step["value"])
    written = {*dict(work["write"]), *dict(work["add"])}
    for holder, (shared, exclusive) in state["locks"]["held"].items():
        conflicts = written.intersection(shared) | {*written, *work["read"]}.intersection(exclusive)
        if conflicts and holder != to_json_key(tuple(step["value"].get("tx", ()))):
            key, name = min(conflicts), format_tx_id(literal_eval(holder))
            text, peer = f"{name} holds the lock on {key}", str(step.get("src", step["node"]))
            return Cause(
                "no-vote", "locked", text, step["node"], peer, step["id"], key=key, holder=name
            )
    return None


def _find_raft_rule(step: Event, state: _Fields) -> Cause | None:
    """Apply the receiver's rules of RequestVote and AppendEntries, in the order of figure 2."""
    node, src, request = step["node"], step["src"], step["value"]
    is_vote = "last_log_term" in request
    if not (is_vote or "prev_log_term" in request):
        return None

    def cause(reason: str, text: str) -> Cause:
        kind = "refused-vote" if is_vote else "refused-append"
        return Cause(kind, reason, text, node, src, step["id"])

    term, vote = state.get("current_term", state.get("term")), state.get("voted_for")
    if request["term"] < term:
        return cause("stale-term", f"term {request['term']} is over")
    if is_vote and request["term"] == term and vote not in (None, "", src):
        return cause("already-voted", f"already voted for {'itself' if vote == node else vote}")
    # The entries' indexes are known only for a `Log`, which stores its first index, or for a list
    # that starts with a sentinel entry of term 0.
    log = state["log"]
    entries = log["entries"] if isinstance(log, dict) else log
    first = log["first"] if isinstance(log, dict) else 0 if entries[0]["term"] == 0 else None
    last = None if first is None else first + len(entries) - 1
    if is_vote:
        theirs, own = request["last_log_term"], entries[-1]["term"]
        is_shorter = theirs == own and last is not None and request["last_log_index"] < last
        return cause("log-behind", f"{src}'s log is behind") if theirs < own or is_shorter else None
    index = request["prev_log_index"]
    if first is None or index < first:
        return None
    if index > last:
        return cause("missing-entry", f"has no entry {index}")
    if (own := entries[index - first]["term"]) != request["prev_log_term"]:
        text = f"entry {index} has term {own}, not {request['prev_log_term']}"
        return cause("conflicting-entry", text)
    return None
