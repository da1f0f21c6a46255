"""Generate ``stored/`` of release 6e3e0986. See ``../README.md``.

The inputs are those of 0.5, apart from the watched ``scripts/`` and the files in `OWN_INPUTS`.
"""

from __future__ import annotations

import os
import shutil
from contextlib import chdir
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.compat.tools.differences import drop_unchanged_files, reduce_json
from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs, splitbrain

previous = import_module("tests.compat.75ed3dd2.generate_stored")
STORED = Path(__file__).resolve().parent / "stored"
PREVIOUS = STORED.parents[1] / "75ed3dd2" / "stored"
OWN_INPUTS = ("pinned.yaml", "nemesis_pauses.yaml")
FAILING_SEEDS = {"auto_pauses": range(119, 121), "nemesis_pauses": range(2, 4)}


def record_watched_scripts() -> None:
    """Record a run for each key of ``watch``, in the folder that `record_services` uses too."""
    runs = Path("runs").resolve()
    shutil.copytree("scripts", previous.SERVICES)
    try:
        with chdir(previous.SERVICES), TemporaryDirectory() as os.environ["XDG_CACHE_HOME"]:
            for name in ("raft", "members", "commit"):
                splitbrain(f"run {name}.yaml --trust --json --out {runs}/watched-{name}")
    finally:
        shutil.rmtree(previous.SERVICES)


def main() -> None:
    ignore = shutil.ignore_patterns("__pycache__", *OWN_INPUTS)
    shutil.copytree(PREVIOUS, STORED, ignore=ignore, dirs_exist_ok=True)
    for name, seeds in FAILING_SEEDS.items():
        previous.PAUSING_CAMPAIGNS[name] = (*previous.PAUSING_CAMPAIGNS[name][:2], seeds)
    os.chdir(STORED)
    for name in ("cache", "grades", "handouts", "playgrounds"):
        shutil.rmtree(name)
    record_outputs()
    previous.record_grading()
    previous.record_rule_name()
    previous.record_programs()
    previous.record_maelstrom()
    previous.record_recording()
    previous.record_auto_nemesis()
    previous.record_services()
    previous.record_pauses()
    previous.record_playgrounds()
    record_watched_scripts()
    for name in ("slow_heartbeat", "slow_phi", "patient_client", "pinned"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    splitbrain("run random_twice.yaml --seed 7 --json --out runs/random_twice")
    for name in ("ben_or", "bully", "byzantine"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for plot in [*Path("runs").glob("*/*.png"), *Path("runs").glob("*/*.svg")]:
        plot.unlink()
    sanitize_runs()
    reduce_json("6e3e0986", "stored/wire")
    drop_unchanged_files(STORED, PREVIOUS)


if __name__ == "__main__":
    main()
