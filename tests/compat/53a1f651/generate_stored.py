"""Generate ``stored/`` of release 53a1f651. See ``../README.md``.

The inputs are those of 0.6, apart from the files in `OWN_INPUTS`.
"""

from __future__ import annotations

import gzip
import os
import shutil
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from splitbrain import __version__
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from tests.compat.support import read_json, stored_files
from tests.compat.tools.differences import drop_unchanged_files, reduce_json
from tests.compat.tools.lab_page import open_lab
from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs, splitbrain

release_0_5 = import_module("tests.compat.75ed3dd2.generate_stored")
release_0_6 = import_module("tests.compat.6e3e0986.generate_stored")
STORED = Path(__file__).resolve().parent / "stored"
FAULT_RUNS = ("repeating", "loss_until", "full_disk", "early_recover")
OWN_INPUTS = ("lossy.yaml", "shared.yaml", *(f"{name}.yaml" for name in FAULT_RUNS))
FAILING_SEEDS = {
    "auto_pauses": range(119, 121),
    "nemesis_pauses": range(1, 3),
    "bundled": range(77, 79),
}
SHARED_SEED = 3
"""Release 0.6 draws other faults for this seed."""


def copy_inputs() -> None:
    for name, fixture in stored_files("6e3e0986").items():
        if name not in OWN_INPUTS:
            (STORED / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(fixture, STORED / name)


def record_removed_rule() -> None:
    """Record a playground's folder in which a rule was removed and then restored."""
    playground = PLAYGROUNDS["raft"]
    room = TabRoom(Session(playground.scenario()), playground=playground)
    room.do({"do": "start", "label": "Vote only once per term"})
    room.do({"do": "restore"})
    SessionStore(Path("playgrounds/removed-rule")).write(room.session)


def record_versioned_link() -> None:
    """Record a shared file and link that name their version, and the run that they share."""
    splitbrain(f"run shared.yaml --seed {SHARED_SEED} --json --out runs/shared")
    shared = {
        "name": "shared",
        "scenario": Path("shared.yaml").read_text(),
        "protocol": "",
        "seed": SHARED_SEED,
        "digest": read_json("runs/shared/result.json")["digest"],
        "version": __version__,
    }
    lab = open_lab(share=shared)
    Path("lab/versioned.lab.json").write_text(lab["file"])
    Path("lab/versioned-link.txt").write_text(lab["link"])


def record_cluster_recording() -> None:
    """Record what ``cluster up --record`` writes during a partition, a crash and a restart."""
    commands = ("put a 1", "partition n3", "heal", "crash n2", "up --detach", "put a 2")
    with TemporaryDirectory() as folder:
        splitbrain(f"cluster up --detach --record --dir {folder}/cluster")
        try:
            for command in commands:
                splitbrain(f"cluster {command} --dir {folder}/cluster", codes=(0,))
        finally:
            splitbrain(f"cluster down --dir {folder}/cluster")
        shutil.rmtree("recording", ignore_errors=True)
        shutil.copytree(f"{folder}/cluster/recording", "recording")
    for path in Path("recording").glob("*.steps.jsonl"):
        Path(f"{path}.gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))
        path.unlink()


def main() -> None:
    copy_inputs()
    campaigns = release_0_5.PAUSING_CAMPAIGNS
    for name, seeds in FAILING_SEEDS.items():
        campaigns[name] = (*campaigns[name][:2], seeds)
    os.chdir(STORED)
    for name in ("cache", "grades", "handouts", "playgrounds"):
        shutil.rmtree(name)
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
    record_removed_rule()
    record_versioned_link()
    record_cluster_recording()
    for name in ("slow_heartbeat", "slow_phi", "patient_client", "pinned"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    splitbrain("run random_twice.yaml --seed 7 --json --out runs/random_twice")
    for name in ("ben_or", "bully", "byzantine"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for name in FAULT_RUNS:
        splitbrain(f"run {name}.yaml --json --out runs/{name}", codes=(0, 1, 4))
    for plot in [*Path("runs").glob("*/*.png"), *Path("runs").glob("*/*.svg")]:
        plot.unlink()
    sanitize_runs()
    reduce_json("53a1f651", "stored/wire")
    drop_unchanged_files(STORED, release_0_6.STORED)


if __name__ == "__main__":
    main()
