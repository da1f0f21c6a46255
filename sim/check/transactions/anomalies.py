"""The isolation levels, and the anomalies that each of them rules out.

G0 to G2 are Adya's names ("Weak Consistency: A Generalized Theory and Optimistic Implementations
for Distributed Transactions", MIT, 1999). The others are those of Elle (Kingsbury, Alvaro, "Elle:
Inferring Isolation Anomalies from Experimental Observations", PVLDB 14(3), 2020).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

ISOLATIONS = (
    "read-uncommitted",
    "read-committed",
    "snapshot-isolation",
    "serializable",
    "strict-serializable",
)
"""The isolation levels, weakest first; each prohibits all anomalies that earlier ones do."""
UNCOMMITTED, COMMITTED, SNAPSHOT, SERIALIZABLE, STRICT = ISOLATIONS
REPEATABLE = "repeatable-read"
"""Adya's PL-2.99. It differs from serializability only on predicate reads, which histories lack."""
SESSION_LEVELS = {f"strong-session-{level}": level for level in ISOLATIONS[:-1]}
"""The levels that add each client's order to a base level (Daudjee and Salem, VLDB 2006)."""

_RULED_OUT: Mapping[str, Mapping[str, str]] = {
    UNCOMMITTED: {
        "G0": "a write cycle",
        "unwritten-read": "a read of a value that was never written",
        "duplicate-elements": "a list with a duplicate element",
    },
    COMMITTED: {
        "G1a": "a read of an aborted write",
        "G1b": "a read of an intermediate write",
        "G1c": "circular information flow (a cycle of ww and wr dependencies)",
        "dirty-update": "a write on top of an aborted write",
        "incompatible-order": "lists that cannot come from one order of appends",
    },
    SNAPSHOT: {
        "internal": "a transaction that contradicts itself",
        "lost-update": "two updates of the same version",
        "G-single": "a cycle with one anti-dependency (read skew)",
        "G-nonadjacent": "a cycle with non-adjacent anti-dependencies",
    },
    SERIALIZABLE: {"G2-item": "an anti-dependency cycle (such as write skew)"},
    STRICT: {
        "G0-realtime": "a cycle of ww and real-time dependencies",
        "G1c-realtime": "a cycle of ww, wr and real-time dependencies",
        "G-single-realtime": "a read that missed an earlier write",
        "G2-item-realtime": "a cycle of anti-dependencies and real-time dependencies",
    },
}
"""Anomaly names and descriptions, grouped by the weakest isolation level that prohibits them."""
RULED_OUT_BY = {name: isolation for isolation, names in _RULED_OUT.items() for name in names}
CYCLES = ("G0", "G1c", "G-single", "G-nonadjacent", "G2-item")
"""The anomalies that have a variant with session order, such as ``G1c-process``."""
ANOMALY_DESCRIPTIONS = {
    name: about for names in _RULED_OUT.values() for name, about in names.items()
}


def describe_anomaly(name: str) -> str:
    """Describe an anomaly, including a cycle that needs session order, such as ``G1c-process``."""
    base = name.removesuffix("-process")
    return ANOMALY_DESCRIPTIONS[base] + ("" if base == name else ", given each client's order")


class Anomaly(NamedTuple):
    """An isolation anomaly; its ``text`` refers to the ``transactions`` as T1, T2 and so on."""

    name: str
    text: str
    transactions: tuple[int, ...]

    @property
    def weakest_prohibiting_level(self) -> str:
        """The weakest isolation level that prohibits this anomaly."""
        return RULED_OUT_BY[self.name]


def is_anomaly_allowed(isolation: str, anomaly: Anomaly) -> bool:
    """Return whether the isolation level permits the anomaly."""
    return ISOLATIONS.index(anomaly.weakest_prohibiting_level) > ISOLATIONS.index(isolation)
