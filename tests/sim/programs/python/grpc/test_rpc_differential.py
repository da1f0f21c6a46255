import os
import subprocess

import pytest

from tests.interpreters import extra_packages
from tests.sim.programs import differential
from tests.sim.programs.python.grpc.cases import CASES

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", CASES)
def test_simulated_grpc_matches_grpcio(name):
    real, simulated = differential.rpc_outcomes(CASES[name])
    assert simulated == real


@pytest.mark.long
def test_grpc_matches_on_every_python(every_interpreter):
    packages = extra_packages(every_interpreter, "grpcio", "protobuf")
    command = [every_interpreter, "-m", differential.__name__, "rpc"]
    environment = {**os.environ, "PYTHONPATH": str(packages)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert done.stdout == f"{len(CASES)} cases are equal\n", done.stderr
