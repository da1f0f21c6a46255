"""Flask, FastAPI, requests and httpx run unmodified, replay, and leave nothing behind."""

import gc
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from importlib.util import find_spec
from multiprocessing import get_context

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.host import Host
from tests.sim.programs import differential

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        not all(map(find_spec, ("greenlet", "flask", "requests", "fastapi", "uvicorn", "httpx"))),
        reason="needs examples/programs/requirements.txt",
    ),
]
SERVICES = (
    ("flask_server", "requests_client"),
    ("uvicorn_server", "httpx_client"),
    ("async_uvicorn_server", "requests_client"),
)


def scenario(server, client, **more):
    module = "tests.sim.programs.host.threads.web_services"
    return {
        "protocol": {"server": f"{module}:{server}", "client": f"{module}:{client}"},
        "nodes": {"server": 1, "client": 2},
        "link": {"latency": "1ms..5ms"},
        "duration": "1s",
        **more,
    }


def run_with_crashes(seeds):
    faults = [
        {"at": "340ms", "until": "400ms", "crash": "n1"},
        {"at": "520ms", "until": "600ms", "crash": "n2"},
    ]
    digests = {
        (pair, seed): sb.run(scenario(*pair, faults=faults), seed).digest
        for pair in SERVICES
        for seed in seeds
    }
    gc.collect()
    return digests, sum(type(one) is Host for one in gc.get_objects())


@pytest.mark.long
def test_a_seed_replays_in_another_process_and_order_and_frees_its_hosts():
    with ProcessPoolExecutor(1, get_context("spawn"), max_tasks_per_child=1) as pool:
        (digests, hosts), again = pool.map(run_with_crashes, [(1, 2, 3), (3, 2, 1)])
    assert again == (digests, 0) and hosts == 0
    assert len(set(digests.values())) == 9


@pytest.mark.parametrize("pair", SERVICES[:2])
def test_a_development_server_serves_without_its_reloader(pair):
    options = {"parameters": {"debug": True}, "checks": ["linearizable"]}
    with pytest.warns(UserWarning, match="(reloader|debugger) is not modelled"):
        run = sb.run(scenario(*pair, **options))
    assert run.passed


def test_outcomes_equal_the_real_ones():
    command = [sys.executable, "-m", differential.__name__, "web"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.stdout.endswith(" cases are equal\n"), done.stderr
