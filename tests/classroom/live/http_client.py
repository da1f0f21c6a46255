"""Send requests to a live server."""

from __future__ import annotations

import json
from http.client import HTTPConnection
from typing import Any

from splitbrain.classroom.live.server import Server


def ask(
    server: Server,
    method: str = "POST",
    path: str = "/do",
    body: bytes | None = None,
    *,
    token: str | None = None,
    **headers: str,
) -> tuple[int, Any]:
    connection = HTTPConnection(*server.server_address[:2], timeout=20)
    given = {"Authorization": f"Bearer {server.teacher if token is None else token}"}
    given |= {"Content-Type": "application/json"} if method == "POST" else {}
    given |= {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request(method, path, body, given)
    answer = connection.getresponse()
    data = answer.read()
    connection.close()
    return answer.status, json.loads(data) if "json" in answer.headers["Content-Type"] else data


def do(server: Server, command: Any, **more: Any) -> tuple[int, Any]:
    return ask(server, body=json.dumps(command).encode(), **more)
