"""A scenario with one write, for the tests of assertions and their messages."""

from __future__ import annotations

from typing import Any

PUT = {"at": "1s", "node": "n1", "invoke": "Put", "with": {"key": "k", "value": "v"}}
RAW: dict[str, Any] = {
    **{"name": "x", "title": "X", "protocol": "anti-entropy", "nodes": 2, "duration": "5s"},
    **{"workload": [PUT], "checks": [{"converged": {"field": "store"}}]},
}
