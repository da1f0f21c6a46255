"""Generate ``stored/`` of release 0ecac83f. See ``../README.md``.

It has only what was new in 1.2: environments, scripted calls, the search of a class written from
scratch, and deadlines whose origin was inferred from the scenario's name and title.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from tests.compat.tools.record_stored import CHECKOUT, sanitize_runs, splitbrain

STORED = Path(__file__).resolve().parent / "stored"

RUNS = {
    "environment": "fuzz-gossip --seed 6",
    "small-cluster": "fuzz-gossip --seed 4",
    "scripted": "scripted.yaml",
    "copied-demo": "copied-demo.yaml",
    "overridden-demo": "heartbeat --set timeout=6s",
    "lossy-auto": "lossy-auto.yaml",
}
CAMPAIGNS = {
    "environments": "fuzz-gossip --seeds 1..7",
    "copied-demo": "copied-demo.yaml --seeds 1..2",
    "store": "register:Forgetful --seeds 1..2",
}


def main() -> None:
    os.chdir(STORED)
    for name in ("runs", "campaigns"):
        shutil.rmtree(name, ignore_errors=True)
    for name, arguments in RUNS.items():
        splitbrain(f"run {arguments} --json --out runs/{name}")
    for name, arguments in CAMPAIGNS.items():
        splitbrain(f"fuzz {arguments} --workers 1 --out campaigns/{name}")
    splitbrain("shrink campaigns/store --runs 30")
    for pattern in ("*.png", "*.svg", "*.html"):
        for picture in Path().rglob(pattern):
            picture.unlink()
    sanitize_runs()
    for result in Path().rglob("*.json"):  # some name a bundled scenario's file
        result.write_text(result.read_text().replace(str(CHECKOUT), "CHECKOUT"))


if __name__ == "__main__":
    main()
