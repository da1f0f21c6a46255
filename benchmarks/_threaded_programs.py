"""Programs with blocking sockets and a thread per connection. n1 serves, and n2 is the client."""

from __future__ import annotations

import socket
import time
from functools import partial
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import splitbrain as sb

PORT = 7000


def _reply(connection: socket.socket) -> None:
    with connection, connection.makefile("rb") as lines:
        while line := lines.readline():
            connection.sendall(line)


def _ping(rounds: int) -> None:
    time.sleep(0.1)
    with socket.create_connection(("n1", PORT)) as connection, connection.makefile("rb") as lines:
        for _ in range(rounds):
            connection.sendall(b"ping\n")
            assert lines.readline() == b"ping\n"


def echo(node: sb.NodeHandle, rounds: int = 1) -> None:
    """Echo lines over one connection."""
    if node.name == "n1":
        listener = socket.create_server(("", PORT))
        while True:
            Thread(target=_reply, args=(listener.accept()[0],)).start()
    node.record("ping", call=partial(_ping, rounds))


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(b"pong")


def _get(rounds: int) -> None:
    time.sleep(0.1)
    for _ in range(rounds):
        connection = HTTPConnection("n1", PORT, timeout=1)
        connection.request("GET", "/ping")
        assert connection.getresponse().read() == b"pong"
        connection.close()


def http(node: sb.NodeHandle, rounds: int = 1) -> None:
    """Send requests to the standard library's HTTP server, each on a new connection."""
    if node.name == "n1":
        ThreadingHTTPServer(("", PORT), _Handler).serve_forever()
    node.record("get", call=partial(_get, rounds))
