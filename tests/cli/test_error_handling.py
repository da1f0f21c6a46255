"""Process-level behaviour: signals, pipes, full disks, encodings and startup imports."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable
from contextlib import chdir
from importlib.util import find_spec
from pathlib import Path
from shutil import copytree
from tempfile import TemporaryDirectory

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.cli import command_group as group
from splitbrain.cli import error_handling as guard
from splitbrain.cli import main
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.views.artifacts import write_run
from splitbrain.views.plots import MissingExtra
from tests.cli.conftest import TINY, Splitbrain

pytestmark = pytest.mark.moderate


Start = Callable[..., "subprocess.Popen[str]"]


@pytest.mark.slow
def test_ctrl_c_exits_with_130_and_leaves_nothing_half_written(start: Start, folder: Path) -> None:
    with start("run", "nfd-s", "--set", "duration=500000s", "--seeds", "1..2") as process:
        assert process.stderr is not None
        assert "--no-trace" in process.stderr.readline()  # the notice of a large trace: it runs
        process.send_signal(signal.SIGINT)
        stdout, stderr = process.communicate(timeout=240)
    assert process.returncode == 130
    assert stdout == ""
    assert re.fullmatch(
        r"splitbrain: interrupted at t = [\d.]+[sm](, node n\d(, at .+\.py:\d+, in \w+)?)?",
        stderr.splitlines()[-1],
    )
    assert "Traceback" not in stderr
    assert list(folder.iterdir()) == []


def test_ctrl_c_wrapped_in_an_import_error_exits_with_130(monkeypatch: pytest.MonkeyPatch) -> None:
    """Interrupting matplotlib's import must not be reported as a missing dependency."""

    def draw() -> None:
        try:
            raise ImportError("initialization failed") from KeyboardInterrupt()
        except ImportError:
            raise MissingExtra("plot") from None

    codes: list[int] = []
    monkeypatch.setattr(os, "_exit", codes.append)
    guard.exit_code_of(draw, lambda: False)
    assert codes == [130]


def test_an_internal_error_is_reported_if_explaining_it_imports_the_broken_module(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    broken = "splitbrain.views.plots.errors"  # the error handler needs it too

    def report() -> None:
        __import__(broken)

    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, broken, None)
        assert guard.exit_code_of(report, lambda: False) == 3
    assert f"internal error: ModuleNotFoundError: import of {broken}" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    "args",
    [["run", "tiny.yaml"], ["list"], ["--help"], ["show", "rumor-push", "--json"], ["schema"]],
    ids=lambda args: args[0],
)
def test_a_broken_pipe_exits_quietly_with_141(start: Start, tiny: Path, args: list[str]) -> None:
    reading, writing = os.pipe()
    os.close(reading)
    with start(*args, stdout=writing) as process:
        _, stderr = process.communicate(timeout=240)
    os.close(writing)
    assert process.returncode == 141
    assert "Broken" not in stderr and "Traceback" not in stderr


@pytest.mark.slow
@pytest.mark.parametrize("command", [["schema"], ["--version"]])  # long, and short
def test_a_full_disk_is_reported(start: Start, command: list[str]) -> None:
    if not Path("/dev/full").exists():
        pytest.skip("needs /dev/full")
    with open("/dev/full", "w") as full, start(*command, stdout=full) as process:
        _, stderr = process.communicate(timeout=240)
    assert process.returncode == 2
    assert stderr == (
        "splitbrain: input or output failed: No space left on device;"
        " free some space, or write to another disk\n"
    )


def test_an_unwritable_runs_folder_is_reported(splitbrain: Splitbrain, tiny: Path) -> None:
    Path("runs").write_text("a file is in the way")
    done = splitbrain("run", "tiny.yaml", "-q")
    assert (done.exit_code, done.stdout) == (2, "")
    assert "runs" in done.stderr


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize("encoding", ["ascii", "cp1252", "utf-8"])
def test_piped_output_is_utf8_in_any_locale(
    environment: dict[str, str], folder: Path, encoding: str
) -> None:
    env = {**environment, "PYTHONIOENCODING": encoding, "PYTHONUTF8": "0"}
    for args in (["show", "nfd-s"], ["show", "nfd-s", "--json"], ["run", "é→-\udcff"]):
        command = [sys.executable, "-m", "splitbrain", *args]
        done = subprocess.run(command, env=env, capture_output=True)
        assert done.returncode in (0, 2)
        assert b"Traceback" not in done.stderr
        output = (done.stdout + done.stderr).decode("utf-8")
    assert "é→" in output


