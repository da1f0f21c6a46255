"""Runs one campaign of one class, and stores its result as a line of JSON.

A broken class is fuzzed as by ``splitbrain fuzz CLASS --until-failure --workers 1``: in a new
process, so that nothing is cached, and start-up and the trial runs count. A campaign goes on to
explain its failure, which takes seconds and is no part of the search. So we watch its
``seeds.jsonl``, and end the process as soon as a seed has failed.
"""

from __future__ import annotations

import compileall
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import splitbrain as sb
from benchmarks.changes.cases import Case

DEFAULT_SEEDS = 1000
"""The number of seeds of a plain ``splitbrain fuzz CLASS``."""
UNLIMITED = 0
"""The ``limit`` of a broken class that runs those seeds, however long they take."""
_ENDLESS_SEEDS = 100_000
_FAILING = ("violated", "error")
_POLL_S = 0.02
# The kernel kills the process at its limit. A timer would not do: splitbrain's watchdog resets it.
_CAMPAIGN = """
import json, resource, sys
search, settings, start, seeds, limit_s, out = json.loads(sys.argv[1])
if limit_s:
    resource.setrlimit(resource.RLIMIT_CPU, (limit_s, limit_s))
import splitbrain as sb
sb.campaign(search, range(start, start + seeds), stop_after=1, out=out, **settings)
"""


class Trial(NamedTuple):
    """The campaign of one class from one starting seed.

    Attributes:
        name: The name of the class.
        kind: ``safety`` or ``liveness`` for a broken class, and ``correct`` for a correct one.
        start: The first seed.
        limit: The CPU seconds that a broken class was given, or the seeds of a correct one.
        verdict: That of the campaign, or ``missed`` if no seed of a broken class failed.
        why: What failed, if anything did.
        seeds: The number of seeds that were completed.
        cpu_s: The CPU seconds until the first failing seed had ended, or until the limit.
    """

    name: str
    kind: str
    start: int
    limit: int
    verdict: str
    why: str
    seeds: int
    cpu_s: float

    @property
    def has_failed(self) -> bool:
        """Whether a seed violated a check or raised an exception."""
        return self.verdict in _FAILING

    @property
    def decides_default(self) -> bool:
        """Whether it shows if the default campaign from its starting seed finds the bug."""
        return self.has_failed or self.seeds >= DEFAULT_SEEDS or self.limit == UNLIMITED


def compile_sources() -> None:
    """Write bytecode, as an installation does. Compiling would cost each campaign seconds."""
    root = Path(__file__).parents[2]
    for name in ("src", "sim", "protocols", "scenarios", "benchmarks/changes"):
        compileall.compile_dir(root / name, quiet=2)


def fuzz_broken(case: Case, start: int, limit_s: int) -> Trial:
    """Fuzz a broken class until a seed fails, or for ``limit_s`` of CPU time, or `UNLIMITED`.

    Raises:
        RuntimeError: If the campaign itself fails, which must not count as a miss.
    """
    with TemporaryDirectory() as folder:
        out, log = Path(folder, "campaign"), Path(folder, "log")
        count = DEFAULT_SEEDS if limit_s == UNLIMITED else _ENDLESS_SEEDS
        arguments = json.dumps([case.search, dict(case.settings), start, count, limit_s, str(out)])
        command = [sys.executable, "-c", _CAMPAIGN, arguments]
        root = Path(__file__).parents[2]
        began_s = _cpu_s_of_children()
        seeds, verdict, why = set(), "missed", ""
        with (
            log.open("wb") as output,
            subprocess.Popen(command, cwd=root, stdout=output, stderr=output) as process,
        ):
            try:
                for row in follow_rows(out / "seeds.jsonl", process):
                    seeds.add(row["seed"])
                    if row["verdict"] in _FAILING:
                        verdict, why = row["verdict"], row["why"]
                        break
            finally:
                process.kill()
        if verdict == "missed" and process.returncode not in (0, -signal.SIGKILL):
            raise RuntimeError(f"the campaign of {case.name} failed:\n{log.read_text('utf-8')}")
    cpu_s = round(_cpu_s_of_children() - began_s, 2)
    return Trial(case.name, case.kind, start, limit_s, verdict, why, len(seeds), cpu_s)


def _cpu_s_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def follow_rows(path: Path, writer: subprocess.Popen[bytes]) -> Iterator[dict[str, Any]]:
    """Yield each line of a file of JSON lines once it is complete, until its writer has ended.

    A campaign replaces the file when it finishes. The new one is then read from its beginning.
    """
    inode, position, is_running = 0, 0, True
    while is_running:
        time.sleep(_POLL_S)
        is_running = writer.poll() is None
        if not path.exists():
            continue
        with path.open("rb") as file:
            if (current := os.fstat(file.fileno()).st_ino) != inode:
                inode, position = current, 0
            file.seek(position)
            complete, newline, _ = file.read().rpartition(b"\n")
        position += len(complete + newline)
        yield from map(json.loads, complete.splitlines())


def fuzz_correct(case: Case, start: int, seeds: int) -> Trial:
    """Run ``seeds`` seeds of a correct class, or fewer if one fails."""
    began_s = time.process_time()
    result = sb.campaign(case.search, range(start, start + seeds), stop_after=1, **case.settings)
    cpu_s = round(time.process_time() - began_s, 2)
    verdict = result.verdict.verdict
    why = "" if result.passed else result.verdict.why
    return Trial(case.name, case.kind, start, seeds, verdict, why, len(result.rows), cpu_s)


def read_trials(path: Path) -> list[Trial]:
    """Read a file of trials. Of those with one class, start and limit, the last one counts."""
    lines = path.read_text(encoding="utf-8").splitlines()
    trials = [Trial(**json.loads(line)) for line in lines]
    return list({(trial.name, trial.start, trial.limit): trial for trial in trials}.values())


def append_trial(path: Path, trial: Trial) -> None:
    """Add a trial to a file, which is created if necessary."""
    with path.open("a", encoding="utf-8") as file:
        file.write(json.dumps(trial._asdict()) + "\n")
