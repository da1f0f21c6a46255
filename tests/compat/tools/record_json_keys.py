"""Build ``json_keys.json``: command → the keys that ``--json`` prints."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.compat.support import cli_json, copy_stored
from tests.compat.tools.json_keys import key_paths

COMMON_COMMANDS = (
    "ask runs/tie 'select node from events limit 1'",
    "ask runs/tie --schema",
    "campaign tie.yaml --seeds 1..2 --workers 1",
    "check history.jsonl",
    "check history.jsonl --consistency causal",
    "convert runs/tie --to sqlite",
    "crash-map two-phase-coordinator-crash --node n1",
    "decided lossy.yaml --seed 5",
    "diff runs/cut runs/tie",
    "explore raft --timeouts 1 --messages 2 --limit current_term=1",
    "fixed campaigns/failing --workers 1",
    "lesson --list",
    "lesson two-generals --no-open",
    "lesson two-generals --text",
    "list",
    "mistakes",
    "plot runs/cut",
    "replay runs/tie",
    "reproduce hashing --quick",
    "run cut.yaml --mistake answers-before-commit --seed 4",
    "run tie.yaml --seeds 1..2",
    "run transfer.yaml",
    "show cut.yaml",
    "shrink tie.yaml",
    "sweep tie.yaml --vary nodes=3 --seeds 1..2 --workers 1 --metric operations.ok",
    "trace runs/tie --limit 3",
    "validate tie.yaml",
    "view runs/tie",
)


def record_json_keys(
    release: str, commands: Iterable[str] = COMMON_COMMANDS
) -> dict[str, list[str]]:
    """Run the commands in a copy of the release's ``stored/``."""
    with TemporaryDirectory() as folder:
        copy_stored(release, Path(folder, "stored"))
        with chdir(Path(folder, "stored")):
            return {command: sorted({*key_paths(cli_json(command))}) for command in commands}
