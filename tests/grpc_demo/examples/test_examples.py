"""Runs each gRPC example on a real cluster, and checks its output, also against docs/books.md."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.books import grpc_examples
from tests.docs.manual import missing_lines

pytestmark = pytest.mark.moderate


ROOT = Path(__file__).resolve().parents[3]
SHOWN = {
    "deadlines": (
        "calls waiting there: 1",
        "DEADLINE_EXCEEDED after 0.",
        "cancelled: True",
        "later x is 'timed out'",
    ),
    "retries": ("100 calls, 100 attempts, outcomes: ok", "100 calls, 110 attempts"),
    "hedging": ("is paused", "30 reads: 10 failed", "30 reads: 0 failed"),
    "balancing": ("PickFirst", "RoundRobin", "LeastRequest"),
    "metadata": ("/splitbrain.v1.KV/Put  OK  00-",),
    "streaming": (
        "on one stream:",
        "RESOURCE_EXHAUSTED, client too slow: nothing was read for 10 s",
    ),
    "draining": ("is SERVING", "SIGTERM: NOT_SERVING", "exited with status 0", "none failed"),
}
TIMED = ("deadlines", "hedging")
"""Examples that demonstrate deadlines of less than a second."""
IN_CI = ("metadata", "retries")


def test_there_is_a_test_for_each_example() -> None:
    files = {path.stem for path in (ROOT / "grpc_demo" / "examples").glob("*.py")}
    assert files - {"__init__"} == set(SHOWN)


def test_every_example_in_the_books_page_is_run_here() -> None:
    assert grpc_examples().keys() <= SHOWN.keys()


def example_case(name):
    marks = [pytest.mark.realtime] if name in TIMED else []
    if name not in IN_CI:
        marks.append(pytest.mark.long)
    return pytest.param(name, marks=marks)


@pytest.mark.slow
@pytest.mark.parametrize("name", [example_case(name) for name in SHOWN])
def test_example_prints_the_expected_output(name: str, tmp_path: Path) -> None:
    command = [sys.executable, "-m", f"splitbrain.grpc_demo.examples.{name}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    for part in SHOWN[name]:
        assert part in done.stdout, done.stdout
    assert missing_lines(grpc_examples().get(name, ""), done.stdout) == [], done.stdout
