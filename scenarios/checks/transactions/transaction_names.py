"""Names a run's transactions, so that checks, reports and pictures all use the same names."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.consensus.run_facts import facts_of

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.commit import Transaction
    from splitbrain.sim.check.node_stops import NodeStop
    from splitbrain.sim.cluster import OperationRecord


def name_transactions(run: RunResult) -> TransactionNames:
    """Name the transactions of a run that is in memory."""
    facts = facts_of(run)
    return TransactionNames(facts.transactions, run.history, facts.stops, run.on)


class TransactionNames:
    """The names of a run's transactions.

    A transaction's name is its id if that is a string or an integer, and otherwise T1, T2, … in the
    order of invocation. An invocation that never began also uses up a number.

    Attributes:
        by_id: Each transaction's name.
        invocations: The operation that began each transaction, if invoked at its coordinator.
        refused: The invocations that never began because their node was down, each with its name,
            or with "" if the transactions are not numbered by invocation.
    """

    def __init__(
        self,
        found: Mapping[Any, Transaction],
        history: Sequence[OperationRecord],
        stops: Iterable[NodeStop],
        on: str = "simulator",
    ) -> None:
        self._outages: dict[str, list[NodeStop]] = {}
        for stop in stops:
            if stop.kind != "pause":
                self._outages.setdefault(stop.node, []).append(stop)
        self.invocations = self._match_invocations(found, history) if found else {}
        transaction_types = {type(record.call) for record in self.invocations.values()}
        # Operations of other types, such as reads, use up no number.
        other_ids = [record.id for record in history if type(record.call) not in transaction_types]

        # The model checker numbers the calls node by node, before it chooses their order.
        invoked = [record for record in history if type(record.call) in transaction_types]
        invoked.sort(key=lambda record: record.invoked_us)
        places = {record.id: place for place, record in enumerate(invoked, 1)}

        def numbered(call: OperationRecord) -> str:
            if on == "explorer":
                return f"T{places[call.id]}"
            # A call's id is its position in the history. Subtract the other calls before it.
            return f"T{call.id - bisect_left(other_ids, call.id) + 1}"

        are_all_invoked = len(self.invocations) == len(found)
        self.by_id: dict[Any, str] = {}
        for place, tx in enumerate(found, 1):
            if type(tx) in (str, int) and tx != "":
                self.by_id[tx] = str(tx)
            elif are_all_invoked:
                self.by_id[tx] = numbered(self.invocations[tx])
            else:
                self.by_id[tx] = f"T{place}"
        is_numbered = are_all_invoked and not any(type(tx) in (str, int) for tx in found)
        begun = {record.id for record in self.invocations.values()}
        self.refused: list[tuple[OperationRecord, str]] = []
        for record in history:
            is_transaction = type(record.call) in transaction_types
            if is_transaction and record.id not in begun and self._was_refused(record):
                name = numbered(record) if is_numbered else ""
                self.refused.append((record, name))

    def has_crashed(self, node: str, from_us: int, to_us: int) -> bool:
        """Return whether a node went down from ``from_us`` on, and before ``to_us``."""
        outages = self._outages.get(node, ())
        return any(
            from_us <= outage.from_us < to_us and outage.until_us != from_us for outage in outages
        )

    def _match_invocations(
        self, transactions: Mapping[Any, Transaction], history: Sequence[OperationRecord]
    ) -> dict[Any, OperationRecord]:
        waiting: dict[str, list[OperationRecord]] = {}
        for call in history:
            if not self._was_refused(call):
                waiting.setdefault(call.node, []).append(call)
        matched = {}
        for tx, transaction in transactions.items():
            queue = waiting.get(transaction.coordinator, [])
            place = bisect_left(queue, transaction.began_us, key=lambda call: call.invoked_us)
            if place == len(queue) or queue[place].invoked_us > transaction.began_us:
                # No call came at that instant. A paused node begins its calls late, in order.
                waited = (
                    earlier
                    for earlier in range(place)
                    if self._waited(queue[earlier], transaction.began_us)
                )
                place = next(waited, -1)
            if place >= 0:
                matched[tx] = queue.pop(place)
        return matched

    def _was_refused(self, call: OperationRecord) -> bool:
        """Return whether a call ended at once because its node was down."""
        if call.completed_us != call.invoked_us:
            return False
        outages = self._outages.get(call.node, [])
        begun = bisect_right(outages, call.invoked_us, key=lambda stop: stop.from_us)
        if begun == 0:
            return False
        until_us = outages[begun - 1].until_us
        return until_us is None or call.invoked_us < until_us

    def _waited(self, call: OperationRecord, until_us: int) -> bool:
        """Return whether a call was still pending at ``until_us``, with no crash of its node."""
        is_pending = call.completed_us is None or call.completed_us >= until_us
        return is_pending and not self.has_crashed(call.node, call.invoked_us, until_us)
