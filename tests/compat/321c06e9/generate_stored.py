"""Generate ``stored/`` of release 321c06e9. See ``../README.md``.

It has only what was new in 1.0: suppositions, late transactions and replayed messages. It also has
the first seeds of the two core ``fuzz-*`` scenarios, whose draws later releases change.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from tests.compat.tools.record_stored import sanitize_runs, splitbrain

STORED = Path(__file__).resolve().parent / "stored"

CAMPAIGNS = {
    "supposition": "supposition.yaml --seeds 1..3",
    "replayed": "replayed.yaml --seeds 1..8",
    "fuzz-raft": "fuzz-raft --seeds 1..12",
    "fuzz-two-phase-commit": "fuzz-two-phase-commit --seeds 1..20",
    # These stop at their first failure, and so are only partly finished.
    "stopped-raft": "fuzz-raft --mistake votes-twice --seeds 1..40 --until-failure",
    "stopped-two-phase-commit": (
        "fuzz-two-phase-commit --mistake counts-silence-as-yes --seeds 1..20 --until-failure"
    ),
}


def main() -> None:
    os.chdir(STORED)
    for name in ("runs", "campaigns"):
        shutil.rmtree(name, ignore_errors=True)
    for name in ("supposition", "late-transactions"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for name, arguments in CAMPAIGNS.items():
        splitbrain(f"fuzz {arguments} --workers 1 --out campaigns/{name}")
    splitbrain("shrink campaigns/supposition --runs 10")
    for pattern in ("*.png", "*.svg", "*.html"):
        for picture in Path().rglob(pattern):
            picture.unlink()
    sanitize_runs()


if __name__ == "__main__":
    main()