HEAVY: tuple[str, ...] = ("networkx", "matplotlib", "numpy", "rich", "simpy", "ruamel", "msgspec")
HEAVY += ("splitbrain.sim", "splitbrain.protocols")


@pytest.mark.slow
@pytest.mark.parametrize("args", [["--version"], ["--help"], ["run", "--help"], ["rnu"]])
def test_version_and_help_import_no_heavy_modules(
    environment: dict[str, str], args: list[str]
) -> None:
    program = (
        "import sys\n"
        "from splitbrain.cli import main\n"
        "try:\n"
        f"    main({args!r})\n"
        "except SystemExit:\n"
        f"    print([name for name in {HEAVY!r} if name in sys.modules], file=sys.stderr)\n"
    )
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert done.stderr.splitlines()[-1] == "[]"


LOADED_ON_DEMAND = {
    "splitbrain.protocols.detectors.heartbeat",
    "splitbrain.sim.check.consistency.causal",
    "splitbrain.sim.check.replicated_log",
    "splitbrain.sim.check.transactions",
    "splitbrain.sim.programs.maelstrom.operations",
    "splitbrain.sim.recordings.read",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scenario", "needed"),
    [
        ("demo-raft", "splitbrain.sim.check.replicated_log"),
        ("demo-heartbeat", "splitbrain.protocols.detectors.heartbeat"),
    ],
)
def test_run_imports_only_the_large_modules_that_its_scenario_needs(
    environment: dict[str, str], tmp_path: Path, scenario: str, needed: str
) -> None:
    assert all(map(find_spec, LOADED_ON_DEMAND))
    args = ["run", scenario, "--no-trace", "--json", "--out", str(tmp_path / "run")]
    program = (
        "import sys\n"
        "from splitbrain.cli import main\n"
        f"assert main({args!r}, standalone_mode=False) == 0\n"
        "print(*sys.modules, file=sys.stderr)\n"
    )
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert LOADED_ON_DEMAND.intersection(done.stderr.split()) == {needed}


@pytest.mark.slow
def test_passing_campaign_imports_no_plots(environment: dict[str, str], tiny: Path) -> None:
    program = (
        "import sys\n"
        "from splitbrain.cli import main\n"
        "args = ['fuzz', 'tiny.yaml', '--num-seeds=1', '--workers=1']\n"
        "assert main(args, standalone_mode=False) == 0\n"
        "assert 'splitbrain.views.plots' not in sys.modules\n"
    )
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
def test_commands_work_without_stdin(environment: dict[str, str], tiny: Path) -> None:
    command = [sys.executable, "-m", "splitbrain", "run", "tiny.yaml", "-q"]
    done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True)
    assert done.returncode == 0
    closed = subprocess.run(["sh", "-c", f"{command[0]} -m splitbrain schema <&-"], env=environment)
    assert closed.returncode == 0


@pytest.mark.slow
def test_closed_stdout_and_stderr_do_not_corrupt_the_trace(
    environment: dict[str, str], tiny: Path
) -> None:
    run = f"{sys.executable} -m splitbrain run tiny.yaml --out there >&- 2>&-"
    assert subprocess.run(["sh", "-c", run], env=environment).returncode == 0
    assert CliRunner().invoke(main, ["replay", "there"]).exit_code == 0


