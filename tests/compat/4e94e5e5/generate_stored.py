"""Generate ``stored/`` of release 4e94e5e5. See ``../README.md``.

The inputs are those of 0.7, and the scenarios of `NEW_RUNS`.
"""

from __future__ import annotations

import os
import shutil
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from tests.compat.support import stored_files
from tests.compat.tools.classroom import request, serve
from tests.compat.tools.differences import drop_unchanged_files, reduce_json
from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs, splitbrain

release_0_5 = import_module("tests.compat.75ed3dd2.generate_stored")
release_0_6 = import_module("tests.compat.6e3e0986.generate_stored")
release_0_7 = import_module("tests.compat.53a1f651.generate_stored")
STORED = Path(__file__).resolve().parent / "stored"
NEW_RUNS = ("keep_alive", "no_checks")


def copy_inputs() -> None:
    for name, fixture in stored_files("53a1f651").items():
        (STORED / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(fixture, STORED / name)


def record_lecture() -> None:
    """Record a lecture with a crash in each of two tabs, which ends on the second."""
    shutil.rmtree("lecture", ignore_errors=True)
    crash = {"do": "act", "act": {"crash": "n2"}, "us": 100_000, "run": 0}
    with (
        TemporaryDirectory() as tokens,
        patch.dict(os.environ, XDG_CONFIG_HOME=tokens),
        serve("--out", "lecture") as (address, token),
    ):
        for tab in ("detectors", "two-phase-commit"):
            request(address, "/show", {"playground": tab}, token)
            request(address, "/do", crash, token)


def main() -> None:
    copy_inputs()
    campaigns = release_0_5.PAUSING_CAMPAIGNS
    for name, seeds in release_0_7.FAILING_SEEDS.items():
        campaigns[name] = (*campaigns[name][:2], seeds)
    os.chdir(STORED)
    for name in ("cache", "grades", "handouts", "playgrounds"):
        shutil.rmtree(name)
    record_lecture()
    record_outputs()
    release_0_5.record_grading()
    release_0_5.record_rule_name()
    release_0_5.record_programs()
    release_0_5.record_maelstrom()
    release_0_5.record_recording()
    release_0_5.record_auto_nemesis()
    release_0_5.record_services()
    release_0_5.record_pauses()
    release_0_5.record_playgrounds()
    release_0_6.record_watched_scripts()
    release_0_7.record_removed_rule()
    release_0_7.record_versioned_link()
    release_0_7.record_cluster_recording()
    for name in ("slow_heartbeat", "slow_phi", "patient_client", "pinned"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    splitbrain("run random_twice.yaml --seed 7 --json --out runs/random_twice")
    for name in ("ben_or", "bully", "byzantine"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for name in (*release_0_7.FAULT_RUNS, *NEW_RUNS):
        splitbrain(f"run {name}.yaml --json --out runs/{name}", codes=(0, 1, 4))
    for plot in [*Path("runs").glob("*/*.png"), *Path("runs").glob("*/*.svg")]:
        plot.unlink()
    sanitize_runs()
    reduce_json("4e94e5e5", "stored/wire")
    drop_unchanged_files(STORED, release_0_7.STORED)


if __name__ == "__main__":
    main()
