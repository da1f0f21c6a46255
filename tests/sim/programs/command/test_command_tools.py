"""Trust, stored runs, fingerprints and shrinking of commands."""

import json
import subprocess
import sys

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import trust_commands
from splitbrain.scenarios.runs.code_digest import program_references
from splitbrain.search.shrinking.cluster_reductions import cluster_simplifications, fewer_nodes

pytestmark = pytest.mark.moderate


FILES = {
    "src/server.py": """
        import random, time
        leader = False
        time.sleep(random.random())
        leader = True
        time.sleep(99)
    """,
    "properties.py": """
        def one_leader(state):
            return sum(p.app.leader for p in state.processes) <= 1
    """,
    "s.yaml": """
        name: s
        title: Leaders
        protocol: command
        parameters: {command: "python server.py {peers}", directory: src}
        nodes: 3
        checks: [{always: {that: "properties:one_leader"}}]
        duration: 3s
    """,
}


@pytest.fixture
def untrusted(project, monkeypatch):
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    project.write(FILES)
    return project


def test_file_needs_trust_for_each_command_environment_and_input(untrusted):
    file = untrusted.folder / "s.yaml"
    with pytest.raises(sb.ScenarioError, match="--trust"):
        sb.load(file)
    trust_commands(file)
    sb.load(file, nodes=5)
    untrusted.write({"server.py": ""})
    changes = {"command": "python server.py", "env": {"A": "b"}, "stdin": "x", "directory": "."}
    for key, value in changes.items():
        for path in (f"parameters__{key}", f"node_parameters__n2__{key}"):
            with pytest.raises(sb.ScenarioError, match="--trust"):
                sb.load(file, **{path: value})


@pytest.mark.parametrize("command", ["python {name}.py", "python -m {name}"])
def test_trust_covers_only_the_programs_that_placeholders_selected(untrusted, command):
    untrusted.write({"good.py": "", "other.py": ""})
    sb.load(untrusted.scenario(command, protocol=sb.Command, nodes=["good"]))
    sb.load(untrusted.scenario(command, nodes=["good"]))
    for nodes in (["other"], ["good", "other"]):
        with pytest.raises(sb.ScenarioError, match="--trust"):
            sb.load(untrusted.scenario(command, nodes=nodes))


def test_dict_is_trusted_only_if_it_holds_code(untrusted):
    with pytest.raises(sb.ScenarioError, match="--trust"):
        sb.load(untrusted.scenario("python src/server.py"))
    sb.load(untrusted.scenario("python src/server.py", protocol=sb.Command))


def test_directory_of_another_checkout_is_found_by_its_end(project, monkeypatch):
    project.write(FILES)
    monkeypatch.chdir(project.folder)
    for stored, here in (("/ci/work/src", "src"), ("/ci/project", ".")):
        scenario = sb.load(project.scenario("python -m server", {"directory": stored}))
        assert scenario.parameters["directory"] == str(project.folder / here)
    with pytest.raises(sb.ScenarioError, match="an existing folder"):
        sb.load(project.scenario(parameters={"directory": "/ci/absent"}))


def splitbrain(*words, cwd):
    command = [sys.executable, "-m", "splitbrain", *map(str, words)]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=200)


@pytest.mark.slow
@pytest.mark.long
def test_stored_run_replays_and_shrinks_from_another_folder(untrusted, tmp_path):
    stored, small = tmp_path / "run", untrusted.folder / "small"
    assert splitbrain("run", "project/s.yaml", "--trust", "--out", stored, cwd=tmp_path).returncode
    refused = splitbrain("replay", ".", cwd=stored)
    assert refused.returncode == 2 and "--trust" in refused.stderr
    assert splitbrain("replay", ".", "--trust", cwd=stored).returncode == 0
    splitbrain("shrink", ".", "--trust", "--out", small, cwd=stored)
    moved = untrusted.folder.rename(tmp_path / "moved")
    assert "nodes: 2" in (moved / "small" / "minimal.yaml").read_text()
    test = [sys.executable, "-c", "import test_minimal; test_minimal.test_minimal()"]
    result = subprocess.run(test, cwd=moved / "small", capture_output=True, text=True, timeout=200)
    assert "AssertionError" in result.stderr and "one_leader" in result.stderr


@pytest.mark.slow
@pytest.mark.long
def test_campaign_shrinks_in_a_checkout_with_another_name(project, tmp_path):
    project.write({**FILES, "server.py": FILES["src/server.py"]})
    project.write({"s.yaml": FILES["s.yaml"].replace(", directory: src", "")})
    search = ("campaign", "s.yaml", "--num-seeds", 1, "--workers", 1, "--out", "found")
    assert splitbrain(*search, cwd=project.folder).returncode == 1
    moved = project.folder.rename(tmp_path / "laptop")
    result = splitbrain("shrink", "found", cwd=moved)
    assert result.returncode == 0, result.stderr
    assert "nodes: 2" in next(moved.glob("found/minimal/*/minimal.yaml")).read_text()


@pytest.mark.parametrize(
    ("command", "changed"),
    [
        ("python bin/server.py", "bin/server.py"),
        ("python bin/server.py", "bin/near.py"),
        ("python bin/server.py", "lib/far.py"),
        ("python -m pack", "pack/__main__.py"),
        ("python -m pack", "pack/part.py"),
        ("python -m json.tool pack.part:app", "pack/part.py"),
    ],
)
def test_fingerprint_covers_the_modules_of_a_command(project, command, changed):
    script = "import sys, near\nsys.path.append('../lib')\nimport far"
    project.write({"bin/server.py": script, "pack/__main__.py": "from . import part"})
    project.write(dict.fromkeys(("bin/near.py", "lib/far.py", "pack/part.py"), ""))
    raw = sb.load(project.scenario(command)).raw
    before = program_references(raw)
    project.write({"runs/test_minimal.py": "", "unrelated.py": ""})
    assert program_references(json.loads(json.dumps(raw))) == before
    project.write({changed: "x = 1"})
    assert program_references(raw) != before


@pytest.mark.parametrize(("arguments", "removable"), [("{index}", []), ("{peers}", ["n3"])])
def test_shrinking_keeps_the_nodes_that_a_program_expects(project, arguments, removable):
    project.write({"server.py": ""})
    overrides = {"n1": {"env": {"BOOTSTRAP": 1}}}
    raw = project.scenario(f"python server.py {arguments}", nodes=3, node_parameters=overrides)
    assert [node for node in ("n1", "n2", "n3") if list(fewer_nodes(raw, node))] == removable
    assert not list(cluster_simplifications(raw))
