"""The cost of ``splitbrain serve raft --on grpc`` over a lecture. It needs Linux.

``python -m benchmarks.demonstration [--minutes 30]`` kills, restarts, isolates, heals, pauses or
resumes a leader every 20 s, and then writes and reads at every node that thinks it leads. A client
loads each update, as the presenter's page does. No browser runs.

CPU time is measured over the first and the last two minutes, and then for up to 20 s with 100
students. The delay lasts from a SIGSTOP or SIGCONT until the presenter's client has loaded its
event.
"""

from __future__ import annotations

import argparse
import importlib.util
import itertools
import json
import os
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from statistics import median

from benchmarks import Measurement
from benchmarks._paired import machine
from tests.grpc_runner.served_cluster import Served, eventually, serving_cluster

ACTION_S, WINDOW_S, STUDENTS, SIGNALS = 20, 120, 100, 10


class Page(threading.Thread):
    """Loads each update. ``loads`` has the time of each, the run's time by then, and its size."""

    def __init__(self, served: Served, url: str) -> None:
        super().__init__(daemon=True)
        self.served, self.url = served, url
        self.loads: list[tuple[float, int, int]] = []
        self.start()

    def run(self) -> None:
        known, loaded = "", -1
        with suppress(OSError), self.served.open("/events", url=self.url) as news:
            for line in news:
                state = json.loads(line[5:]) if line.startswith(b"data:") else {}
                if state.get("version", -1) > loaded:
                    with self.served.open(f"/run?known={known}", url=self.url) as answer:
                        data = json.loads(text := answer.read())
                    known, loaded = data["checksum"], data["version"]
                    self.loads.append((time.monotonic(), state["until_us"], len(text)))