def test_no_file_takes_the_descriptor_of_a_closed_stderr_if_stdin_is_closed_too(
    environment: dict[str, str], tmp_path: Path
) -> None:
    script = tmp_path / "writes.py"
    script.write_text(
        "import os, sys\n"
        "from splitbrain.cli.error_handling import _open_streams\n"
        "_open_streams()\n"
        "with open(sys.argv[1], 'w'):\n"
        "    os.write(2, b'a notice about a slow run')\n"
    )
    command = ["sh", "-c", '"$@" <&- 2>&-', "sh", sys.executable, script, tmp_path / "data"]
    assert subprocess.run(command, env=environment).returncode == 0
    assert (tmp_path / "data").read_text() == ""


LONG: tuple[str, ...] = ("campaign", "sweep", "reproduce", "plot", "site")
LONG += ("cluster", "compare", "calibrate", "serve")  # with processes or a server of their own
COMMANDS = [name for name in group.COMMANDS if name not in LONG]
VALUES = ["tiny.yaml", "tiny", "run", "trace.jsonl.gz", ".", "..", "/dev/null", "-", "--", "x"]
VALUES += ["1", "0", "-1", "1..2", "2..1", "all", "nodes=2", "nodes=", "=", "a.b.c=1", "kind=drop"]
VALUES += ["t=1s..", 'text="a b"', "protocol", "bash", "n o", "", "ü", "\udcff", "💥"]
OPTIONS = ["--json", "--seed", "--seeds", "--set", "--out", "--no-trace", "--plot", "--quiet"]
OPTIONS += ["--why", "--cone", "--clocks", "--limit", "--shiviz", "--force", "--dir", "--source"]
OPTIONS += ["--help", "--version", "--traceback", "-h", "-q", "--", "--nope", "--seed=1", "--seed="]
OPTIONS += ["--num-seeds=2", "--time=0s", "-o"]
ARGV = st.characters(codec="utf-8", exclude_characters="\0")  # a process cannot be given a null
WORD = st.sampled_from(VALUES) | st.sampled_from(OPTIONS) | st.text(ARGV, max_size=8)
LINES = st.tuples(
    st.sampled_from([*COMMANDS, "", "xrun"]),
    st.sampled_from([[], ["tiny.yaml"], ["kept"], ["kept", "kept"]]),
    st.lists(WORD, max_size=5),
)


@pytest.fixture(scope="module")
def runner(tmp_path_factory: pytest.TempPathFactory) -> CliRunner:
    return CliRunner(env={"SPLITBRAIN_RUNS": str(tmp_path_factory.mktemp("runs"))})


@pytest.fixture(scope="module")
def things(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a scenario and a run."""
    folder = tmp_path_factory.mktemp("things")
    (folder / "tiny.yaml").write_text(TINY)
    write_run(run_scenario(load(folder / "tiny.yaml"), 1), folder / "kept")
    return folder


@pytest.mark.slow
@given(LINES)
def test_no_argument_list_gives_a_traceback(
    runner: CliRunner, things: Path, line: tuple[str, list[str], list[str]]
) -> None:
    command, first, words = line
    if command == "explore":
        words = ["--states", "1000", *words]  # all of its states take minutes
    with TemporaryDirectory() as folder, chdir(folder):
        copytree(things, folder, dirs_exist_ok=True)
        result = runner.invoke(main, [command, *first, *words])
    assert isinstance(result.exception, SystemExit | None)
    assert result.exit_code in ((0, 1, 2, 254) if line[0] == "maelstrom" else (0, 1, 2, 4))
    assert "Traceback" not in result.output
    assert result.exit_code != 2 or result.output.strip()


@pytest.mark.parametrize(
    "words",
    [
        ("run", "--out"),
        ("run", "--seeds", "1..2", "--out"),
        ("campaign", "--seeds", "1..2", "--out"),
        ("sweep", "--vary", "nodes=3,5", "--out"),
        ("plot", "--out"),
    ],
)
def test_an_unwritable_output_path_is_rejected(
    splitbrain: Splitbrain, tiny: Path, words: tuple[str, ...]
) -> None:
    command, *options = words
    done = splitbrain(command, tiny, *options, tiny / "under-a-file.svg")
    assert done.exit_code == 2
    assert "a writable folder" in done.output
