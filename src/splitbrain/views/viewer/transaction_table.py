"""The data of the playground's table of transactions, whose script selects by the cursor."""

from __future__ import annotations

from typing import Any

from splitbrain.views.shown_facts import NamedTransaction, ShownFacts


def transaction_table(facts: ShownFacts, first_event: int) -> dict[str, Any] | None:
    """Return the ``transactions`` and the ``forced`` records, or None if no transaction began.

    Events are numbered from the page's ``first_event``, so earlier ones are negative.
    """
    if not facts.transactions:
        return None
    return {
        "transactions": [_transaction(one, first_event) for one in facts.transactions],
        "forced": [
            [event - first_event, node, record, name]
            for event, node, record, name in facts.forced_records
        ],
    }


def _transaction(named: NamedTransaction, first_event: int) -> dict[str, Any]:
    """Describe a transaction. ``votes`` and ``standings`` are lists of ``[event, node, word]``.

    A node's standing is ``in doubt``, ``commit`` or ``abort``, until its next one.
    """
    name, transaction, doubts = named
    doubt_starts = {doubt.start for doubt in doubts}
    votes, standings = [], []
    for step in transaction.steps:
        event = step.event - first_event
        if step.act in ("yes", "no"):
            votes.append([event, step.node, step.act])
        if step in doubt_starts:
            standings.append([event, step.node, "in doubt"])
        elif step.is_decision or step.act == "no":
            standings.append([event, step.node, "commit" if step.act == "commit" else "abort"])
    return {
        "name": name,
        "id": transaction.tx,
        "event": transaction.began_event - first_event,
        "coordinator": transaction.coordinator,
        "participants": list(transaction.participants),
        "votes": votes,
        "standings": standings,
    }
