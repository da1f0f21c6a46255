"""Generate ``stored/`` of release 4b54edea. See ``../README.md``.

It has only what was new in 1.1: scenarios that are fitted to a subclass's defaults, departures, the
options that a failure needs, seeds that end early, and checks with ``bound: unknown``.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from tests.compat.tools.record_stored import CHECKOUT, sanitize_runs, splitbrain

STORED = Path(__file__).resolve().parent / "stored"

RUNS = {
    "fitted": "fuzz-raft --set protocol=changed:SlowRaft --seed 2",
    "departure": "departure.yaml",
    "ends-early": "ends-early.yaml --seed 1",
    "unknown-bound": "unknown-bound.yaml",
}
CAMPAIGNS = {
    "fitted": "changed:SlowRaft --seeds 1..3",
    "fitted-failing": "changed:SlowAndQuiet --seeds 1",
    "needs": "changed:LogsLess --seeds 9..16",
    "ends-early": "ends-early.yaml --seeds 1..3",
}


def main() -> None:
    os.chdir(STORED)
    for name in ("runs", "campaigns"):
        shutil.rmtree(name, ignore_errors=True)
    for name, arguments in RUNS.items():
        splitbrain(f"run {arguments} --json --out runs/{name}")
    for name, arguments in CAMPAIGNS.items():
        splitbrain(f"fuzz {arguments} --workers 1 --out campaigns/{name}")
    splitbrain("shrink runs/departure --runs 10")
    for pattern in ("*.png", "*.svg", "*.html"):
        for picture in Path().rglob(pattern):
            picture.unlink()
    sanitize_runs()
    result = Path("runs/fitted/result.json")  # it names the bundled scenario's file
    result.write_text(result.read_text().replace(str(CHECKOUT), "CHECKOUT"))


if __name__ == "__main__":
    main()
