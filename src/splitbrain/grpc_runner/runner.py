"""Runs a scenario on real processes and checks the recordings.

Besides the usual files, the run's folder has the nodes' recordings in ``recorded/`` and the client
history in ``history.jsonl``. ``splitbrain replay`` checks the recordings again without starting the
nodes. The nodes do not use uvloop, because its timers have a resolution of only 1 ms.
"""

from __future__ import annotations

import asyncio
import contextlib
import gzip
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from splitbrain.grpc_runner.cluster_run import execute_on_cluster
from splitbrain.grpc_runner.network_namespaces import Namespaces
from splitbrain.grpc_runner.replay import RealRun, replay_run
from splitbrain.grpc_runner.run_log import FILE
from splitbrain.grpc_runner.supported_features import check
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import full_plan
from splitbrain.scenarios.runs.run_directory import ensure_runs_folder
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults.plan import Plan

__all__ = ["RECORDED", "run_real"]

Progress = Callable[[int, int], None]
RECORDED = "recorded"
"""Name of the subdirectory of a run directory that holds the recordings."""


def run_real(
    scenario: Scenario,
    seed: int,
    *,
    plan: Plan | None = None,
    trace: bool = True,
    progress: Progress | None = None,
    namespaces: bool = False,
    **more: Any,
) -> RealRun:
    """Run ``scenario`` once with one OS process per node, and check the result.

    ``seed`` determines random targets, client operations and the nemesis, but not the timing.
    ``namespaces`` gives each node a network namespace with kernel-enforced partitions; call
    `network_namespaces.enter_private_namespace` first. ``more`` is passed to
    :class:`~splitbrain.grpc_runner.node_processes.Servers`.

    Raises:
        FieldErrors: If the scenario uses features that a real cluster does not support.
        NodeExitError: If a node exits unexpectedly.
    """
    scenario = scenario.for_seed(seed)
    if plan is None:
        plan = full_plan(scenario, Cluster(seed=seed, topology=scenario.topology))
    check(scenario, plan)
    began = time.perf_counter()
    base = ensure_runs_folder().resolve()  # a real disk; the temp directory may be in memory
    base.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=".real-", dir=base))
    network = more["network"] = Namespaces(scenario.nodes) if namespaces else None
    with _delete_on_exit(folder):
        try:
            asyncio.run(
                execute_on_cluster(scenario, seed, plan, folder, progress=progress, more=more)
            )
            run = replay_run(folder, scenario, plan, trace=trace)
            run.recorded = _collect_recordings(folder)
        finally:
            if network is not None:
                network.close()
    run.wall_s = time.perf_counter() - began
    return run


@contextlib.contextmanager
def _delete_on_exit(folder: Path) -> Iterator[None]:
    """Delete ``folder`` on exit, even if this process is killed, because it holds private keys."""
    wait_for_the_end = 'read -r _; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }'
    command = ["sh", "-c", wait_for_the_end, "sh", str(folder)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True):
        yield  # leaving closes the pipe, and waits


def _collect_recordings(folder: Path) -> dict[str, bytes]:
    """Return the run log, node logs and gzipped recordings, by path in the run directory."""
    found = {f"{RECORDED}/{FILE}": (folder / FILE).read_bytes()}
    for path in sorted(folder.glob("*.log")):
        found[f"{RECORDED}/{path.name}"] = path.read_bytes()
    for path in sorted(folder.glob("*.steps.jsonl")):
        data = gzip.compress(path.read_bytes(), compresslevel=3, mtime=0)
        found[f"{RECORDED}/{path.name}.gz"] = data
    return found
