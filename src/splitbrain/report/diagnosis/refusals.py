"""Finds the rule that refused a Raft vote or append, and the lock behind a vote of no.

A rule is named only if the request and the recorded state satisfy it, so a refusal that is itself a
bug gets none. A refusal changes neither the log nor the locks, so the state after the step is used.
The picture applies the same rules in ``playground_raft.js`` and ``playground_commit.js``.
"""

from __future__ import annotations

from ast import literal_eval
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple, TypedDict

import msgspec

from splitbrain.protocols.canonical import to_json_key
from splitbrain.report.diagnosis.model import Cause
from splitbrain.sim.check.commit_records import format_tx_id
from splitbrain.sim.trace.replay import StateReplay
from splitbrain.sim.trace.validate import Event

_Fields = Mapping[str, Any]


# These two list the only keys of an event that are decoded, so that the replay skips the rest.
class _Delta(TypedDict, total=False):
    current_term: Any
    term: Any
    voted_for: Any
    log: Any
    locks: Any
    role: Any
    leader: Any


class _Change(TypedDict, total=False):
    id: int
    node: str | None
    kind: str
    delta: _Delta


class _Rule(NamedTuple):
    """The rule by which Raft refuses a request, as a `Cause`'s reason and in words."""

    reason: str
    text: str


class _Log(NamedTuple):
    """A recorded log's entries, and the indexes of the first and the last if those are known."""

    entries: list[Any]
    first_index: int | None = None
    last_index: int | None = None


def find_refusals(
    steps: Iterable[Event],
    lines: Iterable[bytes],
    initial_states: Callable[[], _Fields],
    *,
    is_bundled: bool = False,
) -> dict[int, Cause]:
    """Explain the refusals among some steps, by event id. ``lines`` are the trace's events.

    If the protocol ``is_bundled``, a request for a vote that gets no answer counts as well. Only
    ``sticky_leader`` makes the bundled Raft ignore one, whereas a subclass may have other reasons.
    """
    refusals = {
        step["id"]: step
        for step in steps
        if _refuses_sender(step) or _votes_no(step) or (is_bundled and _ignores_candidate(step))
    }
    if not refusals:
        return {}
    nodes = {step["node"] for step in refusals.values()}
    last = max(refusals)
    replay = StateReplay(initial_states())
    causes = {}
    decode = msgspec.json.Decoder(_Change).decode
    for change in map(decode, lines):
        if change["node"] in nodes:
            replay.apply(change)
        step = refusals.get(change["id"])
        if step is None:
            continue
        if _votes_no(step):
            explain = _find_lock
        elif _refuses_sender(step):
            explain = _find_raft_rule
        else:
            explain = _find_live_leader
        # Users' messages and fields may have these names, and values of any other shape.
        with suppress(AttributeError, LookupError, SyntaxError, TypeError, ValueError):
            if cause := explain(step, replay.fields(step["node"])):
                causes[step["id"]] = cause
        if step["id"] == last:
            break
    return causes


def _refuses_sender(step: Event) -> bool:
    """Return whether a step answers its sender with a message whose only bool field is False."""
    for effect in step.get("effects", ()):
        is_answer = effect.get("send", "") == step.get("src")
        if is_answer and isinstance(effect["value"], dict):
            flags = [field for field in effect["value"].values() if type(field) is bool]
            if flags == [False]:
                return True
    return False


def _votes_no(step: Event) -> bool:
    for effect in step.get("effects", ()):
        match effect.get("observe"):
            case {"$": "Voted", "yes": False}:
                return True
    return False


def _ignores_candidate(step: Event) -> bool:
    match step.get("value"):
        case {"$": "RequestVote"}:
            return not step.get("effects") and not step.get("delta")
    return False


def _find_live_leader(step: Event, state: _Fields) -> Cause | None:
    """Find the leader for whose sake a server withholds its vote."""
    if state["role"] == "leader":
        reason = "leads"
        text = "it still leads"
    elif state["leader"] is not None:
        reason = "hears-leader"
        text = f"it heard the leader {state['leader']} within the election timeout"
    else:  # with lease reads, a server that has just started withholds its vote too
        return None
    return Cause("ignored-vote", reason, text, step["node"], step["src"], step["id"])


def _find_lock(step: Event, state: _Fields) -> Cause | None:
    """Find another transaction's lock that conflicts with what this one reads or writes."""
    request = step["value"]
    # A coordinator that is a participant too votes in the step of the operation.
    work = request.get("work", request)
    written = {*dict(work["write"]), *dict(work["add"])}
    accessed = {*written, *work["read"]}
    for holder, (shared, exclusive) in state["locks"]["held"].items():
        conflicts = written.intersection(shared) | accessed.intersection(exclusive)
        if conflicts and holder != to_json_key(tuple(request.get("tx", ()))):
            key = min(conflicts)
            holder_id = format_tx_id(literal_eval(holder))
            return Cause(
                kind="no-vote",
                reason="locked",
                text=f"{holder_id} holds the lock on {key}",
                node=step["node"],
                peer=str(step.get("src", step["node"])),
                event=step["id"],
                key=key,
                holder=holder_id,
            )
    return None


def _find_raft_rule(step: Event, state: _Fields) -> Cause | None:
    """Apply the receiver's rules of RequestVote and AppendEntries, in the order of figure 2."""
    request = step["value"]
    is_vote = "last_log_term" in request
    if not is_vote and "prev_log_term" not in request:
        return None
    term = state.get("current_term", state.get("term"))
    rule: _Rule | None
    if request["term"] < term:
        rule = _Rule("stale-term", f"term {request['term']} is over")
    elif is_vote:
        rule = _vote_rule(step, state, term)
    else:
        rule = _append_rule(request, _read_log(state["log"]))
    if rule is None:
        return None
    kind = "refused-vote" if is_vote else "refused-append"
    return Cause(kind, rule.reason, rule.text, step["node"], step["src"], step["id"])


def _vote_rule(step: Event, state: _Fields, term: Any) -> _Rule | None:
    candidate = step["src"]
    request = step["value"]
    vote = state.get("voted_for")
    if request["term"] == term and vote not in (None, "", candidate):
        voted_for = "itself" if vote == step["node"] else vote
        return _Rule("already-voted", f"already voted for {voted_for}")
    log = _read_log(state["log"])
    last_term = log.entries[-1]["term"]
    is_behind = request["last_log_term"] < last_term
    if request["last_log_term"] == last_term and log.last_index is not None:
        is_behind = request["last_log_index"] < log.last_index
    return _Rule("log-behind", f"{candidate}'s log is behind") if is_behind else None


def _append_rule(request: _Fields, log: _Log) -> _Rule | None:
    index = request["prev_log_index"]
    if log.first_index is None or index < log.first_index:
        return None
    if index > log.last_index:
        return _Rule("missing-entry", f"has no entry {index}")
    term = log.entries[index - log.first_index]["term"]
    if term != request["prev_log_term"]:
        text = f"entry {index} has term {term}, not {request['prev_log_term']}"
        return _Rule("conflicting-entry", text)
    return None


def _read_log(log: Any) -> _Log:
    # The entries' indexes are known only for a `Log`, which stores its first index, or for a list
    # that starts with a sentinel entry of term 0.
    if isinstance(log, dict):
        entries = log["entries"]
        return _Log(entries, first_index=log["first"], last_index=log["first"] + len(entries) - 1)
    if log[0]["term"] == 0:
        return _Log(log, first_index=0, last_index=len(log) - 1)
    return _Log(log)
