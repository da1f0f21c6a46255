"""``splitbrain new`` says how to install whatever a starter imports.

The starters are found in the command's definition, and their needs in the files that it writes, so
a new starter is tested without an edit here.
"""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from splitbrain.cli import new
from splitbrain.scenarios.process.core_protocols import STARTER_PROTOCOLS
from splitbrain.scenarios.runs.code_digest import imported_names
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


def starters() -> Iterator[str]:
    """Yield the arguments for each kind of starter, with each of its names and flags."""
    for kind, command in new.command.commands.items():
        (argument,) = (one for one in command.params if isinstance(one, click.Argument))
        if isinstance(argument.type, click.Choice):
            names = list(argument.type.choices)
        elif kind == "scenario":
            names = [protocol.name for protocol in STARTER_PROTOCOLS]
        else:
            names = ["mine"]
        flags = [one.opts[0] for one in command.params if getattr(one, "is_flag", False)]
        for name in names:
            yield f"{kind} {name}"
            yield from (f"{kind} {name} {flag}" for flag in flags if flag != "--force")


def needed_libraries(folder: Path) -> set[str]:
    files = list(folder.glob("*.py"))
    needed = {
        name.partition(".")[0] for file in files for name in imported_names(file.read_bytes(), "")
    }
    if any(file.name.startswith("test_") for file in files):
        needed.add("pytest")
    return needed - {*sys.stdlib_module_names, "splitbrain", *(file.stem for file in files)}


def packages_to_install(advice: str) -> set[str]:
    """Return the packages that the pip commands in ``advice`` name, without their versions."""
    commands = re.findall(r"pip install (?:--python \S+ )?(.+)", advice)
    return {re.split("[<>=]", word)[0] for command in commands for word in shlex.split(command)}


@pytest.fixture(autouse=True)
def _own_trust_store(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.mark.parametrize("starter", list(starters()))
def test_each_missing_import_has_an_install_command_before_the_next_step(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch, starter: str
) -> None:
    assert splitbrain("new", *starter.split(), "--dir", "first").exit_code == 0
    needed = needed_libraries(folder / "first")
    with monkeypatch.context() as patch:
        for library in needed:
            patch.setitem(sys.modules, library, None)
        done = splitbrain("new", *starter.split(), "--dir", "second")
    advice, next_step, _ = done.stderr.partition("Next: ")
    assert done.exit_code == 0 and next_step
    assert needed <= packages_to_install(advice)


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, the advice is to use Linux")
def test_a_missing_queue_gets_one_install_command_and_a_next_step_that_trusts_its_worker(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from splitbrain.sim.programs.linux.tracer import executable

    monkeypatch.setenv("PATH", str(folder))
    monkeypatch.setattr(executable, "_STANDARD_PATH", ())
    monkeypatch.setitem(sys.modules, "rq", None)
    monkeypatch.setitem(sys.modules, "redis", None)
    advice = splitbrain("new", "queue", "rq").stderr
    assert advice.count("pip install") == 1
    assert packages_to_install(advice) == {"rq", "redis"}
    assert "redis-server" in advice
    assert "Next: splitbrain run rq.yaml --trust\n" in advice
