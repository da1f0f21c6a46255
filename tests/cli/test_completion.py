"""``splitbrain completion``: scripts and completion candidates."""

from __future__ import annotations

import pytest

from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_prints_a_script(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch, shell: str
) -> None:
    done = splitbrain("completion", shell)
    assert done.exit_code == 0
    assert "_SPLITBRAIN_COMPLETE" in done.stdout and "splitbrain" in done.stdout
    monkeypatch.setenv("SHELL", f"/bin/{shell}")
    assert splitbrain("completion").stdout == done.stdout


def test_an_unsupported_shell_is_rejected(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SHELL", "/bin/tcsh")
    done = splitbrain("completion")
    assert done.exit_code == 2
    assert "tcsh" in done.stderr and "bash, zsh, fish" in done.stderr


@pytest.mark.parametrize(
    ("words", "last", "offered"),
    [
        ("splitbrain", "re", ["replay", "reproduce"]),
        ("splitbrain run", "rumor-push", ["rumor-push", "rumor-push-pull"]),
        ("splitbrain run rumor-push", "--see", ["--seed", "--seeds"]),
    ],
)
def test_a_shell_is_offered_commands_scenarios_and_options(
    splitbrain: Splitbrain, words: str, last: str, offered: list[str]
) -> None:
    env = {
        "_SPLITBRAIN_COMPLETE": "bash_complete",
        "COMP_WORDS": f"{words} {last}",
        "COMP_CWORD": str(len(words.split())),
    }
    done = splitbrain(prog_name="splitbrain", env=env)
    assert done.stdout.split() == [f"plain,{word}" for word in offered]
