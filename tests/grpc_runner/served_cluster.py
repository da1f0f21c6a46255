"""Runs ``splitbrain serve raft --on grpc`` as a process, and checks that it leaves nothing."""

from __future__ import annotations

import base64
import gzip
import json
import signal
import subprocess
import sys
import time
from contextlib import contextmanager
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

SPLITBRAIN = [sys.executable, "-m", "splitbrain"]
OPENER = build_opener(ProxyHandler({}))
# Under nohup, or in a shell's background job, the server would inherit that a signal is ignored.
WITH_DEFAULT_ACTION = """
import os, signal, sys
signal.signal(int(sys.argv[1]), signal.SIG_DFL)
os.execv(sys.argv[2], sys.argv[2:])
"""


class Served:
    def __init__(self, folder, process):
        from splitbrain.grpc_demo.persistent_cluster import PersistentCluster

        text = ""
        while not text.rstrip(" ").endswith("}\n"):
            line = process.stdout.readline()
            assert line, (folder / "stderr").read_text()
            text += line
        urls = json.loads(text)
        self.process, self.yours, self.to_look = process, urls["yours"], urls["to_look"]
        self.cluster = PersistentCluster.find(folder / "cluster")

    def open(self, route, body=None, url=None):
        origin, _, token = (url or self.yours).rpartition("/")
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        try:
            return OPENER.open(Request(origin + route, data, headers))
        except HTTPError as refusal:
            return refusal

    def do(self, command, url=None):
        with self.open("/do", command, url) as answer:
            return answer.status, json.load(answer)

    def act(self, act):
        status, answer = self.do({"do": "act", "act": act})
        assert status == 200, answer

    def state(self):
        with self.open("/events") as events:
            return json.loads(next(line for line in events if line.startswith(b"data:"))[5:])

    def events(self):
        with self.open("/run") as answer:
            trace = gzip.decompress(base64.b64decode(json.load(answer)["trace"]))
        return [json.loads(line) for line in trace.splitlines()[1:]]


def eventually(find, limit_s=60):
    late = time.monotonic() + limit_s
    while not (found := find()):
        assert time.monotonic() < late, "it never came true"
        time.sleep(0.1)
    return found


@contextmanager
def serving_cluster(folder, *options, stop=signal.SIGINT):
    """Serve the cluster in ``folder / "cluster"``. A temporary one must be gone afterwards."""
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster, process_state

    cluster = folder / "cluster"
    is_temporary = not cluster.exists()
    places = "--dir", "cluster", "--out", "runs"
    command = [*SPLITBRAIN, "serve", "raft", "--on", "grpc", "--json", *places, *options]
    command = [sys.executable, "-c", WITH_DEFAULT_ACTION, str(int(stop)), *command]
    with (
        open(folder / "stderr", "w") as errors,
        subprocess.Popen(
            command, cwd=folder, stdout=subprocess.PIPE, stderr=errors, text=True
        ) as process,
    ):
        try:
            yield Served(folder, process)
            notes = (cluster / "recording/processes.jsonl").read_text().splitlines()
        finally:
            process.send_signal(stop)
            try:
                process.wait(60)
            finally:
                process.kill()  # a server that ignores the signal must fail the test, not hang it
            if is_left := is_temporary and PersistentCluster.is_in(cluster):
                PersistentCluster.find(cluster).down()
    assert "Traceback" not in (folder / "stderr").read_text()
    if is_temporary:
        assert not is_left
        assert not cluster.exists()
        pids = {json.loads(line)["pid"] for line in notes} - {0}
        eventually(lambda: all(process_state(pid) in ("", "Z") for pid in pids))
