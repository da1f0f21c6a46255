"""``splitbrain serve raft --on grpc``: Raft's playground on a cluster of real processes.

The command attaches to a recorded cluster, or else starts a temporary one. That one is deleted on
exit, so that its slow timing and any seeded bug never become those of an ordinary cluster.
"""

from __future__ import annotations

import signal
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain._api.extras import require_grpc
from splitbrain._runtime.shell import quote
from splitbrain.classroom.live.cluster_room import ClusterRoom
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.cli.cluster_common import interrupt_on_termination, open_cluster
from splitbrain.cli.common import note
from splitbrain.cli.error_handling import CommandError
from splitbrain.cli.serve_actions import ClusterActions
from splitbrain.scenarios.runs.run_directory import check_writable
from splitbrain.sim.units import parse_duration

if TYPE_CHECKING:
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
    from splitbrain.grpc_runner.observer.growing_trace import GrowingTrace

PLAYGROUND = PLAYGROUNDS["raft"]
MAX_NODES = 12
"""The number of nodes for which the picture has room."""
SLOW_TIMING = {
    "parameters.election_timeout": "3s..6s",
    "parameters.heartbeat": "1400ms",
    "link.latency": "450ms",
}
"""The simulated playground's durations times 20, because that playground plays at 1/20 speed.

Real processes run in real time, so a picture in slow motion would fall ever further behind them.
"""


@contextmanager
def cluster_room(folder: Path, changes: Mapping[str, Any], out: Path) -> Iterator[ClusterRoom]:
    """Yield a room that shows the cluster in ``folder``, and saves runs in ``out``."""
    require_grpc()
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster

    keys, runs = folder.resolve(), out.resolve()
    if keys.is_relative_to(runs) or runs.is_relative_to(keys):
        raise CommandError(
            f"runs are saved in {out}, and the cluster's private keys are in {folder}; choose an "
            "--out and a --dir of which neither contains the other"
        )
    check_writable(out)
    cluster = _existing_cluster(folder, changes) if PersistentCluster.is_in(folder) else None
    is_new = cluster is None
    with ExitStack() as stack:
        cluster = cluster or _create(folder, changes)
        interrupt_on_termination()
        # This server deletes a temporary cluster on exit, unless another server already shows it.
        is_own = bool(cluster.demonstration) and not cluster.recording.is_watched
        stack.enter_context(cluster.recording.watch())
        if is_own:
            stack.callback(_delete, cluster)
        if is_new:
            note(f"starting {len(cluster.nodes)} nodes in {folder}, which is deleted on exit")
            cluster.recording.begin()
            for node, why in cluster.up(cluster.nodes).items():
                raise CommandError(f"{node} did not start: {why}")
        else:
            fate = "deleted on exit" if is_own else "left running"
            note(f"attaching to the cluster in {folder}, which is {fate}")
        bug = cluster.demonstration.get("changes", {}).get("mistake", "")
        if bug:
            note(f"it has the seeded bug {bug}")
        if folder != Path("cluster"):
            note(f"for this cluster, `splitbrain cluster` needs --dir {quote(str(folder))}")
        actions = ClusterActions(folder)
        stack.callback(actions.close)
        room = ClusterRoom(PLAYGROUND, partial(_observe, cluster), actions.apply, out)
        try:
            with suppress(KeyboardInterrupt):  # the terminal was closed
                yield room
        finally:
            _ignore_interrupts()
            room.close()
    if is_own and room.is_eventful:  # its recording is gone
        saved = quote(str(room.save()))
        note(f"to see the run again: splitbrain view {saved}")
        if room.violation:
            note(f"violated: {room.violation}; to see why: splitbrain explain {saved}")


def _existing_cluster(folder: Path, changes: Mapping[str, Any]) -> PersistentCluster | None:
    """Return the cluster to attach to, or None after deleting an abandoned temporary one."""
    cluster = open_cluster(folder)
    is_running = any(map(cluster.process_of, cluster.nodes))
    if cluster.demonstration and not is_running and not cluster.recording.is_watched:
        note(f"deleting the temporary cluster that an earlier server left in {folder}")
        cluster.delete()
        return None
    another = f"for a new, temporary cluster, add --dir {quote(f'{folder}-demo')}"
    if changes:
        raise CommandError(
            f"{folder} already holds a cluster, which --mistake and --set would change; {another}"
        )
    if not (cluster.demonstration or (is_running and cluster.recording.is_active)):
        there = f"--dir {quote(str(folder))}"
        stop = f"`splitbrain cluster down {there}` and " if is_running else ""
        state = "not being recorded" if is_running else "stopped"
        raise CommandError(
            f"the cluster in {folder} is {state}; {another}. To show this one, first "
            f"run {stop}`splitbrain cluster up {there} --record --detach`"
        )
    return cluster


def _create(folder: Path, changes: Mapping[str, Any]) -> PersistentCluster:
    from splitbrain.grpc_demo.persistent_cluster import NoCluster, PersistentCluster

    for path in changes:
        if path not in ("mistake", "nodes", "link.latency") and path.split(".")[0] != "parameters":
            raise CommandError(
                f"--set {path} cannot apply to real processes; expected nodes, link.latency or "
                "parameters.NAME"
            )
    scenario = PLAYGROUND.scenario({**SLOW_TIMING, **changes})
    count, latency = scenario.raw["nodes"], scenario.raw["link"]["latency"]
    if type(count) is not int or count > MAX_NODES:
        raise CommandError(f"--set nodes={count}: expected a number, at most {MAX_NODES}")
    try:
        latency_s = parse_duration(latency) / 1e6
    except ValueError:
        raise CommandError(f"--set link.latency={latency}: expected one duration") from None
    demonstration = {
        "process": scenario.kinds.at(scenario.nodes[0])[0].protocol.path,
        "latency_s": latency_s,
        "changes": {"mistake": changes["mistake"]} if "mistake" in changes else {},
    }
    try:
        parameters = dict(scenario.raw["parameters"])
        return PersistentCluster.create(folder, count, parameters, demonstration=demonstration)
    except NoCluster as error:
        raise CommandError(f"{error}; give a new or empty folder with --dir") from None


def _observe(cluster: PersistentCluster) -> GrowingTrace:
    """Describe the recorded nodes as a scenario, and begin their trace."""
    from splitbrain.grpc_runner.observer.growing_trace import GrowingTrace

    nodes = list(cluster.recording.nodes() or cluster.nodes)
    latency_us = round(cluster.demonstration.get("latency_s", 0) * 1e6)
    settings = {
        "title": "A Raft cluster of real processes",
        "nodes": nodes,
        "traffic.clients": len(nodes),
        "parameters": cluster.described["parameters"],
        "link.latency": f"{latency_us}us",
        "checks": ["replicated-log", "linearizable"],
        "duration": "24h",  # the recording's limit comes first
        **cluster.demonstration.get("changes", {}),
    }
    return GrowingTrace(cluster.recording, PLAYGROUND.scenario(settings), latency_us)


def _ignore_interrupts() -> None:
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)


def _delete(cluster: PersistentCluster) -> None:
    """Kill the nodes of a temporary cluster, and delete it."""
    _ignore_interrupts()
    if cluster.is_in(cluster.directory):
        cluster = cluster.find(cluster.directory)  # another command may have added nodes
    cluster.down(patience_s=0)
    cluster.delete()
