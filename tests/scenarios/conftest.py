"""Fixture: a buggy lock that two nodes can hold at once, with invariants to check it."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest

from tests.cli.explored_module import MODULE

MORE = """

def never_asked_twice(state):
    return state["n1"] is None or not (state["n1"].holds and state["n1"].taken)


def second_has_heard(state):
    return (state["n2"] is not None and state["n2"].taken) or "n2 has not heard"


def never(state):
    return False


def broken(state):
    return 1 // 0
"""


@pytest.fixture
def lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    (tmp_path / "eager_lock.py").write_text(MODULE + MORE)
    monkeypatch.syspath_prepend(str(tmp_path))
    monkeypatch.delitem(sys.modules, "eager_lock", raising=False)
    return {
        "name": "lock",
        "title": "Two that want the same lock",
        "protocol": "eager_lock:Hasty",
        "nodes": 2,
        "link": {"latency": "1ms"},
        "workload": [
            {"at": "1s", "node": "n1", "invoke": "Claim"},
            {"at": "2s", "node": "n2", "invoke": "Claim"},
        ],
        "checks": [{"always": {"that": "eager_lock:one_holder"}}],
        "duration": "3s",
    }
