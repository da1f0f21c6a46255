"""Run pytest on a user's tests, in a process of its own."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from tests.caches import share_hypothesis_constants


def run_pytest(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    # It would otherwise delete the temporary folders of earlier test runs, which can take a minute.
    options = ["-p", "no:cacheprovider", "-o", "addopts=", "-o", "tmp_path_retention_count=1000"]
    command = [sys.executable, "-m", "pytest", *options, *words]
    places = filter(None, [os.getcwd(), os.environ.get("PYTHONPATH")])
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(places), "COLUMNS": "200"}
    environment.pop("PYTEST_ADDOPTS", None)
    share_hypothesis_constants(folder)
    return subprocess.run(
        command, cwd=folder, capture_output=True, text=True, env=environment, check=False
    )
