"""``splitbrain serve raft --on grpc``: Raft's playground on a cluster of real processes.

The command attaches to a recorded cluster, or else starts a temporary one. That one is deleted on
exit, so that its slow timing and any seeded bug never become those of an ordinary cluster.
"""

from __future__ import annotations

import signal
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain._api.extras import require_grpc
from splitbrain._runtime.shell import quote
from splitbrain.classroom.live.cluster_room import ClusterRoom
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.cli.closed_terminal import on_hang_up
from splitbrain.cli.common import note
from splitbrain.cli.error_handling import CommandError
from splitbrain.cli.real_cluster.cluster_common import interrupt_on_termination, open_cluster
from splitbrain.cli.real_cluster.serve_actions import ClusterActions
from splitbrain.scenarios.runs.run_directory import check_writable, runs_folder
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
def cluster_room(
    folder: Path, changes: Mapping[str, Any], out: Path | None
) -> Iterator[ClusterRoom]:
    """Yield a room that shows the cluster in ``folder``, and saves runs in ``out`` or ``runs/``."""
    require_grpc()
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
    from splitbrain.grpc_demo.persistent_cluster.janitor import janitor

    saved_in = out or runs_folder()
    keys, runs = folder.resolve(), saved_in.resolve()
    if keys.is_relative_to(runs) or runs.is_relative_to(keys):
        raise CommandError(
            f"runs are saved in {saved_in}, and the cluster's private keys are in {folder}; "
            "choose an --out and a --dir of which neither contains the other"
        )
    check_writable(saved_in)
    _clear_abandoned_cluster(folder, out)
    is_own = not PersistentCluster.is_in(folder)
    cluster = _create(folder, changes) if is_own else _existing_cluster(folder, changes)
    interrupt_on_termination()
    room: ClusterRoom | None = None
    with ExitStack() as stack:
        if is_own:
            cluster.recording.begin()
        stack.enter_context(cluster.recording.watch())
        if is_own:
            stack.enter_context(janitor(cluster))
            stack.callback(lambda: _shut_down(folder, room, out))
            note(f"starting {len(cluster.nodes)} nodes in {folder}, which is deleted on exit")
            for node, why in cluster.up(cluster.nodes).items():
                raise CommandError(f"{node} did not start: {why}")
        elif cluster.demonstration:
            note(
                f"attaching to the temporary cluster in {folder}, which goes away when the server "
                "that started it exits"
            )
        else:
            note(f"attaching to the cluster in {folder}, which is left running")
        bug = cluster.demonstration.get("changes", {}).get("mistake", "")
        if bug:
            note(f"it has the seeded bug {bug}")
        if folder != Path("cluster"):
            note(f"for this cluster, `splitbrain cluster` needs --dir {quote(str(folder))}")
        actions = ClusterActions(folder)
        stack.callback(actions.close)
        ended = f"the cluster in {folder} has been shut down; the page can still show and save it"
        observe = partial(_observe, cluster)
        room = ClusterRoom(PLAYGROUND, observe, actions.apply, out, on_end=partial(note, ended))
        try:
            with suppress(KeyboardInterrupt):  # it came before the web server's own handler
                yield room
        finally:
            _ignore_interrupts()
            room.close()


def _clear_abandoned_cluster(folder: Path, out: Path | None) -> None:
    """Save and delete the temporary cluster of a server that was killed, or could not save."""
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
    from splitbrain.grpc_demo.persistent_cluster.janitor import kill_nodes

    if not PersistentCluster.is_in(folder):
        return
    cluster = open_cluster(folder)
    recording = cluster.recording
    if not cluster.demonstration or (recording.is_watched and recording.is_active):
        return
    with ExitStack() as stack:
        with suppress(FileNotFoundError):
            stack.enter_context(recording.own())  # its server or janitor may still be at work
        if (abandoned := kill_nodes(folder)) is None:
            return
        note(f"clearing away the temporary cluster that an earlier server left in {folder}")
        with _keep_recording_on_failure(abandoned, out):
            observe = partial(_observe, abandoned)
            room = ClusterRoom(PLAYGROUND, observe, ClusterActions(folder).apply, out)
            room.close()
            saved = room.save() if room.is_eventful else None
        abandoned.delete()
    _print_next_commands(room, saved)


def _shut_down(folder: Path, room: ClusterRoom | None, out: Path | None) -> None:
    """Kill the nodes of this server's temporary cluster, save its run, and only then delete it."""
    from splitbrain.grpc_demo.persistent_cluster.janitor import kill_nodes

    _ignore_interrupts()
    cluster = kill_nodes(folder)
    saved = None
    if room is not None:
        with _keep_recording_on_failure(cluster, out) if cluster else nullcontext():
            room.finish()
            saved = room.save() if room.is_eventful else None
    if cluster is not None:
        cluster.delete()
    if room is not None:
        _print_next_commands(room, saved)


@contextmanager
def _keep_recording_on_failure(cluster: PersistentCluster, out: Path | None) -> Iterator[None]:
    """Turn a failure to save into an error that says where the recording is."""
    try:
        yield
    except Exception as error:  # whatever it is, a real run cannot be repeated
        why = getattr(error, "strerror", None) or error
        raise CommandError(
            f"cannot save the run in {out or runs_folder()}: {why}. The nodes have stopped, and "
            f"their recording is kept in {cluster.recording.path.absolute()}. To save it, repeat "
            "the command with an --out that can be written; to discard it, delete "
            f"{cluster.directory}"
        ) from error


def _print_next_commands(room: ClusterRoom, saved: Path | None) -> None:
    if saved is None:
        return
    note(f"to see the run again: splitbrain view {quote(str(saved))}")
    if room.violation:
        note(f"violated: {room.violation}; to see why: splitbrain explain {quote(str(saved))}")


def _existing_cluster(folder: Path, changes: Mapping[str, Any]) -> PersistentCluster:
    """Return the cluster to attach to."""
    cluster = open_cluster(folder)
    try:
        is_running = any(map(cluster.process_of, cluster.nodes))
    except ProcessLookupError as error:  # a node's lock file is damaged
        raise CommandError(str(error)) from None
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
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    on_hang_up(lambda: None)
