"""Cases for Flask, requests, httpx and FastAPI, on real loopback and in a node."""

import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Annotated

import fastapi
import flask
import httpx
import requests
import uvicorn
from urllib3 import Retry
from werkzeug.serving import make_server

from tests.sim.programs.host.threads.polling_cases import HOST, LONG_S
from tests.sim.programs.host.threads.tls_cases import CERTIFICATE, client_context, server_context

CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


def attempt(function, *args, **kwargs):
    try:
        return function(*args, **kwargs).status_code
    except (requests.RequestException, httpx.HTTPError) as error:
        return type(error).__name__


def flask_app():
    app, failures, barrier = flask.Flask(__name__), [503, 503], threading.Barrier(3)
    app.secret_key, app.released = "for the session cookie", threading.Event()

    @app.post("/echo")
    def echo():
        flask.session["visits"] = flask.session.get("visits", 0) + 1
        return {"json": flask.request.json, "visits": flask.session["visits"]}

    @app.get("/flaky")
    def flaky():
        return "", failures.pop() if failures else 200

    @app.get("/meet/<name>")
    def meet(name):
        flask.g.name = name
        barrier.wait(LONG_S)
        return f"{flask.g.name} at {flask.request.path}"

    @app.get("/stuck")
    def stuck():
        return str(app.released.wait(LONG_S))

    app.add_url_rule("/stream", "stream", lambda: (f"{n}\n" for n in range(3)))
    app.add_url_rule("/moved", "moved", lambda: flask.redirect("/stream"))
    app.add_url_rule("/broken", "broken", lambda: flask.abort(500))
    return app


@contextmanager
def flask_url(context=None):
    server = make_server(HOST, 0, flask_app(), threaded=True, ssl_context=context)
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    try:
        yield f"{'https' if context else 'http'}://{HOST}:{server.port}"
    finally:
        server.app.released.set()
        server.shutdown()
        thread.join()


@contextmanager
def uvicorn_url(app):
    server = uvicorn.Server(uvicorn.Config(app, HOST, 0, log_config=None))
    thread = threading.Thread(target=server.run)
    thread.start()
    while not server.started:
        time.sleep(0.01)
    try:
        yield f"http://{HOST}:{server.servers[0].sockets[0].getsockname()[1]}"
    finally:
        server.should_exit = True
        thread.join()


def requests_session():
    session = requests.Session()
    session.trust_env = False  # the real run must not use a proxy
    return session


@case
def requests_keeps_cookies_and_follows_redirects():
    with flask_url() as url, requests_session() as session:
        return (
            [session.post(f"{url}/echo", json=data).json() for data in ([1], "x" * 300_000)],
            list(session.get(f"{url}/moved", stream=True).iter_lines()),
            [attempt(session.get, f"{url}/{path}") for path in ("broken", "missing", "echo")],
        )


@case
def flask_serves_requests_concurrently():
    def meet(name):
        with requests_session() as session:
            return session.get(f"{url}/meet/{name}").text

    with flask_url() as url, ThreadPoolExecutor(3) as pool:
        return list(pool.map(meet, "abc"))


@case
def requests_retries_and_times_out():
    with flask_url() as url, requests_session() as session, socket.socket() as unused:
        unused.bind((HOST, 0))
        refused = attempt(session.get, f"http://{HOST}:{unused.getsockname()[1]}")
        late = attempt(session.get, f"{url}/stuck", timeout=(LONG_S, 0.02))
        retry = Retry(total=2, backoff_factor=0.005, status_forcelist=[503])
        session.mount("http://", requests.adapters.HTTPAdapter(max_retries=retry))
        response = session.get(f"{url}/flaky")
        return refused, late, response.status_code, len(response.raw.retries.history)


@case
def https_needs_a_trusted_certificate():
    client = httpx.Client(verify=client_context(), trust_env=False)
    with flask_url(server_context()) as url, requests_session() as session, client:
        return (
            attempt(session.get, f"{url}/stream"),
            session.post(f"{url}/echo", json=1, verify=CERTIFICATE).json(),
            attempt(session.get, f"{url}/stuck", verify=CERTIFICATE, timeout=(LONG_S, 0.02)),
            client.get(f"{url}/stream").text,
        )


@case
def fastapi_runs_def_endpoints_and_dependencies_in_threads():
    app, log, barrier, released = fastapi.FastAPI(), [], threading.Barrier(2), threading.Event()

    def resource():
        log.append("opened")
        yield threading.current_thread().name
        log.append("closed")

    @app.get("/meet/{number}")
    def meet(number: int, opener: Annotated[str, fastapi.Depends(resource)]):
        barrier.wait(LONG_S)
        return number, opener

    @app.get("/stuck")
    def stuck():
        return released.wait(LONG_S)

    client = httpx.Client(verify=False, trust_env=False, timeout=LONG_S)
    with uvicorn_url(app) as url, ThreadPoolExecutor(2) as pool, client:
        client.base_url = url
        met = [one.json() for one in pool.map(client.get, ("/meet/1", "/meet/2"))]
        late = attempt(client.get, "/stuck", timeout=httpx.Timeout(LONG_S, read=0.02))
        released.set()
        invalid = attempt(client.get, "/meet/x")
    return met, late, invalid, log[:4]
