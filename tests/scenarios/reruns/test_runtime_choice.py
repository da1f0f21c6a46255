"""``runtime: auto`` traces a Python command that needs it, and stores that choice."""

import json
import platform

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.reruns.runtime_choice import choose_runtimes
from splitbrain.sim.programs.command.keys import remembering_trust
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.command.conftest import project  # noqa: F401
from tests.sim.programs.linux.support import why_no_containers

pytestmark = pytest.mark.moderate


FORKS = """
    import os, time
    if os.fork() == 0:
        os._exit(0)
    os.wait()
    print("forked")
    time.sleep(9)
"""
SLEEPS = "import time; time.sleep(9)"
TRACED = {"parameters.runtime": "ptrace"}


@pytest.fixture
def app(project, monkeypatch, tmp_path):  # noqa: F811
    if reason := why_no_containers():
        pytest.skip(reason)
    monkeypatch.setenv("SPLITBRAIN_RUNS", str(tmp_path / "runs"))
    project.write({"server.py": FORKS, "sleeps.py": SLEEPS})
    return project


@pytest.mark.slow
def test_run_is_traced_with_one_line_of_notice(app, capsys):
    run = app.run()
    assert app.output(run) == ["forked"]
    assert run.scenario.raw["parameters"]["runtime"] == "ptrace"
    [notice] = capsys.readouterr().err.splitlines()
    assert "parameters.runtime=ptrace" in notice
    assert "os.fork" in notice


@pytest.mark.slow
def test_process_chooses_once_until_the_program_changes(app, monkeypatch, capsys):
    scenario = sb.load(app.scenario())
    assert choose_runtimes(scenario) == TRACED
    monkeypatch.setattr("splitbrain.scenarios.reruns.runtime_choice._trial", lambda *_: None)
    assert choose_runtimes(scenario) == TRACED
    assert len(capsys.readouterr().err.splitlines()) == 1
    app.write({"server.py": SLEEPS})
    assert choose_runtimes(scenario) == {}


@pytest.mark.slow
def test_run_that_stays_in_process_needs_no_trial(app, monkeypatch, capsys):
    monkeypatch.setattr("splitbrain.scenarios.reruns.runtime_choice._trial", None)
    assert "runtime" not in app.run("python sleeps.py").scenario.raw["parameters"]
    assert not capsys.readouterr().err


@pytest.mark.slow
def test_trial_leaves_nothing_in_this_process(app):
    app.write({"sleeps.py": f"import mimetypes; mimetypes.types_map['.leak'] = 'x'\n{SLEEPS}"})
    assert choose_runtimes(sb.load(app.scenario("python sleeps.py"))) == {}
    assert ".leak" not in __import__("mimetypes").types_map


@pytest.mark.parametrize(
    "keys", [{"bootstrap": "python form.py"}, {"run_at": {"1s": "python form.py"}}]
)
@pytest.mark.slow
def test_administrative_command_is_traced_without_its_servers(app, keys):
    app.write(
        {
            "form.py": "import os; os.system('echo formed')",
            "up.py": "import time; members = 1; print('up')\nwhile True: time.sleep(1)",
            "rules.py": "def has_members(state):\n    return state.processes[0].app.members == 1",
        }
    )
    checks = [{"finally": {"that": "rules:has_members"}}]
    run = app.run("python up.py", {"ready": "up", **keys}, checks=checks)
    assert run.passed, run.verdict.why
    assert app.output(run, node="admin1") == ["formed"]
    assert choose_runtimes(sb.load(run.scenario.raw)) == {}  # the run stores the choice
    assert run.scenario.raw["parameters"]["admin_runtime"] == "ptrace"


@pytest.mark.slow
def test_choice_for_a_campaign_covers_the_bootstrap_of_traced_servers(app):
    app.write({"form.py": "import os; os.system('true')", "up.sh": "echo up; sleep 9"})
    scenario = sb.load(app.scenario("sh up.sh", {"ready": "up", "bootstrap": "python form.py"}))
    assert choose_runtimes(scenario) == {"parameters.admin_runtime": "ptrace"}


@pytest.mark.slow
def test_only_the_kind_that_needs_the_tracer_is_traced(app):
    parameters = {
        "directory": str(app.folder),
        "a": {"command": "python sleeps.py"},
        "b": {"command": "python server.py"},
    }
    kinds = {"protocol": {"a": "command", "b": "command"}, "nodes": {"a": 1, "b": 1}}
    scenario = sb.load({**app.scenario(**kinds), "parameters": parameters})
    assert choose_runtimes(scenario) == {"parameters.b.runtime": "ptrace"}


@pytest.mark.slow
def test_node_with_its_own_command_is_traced_alone(app):
    own = {"n2": {"command": "python server.py"}}
    scenario = sb.load(app.scenario("python sleeps.py", nodes=2, node_parameters=own))
    assert choose_runtimes(scenario) == {"node_parameters.n2.runtime": "ptrace"}


