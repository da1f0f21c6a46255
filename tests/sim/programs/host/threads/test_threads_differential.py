"""Threads and blocking calls have the same outcomes in a node as for real, on loopback."""

import os
import shutil
import subprocess

import pytest

from tests.interpreters import extra_packages
from tests.sim.programs import differential

pytestmark = pytest.mark.slow


PACKAGES = {
    "grpc": ("grpcio", "protobuf", "grpcio-health-checking", "grpcio-reflection"),
    "web": ("flask", "requests", "fastapi", "uvicorn", "httpx"),
}


def cases():
    for kind in differential.BLOCKING_KINDS:
        if kind != "web" and (kind != "tls" or shutil.which("openssl")):
            for name, case in differential.blocking_cases(kind).items():
                yield pytest.param(case, id=f"{kind}-{name}")


@pytest.mark.parametrize("case", list(cases()))
def test_simulated_outcome_equals_the_real_one(case):
    real, simulated = differential.blocking_outcomes(case)
    assert simulated == real


@pytest.mark.long
@pytest.mark.parametrize("kind", differential.BLOCKING_KINDS)
def test_outcomes_are_equal_on_every_python(every_interpreter, kind):
    environment = dict(os.environ)
    if kind in PACKAGES:
        environment["PYTHONPATH"] = str(extra_packages(every_interpreter, *PACKAGES[kind]))
    command = [every_interpreter, "-m", differential.__name__, kind]
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert done.stdout.endswith(" cases are equal\n"), done.stderr
