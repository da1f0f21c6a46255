"""The rule of `scenarios.runs.manifest`, for every command that writes."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import signal
import sys
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from typing import NamedTuple

import click
import pytest

from splitbrain.classroom.grading import gradebook
from splitbrain.classroom.grading.results import Outcome
from splitbrain.cli import main
from splitbrain.scenarios.runs.manifest import lock_file, lock_folder
from splitbrain.search.sweeps import sweep
from splitbrain.sim.campaign.pools import InlinePool

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="needs flock, fork and resource limits"),
    pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning"),
]


class Writer(NamedTuple):
    """A command, whose ``{}`` is replaced by each of ``variants`` to get two different results."""

    command: str
    variants: tuple[object, object]
    file: str
    folder: str = ""  # what the command locks, if that is not the file

    def words(self, variant: int) -> list[str]:
        return shlex.split(self.command.format(self.variants[variant]))


RUNS = ("one", "two")
SWEEP = "sweep tiny.yaml --vary nodes=3 --workers 1 --json --seeds"
SHRINK = "shrink mistake-never-trusts-again --runs 1 --fresh --seed"
WRITERS = {
    "run --out": Writer("run tiny.yaml --seed {} --json -o out", (1, 2), "out/result.json", "out"),
    "run --plot": Writer("run tiny.yaml --seed {} --json --plot out.svg", (1, 2), "out.svg"),
    "campaign --out": Writer(
        "fuzz tiny.yaml --workers 1 --seeds {} -o out", ("1..1", "2..2"), "out/seeds.jsonl", "out"
    ),
    "sweep --out": Writer(f"{SWEEP} {{}} -o out", ("1..1", "2..2"), "out/rows.jsonl", "out"),
    "sweep --csv": Writer(f"{SWEEP} {{}} --csv out.csv", ("1..1", "2..2"), "out.csv"),
    "sweep --plot": Writer(f"{SWEEP} {{}} --plot out.svg", ("1..1", "1..2"), "out.svg"),
    "shrink --out": Writer(f"{SHRINK} {{}} -o out", (1, 2), "out/minimal.yaml"),
    "view --out": Writer("view {} -o out.html", RUNS, "out.html"),
    "trace --shiviz": Writer("trace {} --shiviz out.log", RUNS, "out.log"),
    "convert --out": Writer("convert {} --to sqlite -o out.sqlite", RUNS, "out.sqlite"),
    "plot --out": Writer("plot {} -o out.svg", RUNS, "out.svg"),
    "grade --out": Writer(
        "grade gossip {}.py --stage mesh -o out", ("ann", "bo"), "out/grades.csv", "out"
    ),
}
# These take seconds, or need a cluster or a download. Each writes by the same call as another.
LIKE = {
    "run --out": ("explore --out", "maelstrom test --out"),
    "campaign --out": ("fixed --out",),
    "view --out": ("lesson --out", "site out", "calibrate --out", "reproduce --out"),
    "plot --out": ("crash-map --plot", "tune --plot"),
}
# These replace nothing: they refuse an existing file, append to it, or take another name.
ONLY_ADD = ("grade --handout", "grade --autograder", "decided --out", "serve --out")
INPUTS = ("run", "run_a", "run_b", "file", "path", "failure", "--machine", "--compare", "--dir")

every_writer = pytest.mark.parametrize("writer", WRITERS.values(), ids=WRITERS)


@pytest.fixture
def written(writer, splitbrain, tiny, monkeypatch) -> bytes:
    """Run the first variant of the command, and return what it wrote."""
    monkeypatch.setattr(gradebook, "run_submission", lambda *_: {"mesh": Outcome("passed")})
    monkeypatch.setattr(sweep, "ProcessPool", lambda workers: InlinePool())
    for student in ("ann", "bo"):
        Path(f"{student}.py").write_text("class Gossip: ...")
    for seed, name in enumerate(RUNS if writer.variants == RUNS else ()):
        splitbrain("run", tiny, "--seed", seed, "--json", "-o", name)
    result = splitbrain(*writer.words(0))
    assert result.exit_code == 0, result.output
    return Path(writer.file).read_bytes()


def outputs() -> list[bytes]:
    """Read the output, and whatever was moved aside."""
    paths = (*Path().glob("out*"), *Path().glob("out*/*"))
    return [path.read_bytes() for path in paths if path.is_file() and path.name[0] != "."]


def path_options(group: click.Group, prefix: str = ""):
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from path_options(command, f"{name} ")
        elif name not in ("fuzz", "model-check", "root-cause"):  # aliases
            paths = (one.opts[-1] for one in command.params if isinstance(one.type, click.Path))
            yield from (f"{prefix}{name} {option}" for option in paths if option not in INPUTS)


def test_the_table_has_every_option_that_names_an_output():
    alike = (option for options in LIKE.values() for option in options)
    assert set(path_options(main)) == {*WRITERS, *alike, *ONLY_ADD}


@every_writer
def test_an_edited_output_survives(writer, written, splitbrain):
    edited = written + b"my own line\n"
    Path(writer.file).write_bytes(edited)
    splitbrain(*writer.words(0))
    assert Path(writer.file).read_bytes() == edited
    refused = splitbrain(*writer.words(1))
    assert refused.exit_code == 2 and (writer.folder or writer.file) in refused.stderr
    assert Path(writer.file).read_bytes() == edited


@every_writer
def test_only_the_same_result_is_replaced(writer, written, splitbrain):
    splitbrain(*writer.words(0))
    assert outputs().count(written) == 1 and not [*Path().rglob("*_old1*")]
    other = splitbrain(*writer.words(1))
    if writer.command.startswith("grade"):  # the table grows
        assert Path(writer.file).read_bytes().startswith(written)
    else:
        assert written in outputs()
        assert other.exit_code == 2 or "moved the earlier out" in other.stderr


@every_writer
def test_a_second_command_is_refused_or_waits(writer, written, splitbrain, monkeypatch):
    import fcntl

    flock, seen_while_waiting = fcntl.flock, []

    def finish_first_command(handle, flags):
        try:
            flock(handle, flags | fcntl.LOCK_NB)
        except BlockingIOError:
            if flags & fcntl.LOCK_NB:
                raise
            seen_while_waiting.append(Path(writer.file).read_bytes())
            first.close()
            flock(handle, flags)

    lock = lock_folder(Path(writer.folder)) if writer.folder else lock_file(Path(writer.file))
    # Nobody may wait for the folder around the output, which something else holds.
    with lock_folder(Path()), ExitStack() as first:
        first.enter_context(lock)
        monkeypatch.setattr(fcntl, "flock", finish_first_command)
        second = splitbrain(*writer.words(1))
    if seen_while_waiting:
        assert seen_while_waiting == [written] and second.exit_code == 0
    else:
        assert second.exit_code == 2 and "wait for it" in second.stderr
        assert Path(writer.file).read_bytes() == written


def in_child(action) -> int:
    """Call ``action`` in a forked process, and return its exit code, or minus its signal."""
    if (pid := os.fork()) == 0:
        code = 99
        try:
            code = action()
        finally:
            os._exit(code)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def kill_at_change(number: int, name: str) -> None:
    """Kill this process at its ``number``-th change to a file whose path contains ``name``."""
    changes = count(1)

    def watch(event, arguments):
        is_write = event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)
        is_change = is_write or event in ("os.rename", "os.remove")
        if is_change and name in str(arguments[:2]) and next(changes) == number:
            if is_write:  # the worst moment is just after a file has been truncated
                os.open(arguments[0], arguments[2])
            os.kill(os.getpid(), signal.SIGKILL)

    sys.addaudithook(watch)


@every_writer
def test_sigkill_leaves_the_old_or_the_new_file(writer, written, splitbrain, folder, monkeypatch):
    words = writer.words(1)
    if writer.file.endswith(".jsonl"):  # rows are never replaced, but they are rewritten
        words = [*writer.words(0), "--resume"]
    found = []
    for number in count(1):
        copy = folder.with_name(f"{folder.name}-{number}")
        monkeypatch.chdir(shutil.copytree(folder, copy))

        def killed_command(number=number):
            kill_at_change(number, Path(writer.file).name)
            return splitbrain(*words).exit_code

        if (code := in_child(killed_command)) != -signal.SIGKILL:
            break
        path = Path(writer.file)
        found.append(path.read_bytes() if path.exists() else written)
        assert path.exists() or written in outputs()
    assert code == 0 and found
    assert set(found) <= {written, Path(writer.file).read_bytes()}


@every_writer
def test_a_failed_write_exits_with_2_and_names_the_file(writer, written, splitbrain):
    import resource

    Path(writer.file.partition("/")[0]).rename("earlier")

    def command_with_small_quota():
        soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.setrlimit(resource.RLIMIT_FSIZE, (40, hard))
        result = splitbrain(*writer.words(1))
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
        Path("stderr").write_text(result.stderr)
        return result.exit_code

    code = in_child(command_with_small_quota)
    message = Path("stderr").read_text()
    assert code == 2, message
    assert re.search("cannot (use|write) (out|runs/)", message) and ".tmp" not in message


@pytest.mark.parametrize("spelling", [".", "../here"])
def test_the_working_directory_is_not_moved_aside(spelling, splitbrain, tiny, monkeypatch):
    scenario, here = Path(tiny).resolve(), Path("here").resolve()
    here.mkdir()
    monkeypatch.chdir(here)
    assert splitbrain("run", scenario, "--seed", 1, "--json", "-o", spelling).exit_code == 0
    first = Path("result.json").read_bytes()
    refused = splitbrain("run", scenario, "--seed", 2, "--json", "-o", spelling)
    assert refused.exit_code == 2
    assert "cannot be moved aside" in refused.stderr and "name a subfolder" in refused.stderr
    assert (here / "result.json").read_bytes() == first
    assert splitbrain("run", scenario, "--seed", 2, "--json", "-o", "next").exit_code == 0
