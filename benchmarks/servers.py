"""The speed of real servers under the tracer: etcd and Redis Sentinel, without faults.

``make servers`` fetches them. A run includes the start of the servers, tracing and the checks.
"""

from __future__ import annotations

import os
import shutil
import time
from contextlib import closing
from importlib.util import find_spec
from pathlib import Path
from statistics import median
from typing import NamedTuple
from unittest.mock import patch

from benchmarks import Measurement
from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.children import process_cpu_s
from splitbrain.sim.programs.maelstrom.runtimes.ptrace.self_test import why_unavailable
from splitbrain.sim.programs.program import Unsupported
from splitbrain.sim.programs.program_files import trust_all_commands_scope

EXAMPLES = Path(__file__).parents[1] / "examples/servers"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
SERVERS = CACHE / "splitbrain-servers/bin"
SCENARIOS = {
    "etcd, 3 members": "etcd/linearizable.yaml",
    "Redis, 3 servers and 3 Sentinels": "sentinel/lost-writes.yaml",
}
SEEDS = 1, 2, 3


class Sample(NamedTuple):
    """The cost of one simulated second."""

    wall_s: float
    cpu_s: float
    stops: float


def measure(file: str, seed: int, *changes: str) -> Sample:
    """Run an example without its faults.

    ``os.times`` misses the servers, whose parent is the init of their pid namespace. So this reads
    their CPU clocks just before they are killed, and misses only processes that have exited before.
    """
    from splitbrain.sim.programs.linux.tracer.scheduler import Tracer  # imports only on Linux

    servers_cpu_s, stops, close = 0.0, 0, Tracer.close

    def count_and_close(tracer: Tracer) -> None:
        nonlocal servers_cpu_s, stops
        servers_cpu_s += sum(map(process_cpu_s, tracer.processes))
        stops += tracer.stops
        close(tracer)

    scenario = load_scenario(str(EXAMPLES / file), ["nemesis=null", "faults=[]", *changes])
    with patch.object(Tracer, "close", count_and_close):
        began_wall_s, began_cpu_s = time.perf_counter(), sum(os.times()[:4])
        result = run_scenario(scenario, seed)
        wall_s, cpu_s = time.perf_counter() - began_wall_s, sum(os.times()[:4]) - began_cpu_s
    assert changes or result.passed, result.verdict  # a shortened run may have no verdict
    seconds = result.end_us / SECOND
    return Sample(wall_s / seconds, (cpu_s + servers_cpu_s) / seconds, stops / seconds)


def rows(name: str, file: str, smoke: bool) -> list[Measurement]:
    """Report the medians of `SEEDS`. A smoke test reports only the short warm-up run."""
    warm_up = measure(file, 0, "duration=200ms")
    samples = [warm_up] if smoke else [measure(file, seed) for seed in SEEDS]
    wall_s, cpu_s, stops = map(median, zip(*samples, strict=True))
    return [
        Measurement(f"{name}: wall time", 1 / wall_s, "× real time"),
        Measurement(f"{name}: CPU time", 1 / cpu_s, "× real time", note="with the servers"),
        Measurement(f"{name}: ptrace stops", round(stops), "stops/s", note="of simulated time"),
    ]


def why_skipped() -> str:
    """Return what this machine lacks, or "" if it has everything."""
    if reason := why_unavailable():
        return reason
    if missing := [one for one in ("etcd", "redis-server") if not shutil.which(one, path=SERVERS)]:
        return f"needs {' and '.join(missing)}; run `make servers`"
    if missing := [one for one in ("aiohttp", "redis") if not find_spec(one)]:
        return f"needs the Python packages {' and '.join(missing)}"
    return _why_no_namespaces()


def _why_no_namespaces() -> str:
    # These import only on Linux.
    from splitbrain.sim.programs.linux.syscalls.container import Container
    from splitbrain.sim.programs.linux.tracer.executable import Executable

    shell = Executable("/bin/sh", ("sh",), {}, "/usr")
    try:
        with closing(Container(shell, "n1", {}, 0, print)) as container:
            container.start()
    except Unsupported as reason:
        return f"a traced command {reason}"
    return ""


def run(smoke: bool) -> list[Measurement]:
    """Measure both clusters, or report why that is impossible."""
    if reason := why_skipped():
        return [Measurement("skipped", 0, "", note=reason)]
    path = f"{SERVERS}{os.pathsep}{os.environ.get('PATH', '')}"
    with patch.dict(os.environ, PATH=path), trust_all_commands_scope():
        return [row for name, file in SCENARIOS.items() for row in rows(name, file, smoke)]
