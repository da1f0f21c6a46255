"""Scenarios that are small enough to explore."""

from __future__ import annotations

from typing import Any

COMMIT = {
    "name": "commit",
    "title": "One transaction at two shards",
    "protocol": "two-phase-commit",
    "parameters": {"shards": ["n2", "n3"], "presume": "abort"},
    "nodes": 3,
    "link": {"latency": "1ms"},
    "workload": [
        {"at": "0s", "node": "n1", "invoke": "Transact", "with": {"add": {"n2/x": 1, "n3/x": 1}}}
    ],
    "checks": [{"atomic-commit": {"bound": "1s"}}, "atomic-transactions"],
    "duration": "1s",
}


def registers(check: str, protocol: str = "abd", **more: Any) -> dict[str, Any]:
    calls = [("c1", "put", ["k", "a"]), ("c2", "get", "k"), ("c2", "get", "k")]
    lines = [
        {"at": f"{n}ms", "client": c, word: given} for n, (c, word, given) in enumerate(calls, 1)
    ]
    return {
        "name": "registers", "title": "A write and two reads", "protocol": protocol, "nodes": 2,
        "link": {"latency": "1ms"}, "checks": [check], "duration": "1s",
        "traffic": {"clients": 2, "machine": "kv", "calls": lines}, **more,
    }  # fmt: skip
