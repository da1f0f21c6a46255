"""The parameters `bootstrap` and `run_at`."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.process.command_executables import has_traced_commands
from splitbrain.scenarios.runs.code_digest import program_references
from splitbrain.sim.programs.command.keys import remembering_trust
from tests.sim.programs.linux.support import why_no_containers

pytestmark = pytest.mark.moderate


FILES = {
    "server.py": """
        import os, socket, time
        print("found", os.path.exists("log") and open("log").read().split())
        listener = socket.create_server(("", 7000))
        time.sleep(0.5)
        print("serving")
        word = None
        while True:
            connection, _ = listener.accept()
            word = connection.recv(100).decode()
            with open("log", "a") as log:
                print(word, file=log)
            print("got", word)
            connection.close()
    """,
    "tell.py": """
        import socket, sys, time
        time.sleep(1)
        for host in sys.argv[2:]:
            connection = socket.create_connection((host, 7000))
            connection.sendall(sys.argv[1].encode())
            connection.recv(1)
    """,
    "fail.py": "raise SystemExit('node is not empty')",
    "wait.py": "import time; print('waiting'); time.sleep(1000)",
    "properties.py": """
        def sees_two_servers(state):
            return len(state.processes) <= 2

        def never_told(state):
            return all(p.app.word != "late" for p in state.processes)
    """,
}
SERVERS = [{"always": {"that": "properties:sees_two_servers"}}]
NEVER_TOLD = [{"always": {"that": "properties:never_told"}}]
FORM = "python tell.py form {members| }"
TELL_OWNER = "python tell.py late {name}"


@pytest.fixture
def scenario(project):
    project.write(FILES)

    def make(keys, **fields):
        fields = {"nodes": 2, "checks": SERVERS, **fields}
        return project.scenario(parameters={"ready": "serving", **keys}, **fields)

    return make


@pytest.mark.slow
@pytest.mark.parametrize("runtime", ["python", pytest.param("ptrace", marks=pytest.mark.slow)])
def test_bootstrap_runs_once_before_the_faults_and_is_durable(project, scenario, runtime):
    if runtime == "ptrace" and (why := why_no_containers()):
        pytest.skip(why)
    keys = {"bootstrap": FORM, "crash": "power", "runtime": runtime}
    faults = [{"at": "0s", "for": "100ms", "crash": "all"}]
    for seed in range(1, 4 if runtime == "python" else 2):
        run = sb.run(scenario(keys, faults=faults), seed)
        assert run.passed and run.startup_us > 1_500_000
        for node in ("n1", "n2"):
            expected = ["found False", "serving", "got form", "found ['form']", "serving"]
            assert project.output(run, node=node) == expected


@pytest.mark.slow
def test_timed_command_survives_a_crash_of_all_nodes(project, scenario):
    own = {"n2": {"run_at": {"1s": "python tell.py late {name}"}}}
    faults = [{"at": "1100ms", "for": "100ms", "crash": "all"}]
    run = sb.run(scenario({}, node_parameters=own, faults=faults))
    assert run.passed and run.cluster.admin_nodes["admin1"][0] == run.startup_us + 1_000_000
    assert {node for _, node, _ in run.cluster.lifecycle} == {"n1", "n2"}
    assert "admin1 runs" in str(run.timeline)
    assert "got late" in project.output(run, node="n2")
    assert "got late" not in project.output(run, node="n1")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"bootstrap": "python fail.py"}, "node is not empty"),
        ({"bootstrap": "python wait.py"}, "waiting"),
        ({"run_at": {"1s": "python fail.py"}}, "node is not empty"),
        ({"run_at": {"1s": "python tell.py late nowhere"}}, "gaierror"),
        ({"run_at": {"1s": "python wait.py"}}, "had not exited"),
        ({"run_at": {"9s": "python fail.py"}}, "duration"),
    ],
)
def test_command_that_does_not_succeed_gives_no_verdict(scenario, keys, reason):
    verdict = sb.run(scenario(keys)).verdict
    assert verdict.verdict == "unknown" and reason in str(verdict)


@pytest.mark.slow
def test_failed_bootstrap_ends_the_run(scenario):
    assert sb.run(scenario({"bootstrap": "python fail.py"})).end_us < 2_000_000


@pytest.mark.slow
def test_violation_after_a_failed_command_is_no_finding(scenario):
    timed = {"0s": "python fail.py", "1s": "python tell.py late n1"}
    assert sb.run(scenario({"run_at": timed}, checks=NEVER_TOLD)).verdict.verdict == "unknown"


@pytest.mark.slow
def test_exit_of_a_server_after_a_failed_command_is_no_finding(project, scenario):
    project.write({"server.py": "import time; print('serving'); time.sleep(2); exit(3)"})
    with pytest.warns(UserWarning, match="exited with status 3"):
        verdict = sb.run(scenario({"run_at": {"0s": "python fail.py"}})).verdict
    assert verdict.verdict == "unknown" and "node is not empty" in verdict.why


@pytest.mark.slow
@pytest.mark.parametrize("keys", [{"bootstrap": TELL_OWNER}, {"run_at": {"1s": TELL_OWNER}}])
def test_command_in_node_parameters_runs_for_each_node(project, scenario, keys):
    run = sb.run(scenario({}, node_parameters={"n1": keys, "n2": keys}))
    assert [project.output(run, node=node).count("got late") for node in ("n1", "n2")] == [1, 1]


@pytest.mark.parametrize("keys", [{"bootstrap": FORM}, {"run_at": {"2s": FORM}}])
def test_restart_cannot_add_a_command(scenario, keys):
    with pytest.raises(sb.ScenarioError, match=rf"faults\[0\]\.parameters\.{next(iter(keys))}"):
        sb.load(scenario({}, faults=[{"at": "1s", "restart": "n1", "parameters": keys}]))


@pytest.mark.slow
def test_shrinking_keeps_the_commands(scenario):
    keys = {"bootstrap": FORM, "run_at": {"1s": "python tell.py late n1"}}
    faults = [{"at": "100ms", "for": "100ms", "pause": "n2"}]
    run = sb.run(scenario(keys, checks=NEVER_TOLD, faults=faults))
    small = sb.shrink(run, runs=6)
    assert small.sizes["faults"] == (1, 0) and keys.items() <= small.raw["parameters"].items()
    first, second = (sb.run(small.raw, small.seed) for _ in range(2))
    assert first.verdict.verdict == "violated" and first.digest == second.digest


@pytest.mark.parametrize("keys", [{"bootstrap": FORM}, {"run_at": {"1s": FORM}}])
def test_commands_count_towards_trust_and_the_code_digest(project, scenario, monkeypatch, keys):
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    with remembering_trust():
        sb.load(scenario({}))
    with pytest.raises(sb.ScenarioError, match=r"(?s)tell\.py.*--trust"):
        sb.load(scenario(keys))
    before = program_references(scenario(keys))
    project.write({"tell.py": "pass"})
    assert program_references(scenario(keys)) != before


@pytest.mark.skipif(bool(why_no_containers()), reason="needs the tracer")
def test_script_of_a_traced_bootstrap_counts_towards_the_code_digest(project, scenario):
    digests = set()
    for text in ("true", "false"):
        project.write({"form.sh": text})
        digests.add(program_references(scenario({"bootstrap": "sh form.sh"})))
    assert len(digests) == 2


@pytest.mark.slow
def test_driver_keeps_its_own_parameter_bootstrap(project, scenario):
    driver = """
        import splitbrain as sb

        class Member(sb.Command):
            bootstrap: str = "n1:7000"
    """
    project.write({"driver.py": driver})
    raw = scenario({"bootstrap": "n2:7000"}, protocol="driver:Member")
    run = sb.run(raw)
    assert run.passed and not run.cluster.admin_nodes and not has_traced_commands(raw)


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        ({"bootstrap": FORM, "ready": None}, "parameters.ready"),
        ({"bootstrap": "python absent.py"}, "parameters.bootstrap"),
        ({"bootstrap": "python tell.py {nobody}"}, "parameters.bootstrap"),
        ({"run_at": {"soon": FORM}}, "parameters.run_at"),
        ({"run_at": {"1s": ""}}, "parameters.run_at"),
    ],
)
def test_invalid_command_is_rejected(scenario, keys, path):
    with pytest.raises(sb.ScenarioError, match=path):
        sb.load(scenario(keys))
