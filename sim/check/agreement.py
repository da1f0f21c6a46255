"""Safety checker for single-value consensus, based on observations and acceptor state.

Source: Lamport, "Paxos Made Simple", 2001, §2.1: only a proposed value may be chosen (validity);
only a single value is chosen (agreement); a process never learns that a value has been chosen
unless a majority of the acceptors accepted it in one ballot. A client that receives the chosen
value is a learner too.

Servers must emit ``Proposed(value)`` and either ``Chosen(value, ballot)`` or ``Decided(value,
round)``. Acceptors are recognized by their fields ``promised`` (or ``ballot``) and ``accepted``
(None, or a pair of a ballot and either a value or a proposal with a ``value``).
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Mapping
from copy import copy
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.contract import field_of, has_role, kind_of
from splitbrain.protocols.differences import describe_difference
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster, OperationRecord
    from splitbrain.sim.cluster.node import Node


ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

LEARNED = ("Chosen", "Decided")
"""The kinds of observation that a server emits on learning the chosen value."""

_LEARNING = Obligation(
    "learning",
    "learners",
    if_none="no server ever learned a chosen value, so agreement cannot be checked",
)
_VALIDITY = Obligation(
    "validity",
    "learned values",
    title="validity",
    kind="validity",
    text="only a proposed value is chosen",
)
_AGREEMENT = Obligation(
    "agreement", "values compared", title="agreement", text="all servers decide the same value"
)
_MAJORITY = Obligation(
    "a majority accepted the chosen value",
    "chosen values",
    text="a value is learned only after a majority of the acceptors accepted it in one ballot",
)
_PROMISES = Obligation(
    "promises-are-monotone",
    "promise changes",
    text="an acceptor never goes back on a promise, or forgets what it accepted",
)
_ONE_VALUE = Obligation(
    "one-value-accepted",
    "acceptances compared",
    text="a ballot has one value, and all majorities accept the same value",
)
_ANSWERS = Obligation(
    "clients-get-the-chosen-value",
    "answers to clients",
    text="a proposal returns the chosen value, and only once that is chosen",
)
OBLIGATIONS = (_LEARNING, _VALIDITY, _AGREEMENT, _MAJORITY, _PROMISES, _ONE_VALUE, _ANSWERS)
"""Everything that the check can report."""

_NOT_COMPARED = (
    "only {node} reported a chosen value, so no two servers were compared: emit Chosen(value) on "
    "every learner, or give the acceptors the fields `promised` and `accepted` (None or (ballot, "
    "value))"
)
_ACCEPTORS = (
    "non-Byzantine acceptors with the fields `promised` and `accepted` (None or (ballot, value))"
)


class _AcceptorState(NamedTuple):
    """The ballot that an acceptor has promised, and its ``(ballot, proposal)`` or None."""

    ballot: Any
    accepted: Any


class _Learning(NamedTuple):
    """A server's report that it has learned the chosen value."""

    at_us: int
    node: str
    value: Any
    event: int


class Answer(NamedTuple):
    """The ``value`` that a server reported as chosen, in its reply to a client's ``call``."""

    at_us: int
    value: Any
    call: OperationRecord


