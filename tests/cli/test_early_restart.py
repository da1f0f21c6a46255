"""A command restarts with the hash seed that it needs before it imports the simulator."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from splitbrain._runtime import hash_seed
from splitbrain.cli import main


class Restarted(BaseException):
    pass


def pinned_by(monkeypatch: pytest.MonkeyPatch, command: str, argument: Path) -> str | None:
    """Return the hash seed with which parsing the command line restarts the process."""

    def execve(program: str, words: list[str], environment: dict[str, str]) -> None:
        raise Restarted(environment["PYTHONHASHSEED"])

    monkeypatch.setattr(os, "execve", execve)
    monkeypatch.setattr(hash_seed, "_setting", "")
    token = hash_seed._restartable_pid.set(os.getpid())
    try:
        with main.make_context("splitbrain", [command]) as ctx:
            found = main.get_command(ctx, command)
            assert found is not None
            found.make_context(command, [str(argument)], parent=ctx)
    except Restarted as restart:
        return str(restart)
    finally:
        hash_seed._restartable_pid.reset(token)
    return None


pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(os.name == "nt", reason="Windows restarts in a child process"),
]


@pytest.mark.parametrize("command", ["run", "fuzz", "sweep", "shrink"])
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("protocol: command", "6640"),
        ("protocol: {server: 'store:serve', user: client}", "6640"),
        ("protocol: raft", None),
        ("protocol: [", None),
        ("- command", None),
    ],
)
def test_only_a_scenario_that_names_a_program_pins_the_default(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, command: str, text: str, expected: str | None
) -> None:
    (tmp_path / "s.yaml").write_text(text)
    assert pinned_by(monkeypatch, command, tmp_path / "s.yaml") == expected


@pytest.mark.parametrize(
    ("command", "file", "text", "expected"),
    [
        ("replay", "result.json", '{"hash_seed": 7}', "7"),
        ("decided", "result.json", '{"hash_seed": 7}', "7"),
        ("shrink", "campaign.json", '{"hash_seed": 8}', "8"),
        ("fixed", "campaign.json", '{"hash_seed": 8}', "8"),
        ("replay", "result.json", '{"hash_seed": null}', None),
        ("replay", "result.json", '{"hash_s', None),
    ],
)
def test_a_folder_pins_its_stored_hash_seed(
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    command: str,
    file: str,
    text: str,
    expected: str | None,
) -> None:
    (tmp_path / "scenario.yaml").write_text("protocol: command")
    (tmp_path / file).write_text(text)
    assert pinned_by(monkeypatch, command, tmp_path) == expected
