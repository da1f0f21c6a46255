"""A Dask scheduler and workers on the loopback address, each a process as on its own machine."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

# Even without a dashboard, Dask serves HTTP, and by default on every interface.
_LOOPBACK = ["--host", "127.0.0.1", "--no-dashboard", "--dashboard-address", "127.0.0.1:0"]
_DASK = "from dask.__main__ import main; main()"
_HIDE_SPLITBRAIN = "import sys; sys.modules['splitbrain'] = None; "


def hiding(folder: Path) -> list[str]:
    """Return the start of a command that sees ``folder`` as empty, or skip the test."""
    mount = 'mount -t tmpfs none "$0" && exec "$@"'
    prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, str(folder)]
    try:
        subprocess.run([*prefix, "true"], check=True, capture_output=True)
    except (OSError, subprocess.CalledProcessError) as error:
        reason = getattr(error, "stderr", error)
        pytest.skip(f"this machine gives a worker no mount namespace of its own: {reason}")
    return prefix


class Cluster:
    """Starts a scheduler in ``folder``. `close` kills it and the workers."""

    def __init__(self, folder: Path, *, has_splitbrain: bool = True) -> None:
        self._folder = folder
        self._processes: list[subprocess.Popen[bytes]] = []
        self.workers: dict[str, subprocess.Popen[bytes]] = {}
        file = folder / "scheduler.json"
        words = ["scheduler", "--port", "0", "--scheduler-file", str(file)]
        scheduler = self._start([], words, has_splitbrain)
        while not (file.exists() and file.read_bytes().endswith(b"}")):
            assert scheduler.poll() is None
            time.sleep(0.05)
        self.address: str = json.loads(file.read_bytes())["address"]
        self.on = self.address.replace("tcp", "dask")

    def add_worker(self, name: str, *options: str, prefix=(), has_splitbrain=True) -> None:
        words = ["worker", self.address, "--name", name, "--nthreads", "1", *options]
        words += ["--local-directory", str(self._folder)]
        self.workers[name] = self._start(prefix, words, has_splitbrain)

    def wait_for(self, **statuses: str) -> None:
        """Wait until the scheduler has exactly these workers, each with this status."""
        from distributed import Client

        with Client(self.address, set_as_default=False) as client:
            while True:
                workers = client.scheduler_info(n_workers=-1)["workers"].values()
                if {worker["name"]: worker["status"] for worker in workers} == statuses:
                    return
                assert all(self.workers[name].poll() is None for name in statuses)
                time.sleep(0.1)

    def kill_worker(self, name: str) -> None:
        """Kill a worker with its nanny, as a power failure would."""
        _kill(self.workers.pop(name))

    def close(self) -> None:
        for process in reversed(self._processes):
            _kill(process)

    def _start(self, prefix, words, has_splitbrain) -> subprocess.Popen[bytes]:
        code = _DASK if has_splitbrain else _HIDE_SPLITBRAIN + _DASK
        process = subprocess.Popen(
            [*prefix, sys.executable, "-c", code, *words, *_LOOPBACK],
            cwd=self._folder,
            env={**os.environ, "TMPDIR": str(self._folder)},  # a killed worker does not clean up
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self._processes.append(process)
        return process


def _kill(process: subprocess.Popen[bytes]) -> None:
    if process.returncode is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
