"""A register behind each web framework, and blocking clients for it."""

import time
from itertools import count
from typing import Annotated

import fastapi
import flask
import httpx
import requests
import uvicorn
from urllib3 import Retry


def flask_server(debug: bool = False):
    app, data = flask.Flask(__name__), {}

    @app.route("/x", methods=["GET", "PUT"])
    def register():
        time.sleep(0.002)
        data.update(flask.request.args)
        return flask.jsonify(data.get("value"))

    app.run("0.0.0.0", 8000, debug=debug, threaded=True)


def fastapi_app():
    app, data = fastapi.FastAPI(), {}

    def storage():
        yield data

    @app.api_route("/x", methods=["GET", "PUT"])
    def register(stored: Annotated[dict, fastapi.Depends(storage)], value: str | None = None):
        time.sleep(0.03)  # a crash is likely to find a request in progress
        if value is not None:
            stored["value"] = value
        return stored.get("value")

    return app


def uvicorn_server(debug: bool = False):
    uvicorn.run(f"{__name__}:fastapi_app", factory=True, host="0.0.0.0", port=8000, reload=debug)


async def async_uvicorn_server():
    await uvicorn.Server(uvicorn.Config(fastapi_app(), host="0.0.0.0", port=8000)).serve()


def write_and_read(node, request):
    def call(method, **params):
        response = request(method, "http://n1:8000/x", params=params, timeout=0.2)
        response.raise_for_status()
        return response.json() if method == "GET" else None

    for number in count():
        time.sleep(0.1)
        value = f"{node.name}-{number}"
        node.record("put", "x", value, call=lambda value=value: call("PUT", value=value))
        node.record("get", "x", call=lambda: call("GET"))


def requests_client(node):
    with requests.Session() as session:
        retry = Retry(connect=2, read=0, backoff_factor=0.01, backoff_jitter=0.01)
        session.mount("http://", requests.adapters.HTTPAdapter(max_retries=retry))
        write_and_read(node, session.request)


def httpx_client(node):
    with httpx.Client(verify=False) as client:
        write_and_read(node, client.request)
