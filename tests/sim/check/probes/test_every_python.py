"""The syntax trees, bytecode and line events that the probes read differ between versions."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.interpreters import extra_packages

pytestmark = pytest.mark.slow


def test_the_probes_work_on_every_python(every_interpreter, tmp_path):
    packages = extra_packages(every_interpreter, "hypothesis", "pytest")
    shutil.copy(Path(__file__).with_name("test_type_probe.py"), tmp_path)
    shutil.copy(Path(__file__).parents[1] / "test_corruption.py", tmp_path)
    command = [every_interpreter, "-m", "pytest", "-q"]
    environment = {**os.environ, "PYTHONPATH": str(packages)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
