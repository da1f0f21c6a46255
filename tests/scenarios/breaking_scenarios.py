"""The bundled scenarios that are meant to violate a check."""

from __future__ import annotations

from splitbrain.scenarios.loader import library

BREAKING = [
    name
    for name in library()
    if name.startswith(("mistake-", "beyond-"))
    or name in ("gossip-ghost-member", "retry-storm", "swim-slow-observer", "three-phase-split")
    or name in ("cockroachdb-disk-stall", "robustirc-2022-04-19")
]
