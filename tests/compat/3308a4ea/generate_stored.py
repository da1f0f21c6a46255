"""Generate ``stored/`` of release 3308a4ea. See ``../README.md``.

The inputs are written by hand: the scenarios and Python files at the top, ``course/``, the
Maelstrom node in ``maelstrom/``, and the server and its client in ``services/``.
"""

from __future__ import annotations

import json
import os
import shutil
import sys
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs, splitbrain

ASSIGNMENTS = ("failure-detector", "gossip", "raft", "two-phase-commit")
BROADCAST = "maelstrom test -w broadcast --node-count 2 --time-limit 2 --rate 3 --json"
SERVICES = Path("/dev/shm/services")
"""A command's trace contains its absolute folder, so it runs in one that any Linux machine has."""


def record_grading() -> None:
    """Record the bundled handouts, with their prose removed, and the grades of a class."""
    for name in ASSIGNMENTS:
        splitbrain(f"grade {name} --handout handouts/{name}")
    for page in Path("handouts").rglob("*.md"):
        page.write_text(page.read_text().partition("\n")[0] + "\n")
    splitbrain("grade course/assignment.yaml course/submissions --workers 1 --out grades")


def record_rule_name() -> None:
    """Record a run and a campaign whose failure kind is the rule "who leads knows it"."""
    splitbrain("run presumptuous.yaml --json --out runs/presumptuous")
    splitbrain("campaign presumptuous.yaml --seeds 2 --workers 1 --out campaigns/presumptuous")


def record_programs() -> None:
    splitbrain("run register.yaml --json --out runs/register")
    with chdir("skeleton"):
        splitbrain("new program starter_program")


def record_maelstrom() -> None:
    """Record a run, and the trust file of a command that is the same in every directory."""
    with TemporaryDirectory() as scratch:
        os.environ["XDG_CACHE_HOME"] = scratch
        splitbrain(f"{BROADCAST} --bin maelstrom/flood.py --out runs/maelstrom")
        shutil.rmtree(Path(scratch, "splitbrain/trusted-programs"))
        os.environ["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        command = "--bin /usr/bin/env -- python -m maelstrom.flood"
        splitbrain(f"{BROADCAST} --out {scratch}/run {command}")
        shutil.copy(Path(scratch, "run/scenario.yaml"), "maelstrom/trusted.yaml")
        trust = "splitbrain/trusted-programs"
        shutil.copytree(Path(scratch, trust), Path("cache", trust))


def record_recording() -> None:
    """Record a run that embeds a ping recording with a gap of eight seconds."""
    replies = (
        f"[{1_700_000_000 + n}.000000] 64 bytes from 192.0.2.1: "
        f"icmp_seq={n} ttl=64 time={20 + n % 7} ms\n"
        for n in range(1, 61)
        if not 5 <= n < 13
    )
    Path("ping.txt").write_text("".join(replies))
    splitbrain("run recorded.yaml --json --out runs/recorded")


def record_auto_nemesis() -> None:
    """Record a campaign with automatic faults, its shrunk failure, and the run of that seed."""
    splitbrain("campaign auto.yaml --seeds 1..8 --workers 1 --out campaigns/auto")
    splitbrain("shrink campaigns/auto --runs 20")
    rows = map(json.loads, Path("campaigns/auto/seeds.jsonl").read_text().splitlines())
    seed = next(row["seed"] for row in rows if row["verdict"] == "violated")
    splitbrain(f"run auto.yaml --seed {seed} --json --out runs/auto")


def record_services() -> None:
    """Record one script as a command in process, and as a server under the tracer."""
    runs = Path("runs").resolve()
    shutil.copytree("services", SERVICES)
    try:
        with chdir(SERVICES), TemporaryDirectory() as os.environ["XDG_CACHE_HOME"]:
            for name in ("command", "server"):
                splitbrain(f"run {name}.yaml --trust --json --out {runs / name}")
    finally:
        shutil.rmtree(SERVICES)


def main() -> None:
    os.chdir(Path(__file__).resolve().parent / "stored")
    for name in ("cache", "grades", "handouts"):
        shutil.rmtree(name, ignore_errors=True)
    record_outputs()
    record_grading()
    record_rule_name()
    record_programs()
    record_maelstrom()
    record_recording()
    record_auto_nemesis()
    record_services()
    for name in ("ben_or", "bully", "byzantine"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for plot in [*Path("runs").glob("*/*.png"), *Path("runs").glob("*/*.svg")]:
        plot.unlink()
    sanitize_runs()


if __name__ == "__main__":
    main()
