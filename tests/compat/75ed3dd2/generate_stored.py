"""Generate ``stored/`` of release 75ed3dd2. See ``../README.md``.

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

from splitbrain import run
from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.sim.faults.plan import serialize_plan
from tests.compat.tools.json_format import write_json
from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs, splitbrain

ASSIGNMENTS = ("failure-detector", "gossip", "raft", "two-phase-commit")
BROADCAST = "maelstrom test -w broadcast --node-count 2 --time-limit 2 --rate 3 --json"
SERVICES = Path("/dev/shm/services")
"""A command's trace contains its absolute folder, so it runs in one that any Linux machine has."""

PAUSING_CAMPAIGNS = {
    "auto_pauses": ("auto_pauses.yaml", "never-trusts-again", range(57, 60)),
    "nemesis_pauses": ("nemesis_pauses.yaml", "never-trusts-again", range(2, 5)),
    "bundled": ("fuzz-two-phase-commit", "counts-silence-as-yes", range(2, 4)),
}
"""Each campaign's scenario, seeded bug and seeds. All of these seeds draw pauses."""

TRANSACT = {"node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1, "n3/x": 1}}}
PUBLISH = {"node": "n1", "invoke": "Publish", "with": {"rumor": "A"}}
PLAYGROUND_ACTIONS = {
    "heartbeat": ({"pause": "n1"}, 2_000_000),
    "phi-accrual": ({"pause": "n1"}, 2_000_000),
    "gossip": (PUBLISH, 1_000_000),
    "raft": ({"client": "c4", "put": ["x", 1]}, 400_000),
    "two-phase-commit": (TRANSACT, 100_000),
}
"""The first action in each playground, and its time in µs."""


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


def record_defaults() -> None:
    """Record runs whose events depend on a default, or on the node that ``random`` picks."""
    for name in ("slow_heartbeat", "slow_phi", "patient_client"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    # The second crash has no effect, which makes the run inconclusive.
    splitbrain("run random_twice.yaml --seed 7 --json --out runs/random_twice", codes=(4,))


def record_pauses() -> None:
    """Record campaigns that draw pauses, with a run, a shrunk failure and each seed's draws."""
    draws: dict[str, dict[str, object]] = {}
    for name, (scenario, bug, seeds) in PAUSING_CAMPAIGNS.items():
        source, which = f"{scenario} --mistake {bug}", f"{seeds[0]}..{seeds[-1]}"
        splitbrain(f"campaign {source} --seeds {which} --workers 1 --out campaigns/{name}")
        splitbrain(f"shrink campaigns/{name} --runs 40")
        splitbrain(f"run {source} --seed {seeds[1]} --json --out runs/{name}")
        draws[name] = {}
        for seed in seeds:
            result = run(scenario, seed=seed, mistake=bug, trace=False)
            faults = serialize_plan(result.initial_plan)
            assert any("pause" in fault for fault in faults), (name, seed)
            draws[name][str(seed)] = {"faults": faults, "drawn": result.to_json().get("drawn")}
    write_json(Path("draws.json"), draws)


def record_playgrounds() -> None:
    """Record each playground's folder, the scenario that *Save* downloads, and a run of it."""
    for name, (action, us) in PLAYGROUND_ACTIONS.items():
        playground = PLAYGROUNDS[name]
        room = TabRoom(Session(playground.scenario()), playground=playground)
        for act, at_us in ((action, us), ({"crash": "n2"}, 2 * us)):
            room.do({"do": "act", "act": act, "us": at_us, "run": room.state()["run"]})
        parameter = playground.parameters[0]
        value = parameter.values[0 if name == "gossip" else 1]  # not the default
        room.do({"do": "set", "path": parameter.path, "value": value})
        SessionStore(Path("playgrounds", name)).write(room.session)
        saved = Path("playgrounds", f"{name}.yaml")
        saved.write_text(room.do({"do": "save", "us": 3 * us})["text"])
        splitbrain(f"run {saved} --json --out runs/saved-{name}", codes=(0, 4))


def main() -> None:
    os.chdir(Path(__file__).resolve().parent / "stored")
    for name in ("cache", "grades", "handouts", "playgrounds"):
        shutil.rmtree(name, ignore_errors=True)
    record_outputs()
    record_grading()
    record_rule_name()
    record_programs()
    record_maelstrom()
    record_recording()
    record_auto_nemesis()
    record_services()
    record_defaults()
    record_pauses()
    record_playgrounds()
    for name in ("ben_or", "bully", "byzantine"):
        splitbrain(f"run {name}.yaml --json --out runs/{name}")
    for plot in [*Path("runs").glob("*/*.png"), *Path("runs").glob("*/*.svg")]:
        plot.unlink()
    sanitize_runs()


if __name__ == "__main__":
    main()
