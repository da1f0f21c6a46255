"""``splitbrain new protocol``: the generated files work, and existing files are safe."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.cli import new
from tests.cli.conftest import Splitbrain
from tests.interpreters import ROOT
from tests.tiers import long_except

pytestmark = pytest.mark.moderate


FILES = ["lamport_mutex.py", "lamport_mutex.yaml", "test_lamport_mutex.py"]


def names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir())


def test_three_files_are_written_and_named(splitbrain: Splitbrain, folder: Path) -> None:
    done = splitbrain("new", "protocol", "lamport_mutex")
    assert done.exit_code == 0
    assert sorted(done.stdout.split()) == names(folder) == FILES
    assert "<<" not in "".join(path.read_text() for path in folder.iterdir())


@pytest.mark.parametrize(
    ("template", "example"),
    [
        ("etcd_client.txt", "etcd/etcd_client.py"),
        ("etcd_scenario.txt", "etcd/linearizable.yaml"),
        *((f"{queue}_scenario.txt", f"{queue}/lost-job.yaml") for queue in ("celery", "rq")),
        *(
            (f"{queue}_{part}.txt", f"{queue}/{queue}_{part}.py")
            for queue in ("celery", "rq")
            for part in ("client", "tasks")
        ),
    ],
)
def test_the_example_is_a_copy_of_the_starter(template: str, example: str) -> None:
    starter = ROOT / "src/splitbrain/cli/skeleton" / template
    assert (ROOT / "examples/servers" / example).read_bytes() == starter.read_bytes()


def test_missing_pytest_is_named(splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch) -> None:
    assert "extra 'testing'" not in splitbrain("new", "program", "first").stderr
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "pytest", None)
        assert "extra 'testing'" in splitbrain("new", "program", "second").stderr


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, the advice is to use Linux")
def test_missing_server_and_library_are_named_and_the_command_is_trusted(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch, tmp_path_factory
) -> None:
    from splitbrain.sim.programs.linux.tracer import executable

    programs = tmp_path_factory.mktemp("bin")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
    monkeypatch.delenv("SPLITBRAIN_TRUST", raising=False)
    monkeypatch.setenv("PATH", str(programs))
    monkeypatch.setattr(executable, "_STANDARD_PATH", ())
    monkeypatch.setitem(sys.modules, "aiohttp", None)
    done = splitbrain("new", "server", "etcd")
    assert done.exit_code == 0
    assert names(folder) == ["etcd.yaml", "etcd_client.py", "test_etcd.py"]
    for advice in ("splitbrain fuzz etcd.yaml", "pip install aiohttp", "etcd-server"):
        assert advice in done.stderr
    (programs / "etcd").symlink_to("/bin/true")
    assert splitbrain("validate", "etcd.yaml").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", long_except(["lamport_mutex"], ["lamport_mutex", "highest", "x2"]))
def test_the_generated_tests_and_scenario_pass(
    splitbrain: Splitbrain, folder: Path, environment: dict[str, str], name: str
) -> None:
    splitbrain("new", "protocol", name, "--dir", "sub")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-W", "error"]
    done = subprocess.run(
        command, cwd=folder / "sub", env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout
    assert " passed" in done.stdout
    ran = splitbrain("run", f"sub/{name}.yaml", "--json")
    assert ran.exit_code == 0
    assert json.loads(ran.stdout)["faults"]
    assert splitbrain("run", f"sub/{name}.yaml", "--seeds", "all").exit_code == 0


@pytest.mark.slow
def test_the_next_command_checks_the_starters_own_properties(splitbrain: Splitbrain) -> None:
    assert "Next: splitbrain fuzz my_max:MyMax\n" in splitbrain("new", "protocol", "my_max").stderr
    done = splitbrain("fuzz", "my_max:MyMax", "--num-seeds", "10", "--workers", "1")
    assert "HOLDS: always[keeps_proposals], eventually-always[all_agree]" in done.stdout


@pytest.mark.slow
@pytest.mark.long
def test_the_threaded_starter_is_trusted_and_its_tests_pass(
    splitbrain: Splitbrain, folder: Path, environment: dict[str, str], tmp_path_factory
) -> None:
    env = {**environment, "XDG_CACHE_HOME": str(tmp_path_factory.mktemp("cache"))}
    env.pop("SPLITBRAIN_TRUST", None)
    for command in (
        "splitbrain new program tickets --threads --dir sub",
        "splitbrain run sub/tickets.yaml",
        "pytest -q -p no:cacheprovider -W error sub",
    ):
        arguments = [sys.executable, "-m", *command.split()]
        done = subprocess.run(arguments, cwd=folder, env=env, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
    assert "6 passed" in done.stdout


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize(
    "tool",
    [["ruff", "check", "--isolated"], pytest.param(["mypy", "--strict"], marks=pytest.mark.slow)],
)
def test_the_generated_code_passes_ruff_and_mypy(
    splitbrain: Splitbrain, folder: Path, environment: dict[str, str], tool: list[str]
) -> None:
    pytest.importorskip(tool[0])
    splitbrain("new", "protocol", "lamport_mutex")
    more = {"MYPYPATH": str(ROOT), "MYPY_CACHE_DIR": str(folder / "cache")}
    files = [path for path in names(folder) if path.endswith(".py")]
    command = [sys.executable, "-m", *tool, *files]
    env = {**environment, **(more if tool[0] == "mypy" else {})}
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_nothing_is_overwritten_unless_forced(splitbrain: Splitbrain, folder: Path) -> None:
    mine = folder / "test_lamport_mutex.py"
    mine.write_text("# mine")
    done = splitbrain("new", "protocol", "lamport_mutex")
    assert (done.exit_code, done.stdout) == (2, "")
    assert "test_lamport_mutex.py" in done.stderr and "--force" in done.stderr
    assert (names(folder), mine.read_text()) == (["test_lamport_mutex.py"], "# mine")
    assert splitbrain("new", "protocol", "lamport_mutex", "--force").exit_code == 0
    assert mine.read_text() != "# mine"


def test_a_failed_write_is_rolled_back(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (folder / "lamport_mutex.py").write_text("# mine")
    replace, done = Path.replace, []

    def fails_the_third_time(self: Path, target: Path) -> Path:
        done.append(target)
        if len(done) == 3:
            raise OSError(28, "No space left on device", str(target))
        return replace(self, target)

    monkeypatch.setattr(Path, "replace", fails_the_third_time)
    result = splitbrain("new", "protocol", "lamport_mutex", "--force")
    assert result.exit_code == 2 and "No space left" in result.stderr
    assert names(folder) == ["lamport_mutex.py"]
    assert (folder / "lamport_mutex.py").read_text() == "# mine"


@pytest.mark.parametrize(
    ("name", "output"),
    [
        ("LamportMutex", "try lamport_mutex"),
        ("lamport-mutex", "try lamport_mutex"),
        ("2pc", "try pc"),
        ("", "allowed"),
        ("a/b", "try a_b"),
        ("../x", "try x"),
        ("class", "try class_protocol"),
        ("json", "try json_protocol"),
        ("sim", "try sim_protocol"),
        ("größe", "allowed"),
        ("x" * 61, "allowed"),
        ("_x", "try x"),
        ("x\ny", "try x_y"),
    ],
)
def test_an_invalid_module_name_is_rejected(
    splitbrain: Splitbrain, folder: Path, name: str, output: str
) -> None:
    done = splitbrain("new", "protocol", name)
    assert (done.exit_code, done.stdout) == (2, "")
    assert output in done.stderr
    assert names(folder) == []


def test_a_suggested_name_is_allowed() -> None:
    for name in ("LamportMutex", "2pc", "HTTPServer", "a--b", "Ω-omega"):
        tried = new._suggest_name(name).removeprefix("; try ")
        new._check_name(tried)


def test_the_starter_protocol_runs_on_three_nodes(splitbrain: Splitbrain) -> None:
    splitbrain("new", "protocol", "three_nodes")
    assert splitbrain("run", "three_nodes.yaml", "--set", "nodes=3", "--json").exit_code == 0
