"""Copy two versions of the source, and time a case against each in a new process."""

from __future__ import annotations

import gzip
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks._paired import Sample
from benchmarks.compare import cases

ROOT = Path(__file__).resolve().parents[2]
SOURCES = ("src", "sim", "protocols", "scenarios", "grpc_demo")


class BenchmarkError(Exception):
    """A side could not be prepared or measured."""


def resolve(revision: str) -> str:
    """Return the abbreviated hash of a commit."""
    command = ["git", "rev-parse", "--short", "--verify", f"{revision}^{{commit}}"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    if done.returncode:
        raise BenchmarkError(
            f"expected a commit, branch or tag of this repository, got {revision!r}; "
            "in a shallow clone, run git fetch --unshallow"
        )
    return done.stdout.strip()


def export(commit: str | None, tree: Path) -> None:
    """Copy a commit, or else the working tree, to ``tree`` and compile it to bytecode."""
    tree.mkdir()
    if commit is None:  # a copy, so that edits during the run cannot affect it
        for name in SOURCES:
            ignore = shutil.ignore_patterns("__pycache__")
            shutil.copytree(ROOT / name, tree / name, symlinks=True, ignore=ignore)
    else:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-xf", "-"], input=archive, cwd=tree, check=True)
    command = [sys.executable, "-m", "compileall", "-qq", *(str(tree / name) for name in SOURCES)]
    subprocess.run(command, env=_environment(tree))  # a case reports any syntax error that matters


def _environment(tree: Path) -> dict[str, str]:
    kept = {k: v for k, v in os.environ.items() if not k.startswith(("PYTHON", "SPLITBRAIN_"))}
    return {**kept, "PYTHONPATH": str(tree / "src"), "PYTHONHASHSEED": "0"}


def _children_cpu_s() -> float:
    import resource  # os.times() is too coarse for start-up, and Windows has neither

    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(tree: Path, case: str, base: Path) -> Sample:
    """Run a case once, in an empty directory. Campaigns take their scenario from ``base``."""
    command = [sys.executable, "-P", cases.__file__, str(tree), case]
    env = {**_environment(tree), "BENCH_BASE": str(base)}
    if case in cases.SESSIONS:
        del env["PYTHONHASHSEED"]
    with TemporaryDirectory() as folder:
        cpu, wall = _children_cpu_s(), time.perf_counter()
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
        cpu, wall = _children_cpu_s() - cpu, time.perf_counter() - wall
        if done.returncode:
            raise BenchmarkError(
                f"{case} exited with {done.returncode} in the {tree.name} tree:\n"
                + (done.stderr or done.stdout)
            )
        if case not in cases.LOOPS:
            return Sample(cpu, wall, _output_size(Path(folder)))
    cpu, wall, messages = map(float, done.stdout.split())
    return Sample(cpu, wall, {"messages": messages})


def _output_size(folder: Path) -> dict[str, float]:
    if (counts := folder / "delivered.txt").exists():
        return {"messages": sum(map(int, counts.read_text(encoding="utf-8").split()))}
    trace = next(folder.rglob("trace.jsonl.gz"), None)
    if trace is None:
        return {}
    with gzip.open(trace) as lines:
        events = sum(1 for _ in lines) - 2  # the first and last lines describe the run
    return {"events": events, "files": sum(path.is_file() for path in trace.parent.rglob("*"))}
