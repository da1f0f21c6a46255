"""The keys of a traced command and its executable. Nothing here starts the tracer."""

import hashlib
import platform
import posixpath
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import splitbrain as sb
from splitbrain.protocols.api import Map
from splitbrain.scenarios.process.command_executables import has_traced_commands
from splitbrain.scenarios.runs.code_digest import program_references
from splitbrain.sim.programs.command.keys import Launch, launch_of, remembering_trust
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.tracer.executable import find_executable

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.skipif(
        (sys.platform, platform.machine()) != ("linux", "x86_64"), reason="needs Linux x86-64"
    ),
]
TEMPORARY = posixpath.join("/tmp", "id")
ELF = b"\x7fELF\2\1\1" + bytes(9) + b"\2\0\x3e\0"


def install(path, content=ELF, mode=0o755):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    path.chmod(mode)


def launch(project, cls=sb.Command, **keys):
    process = cls(me="n1", members=("n1", "n2"), directory=str(project.folder), **keys)
    return launch_of(process, lambda node: SimpleNamespace(port=7), str, "n1")


def find(project, command, files=(), **env):
    words = tuple(command.split())
    return find_executable(Launch(words, str(project.folder), env, (), dict.fromkeys(files, "")))


@pytest.mark.parametrize(
    ("command", "runtime", "is_traced"),
    [
        ("python s.py", "auto", False),
        ("s.py", "auto", False),
        ("pytest", "auto", False),
        ("sh s.sh", "auto", True),
        ("python s.py", "ptrace", True),
    ],
)
def test_runtime_selects_the_tracer(project, command, runtime, is_traced):
    assert launch(project, command=command, runtime=runtime).is_traced == is_traced


@pytest.mark.parametrize("keys", [{"files": {"a": "text"}}, {"setup": "true"}])
def test_files_or_setup_select_the_tracer(project, keys):
    project.write({"server.py": ""})
    scenario = sb.load(project.scenario(parameters=keys))
    assert launch_of(scenario.maker()("n1"), str, str, "n1").is_traced
    assert has_traced_commands(scenario.raw)


def test_files_and_setup_are_expanded(project):
    project.write({"s.conf": "peers {peers} { x }"})
    files = Map({"etc/{name}.conf": Map({"from": "s.conf"}), TEMPORARY: "{number}"})
    found = launch(project, command="sh", files=files, setup=("mkdir {name}", ("touch", "a b", 1)))
    assert found.files == {"/data/etc/n1.conf": "peers n2 { x }", TEMPORARY: "1"}
    assert found.setup == (("mkdir", "n1"), ("touch", "a b", "1"))
    assert launch(project, command="sh", setup="mkdir a").setup == (("mkdir", "a"),)


@pytest.mark.parametrize(
    ("command", "keys", "advice"),
    [
        ("no-such-server", {}, "not found on PATH"),
        ("etcd", {"env": {"PATH": "bin"}}, "etcd-server"),
        ("server", {}, "write ./server"),
        ("./server", {"runtime": "python"}, "runtime: ptrace"),
        ("./text", {}, "neither a Linux executable"),
        ("./small", {}, "32-bit"),
        ("./arm", {}, "another processor"),
        ("./crlf", {}, "CRLF"),
        ("./lost", {}, "/no/shell"),
        ("./plain", {}, "chmod"),
        ("./a.jar", {}, "java -jar"),
        ("./server", {"setup": "no-such-tool"}, "parameters.setup"),
        ("./server", {"setup": "true && true"}, "needs a shell"),
        ("./server", {"files": {"../etc/a": ""}}, "under /data or /tmp"),
        ("./server", {"files": {"a": {"from": "b"}}}, "does not exist"),
        ("./server", {"files": {"a": {"form": "b"}}}, "{from: FILE}"),
        ("./server", {"files": {"a": "{prot}"}}, "did you mean 'port'"),
        ("python s.py", {"files": {"a": ""}, "runtime": "python"}, "runtime: ptrace"),
        ("python s.py", {"setup": "true", "runtime": "python"}, "runtime: ptrace"),
    ],
)
def test_invalid_traced_command_is_rejected_with_advice(project, command, keys, advice):
    contents = {
        "server": ELF,
        "a.jar": b"PK",
        "s.py": b"",
        "text": b"hello",
        "small": ELF.replace(b"F\2", b"F\1"),
        "arm": ELF.replace(b"\x3e", b"\xb7"),
        "crlf": b"#!/bin/sh\r\n",
        "lost": b"#!/no/shell\n",
    }
    for name, content in contents.items():
        install(project.folder / name, content)
    install(project.folder / "plain", mode=0o644)
    with pytest.raises(sb.ScenarioError) as raised:
        sb.load(project.scenario(command, keys))
    assert advice in str(raised.value)


def test_another_platform_is_refused(project, monkeypatch):
    monkeypatch.setattr(platform, "machine", lambda: "aarch64")
    with pytest.raises(sb.ScenarioError, match="needs Linux x86-64, and this is Linux aarch64"):
        sb.load(project.scenario("sh"))


