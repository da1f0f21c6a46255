"""Ordinary scripts that do not fit their first scenario get a true verdict or usable advice."""

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.checks.recovery.recovers import healed_at
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.command.watched_scripts import (
    ELECTION,
    PERFECT,
    SAFETY,
    assert_unknown,
    run,
    scenario,
)

pytestmark = pytest.mark.moderate


LEADER = [{"eventual-leader": {"bound": "1s"}}]
CANDIDATE = """
role, term = "candidate", 1
time.sleep(0.1)
try:
    sock.sendto(b"vote", socket.getaddrinfo({host!r}, 7001)[0][4])
except OSError:
    pass
"""
CLIENT = "import socket\nsocket.socket(type=socket.SOCK_DGRAM).sendto(b'go', ('n1', 7000))\n"


def with_client(project, script, watch, checks, client=CLIENT, client_keys=(), **fields):
    project.write({"client.py": client})
    parameters = {
        "server": {"command": "python server.py {index}", "watch": watch},
        "user": {"command": "python client.py", **dict(client_keys)},
    }
    protocol, nodes = {"server": "command", "user": "command"}, {"server": 3, "user": 1}
    return run(project, script, None, checks, parameters, protocol=protocol, nodes=nodes, **fields)


@pytest.mark.parametrize("host", ["192.0.2.7", "vm2.example.edu"])
def test_nodes_that_only_try_a_foreign_address_are_inconclusive(project, host):
    assert_unknown(run(project, CANDIDATE.format(host=host), ELECTION, LEADER), host, "`ip`")


def test_missing_shared_localhost_withdraws_a_violation_of_liveness(project):
    result = run(project, CANDIDATE.format(host="127.0.0.1"), ELECTION, LEADER)
    assert_unknown(result, "localhost: cluster")


def test_traffic_from_a_client_does_not_hide_a_foreign_address(project):
    result = with_client(project, CANDIDATE.format(host="192.0.2.7"), ELECTION, LEADER)
    assert_unknown(result, "192.0.2.7:7001")


@pytest.mark.parametrize(
    ("more", "checks", "verdict"),
    [
        ("send()", LEADER, "violated"),
        ("send()\nrole = 'follower' if me else 'leader'", LEADER, "ok"),
        ("role = 'leader'", SAFETY, "violated"),
    ],
)
def test_foreign_address_changes_no_other_verdict(project, more, checks, verdict):
    result = run(project, CANDIDATE.format(host="192.0.2.7") + more, ELECTION, checks)
    assert result.verdict.verdict == verdict


def test_launcher_maps_a_hard_coded_address_to_a_node(project):
    launcher = """
    import runpy, socket
    real = socket.getaddrinfo
    socket.getaddrinfo = lambda host, port: real({"192.0.2.7": "n2"}[host], port)
    runpy.run_module("server", run_name="__main__", alter_sys=True)
    """
    project.write({"launch.py": launcher})
    script = CANDIDATE.format(host="192.0.2.7") + "if me == 1 and sock.recv(9):\n  role = 'leader'"
    assert run(project, script, ELECTION, LEADER, {"command": "python launch.py {index}"}).passed


def test_address_as_a_node_name_is_referred_to_the_parameter_ip(project):
    with pytest.raises(sb.ScenarioError, match=r"use no dots.*`ip` or `hostnames`"):
        sb.load(scenario(project, "", None, nodes=["192.0.2.7"]))


@pytest.mark.parametrize("fault", [{"partition": {"isolate": "leader"}}, {"crash": "leader"}])
def test_fault_without_a_target_is_no_earlier_fault(project, fault):
    faults = [{"at": "100ms", "for": "100ms", **fault}]
    script = "role, term = 'candidate', 1"
    failed = run(project, script, ELECTION, LEADER, faults=faults, trace=True)
    notes = explain(failed, try_faults=False).notes
    assert "No injected fault preceded the violation" in notes


STUCK = "tx = {'a': 'prepared'}\ntime.sleep(0.2)\nif me:\n    tx['a'] = 'commit'"
TERMINATION = [{"atomic-commit": {"bound": "1s"}}]


def test_finished_client_does_not_excuse_a_node_in_doubt(project):
    assert with_client(project, STUCK, {"decisions": "tx"}, TERMINATION).verdict.rule == "AC5"
    crash = [{"at": "1s", "crash": "n3"}]
    result = with_client(project, STUCK, {"decisions": "tx"}, TERMINATION, faults=crash)
    assert_unknown(result, "while n3 is down")