class AcceptorMonitor:
    """Monitors Paxos acceptors, recording the value that each accepts in each ballot.

    It also checks that an acceptor's promised ballot never decreases, and that it keeps its value.

    Attributes:
        broken: The first violation, if any.
        names: The acceptors.
        servers: The number of acceptors, or 0 if majorities cannot be counted.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.votes: dict[Any, dict[str, Any]] = {}  # ballot → server → value
        self.chosen: dict[Any, Any] = {}  # value → the first ballot in which a majority accepted it
        self.first_chosen_us: int | None = None
        self._accepted_in: dict[tuple[Any, str], int] = {}  # (ballot, server) → event
        self.broken: Violated | None = None
        self.evidence = Evidence()
        self.needs = _ACCEPTORS  # what the rules lack, while `servers` is 0
        self.chosen_when_learned: frozenset[Any] | None = None  # as of the first learner's step
        self._learners: set[str] = set()
        self.names: set[str] = set()
        self.servers = 0
        # class → whether its `promised` holds the promises that it received, and not a ballot
        self._collects_promises: dict[type, bool] = {}
        # by server and ballot field, because ballots read from different fields do not compare
        self._last_states: dict[tuple[str, str], _AcceptorState] = {}
        # (server, field) → the process in which the field last had a value other than None
        self._holders: dict[tuple[str, str], Any] = {}
        if cluster.byzantine:
            return  # such a node may have accepted anything, so majorities cannot be determined
        for node in cluster.nodes.values():
            if is_acceptor(node.process):
                self.servers += 1
                self.names.add(node.id)
                add_after_step_callback(node, self.after_step)
        if self.servers:
            cluster.observers.append(self._observe)

    def is_nothing_chosen_by(self, at_us: int) -> bool:
        """Return whether it is known that no majority had accepted a value by a given time."""
        return self.servers > 0 and (self.first_chosen_us is None or at_us < self.first_chosen_us)

    def _observe(self, now: int, node: str, observation: object) -> None:
        if kind_of(observation) in LEARNED and node not in self._learners:
            self.cluster.nodes[node].when_durable(lambda: self._record_learner(node))

    def _record_learner(self, node: str) -> None:
        self._learners.add(node)
        if node not in self.names:  # an acceptor may complete the majority in the same step
            self._record_first_learning()

    def _record_first_learning(self) -> None:
        if self._learners and self.chosen_when_learned is None:
            self.chosen_when_learned = frozenset(self.chosen)

    def after_step(self, node: Node) -> None:
        """Check a Paxos acceptor's promised ballot and accepted value once they are on disk."""
        process, event = node.process, node.step_cause
        field = self._promised_ballot_field_name(process)
        state = _AcceptorState(getattr(process, field, None), process.accepted)
        decided = field_of(process, "is_decided", False)
        erased = [name for name in (field, "accepted") if self._was_erased_by_crash(node, name)]
        node.when_durable(
            lambda: self._check_promise_and_acceptance(node, event, field, state, decided, erased)
        )

    def _was_erased_by_crash(self, node: Node, field: str) -> bool:
        """Track a field, and return whether it has just become None because it is volatile."""
        if getattr(node.process, field, None) is not None:
            self._holders[node.id, field] = node.process
            return False
        crashed = self._holders.pop((node.id, field), node.process)
        if crashed is node.process:
            return False
        # `field` may be a property, so reset the volatile fields of a copy and read it.
        recovered = copy(crashed)
        for name in node.spec.volatile:
            setattr(recovered, name, node.spec.defaults[name])
        return getattr(recovered, field, None) is None

    def _promised_ballot_field_name(self, process: Any) -> str:
        """Name the promised ballot. Beside ``promised``, ``ballot`` is usually the proposer's."""
        promised = field_of(process, "promised", frozenset())
        cls = type(process)
        accepted = process.accepted
        # The answer is remembered, because a tuple is ambiguous until a value is accepted under it.
        if promised and isinstance(accepted, tuple) and accepted[:1] == (promised,):
            self._collects_promises[cls] = False
        elif _holds_received_promises(promised):
            self._collects_promises.setdefault(cls, True)
        return "ballot" if self._collects_promises.get(cls) else "promised"

    def _check_promise_and_acceptance(
        self,
        node: Node,
        event: int,
        field: str,
        state: _AcceptorState,
        decided: bool,
        erased: Container[str],
    ) -> None:
        """Record the node's accepted value, and check that its promised ballot did not decrease."""
        ballot, accepted = state
        before = self._last_states.get((node.id, field), _AcceptorState(None, None))

        def must_keep(name: str) -> bool:
            # An acceptor that knows the result may retire, but a crash is no retirement.
            return not decided and (name in erased or node.id not in self._learners)

        if ballot is None and before.ballot not in (None, ()):
            ballot = before.ballot  # the promise still binds the node
            if self.servers and must_keep(field):
                what = f"went back from ballot {ballot} to None"
                self._violate(_PROMISES, node, event, what, field, [ballot])
        if self.servers and not _is_acceptor_state(ballot, accepted):
            self.servers = 0  # majorities cannot be counted without this acceptor
            self.needs += f"; {node.id} had {field}={ballot!r} and accepted={accepted!r}"
        if not self.servers:
            return
        self._last_states[node.id, field] = _AcceptorState(ballot, accepted)
        if before.ballot is not None and before.ballot != ballot and not decided:
            self.evidence.count(_PROMISES)
            if _has_ballot_decreased(before.ballot, ballot):
                what = f"went back from ballot {before.ballot} to {ballot}"
                self._violate(_PROMISES, node, event, what, field, [before.ballot, ballot])
        if accepted is None and before.accepted is not None and must_keep("accepted"):
            accepted_ballot, _ = before.accepted
            what = f"forgot the value that it accepted in ballot {accepted_ballot}"
            self._violate(_PROMISES, node, event, what, "accepted", [accepted_ballot])
        if accepted is not None and accepted is not before.accepted:
            self._record_acceptance(node, event, *accepted)
        self._record_first_learning()

    def _record_acceptance(self, node: Node, event: int, ballot: Any, proposal: Any) -> None:
        votes = self.votes.setdefault(ballot, {})
        accepted = _proposed_value(proposal)
        votes[node.id] = accepted
        if event >= 0:
            self._accepted_in[ballot, node.id] = event
        self.evidence.count(_ONE_VALUE, 1 if len(votes) > 1 else 0)
        other = next((name for name, value in votes.items() if value != accepted), None)
        if other is not None:
            where = describe_difference("value", node.id, accepted, other, votes[other])
            what = f"and {other} accepted different values in ballot {ballot}: {where}"
            self._violate(_ONE_VALUE, node, event, what, "accepted", [ballot], other)
        elif len(votes) > self.servers // 2:
            if not self.chosen:
                self.first_chosen_us = self.cluster.now
            self.chosen.setdefault(accepted, ballot)
            if len(self.chosen) > 1:
                both = " and ".join(
                    f"{value!r} in {chosen_in}" for value, chosen_in in self.chosen.items()
                )
                what = f"completes a second majority: the chosen values are {both}"
                self._violate(_ONE_VALUE, node, event, what, "accepted", [*self.chosen.values()])

    def _violate(
        self,
        rule: Obligation,
        node: Node,
        event: int,
        what: str,
        field: str,
        ballots: list[Any],
        *others: str,
    ) -> None:
        """Record a violation by ``node`` that concerns ``ballots``, unless there already is one."""
        if self.broken is not None:
            return
        votes = {
            (ballot, server): value
            for ballot in ballots
            for server, value in self.votes.get(ballot, {}).items()
        }
        earlier_events: list[int] = []
        if rule is _ONE_VALUE:
            acceptances = {self._accepted_in.get(vote, -1) for vote in votes}
            earlier_events = sorted(acceptances - {event})
        result = self.evidence.violate(
            rule,
            f"{node.id} {what}",
            (*others, node.id),
            self.cluster.now,
            (*earlier_events, event),
            fields=[field],
            keys=ballots,
            values=votes.values(),
        )
        self.broken = result if isinstance(result, Violated) else None


