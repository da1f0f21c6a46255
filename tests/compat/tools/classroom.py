"""Start a classroom server on loopback and send it HTTP requests."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection


@contextmanager
def serve(*args: str) -> Iterator[list[str]]:
    """Run ``splitbrain serve`` and yield its address and the teacher's token."""
    command = [sys.executable, "-m", "splitbrain", "serve", *args, "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            output = ""
            while not output.endswith("\n}\n"):
                line = server.stdout.readline()
                assert line, f"the server exited with code {server.wait()}"
                output += line
            yield json.loads(output)["yours"].removeprefix("http://").split("/")
        finally:
            server.terminate()


def request(
    address: str, path: str, body: object = None, token: str = "", status: int = 200
) -> bytes:
    """Send a GET, or a POST if there is a body. Of an event stream, return the first chunk."""
    with closing(HTTPConnection(address, timeout=30)) as connection:
        if body is None:
            connection.request("GET", path)
        else:
            headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
            connection.request("POST", path, json.dumps(body), headers)
        with connection.getresponse() as response:
            assert response.status == status, (path, body, response.read())
            return response.read1() if path.startswith("/events") else response.read()
