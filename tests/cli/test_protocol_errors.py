"""Protocols that crash, hang or misuse the API: exit codes and the reported source line."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from splitbrain._runtime.limits import EVENTS_AT_ONCE, HANDLER_TIME
from splitbrain.scenarios.process import class_loading as classes
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


PROTOCOL = """\
import os
import sys
from splitbrain.protocols.api import MS, on_timer, process, timer, volatile

@timer
class Go:
    pass

@process
class Careful:
    steps: int = volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(Go(), after=MS)

    @on_timer(Go)
    def go(self, ctx, t):
        self.steps += 1

class Talks(Careful):
    def go(self, ctx, t):
        print("debug")

class Again(Careful):
    def go(self, ctx, t):  # LINE Again
        ctx.set_timer(t, after=0)

class Loops(Careful):
    def go(self, ctx, t):
        while True: pass  # LINE Loops

class Leaves(Careful):
    def go(self, ctx, t):
        sys.exit(1)  # LINE Leaves

class Quits(Careful):
    def go(self, ctx, t):
        os._exit(1)  # LINE Quits

class Recurs(Careful):
    def go(self, ctx, t):
        self.go(ctx, t)  # LINE Recurs

class Misspells(Careful):
    def go(self, ctx, t):
        self.setps = 1  # LINE Misspells

class Short(Careful):
    def go(self, ctx):  # LINE Short
        pass

class Waits(Careful):
    async def go(self, ctx, t):  # LINE Waits
        pass

def holds(world):
    return True

def leaves(cluster):
    sys.exit(1)  # LINE leaves

def loops(cluster):
    while True: pass  # LINE loops

def knows():  # LINE knows
    return True

class Sends(Careful):
    def go(self, ctx, t):
        ctx.send(1, Go())  # LINE Sends

class Replies(Careful):
    def go(self, ctx, t):
        ctx.reply(0, "done")  # LINE Replies

class Sometimes(Careful):
    def go(self, ctx, t):
        if ctx.choose(range(3)) == 0:
            {}["nope"]  # LINE Sometimes

class Sets(Careful):
    def go(self, ctx, t):
        ctx.set_timer(Go, after=MS)  # LINE Sets
