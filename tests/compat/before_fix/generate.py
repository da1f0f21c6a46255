"""Generate ``COMMIT/before_fix/``: a failing campaign of each scenario in this folder.

Run it as ``python generate.py COMMIT``, with the Python in which that release is installed.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent


def main(commit):
    target = HERE.parent / commit / "before_fix"
    shutil.rmtree(target, ignore_errors=True)
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(HERE, folder, dirs_exist_ok=True)
        for scenario in sorted(HERE.glob("*.yaml")):
            options = f"--seeds 1..3 --workers 1 --out runs/{scenario.stem}".split()
            command = [sys.executable, "-m", "splitbrain", "campaign", scenario.name, *options]
            assert subprocess.run(command, cwd=folder).returncode == 1, scenario.name
        for path in Path(folder, "runs").glob("*/*.json*"):
            (target / path.parent.name).mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target / path.parent.name)


if __name__ == "__main__":
    main(sys.argv[1])
