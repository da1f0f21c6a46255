"""The same socket cases on real loopback and on a simulated host must have equal outcomes."""

import subprocess
import sys

import pytest

from tests.sim.programs.host.net import socket_cases

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="the model is Linux"),
]


@pytest.mark.parametrize("case", socket_cases.CASES)
def test_simulated_sockets_behave_like_loopback(case):
    socket_cases.compare(case)


def test_sockets_behave_like_loopback_on_every_python(every_interpreter):
    subprocess.run([every_interpreter, "-m", socket_cases.__name__], check=True)
