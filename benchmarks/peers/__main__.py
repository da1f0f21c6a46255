"""The rows and the command line of the comparison with other simulators."""

from __future__ import annotations

import gc
import json
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from benchmarks import messages, programs
from benchmarks._paired import Comparison, Sample, alternate, machine, table
from benchmarks.compare.cases import idle_raft, library_run
from benchmarks.peers.raft_faults import library_raft
from splitbrain.protocols.api import SECOND
from splitbrain.sim.cluster.recorder import Recorder

Job = Callable[[int], int | dict[str, int]]
"""Runs one seed and returns the number of messages delivered, or counts by unit."""
HEAD = ("workload", "baseline", "work per run", "CPU time per run", "speed-up")
EPILOG = """\b
Examples:
  make bench-peers
  make bench-peers SIMLOOP_RAFT=../simloop/examples/raft
  make bench-peers ARGS="happysim recording --rounds 3"
"""


class Unavailable(Exception):
    """A peer is missing, so its rows are skipped."""


@dataclass(frozen=True)
class Row:
    """Two jobs to compare over seeds 1 to ``seeds``."""

    workload: str
    baseline: str
    theirs: Job
    ours: Job
    seeds: int


def _installed(distribution: str, module: str = "") -> str:
    if find_spec(module or distribution) is None:
        raise Unavailable(f"{distribution} is not installed; use make bench-peers")
    return f"{distribution} {version(distribution)}"


def _in_both_modes(
    workload: str, peer: str, theirs: Callable[..., Any], ours: Callable[..., Any], seeds: int
) -> Iterator[Row]:
    """Compare two jobs as they run in a search, without a trace, and then with one."""
    for mode, trace in (("search", False), ("recorded", True)):
        jobs = partial(theirs, trace=trace), partial(ours, trace=trace)
        yield Row(f"{workload}, {mode}", peer, *jobs, seeds)


def _happysim() -> Iterator[Row]:
    peer = _installed("happysim", "happysimulator")
    from benchmarks.peers.happysim_raft import idle

    yield Row("idle Raft, each tool's own", peer, idle, idle_raft(), 200)


def _simloop_raft() -> Iterator[Row]:
    if not (given := os.environ.get("SIMLOOP_RAFT")):
        raise Unavailable("set SIMLOOP_RAFT to examples/raft in a simloop checkout")
    folder = Path(given).expanduser().resolve()
    if not (folder / "tests/checks.py").is_file():
        raise click.UsageError(
            f"SIMLOOP_RAFT: expected examples/raft in a simloop checkout, got {given!r}, "
            "which has no tests/checks.py"
        )
    peer = _installed("simloop")
    sys.path += [str(folder), str(folder / "tests")]
    from benchmarks.peers.simloop_raft import on_simloop, on_splitbrain

    yield Row("Raft under faults, each tool's own, recorded", peer, on_simloop, library_raft, 10)
    yield from _in_both_modes("simloop's asyncio Raft", peer, on_simloop, on_splitbrain, 4)


def _asyncio() -> Iterator[Row]:
    peer, theirs, ours = _installed("simloop"), programs.echo_on_simloop, programs.echo
    yield from _in_both_modes("asyncio TCP echo", peer, theirs, ours, 1)


def _simpy() -> Iterator[Row]:
    ours = partial(messages.on_splitbrain, 10 * SECOND)
    for style, job in (("processes", messages.on_processes), ("callbacks", messages.on_callbacks)):
        peer = f"{_installed('simpy')}, {style}"
        yield Row("trivial handlers", peer, partial(job, 10 * SECOND), ours, 3)


def _recording() -> Iterator[Row]:
    peer = "splitbrain, recorded"
    trivial = partial(messages.on_splitbrain, 10 * SECOND)
    recorded = partial(trivial, recorder=partial(Recorder, {}))
    yield Row("trivial handlers", peer, recorded, trivial, 3)
    yield Row("Raft under faults", peer, library_raft, partial(library_raft, trace=False), 10)
    run = partial(library_run, "raft-split-brain")
    yield Row("`raft-split-brain`", peer, run(trace=True), run(trace=False), 1)


GROUPS = {
    "happysim": _happysim,
    "simloop-raft": _simloop_raft,
    "asyncio": _asyncio,
    "simpy": _simpy,
    "recording": _recording,
}


def sample(job: Job, seeds: int) -> Sample:
    """Measure the mean time and work per seed."""
    # simloop collects garbage after every run, and must not pay for scanning the others' modules.
    gc.collect()
    gc.freeze()
    cpu, wall = time.process_time(), time.perf_counter()
    results = [job(seed) for seed in range(1, seeds + 1)]
    cpu, wall = time.process_time() - cpu, time.perf_counter() - wall
    # A run with programs ends by collecting its garbage and unfreezing the whole heap. Another
    # collection would only charge it for scanning the benchmark's own objects.
    if gc.get_freeze_count():
        start_cpu, start_wall = time.process_time(), time.perf_counter()
        gc.collect()
        cpu, wall = cpu + time.process_time() - start_cpu, wall + time.perf_counter() - start_wall
    gc.unfreeze()
    work: Counter[str] = Counter()
    for result in results:
        work.update({"messages": result} if isinstance(result, int) else result)
    return Sample(cpu / seeds, wall / seeds, {unit: n / seeds for unit, n in work.items()})


def _measure(row: Row, rounds: int) -> Comparison:
    click.echo(f"{row.workload} against {row.baseline}: ", nl=False, err=True)
    sides = partial(sample, row.theirs, row.seeds), partial(sample, row.ours, row.seeds)
    alternate(*sides, 1)  # warm-up
    result = alternate(*sides, rounds)
    click.echo(result.speedup(), err=True)
    return result


@click.command(epilog=EPILOG, context_settings={"show_default": True})
@click.argument("groups", nargs=-1, type=click.Choice(list(GROUPS)))
@click.option("--rounds", type=click.IntRange(1), default=9, help="Runs per side and row.")
@click.option("--json", "as_json", is_flag=True, help="Print every sample as one JSON value.")
def main(groups: tuple[str, ...], rounds: int, as_json: bool) -> None:
    """Compare splitbrain with other simulators on equal work, and measure the cost of recording.

    Below 1×, the baseline wins. benchmarks/README.md has the method. simloop's package lacks its
    Raft, so those rows need SIMLOOP_RAFT: the folder examples/raft in a checkout of simloop.
    """
    rows: list[Row] = []
    skipped = {}
    for group in groups or GROUPS:
        try:
            rows += GROUPS[group]()
        except Unavailable as reason:
            skipped[group] = str(reason)
    results: list[tuple[Row, Comparison]] = []
    try:
        results.extend((row, _measure(row, rounds)) for row in rows)
    finally:  # an error or Ctrl-C keeps the finished rows
        if as_json:
            done = [
                {"workload": r.workload, "against": r.baseline, **c.to_json()} for r, c in results
            ]
            click.echo(
                json.dumps({"machine": machine(), "rows": done, "skipped": skipped}, indent=1)
            )
        else:
            cells = [
                (r.workload, r.baseline, c.work(), c.times(), str(c.speedup())) for r, c in results
            ]
            click.echo(f"Baseline / splitbrain; median (range) of {rounds} rounds; {machine()}.\n")
            click.echo(table(HEAD, cells))
            for group, why in skipped.items():
                click.echo(f"Skipped {group}: {why}")


if __name__ == "__main__":
    main()