"""
SCENARIO = "{name: careless, title: One node, protocol: 'careless:Careful', nodes: 1, "
SCENARIO += "link: {latency: 1ms}, duration: 5ms}"
FAILS = ("Again", "Loops", "Leaves", "Quits", "Recurs", "Misspells")


@pytest.fixture(autouse=True)
def careless(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (folder / "careless.py").write_text(PROTOCOL)
    (folder / "careless.yaml").write_text(SCENARIO)
    monkeypatch.setenv(HANDLER_TIME, "1")
    monkeypatch.setenv(EVENTS_AT_ONCE, "1000")
    monkeypatch.delitem(sys.modules, "careless", raising=False)
    classes.clear_class_cache()


def place(folder: Path, name: str) -> str:
    lines = enumerate(PROTOCOL.splitlines(), 1)
    number = next(number for number, line in lines if line.endswith(f"# LINE {name}"))
    return f"{folder / 'careless.py'}:{number}"


@pytest.mark.slow
@pytest.mark.parametrize("name", FAILS)
@pytest.mark.parametrize("command", ["run", "explore"])
def test_a_protocol_error_exits_with_3_and_names_the_users_line(
    splitbrain: Splitbrain, folder: Path, name: str, command: str
) -> None:
    more = ("--invariant", "careless:holds") if command == "explore" else ()
    done = splitbrain(command, "careless.yaml", "--set", f"protocol=careless:{name}", *more)
    if (command, name) == ("explore", "Again"):  # there it is one more event in no time
        assert done.exit_code == 0
        return
    assert done.exit_code == 3
    assert f"\n  at {place(folder, name)}, in " in done.stderr
    assert "a bug in the protocol or in a check." in done.stderr


@pytest.mark.parametrize("name", ["Short", "Waits"])
def test_a_handler_that_cannot_be_called_is_refused_before_the_run(
    splitbrain: Splitbrain, folder: Path, name: str
) -> None:
    done = splitbrain("run", "careless.yaml", "--set", f"protocol=careless:{name}")
    assert done.exit_code == 2
    assert f"{name}.go " in done.stderr and place(folder, name) in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("Sends", "n1 sends to the unknown node 1; the nodes are n1"),
        ("Replies", "write ok('done'), fail(reason) or info(reason)"),
        ("Sets", "Go is a class: write Go(…)"),
    ],
)
def test_an_invalid_context_argument_is_reported_at_the_users_line(
    splitbrain: Splitbrain, folder: Path, name: str, why: str
) -> None:
    done = splitbrain("run", "careless.yaml", "--set", f"protocol=careless:{name}")
    assert (done.exit_code, why in done.stderr) == (3, True)
    assert place(folder, name) in done.stderr


def test_an_import_error_names_its_line(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "unfinished.py").write_text("import sys\n\nclass Node:\n    peers = nowhere\n")
    done = splitbrain("run", "careless.yaml", "--set", "protocol=unfinished:Node")
    assert (done.exit_code, f"{folder / 'unfinished.py'}:4, in Node" in done.stderr) == (2, True)


@pytest.mark.slow
@pytest.mark.long
def test_a_hanging_import_times_out_and_names_its_file(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(HANDLER_TIME, "0.5")
    (folder / "endless.py").write_text("import sys\n\nwhile True:\n    pass\n")
    done = splitbrain("run", "careless.yaml", "--set", "protocol=endless:Node")
    assert (done.exit_code, "timed out after 3 s" in done.stderr) == (2, True)
    assert str(folder / "endless.py") in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "name"), [("always", "leaves"), ("finally", "leaves"), ("finally", "loops")]
)
def test_an_error_in_a_user_invariant_names_its_line(
    splitbrain: Splitbrain, folder: Path, check: str, name: str
) -> None:
    checks = f"checks=[{{{check}: {{that: 'careless:{name}'}}}}]"
    done = splitbrain("run", "careless.yaml", "--set", checks)
    assert (done.exit_code, place(folder, name) in done.stderr) == (3, True)


def test_a_check_that_takes_no_state_is_refused(splitbrain: Splitbrain, folder: Path) -> None:
    checks = "checks=[{finally: {that: 'careless:knows'}}]"
    done = splitbrain("run", "careless.yaml", "--set", checks)
    assert (done.exit_code, place(folder, "knows") in done.stderr) == (2, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        ("run",),
        ("run", "--seeds", "1..2"),
        ("campaign", "--seeds", "2", "--workers", "1"),
        ("campaign", "--seeds", "2", "--workers", "2"),
        ("sweep", "--vary", "link.latency=1ms,2ms", "--workers", "1"),
        ("explore", "--invariant", "careless:holds"),
    ],
    ids=" ".join,
)
def test_with_json_there_is_nothing_else_on_stdout(
    splitbrain: Splitbrain,
    folder: Path,
    command: tuple[str, ...],
    capfd: pytest.CaptureFixture[str],
) -> None:
    (folder / "careless.yaml").write_text(SCENARIO.replace("Careful", "Talks"))
    done = splitbrain(command[0], "careless.yaml", *command[1:], "--json")
    assert "schema" in json.loads(done.stdout)
    workers = capfd.readouterr()  # what other processes write
    assert (workers.out, "debug" in done.stderr + workers.err) == ("", True)


@pytest.mark.slow
def test_a_seed_that_fails_does_not_keep_the_others_from_running(
    splitbrain: Splitbrain, folder: Path
) -> None:
    sometimes = ("--set", "protocol=careless:Sometimes")
    done = splitbrain("run", "careless.yaml", *sometimes, "--seeds", "1..9", "--json")
    output = json.loads(done.stdout)
    assert done.exit_code == 3 and place(folder, "Sometimes") in done.stderr
    assert output["stopped"]
    assert sorted([*output["stopped"], *(run["seed"] for run in output["runs"])]) == [*range(1, 10)]


@pytest.mark.slow
def test_watchdog_limits_can_be_set_by_options(splitbrain: Splitbrain) -> None:
    again = ("run", "careless.yaml", "--set", "protocol=careless:Again")
    done = splitbrain("--events-at-once", "77", *again)
    assert "77 events of one node at one instant" in done.stderr
    done = splitbrain("--handler-time", "-1", *again)
    assert (done.exit_code, "--handler-time" in done.stderr) == (2, True)
