"""Runs the same search in each version of the source, alternating seed by seed."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from benchmarks.compare.trees import ROOT, BenchmarkError, _environment, export
from benchmarks.first_violation.searches import Search

_FAILING = ("violated", "error")
_WORKER = Path(__file__).with_name("worker.py")


@dataclass
class Tally:
    """How far one side has got in a search.

    Attributes:
        seeds: The number of seeds that it has run, from seed 1 on.
        failure: The verdict of the last of them, if that has failed.
        refusal: Why this side cannot run the search.
    """

    seeds: int = 0
    cpu_s: float = 0.0
    failure: str = ""
    refusal: str = ""


@dataclass
class Side:
    """A process that has imported one version of the source."""

    name: str
    worker: subprocess.Popen[str]

    def run_seed(self, search: Search, seed: int) -> dict[str, Any]:
        """Return the worker's answer for one seed."""
        assert self.worker.stdin is not None and self.worker.stdout is not None
        request = [json.dumps([search.scenario, search.overrides]), seed]
        print(json.dumps(request), file=self.worker.stdin, flush=True)
        line = self.worker.stdout.readline()
        if not line:
            raise BenchmarkError(f"the {self.name} side exited in seed {seed} of {search.name}")
        answer: dict[str, Any] = json.loads(line)
        return answer


@contextmanager
def start_side(commit: str | None) -> Iterator[Side]:
    """Copy a commit, or else the working tree, and start its worker."""
    with TemporaryDirectory() as folder:
        tree = Path(folder) / "tree"
        export(commit, tree)
        command = [sys.executable, "-P", str(_WORKER), str(tree), str(ROOT)]
        pipe = subprocess.PIPE
        with subprocess.Popen(
            command, cwd=folder, env=_environment(tree), stdin=pipe, stdout=pipe, text=True
        ) as worker:
            try:
                yield Side(commit or "working tree", worker)
            finally:
                worker.kill()


def search_on(
    sides: Sequence[Side], search: Search, max_seeds: int, max_cpu_s: float
) -> list[Tally]:
    """Run seeds on each side until one fails there, or the side has reached a limit."""
    tallies = [Tally() for _ in sides]
    for seed in range(1, max_seeds + 1):
        for side, tally in zip(sides, tallies, strict=True):
            if tally.failure or tally.refusal or tally.cpu_s >= max_cpu_s:
                continue
            answer = side.run_seed(search, seed)
            if "refusal" in answer:
                tally.refusal = answer["refusal"]
                continue
            tally.seeds = seed
            tally.cpu_s += answer["cpu_s"]
            if answer["verdict"] in _FAILING:
                tally.failure = answer["verdict"]
    return tallies
