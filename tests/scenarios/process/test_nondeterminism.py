"""Warnings about randomness, clocks and shared state, and ``run --check-determinism``."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main

pytestmark = pytest.mark.filterwarnings("error")

SOURCE = """\
import functools, itertools, logging, os, random, secrets, time, uuid
lazy import random as lazy_random
from dataclasses import dataclass
from datetime import datetime
from random import randint as roll
from splitbrain.protocols.api import inner, process, volatile
from splitbrain.sim.programs.lifecycle import ProgramNode

TABLE, QUEUE, IDS, RNG = {"a": [1]}, [], itertools.count(), random.Random(1)
LOG, TOTAL = logging.getLogger("suspect"), 0

@dataclass
class Box:
    value: int = 0
BOX = Box()

@functools.cache
def stamp(): return time.time_ns()
def up(state): return len(state.processes) <= 2
def remember(seen={}): seen[1] = 2

@process
class Part:
    def on_start(self, ctx): random.random()

@process
class Node:
    me: str
    value: object = volatile(0)
    votes = {}
    boots = 0

    def on_start(self, ctx):
        BODY

class Outer(Node):
    part: Part = inner(lambda self: Part())

class Program(Node, ProgramNode): pass
"""
LINE = SOURCE[: SOURCE.index("BODY")].count("\n") + 1


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield
    sys.modules.pop("suspect", None)


def scenario(body: str, name: str = "Node") -> dict[str, Any]:
    Path("suspect.py").write_text(SOURCE.replace("BODY", body))
    return {"name": "s", "title": "S", "protocol": f"suspect:{name}", "nodes": 2, "duration": "1s"}


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("body", "kind", "name"),
    [
        ("random.random()", "random", "random.random"),
        ("list(roll(1, 6) for _ in 'ab')", "random", "roll"),
        ("random.Random().random()", "random", "random.Random"),
        ("import random as r; r.choice('ab')", "random", "r.choice"),
        ("lazy_random.random()", "random", "lazy_random.random"),
        ("uuid.uuid4()", "random", "uuid.uuid4"),
        ("os.urandom(1)", "random", "os.urandom"),
        ("secrets.token_hex()", "random", "secrets.token_hex"),
        ("from time import monotonic; monotonic()", "clock", "monotonic"),
        ("datetime.now()", "clock", "datetime.now"),
        ("stamp()", "clock", "time.time_ns"),
        ("global TOTAL; TOTAL += 1", "shared-state", "TOTAL"),
        ("alias = TABLE.get('a'); alias[0] = 2", "shared-state", "TABLE"),
        ("QUEUE.append(1); QUEUE.pop()", "shared-state", "QUEUE"),
        ("next(IDS)", "shared-state", "IDS"),
        ("RNG.random()", "shared-state", "RNG"),
        ("BOX.value = 1", "shared-state", "BOX"),
        ("remember()", "shared-state", "seen"),
        ("self.votes[self.me] = 1", "shared-state", "Node.votes"),
        ("type(self).boots += 1", "shared-state", "Node.boots"),
    ],
)
def test_every_run_reports_the_finding(body: str, kind: str, name: str) -> None:
    raw = scenario(body)
    for trace in (True, False):
        with pytest.warns(sb.NondeterminismWarning, match=name):
            run = sb.run(raw, trace=trace)
        assert [(f["kind"], f["name"]) for f in run.to_json()["nondeterminism"]] == [(kind, name)]


@pytest.mark.moderate
@pytest.mark.parametrize(
    "body",
    [
        "self.value = TABLE['a'][0] + BOX.value + TOTAL + len(self.votes)",
        "random.Random(self.me).random()",
        "LOG.debug(repr(Box()))",
        "QUEUE = []; QUEUE.append(1)",
        "mine = QUEUE.copy(); mine.append(1)",
        "mine = QUEUE; mine = [*mine]; mine.append(1)",
        "datetime(2020, 1, 1)",
    ],
)
def test_deterministic_code_has_no_findings(body: str) -> None:
    assert sb.run(scenario(body)).nondeterminism == ()


@pytest.mark.moderate
def test_changing_a_global_between_runs_is_no_finding() -> None:
    raw = scenario("self.value = len(TABLE)")
    sb.run(raw)
    sys.modules["suspect"].TABLE["b"] = 2
    assert sb.run(raw).nondeterminism == ()


@pytest.mark.moderate
def test_inner_processes_are_scanned() -> None:
    with pytest.warns(sb.NondeterminismWarning, match="random.random"):
        sb.run(scenario("pass", "Outer"))


@pytest.mark.moderate
def test_programs_are_not_scanned() -> None:
    assert sb.run(scenario("time.time(); next(IDS)", "Program")).nondeterminism == ()


def test_explore_warns_with_the_source_line() -> None:
    with pytest.warns(sb.NondeterminismWarning, match=f"suspect.py:{LINE}: IDS"):
        sb.explore(scenario("next(IDS)"), invariants=[lambda state: True])


@pytest.mark.slow
def test_campaign_relays_the_findings_of_workers() -> None:
    with pytest.warns(sb.NondeterminismWarning, match="IDS"):
        sb.campaign(scenario("next(IDS)"), seeds=2, workers=2)


@pytest.mark.slow
@pytest.mark.parametrize(("order", "exit_code"), [("list", 1), ("sorted", 0)])
def test_check_determinism_detects_set_order(order: str, exit_code: int) -> None:
    raw = scenario(f"self.value = tuple({order}(set('abcdefghij')))")
    Path("s.yaml").write_text(json.dumps({**raw, "checks": [{"always": {"that": "suspect:up"}}]}))
    done = CliRunner().invoke(main, ["run", "s.yaml", "--check-determinism", "--json"])
    result = json.loads(done.stdout)
    assert (done.exit_code, result["identical"]) == (exit_code, not exit_code), result
    assert not exit_code or "value" in result["divergence"]["fields"][0]["path"]


def test_check_determinism_rejects_options_that_it_would_ignore() -> None:
    done = CliRunner().invoke(main, ["run", "ping-ack", "--check-determinism", "--num-seeds", "2"])
    assert done.exit_code == 2 and "several seeds" in done.output


ANNOTATED = """\
import splitbrain as sb

@sb.process
class Node:
    detector: str = "trusting"

# This check copies the process, and Python then caches __slotnames__ in its class.
checks = [{"eventually-perfect": {"bound": "100ms"}}]
scenario = {"protocol": Node, "nodes": 2, "duration": "1s", "checks": checks}
print(sb.run(scenario, raises=False).nondeterminism)
"""


@pytest.mark.slow
def test_annotations_are_not_taken_for_a_handlers_code(every_interpreter, tmp_path):
    """Python 3.14 stores them as a function whose closure holds the class's namespace."""
    (tmp_path / "annotated.py").write_text(ANNOTATED)
    printed = subprocess.check_output([every_interpreter, tmp_path / "annotated.py"], text=True)
    assert printed == "()\n"