def is_acceptor(process: Any) -> bool:
    """Return whether a new process is an acceptor. A multi-slot one starts with an ``accepted``."""
    promises = has_role(process, "promised") or has_role(process, "ballot")
    # The default `process` is never None, so the field must exist and be None.
    return promises and field_of(process, "accepted", process) is None


def read_acceptance(process: Any) -> tuple[Any, Any] | None:
    """Return the ballot and value that an acceptor last accepted, if they are readable."""
    ballots = (field_of(process, name) for name in ("promised", "ballot"))
    accepted = field_of(process, "accepted")
    if accepted is None or not any(_is_acceptor_state(ballot, accepted) for ballot in ballots):
        return None
    accepted_ballot, proposal = accepted
    return accepted_ballot, _proposed_value(proposal)


def _holds_received_promises(promised: Any) -> bool:
    """Distinguish the promises that a proposer has received from a ballot such as (round, node)."""
    if isinstance(promised, tuple) and promised:
        first = promised[0]
        if isinstance(first, int | float):
            return False
        return all(type(item) is type(first) for item in promised)
    return isinstance(promised, (frozenset, Mapping))


def _is_acceptor_state(ballot: Any, accepted: Any) -> bool:
    return accepted is None or (
        isinstance(accepted, tuple) and len(accepted) == 2 and type(accepted[0]) is type(ballot)
    )


def _has_ballot_decreased(old: Any, new: Any) -> bool:
    try:
        return bool(new < old)
    except TypeError:  # None stands for no promise
        return False


def _proposed_value(proposal: Any) -> Any:
    return getattr(proposal, "value", proposal)