def test_files_in_the_directory_are_named_by_app(project):
    install(project.folder / "bin/server")
    project.write({"a.conf": "", "b.conf": "", "run": ""})
    found = find(project, "bin/server a.conf b.conf run c.conf", files=["/data/b.conf"])
    assert found.argv == ("/project/bin/server", "/project/a.conf", "b.conf", "run", "c.conf")
    assert found.outside_path(found.path) == str(project.folder / "bin/server")


def test_link_keeps_its_name_and_a_prefix_keeps_its_location(project, monkeypatch):
    folder = project.folder / "env/bin"
    install(folder / "server")
    (folder / "sentinel").symlink_to("server")
    (folder.parent / "conda-meta").mkdir()
    monkeypatch.setenv("PATH", str(folder))
    found = find(project, "sentinel")
    assert (found.path, found.argv) == (str(folder / "sentinel"), ("sentinel",))


def test_python_is_this_interpreter_and_finds_the_directory(project):
    project.write({"s": "#!/usr/bin/env python3"})
    assert find(project, "./s").argv == (sys.executable, "/project/s")
    assert (
        find(project, "python -m s", PYTHONPATH="lib").env["PYTHONPATH"] == "/project:/project/lib"
    )


def test_environment_is_not_inherited(project, monkeypatch):
    monkeypatch.setenv("INHERITED", "1")
    env = find(project, "sh", TZ="CET").env
    assert (env["HOME"], env["TZ"], env.get("INHERITED")) == ("/data", "CET", None)


@pytest.mark.parametrize(
    ("trusted", "other"),
    [
        ({}, {"runtime": "ptrace"}),
        ({"runtime": "ptrace"}, {"runtime": "ptrace", "setup": "true"}),
        (
            {"runtime": "ptrace", "files": {"a": {"from": "server.py"}}},
            {"runtime": "ptrace", "files": {"a": "other"}},
        ),
    ],
)
def test_trust_covers_the_keys(project, monkeypatch, trusted, other):
    project.write({"server.py": ""})
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    with remembering_trust():
        sb.load(project.scenario(parameters=trusted))
    sb.load(project.scenario(parameters=trusted))
    with pytest.raises(sb.ScenarioError, match="--trust"):
        sb.load(project.scenario(parameters=other))


class OwnNames(sb.Command):
    runtime: int = 1
    files: int = sb.volatile(0)

    def setup(self):
        return self.runtime + 1

    def probe(self, app):
        self.files = self.setup()


@pytest.mark.slow
def test_driver_keeps_its_own_use_of_the_names(project):
    project.write({"server.py": "import time; time.sleep(9)"})
    run = project.run(protocol=OwnNames, parameters={"runtime": 4})
    assert run.cluster.nodes["n1"].process.files == 5


def test_driver_gives_defaults(project):
    class Server(sb.Command):
        runtime: str = "ptrace"
        files = Map({"a": "{name}"})
        setup = "true"

    found = launch(project, Server, command="python s.py", setup="false")
    assert (found.is_traced, found.files, found.setup) == (True, {"/data/a": "n1"}, (("false",),))


@pytest.mark.parametrize(
    "fields",
    [
        {"parameters": {"command": "./changed"}},
        {"parameters": {"command": "./chan{name}"}},
        {"parameters": {"command": "./server --config=/project/changed"}},
        {"parameters": {"command": "./server", "setup": ["true", ["./changed"]]}},
        {"parameters": {"command": "./server", "files": {"a": {"from": "changed"}}}},
        {"node_parameters": {"n2": {"command": "./changed"}}},
        {"faults": [{"restart": "n1", "parameters": {"command": "changed", "env": {"PATH": "."}}}]},
        {"draw": {"parameters.command": {"one_of": ["./server", "./changed"]}}},
    ],
)
def test_code_digest_follows_the_executables_and_their_files(project, fields):
    raw = {**project.scenario("./server"), **fields}
    raw["parameters"] = {**raw["parameters"], "directory": str(project.folder)}
    for name in ("server", "changed"):
        install(project.folder / name)
    before = program_references(raw)
    install(project.folder / "unrelated")
    assert program_references(raw) == before
    install(project.folder / "changed", ELF + b"2")
    assert program_references(raw) != before


def test_large_executable_is_read_once(project, monkeypatch):
    install(project.folder / "server", ELF + bytes(2 << 20))
    before = program_references(project.scenario("./server"))
    monkeypatch.setattr(hashlib, "file_digest", None)
    monkeypatch.setattr(Path, "read_bytes", None)
    assert program_references(project.scenario("./server")) == before


@pytest.mark.slow
@pytest.mark.parametrize("code", ["import sqlite3; sqlite3.connect('a')", "import os; os.fork()"])
def test_refusal_names_the_tracer(project, code):
    project.write({"server.py": code})
    with pytest.raises(CannotRun, match="`runtime: ptrace`"):
        project.run(parameters={"runtime": "python"})
