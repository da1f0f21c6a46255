"""Kills the nodes of a temporary cluster when its server exits, even by SIGKILL.

The nodes cannot do this themselves. A paused one runs no code, and PR_SET_PDEATHSIG would miss a
node that ``cluster up`` or ``cluster add`` has started from a terminal. So a separate process waits
for the end of a pipe from the server. It deletes nothing: the next server saves the recording.
"""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec

from splitbrain.grpc_demo.persistent_cluster import PersistentCluster, process_state
from splitbrain.grpc_demo.persistent_cluster.recording_folder import ProcessRecord
from splitbrain.grpc_demo.recording import machine_us

_POLL_S = 0.05


@contextmanager
def janitor(cluster: PersistentCluster) -> Iterator[None]:
    """Own a recorded cluster, whose nodes are killed if this process dies within the block."""
    clean_up = [sys.executable, "-P", "-m", __name__, str(cluster.directory)]
    with (
        cluster.recording.own() as lock,
        subprocess.Popen(
            ["sh", "-c", 'read -r _; exec "$@"', "sh", *clean_up],  # Python starts only if needed
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            env=cluster.environment(),
            pass_fds=[lock],  # so that the next server waits until the nodes are gone
            start_new_session=True,  # so that the terminal's signals reach only the server
        ) as process,
    ):
        try:
            yield
        finally:
            process.kill()


def kill_nodes(directory: Path) -> PersistentCluster | None:
    """End the recording of a temporary cluster, and kill its nodes.

    Returns the cluster, or None if the directory no longer holds a temporary one.
    """
    if not PersistentCluster.is_in(directory):
        return None
    cluster = PersistentCluster.find(directory)  # another command may have added nodes
    if not cluster.demonstration:
        return None
    cluster.recording.end()  # first, because these kills are no faults of the run
    while True:
        # A node can be told from an unrelated process only once it holds its lock, so wait for one
        # that is still starting.
        is_starting = _has_recent_process(cluster)
        for node in cluster.nodes:
            cluster.crash(node)
        if not is_starting:
            return cluster
        time.sleep(_POLL_S)


def _has_recent_process(cluster: PersistentCluster) -> bool:
    """Return whether a process is alive that was launched within the time allowed for a start."""
    now_us = machine_us()
    for line in cluster.recording.follow_processes().read():
        try:
            record = msgspec.json.decode(line, type=ProcessRecord)
        except msgspec.DecodeError:  # a full disk may have torn the line
            continue
        is_recent = 0 <= now_us - record.at_us < cluster.patience_s * 1e6
        is_launch = record.state == "starting"
        if is_launch and is_recent and process_state(record.pid) not in ("", "Z", "X"):
            return True
    return False


if __name__ == "__main__":
    kill_nodes(Path(sys.argv[1]))