def check_agreement_and_validity(
    observations: Iterable[ObservationRecord],
    acceptors: AcceptorMonitor | None = None,
    byzantine: Container[str] = (),
    emits: Container[str] = (),
    *,
    servers: int = 1,
    chosen: Collection[Any] = (),
    answers: Collection[Answer] = (),
) -> Result:
    """Check agreement and validity of the learned values; Unknown if none was learned.

    Args:
        observations: The run's observations, in the order of execution.
        acceptors: If given, also check that a majority accepted the learned value.
        byzantine: Byzantine nodes. Their proposals count; the values they learn are ignored.
        emits: The observations that the protocol declares. Without ``Proposed`` among them, a run
            that has no proposal leaves validity undecided.
        servers: The number of non-Byzantine servers. With several, a pass needs a second learner
            or a majority of acceptors to compare the first learner with.
        chosen: The values that majorities accepted, for a caller that has no ``acceptors``.
        answers: The values that non-Byzantine servers returned to their clients.
    """
    records = list(observations)
    evidence = Evidence(_LEARNING, _VALIDITY, _AGREEMENT)
    if acceptors is not None:
        for rule in (_PROMISES, _ONE_VALUE):
            evidence.count(rule, acceptors.evidence[rule])
    reports_proposals = "Proposed" in emits or any(
        kind_of(observation) == "Proposed" for _, _, observation, _ in records
    )
    proposed: dict[Any, None] = {}
    first: _Learning | None = None
    learners: set[str] = set()
    for at_us, node, observation, event in records:
        kind = kind_of(observation)
        value = getattr(observation, "value", None)
        if kind == "Proposed":
            proposed[value] = None
        if kind not in LEARNED or node in byzantine:
            continue
        if node not in learners:
            evidence.count(_LEARNING)
            learners.add(node)
        if reports_proposals:
            evidence.count(_VALIDITY)
            if value not in proposed:
                why = f"{node} chose {value!r}, which nobody proposed"
                return evidence.violate(_VALIDITY, why, (node,), at_us, (event,), values=[value])
        learning = _Learning(at_us, node, value, event)
        if first is None:
            first = learning
            continue
        if node != first.node:
            evidence.count(_AGREEMENT)
        if first.value != value:
            return _report_disagreement(evidence, first, learning)
    if acceptors is not None and acceptors.broken is not None:
        evidence.include(acceptors.broken, acceptors.broken.obligation or _PROMISES)
        return evidence.verdict()
    if first is None:
        _check_answers(evidence, answers, acceptors, None)
        return evidence.verdict()
    if not reports_proposals:
        needs = "ctx.observe(Proposed(value)), or @sb.contract(emits='Proposed') if it is emitted"
        evidence.undecided(_VALIDITY, f"validity cannot be checked: expected {needs}", needs)
    _check_majority(evidence, acceptors, first)
    if not isinstance(evidence.verdict(), Violated):  # else a wrong answer is only a consequence
        _check_answers(evidence, answers, acceptors, first)
    for other in chosen:
        evidence.count(_ONE_VALUE)
        if other not in (first.value, _proposed_value(first.value)):
            why = f"{first.node} learned {first.value!r}, but a majority accepted {other!r}"
            values = [first.value, other]
            return evidence.violate(
                _ONE_VALUE, why, (first.node,), first.at_us, (first.event,), values=values
            )
    has_witnesses = acceptors is not None and acceptors.servers and acceptors.names != {first.node}
    if servers > 1 and not (evidence[_AGREEMENT] or has_witnesses or chosen):
        return evidence.lacks(_AGREEMENT, _NOT_COMPARED.format(node=first.node))
    facts = {"learned_by": len(learners), "proposed": len(proposed), "first_us": first.at_us}
    return evidence.verdict("one proposed value was chosen, and no other was learned", facts)


def _report_disagreement(evidence: Evidence, first: _Learning, second: _Learning) -> Result:
    return evidence.violate(
        _AGREEMENT,
        f"{first.node} chose {first.value!r}, {second.node} chose {second.value!r}",
        (first.node, second.node),
        second.at_us,
        (first.event, second.event),
        fields=["accepted"],
        values=(first.value, second.value),
    )


def _check_answers(
    evidence: Evidence,
    answers: Collection[Answer],
    acceptors: AcceptorMonitor | None,
    first: _Learning | None,
) -> None:
    """Check that clients received the learned value, and not before a majority accepted it."""
    ordered = sorted(answers, key=lambda answer: answer.at_us)
    for at_us, value, call in ordered:
        evidence.count(_ANSWERS)
        calls = [call]
        if first is not None and value not in (first.value, _proposed_value(first.value)):
            conflict = f"{first.node} learned {first.value!r}"
        elif first is None and value != ordered[0].value:
            calls.insert(0, ordered[0].call)
            conflict = f"{ordered[0].call.node} returned {ordered[0].value!r}"
        elif acceptors is not None and acceptors.is_nothing_chosen_by(at_us):
            conflict = "no majority had accepted a value yet"
        else:
            continue
        why = f"{call.node} returned {value!r} to a client as the chosen value, but {conflict}"
        nodes = dict.fromkeys(one.node for one in calls)
        evidence.violate(_ANSWERS, why, nodes, at_us, operations=calls, values=[value])
        return


def _check_majority(
    evidence: Evidence, acceptors: AcceptorMonitor | None, first: _Learning
) -> None:
    """Check that a majority had accepted the value by the time that it was first learned."""
    if acceptors is None or not acceptors.servers:
        evidence.skip(_MAJORITY, _ACCEPTORS if acceptors is None else acceptors.needs)
        return
    evidence.count(_MAJORITY)
    chosen: Container[Any] = acceptors.chosen
    if acceptors.chosen_when_learned is not None:
        chosen = acceptors.chosen_when_learned
    at_us, node, value, event = first
    if value not in chosen and _proposed_value(value) not in chosen:
        why = f"{node} learned {value!r}, but no majority had accepted it in one ballot"
        evidence.violate(_MAJORITY, why, (node,), at_us, (event,), values=[value])
