"""Generate ``stored/`` of release c9542188. See ``../README.md``.

It has only what was new in 0.9: the runs and campaigns of short scenarios, which were completed.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from tests.compat.tools.record_stored import sanitize_runs, splitbrain

STORED = Path(__file__).resolve().parent / "stored"


def main() -> None:
    os.chdir(STORED)
    for name in ("runs", "campaigns"):
        shutil.rmtree(name, ignore_errors=True)
    for scenario in sorted(Path().glob("*.yaml")):
        splitbrain(f"run {scenario} --json --out runs/{scenario.stem}")
    splitbrain(
        "fuzz random-commit.yaml --mistake counts-silence-as-yes --seeds 1..6 --workers 1 "
        "--out campaigns/random-commit"
    )
    splitbrain("shrink campaigns/random-commit --runs 40")
    for pattern in ("*.png", "*.svg", "*.html"):
        for picture in Path().rglob(pattern):
            picture.unlink()
    sanitize_runs()


if __name__ == "__main__":
    main()