def _stat(pid: int) -> tuple[float, float]:
    """Return a process's CPU time in seconds and its resident memory in MB."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    ticks, pages = int(fields[11]) + int(fields[12]), int(fields[21])
    return ticks / os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE") / 1e6


class Lecture:
    def __init__(self, served: Served) -> None:
        self.served, self.page = served, Page(served, served.yours)
        self.samples: list[tuple[float, dict[int, float]]] = []  # CPU time so far, by pid
        self.values = itertools.count(1)

    def leaders(self) -> list[str]:
        from splitbrain.cli.real_cluster.cluster_common import statuses

        nodes = statuses(self.served.cluster)
        return [node for node, one in nodes.items() if one.get("role") == "leader"]

    def node_pids(self) -> list[int]:
        cluster = self.served.cluster
        return [pid for pid in map(cluster.process_of, cluster.nodes) if pid]

    def actions(self) -> Iterator[dict[str, object]]:
        while True:
            yield {"crash": (leader := eventually(self.leaders)[0])}
            yield {"recover": leader}
            yield {"partition": [[eventually(self.leaders)[0]]]}
            yield {"heal": "all"}
            yield {"pause": (leader := eventually(self.leaders)[0])}
            yield {"resume": leader}

    def wait(self, seconds: float) -> None:
        until = time.monotonic() + seconds
        while True:
            pids = self.served.process.pid, *self.node_pids()
            self.samples.append((time.monotonic(), {pid: _stat(pid)[0] for pid in pids}))
            if time.monotonic() >= until:
                return
            time.sleep(min(1, seconds))

    def present(self, seconds: float) -> None:
        began, actions = time.monotonic(), self.actions()
        for due in range(ACTION_S, int(seconds) + 1, ACTION_S):
            self.wait(0)
            self.served.act(next(actions))
            self.wait(10)  # for an election
            for request in ({"put": ["x", 0]}, {"get": ["x"]}):
                for leader in self.leaders():
                    request = {"put": ["x", next(self.values)]} if "put" in request else request
                    self.served.act({"client": f"c{leader[1:]}", **request})
                self.wait(2)
            self.wait(max(0, began + due - time.monotonic()))

    def delays(self, when: str) -> list[Measurement]:
        cluster = self.served.cluster
        node = next(n for n in cluster.nodes if cluster.process_of(n) and not cluster.is_paused(n))
        sent = []
        for number in itertools.islice(itertools.cycle((signal.SIGSTOP, signal.SIGCONT)), SIGNALS):
            sent.append(time.monotonic())
            os.kill(cluster.process_of(node), number)
            time.sleep(0.73)  # no multiple of the time between updates
        time.sleep(2)
        events = [one for one in self.served.events() if one["kind"] in ("pause", "resume")]
        assert [one["node"] for one in events[-SIGNALS:]] == [node] * SIGNALS, "a signal was missed"
        delays = [
            next(at for at, until_us, _ in self.page.loads if until_us >= event["t"]) - signalled
            for signalled, event in zip(sent, events[-SIGNALS:], strict=True)
        ]
        note = f"median of {SIGNALS}; at most {max(delays):.2f} s"
        name = f"{when}: from a signal to the data"
        return [Measurement(name, median(delays), "s", None, "", "< 1", max(delays) < 1, note)]

    def sizes(self, when: str) -> list[Measurement]:
        files = (path for path in self.served.cluster.directory.rglob("*") if path.is_file())
        return [
            Measurement(f"{when}: the server's memory", _stat(self.served.process.pid)[1], "MB"),
            Measurement(
                f"{when}: the nodes' memory", sum(_stat(p)[1] for p in self.node_pids()), "MB"
            ),
            Measurement(f"{when}: disk", sum(path.stat().st_size for path in files) / 1e6, "MB"),
        ]

    def cpu(self, when: str, since: float, until: float) -> list[Measurement]:
        samples = [one for one in self.samples if since <= one[0] <= until]
        (first_s, first), (last_s, _) = samples[0], samples[-1]
        last = {pid: cpu for _, cpus in samples for pid, cpu in cpus.items()}
        used = {
            pid: 100 * (cpu - first.get(pid, 0)) / (last_s - first_s) for pid, cpu in last.items()
        }
        server = used.pop(self.served.process.pid)
        update = median(size for at, _, size in self.page.loads if since <= at <= until)
        return [
            Measurement(f"{when}: the server's CPU time", server, "% of a core"),
            Measurement(f"{when}: the nodes' CPU time", sum(used.values()), "% of a core"),
            Measurement(f"{when}: an update", update / 1000, "kB"),
        ]

    def students(self, count: int, seconds: float) -> list[Measurement]:
        pages = [Page(self.served, self.served.to_look) for _ in range(count)]
        eventually(lambda: all(page.loads for page in pages), 120)
        when, began = f"{count} students", time.monotonic()
        self.wait(seconds)
        rows = self.cpu(when, began, ended := time.monotonic())
        loads = sum(began <= at <= ended for page in pages for at, _, _ in page.loads)
        rows.append(
            Measurement(f"{when}: updates of each", loads / count / (ended - began), "per s")
        )
        return [*rows, *self.delays(when), self.sizes(when)[0]]


def _history(run: Path) -> list[Measurement]:
    result = json.loads((run / "result.json").read_text())
    verdicts = {one["check"]: one["verdict"] for one in result["checks"]}
    lines = [json.loads(line) for line in (run / "history.jsonl").read_text().splitlines()]
    reads = sum(one.get("op") == "get" and one.get("kind") == "ok" for one in lines)
    holds = verdicts == {"replicated-log": "ok", "linearizable": "ok"} and reads > 0
    note = ", ".join(f"{check}: {verdict}" for check, verdict in verdicts.items())
    return [Measurement("successful reads", reads, "", None, "", "linearizable", holds, note)]


def measure(seconds: float, students: int = STUDENTS) -> list[Measurement]:
    """Give a lecture of ``seconds``, and return its costs."""
    if sys.platform != "linux" or importlib.util.find_spec("grpc") is None:
        print("  skipped: needs Linux and the grpc extra")
        return []
    with tempfile.TemporaryDirectory() as name:
        with serving_cluster(Path(name)) as served:
            lecture = Lecture(served)
            eventually(lecture.leaders)
            rows = [*lecture.delays("start"), *lecture.sizes("start")]
            began = time.monotonic()
            lecture.present(seconds)
            ended, window_s = time.monotonic(), min(WINDOW_S, seconds / 2)
            rows += lecture.cpu("start", began, began + window_s)
            rows += [*lecture.delays("end"), *lecture.sizes("end")]
            rows += lecture.cpu("end", ended - window_s, ended)
            rows += lecture.students(students, min(ACTION_S, seconds / 4))
        (saved,) = (Path(name) / "runs").iterdir()
        return [*rows, *_history(saved)]


def run(smoke: bool) -> list[Measurement]:
    """Measure two minutes, which have every kind of action."""
    return measure(ACTION_S, 3) if smoke else measure(6 * ACTION_S)


def main() -> int:
    from benchmarks.__main__ import show

    parser = argparse.ArgumentParser(prog="python -m benchmarks.demonstration", description=__doc__)
    parser.add_argument("--minutes", type=float, default=30, help="length of the lecture")
    seconds = 60 * parser.parse_args().minutes
    if seconds < ACTION_S:
        parser.error(f"--minutes {seconds / 60:g}: expected at least {ACTION_S} s, for one action")
    print(machine())
    show("demonstration", rows := measure(seconds))
    return int(any(row.ok is False for row in rows))


if __name__ == "__main__":
    sys.exit(main())
