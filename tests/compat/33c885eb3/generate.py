"""Generate the fixtures of release 2.0 from the hand-written files in ``stored/``.

It runs in a checkout of 33c885eb3, whose tools it uses; ``../README.md`` has the command.
"""

from __future__ import annotations

import json
import os
import runpy
import shutil
import sys
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules
from typing import Any

import click

from splitbrain.classroom.live.export import SessionStore
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.site.offline_classroom import TabRoom
from splitbrain.cli import main as command_line
from splitbrain.grpc_demo.protos.splitbrain import v1
from splitbrain.scenarios.loader import load
from tests.compat.support import cli, recorded
from tests.compat.tools import introspection

HERE = Path(__file__).resolve().parent
CHECKOUT = Path.cwd()
PREVIOUS = "b09aec602"
FAILING = {"partial-traffic": 2, "only-k": 2, "leak-after-delay": 1, "leak-after-loss": 1}
"""Scenarios that rely on a default which 2.1 changes, each with a seed that fails."""
CAMPAIGNS = {
    "ballot": "ballot:Ballot --seeds 1..2",
    "partial-traffic": "partial-traffic.yaml --seeds 1..2",
}
PLAYGROUND_ACTIONS = {
    "gossip": ({"node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}, 1_000_000),
    "raft": ({"client": "c4", "put": ["x", 1]}, 400_000),
}
"""The first action in a playground, and its time in µs."""


def splitbrain(command: str) -> None:
    cli(command, codes=(0, 1, 4))


def record_runs() -> None:
    for file in sorted(Path().glob("*.yaml")):
        splitbrain(f"run {file} --seed {FAILING.get(file.stem, 1)} --json --out runs/{file.stem}")
    for name in FAILING:
        # A shrinker that went on would remove what the scenario is here for.
        splitbrain(f"shrink runs/{name} --runs 1")


def record_searches() -> None:
    for name, arguments in CAMPAIGNS.items():
        splitbrain(f"fuzz {arguments} --workers 1 --out campaigns/{name}")
    splitbrain("shrink campaigns/ballot --runs 30")


def record_classroom() -> None:
    session = Session(load("partial-traffic.yaml"))
    session.run_to(500_000)
    session.act({"crash": "n1"})
    SessionStore(Path("classroom/partial-traffic")).write(session)
    for name, (action, us) in PLAYGROUND_ACTIONS.items():
        playground = PLAYGROUNDS[name]
        room = TabRoom(Session(playground.scenario()), playground=playground)
        room.do({"do": "act", "act": action, "us": us, "run": room.state()["run"]})
        SessionStore(Path("playgrounds", name)).write(room.session)
        Path(f"playgrounds/{name}.yaml").write_text(room.do({"do": "save", "us": 2 * us})["text"])
        splitbrain(f"run playgrounds/{name}.yaml --json --out runs/saved-{name}")


def describe_commands() -> dict[str, Any]:
    context = click.Context(command_line, info_name="splitbrain", **command_line.context_settings)
    schema = json.loads(cli("schema").stdout)
    keys: dict[str, list[str]] = {}
    for path in sorted(introspection.scenario_paths(schema, expand_once=True)):
        key, is_value, value = path.partition("=")
        parent, _, name = (key, "", f"={value}") if is_value else key.rpartition(".")
        keys.setdefault(parent or "(top)", []).append(name)
    known = recorded(PREVIOUS, "commands")["scenario files"]
    return {
        "splitbrain": introspection.describe_command(command_line, context),
        "scenario files": {
            parent: names for parent, names in keys.items() if set(names) - {*known.get(parent, ())}
        },
    }


def describe_routes() -> dict[str, Any]:
    names = [one.name for one in iter_modules(v1.__path__) if one.name.endswith("_pb2")]
    modules = [import_module(f"{v1.__name__}.{name}") for name in names]
    services, messages = introspection.describe_protos(modules)
    return {"grpc services": services, "grpc messages": messages}


def changed(new: Any, old: Any) -> Any:
    if not (isinstance(new, dict) and isinstance(old, dict)):
        return new
    differing = {key: changed(new[key], old.get(key)) for key in new if new[key] != old.get(key)}
    return {key: value for key, value in differing.items() if value != {} or key not in old}


def record_surface() -> None:
    # The release's own copy of this tool fails on a class of the standard library.
    record_classes = runpy.run_path(str(HERE.parent / "tools/record_classes.py"))["record_classes"]
    surface = {
        "classes": record_classes(),
        "commands": describe_commands(),
        "routes": describe_routes(),
    }
    for name, value in surface.items():
        differences = changed(json.loads(json.dumps(value)), recorded(PREVIOUS, name))
        text = json.dumps(differences, ensure_ascii=False, indent=1, sort_keys=True)
        (HERE / f"{name}.json").write_text(text + "\n", encoding="utf-8")


def sanitize() -> None:
    for pattern in ("*.png", "*.svg", "*.html", "*.pyc", ".gitignore"):
        for path in Path().rglob(pattern):
            path.unlink()
    for path in Path().rglob("*.json"):
        text = path.read_text().replace(str(Path.cwd()), "FOLDER")
        path.write_text(text.replace(str(CHECKOUT), "CHECKOUT"))


def main() -> None:
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
    sys.dont_write_bytecode = True
    record_surface()
    os.chdir(HERE / "stored")
    for folder in Path().iterdir():
        if folder.is_dir():
            shutil.rmtree(folder)
    record_runs()
    record_searches()
    record_classroom()
    sanitize()


if __name__ == "__main__":
    main()