def test_failed_one_shot_client_excuses_a_node_in_doubt_only_if_it_is_watched(project):
    client = CLIENT + "tx = {}\nraise TimeoutError"
    watch = {"decisions": "tx"}
    result = with_client(project, STUCK, watch, TERMINATION, client, {"one_shot": True})
    assert result.verdict.rule == "AC5" and result.verdict.verdict == "violated"
    watched = {"one_shot": True, "watch": watch}
    assert_unknown(with_client(project, STUCK, watch, TERMINATION, client, watched), "n4 is down")


@pytest.mark.parametrize(
    ("table", "expected", "unexpected"),
    [
        ("{'a': 'prepared' if me else 'commit'}", ["n2", "n3", "in doubt", "bound"], "same ids"),
        ("{me: 'prepared' if me else 'commit'}", ["same ids"], "in doubt"),
        ("{'a': 'no' if me else 'abort'}", ["record its outcome"], "same ids"),
    ],
)
def test_lone_decision_is_blamed_on_ids_only_if_none_is_shared(
    project, table, expected, unexpected
):
    result = run(project, f"tx = {table}", {"decisions": "tx"}, ["atomic-commit"])
    assert_unknown(result, *expected)
    assert unexpected not in result.verdict.why


@pytest.mark.parametrize("table", ["{} if me else {'a': 'abort'}", "{'a': 'abort'}"])
def test_run_in_which_no_participant_voted_is_vacuous_under_a_bound(project, table):
    result = run(project, f"tx = {table}", {"decisions": "tx"}, TERMINATION)
    assert_unknown(result, "showed 'prepared'")
    assert result.verdict.vacuous


def test_commit_without_any_vote_is_not_excused_as_vacuous(project):
    result = run(project, "tx = {} if me else {'a': 'commit'}", {"decisions": "tx"}, TERMINATION)
    assert_unknown(result, "n1 committed", "showed 'prepared'")
    assert not result.verdict.vacuous


def test_finished_client_is_no_crash_for_detectors_or_recovery(project):
    faults = [{"at": "200ms", "crash": "n2"}, {"at": "400ms", "recover": "n2"}]
    script = "alive = ['n1', 'n2', 'n3']"
    result = with_client(project, script, {"alive": "alive"}, PERFECT, faults=faults)
    assert result.passed and result.checks[0][1].counts["strong-completeness"] == 0
    assert healed_at(result) == 400_000


def test_report_spells_out_the_rules_of_atomic_commit(project):
    result = run(project, STUCK, {"decisions": "tx"}, ["atomic-commit"])
    assert "AC3 (a node decides commit only if all" in " ".join(str(result).split())
    assert "not tested" not in str(result)  # a rule that did not apply is left to --verbose


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*pkg_resources")
def test_pkg_resources_finds_a_distribution_on_pythonpath(project):
    pytest.importorskip("pkg_resources")
    project.write({"deps/tiny-2.5.dist-info/METADATA": "Name: tiny\nVersion: 2.5\n"})
    script = "import pkg_resources\nprint(pkg_resources.require('tiny')[0].version)"
    result = run(project, script, None, (), {"env": {"PYTHONPATH": "deps"}}, nodes=1, trace=True)
    assert project.output(result) == ["2.5"]


@pytest.mark.parametrize("runtime", ["auto", "python"])
def test_refusal_under_watch_offers_only_what_works(project, runtime):
    script = "alive = []\nimport sqlite3\nsqlite3.connect('state.db')"
    with pytest.raises(CannotRun, match="loses all data in a crash") as caught:
        sb.run(scenario(project, script, {"alive": "alive"}, PERFECT, {"runtime": runtime}))
    assert "can also run" not in str(caught.value)
    assert str(caught.value).count("remove `watch`") == 1


def test_syntax_error_in_a_module_is_no_bug_in_the_protocol(project):
    project.write({"old.py": "print 'hello'\n"})
    with pytest.raises(CannotRun, match=r"old.py, line 1\). Correct the file, or port it"):
        run(project, "import old", None)
    with pytest.raises(sb.RunError, match="SyntaxError") as caught:
        run(project, "eval('1 +')", None)
    assert not isinstance(caught.value, CannotRun)
