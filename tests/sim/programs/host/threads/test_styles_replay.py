"""Each style of threaded program replays in another process, whatever ran there before."""

import hashlib
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from importlib.util import find_spec
from multiprocessing import get_context

import pytest

import splitbrain as sb
from tests.sim.programs.python.grpc import heartbeats

pytestmark = [pytest.mark.slow, pytest.mark.long]
pytest.importorskip("greenlet")

SEEDS = range(1, 51)
FAULTS = [
    {"at": "305ms", "for": "100ms", "crash": "n1"},
    {"at": "605ms", "for": "250ms", "partition": [["n1"], ["n2", "n3"]]},
]
needs_web_frameworks = pytest.mark.skipif(
    not all(map(find_spec, ("flask", "requests", "fastapi", "uvicorn", "httpx"))),
    reason="needs examples/programs/requirements.txt",
)


def service(module, server, client):
    prefix = f"tests.sim.programs.host.threads.{module}"
    return {
        "protocol": {"server": f"{prefix}:{server}", "client": f"{prefix}:{client}"},
        "nodes": {"server": 1, "client": 2},
        "link": {"latency": "1ms..2ms"},
        "parameters": {"preemption": 0.1},
    }


def create_starter(folder):
    command = [sys.executable, "-m", "splitbrain", "new", "program", "--threads", "starter"]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    return folder / "starter.yaml"


def run_seeds(scenario, seeds):
    """Return each seed's digest, and a hash of its events without the trace's header."""
    digests, events = {}, {}
    for seed in seeds:
        run = sb.run(scenario, seed, faults=FAULTS, nemesis=None, duration="1500ms")
        trace = b"".join(list(run.cluster.recorder.lines())[1:])
        # A program that never gets a reply would replay too.
        assert b"{status: SERVING}" in trace or any(
            one.outcome and one.outcome.kind == "ok" for one in run.history
        )
        digests[seed], events[seed] = run.digest, hashlib.sha256(trace).hexdigest()
    return digests, events


@pytest.mark.parametrize(
    "scenario",
    [
        pytest.param(None, id="http.server-command"),
        pytest.param(service("ticket_services", "xmlrpc_server", "xmlrpc_client"), id="xmlrpc"),
        pytest.param(service("ticket_services", "tls_server", "tls_client"), id="tls"),
        pytest.param(service("ticket_services", "asyncio_server", "asyncio_client"), id="asyncio"),
        pytest.param(
            heartbeats.scenario(heartbeats.channel_per_peer, parameters={"preemption": 0.1}),
            id="grpc",
        ),
        pytest.param(
            service("web_services", "flask_server", "requests_client"),
            id="flask",
            marks=needs_web_frameworks,
        ),
        pytest.param(
            service("web_services", "uvicorn_server", "httpx_client"),
            id="fastapi",
            marks=needs_web_frameworks,
        ),
    ],
)
def test_seeds_replay_in_a_concurrent_process_in_reverse_order(scenario, tmp_path, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    scenario = scenario or create_starter(tmp_path)
    with ProcessPoolExecutor(2, get_context("spawn"), max_tasks_per_child=1) as pool:
        (forward, events), (backward, _) = pool.map(run_seeds, [scenario] * 2, [SEEDS, SEEDS[::-1]])
    assert forward == backward
    # The header names the seed, so the digests would differ even if no event did.
    assert len(set(events.values())) == len(SEEDS)