@pytest.mark.slow
def test_choice_precedes_the_pilot_of_the_nemesis(app):
    assert choose_runtimes(sb.load(app.scenario(nemesis="auto"))) == TRACED


@pytest.mark.slow
def test_refusal_in_a_later_seed_stays_a_refusal(app):
    app.write({"server.py": f"import os, random\nif random.random() < 0.5: os.fork()\n{SLEEPS}"})
    python = sb.load(app.scenario(parameters={"runtime": "python"}))
    is_refused = {row["seed"]: "os.fork" in row["why"] for row in sb.campaign(python, 8).rows}
    plain, refused = (
        next(seed for seed in is_refused if is_refused[seed] == one) for one in (False, True)
    )
    with pytest.raises(CannotRun, match="forking"):
        sb.run(app.scenario(seeds=[plain]), refused)
    assert choose_runtimes(sb.load(app.scenario(seeds=[refused]))) == TRACED


@pytest.mark.slow
def test_fallback_grants_no_trust(app, monkeypatch):
    monkeypatch.delenv("SPLITBRAIN_TRUST")
    written_in_python = app.scenario(protocol=sb.Command)
    for start in (sb.run, sb.campaign):
        with pytest.raises(CannotRun, match=r"cannot trace n1: .*--trust"):
            start(written_in_python)
    with remembering_trust():
        scenario_of(sb.load(written_in_python), TRACED)
    assert choose_runtimes(sb.load(written_in_python)) == TRACED


@pytest.mark.slow
@pytest.mark.parametrize("check", ["always", "finally"])
def test_command_whose_app_is_checked_is_not_traced(app, check):
    app.write({"checks.py": "def has_os(state): return all(p.app.os for p in state.processes)"})
    with pytest.raises(CannotRun, match="cannot trace n1: the checks read its `app`") as caught:
        app.run(checks=[{check: {"that": "checks:has_os"}}])
    assert "runtime: ptrace" not in str(caught.value)


def test_command_that_polls_stdin_is_traced_unless_its_state_is_read(app):
    app.write(
        {
            "server.py": "import select, socket\nalive = []\n"
            "sock = socket.create_server(('', 1))\nwhile True: select.select([0], [], [], 1)",
            "checks.py": "def is_alone(state): return not state.processes[0].app.alive",
        }
    )
    assert choose_runtimes(sb.load(app.scenario())) == TRACED
    assert choose_runtimes(sb.load(app.scenario(parameters={"watch": {"alive": "alive"}}))) == {}
    run = app.run(checks=[{"finally": {"that": "checks:is_alone"}}])
    assert run.passed and run.scenario.raw["parameters"]["runtime"] == "python"


@pytest.mark.slow
def test_platform_without_a_tracer_says_so(app, monkeypatch):
    monkeypatch.setattr(platform, "machine", lambda: "aarch64")
    with pytest.raises(CannotRun, match="cannot trace n1: the tracer needs Linux x86-64"):
        app.run()


@pytest.mark.slow
def test_limit_that_the_tracer_shares_is_no_reason_to_trace(app):
    code = "import socket; socket.socketpair()[0].recv(1, socket.MSG_OOB)"
    app.write({"server.py": code})
    assert choose_runtimes(sb.load(app.scenario())) == {}


@pytest.mark.slow
def test_trial_that_hangs_is_killed(app):
    app.write({"server.py": "while True: pass"})
    scenario = sb.load(app.scenario(parameters={"preemption": 0.0}))
    assert choose_runtimes(scenario, limit_s=0.05) == {}


@pytest.mark.slow
@pytest.mark.long
def test_stored_runs_and_campaigns_keep_the_choice(app, tmp_path):
    def command(*words):
        return CliRunner().invoke(main, [*map(str, words)])

    app.write({"server.py": FORKS.replace("time.sleep(9)", "raise SystemExit(3)")})
    file, run, found = app.folder / "forks.json", tmp_path / "run", tmp_path / "campaign"
    file.write_text(json.dumps(app.scenario()))
    assert "runtime: auto" in command("run", file, "--out", run).stderr
    replay = command("replay", run)
    assert "IDENTICAL" in replay.stdout
    assert "runtime: auto" not in replay.stderr

    campaign = "campaign", file, "--workers", 1, "--out", found, "--seeds"
    assert "--set parameters.runtime=ptrace" in command(*campaign, "1..1").stdout
    command(*campaign, "1..2", "--resume")
    resumed = sb.campaign(file, 2, out=found, resume=True)
    assert resumed.failing_seeds == (1, 2)
    assert resumed.scenario.raw["parameters"]["runtime"] == "ptrace"
