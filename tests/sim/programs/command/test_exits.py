"""Exit statuses, restart policies, and nodes that never start."""

import sys

import pytest

import splitbrain as sb
from splitbrain.cli.error_handling import RunStopped, _explain
from splitbrain.sim.programs.lifecycle import CannotRun

pytestmark = pytest.mark.moderate


SEND = """
import os, socket, sys, threading, time
socket.socket(type=socket.SOCK_DGRAM).sendto(b"x", ("n2", 1))
print("up")
"""


def run_script(project, script, **parameters):
    project.write({"server.py": script})
    return project.run(parameters=parameters, nodes=2, duration="5s", checks=[CHECK])


def holds(state):
    return len(state.processes) <= 2


CHECK = {"always": {"that": holds}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("restart", "status", "boots"),
    [("never", 0, 1), ("on-failure", 0, 1), ("on-failure", 1, 3), ("always", 0, 3)],
)
def test_restart_policy(project, restart, status, boots):
    script = f"{SEND}time.sleep(1.5)\nsys.exit({status})"
    run = run_script(project, script, restart=restart, restart_delay="500ms")
    assert project.output(run) == ["up"] * boots  # at 0 s, 2 s and 4 s
    assert run.passed


@pytest.mark.slow
def test_nonzero_exit_is_an_error_with_the_last_output(project):
    with pytest.raises(sb.RunError, match=r"(?s)status 2.*output was:\s+up\n +bad") as raised:
        run_script(project, f"{SEND}print('bad', file=sys.stderr)\nsys.exit(2)")
    assert raised.value.place.endswith("server.py:5, in <module>")


@pytest.mark.slow
def test_last_output_keeps_a_long_line_and_marks_the_cut_of_a_longer_one(project):
    with pytest.raises(sb.RunError) as raised:
        run_script(project, f"{SEND}print('a' * 1000)\nprint('b' * 1001)\nsys.exit(2)")
    assert raised.value.output == ("up", "a" * 1000, "b" * 999 + "…")


@pytest.mark.slow
def test_exception_in_the_main_thread_names_its_line(project):
    with pytest.raises(sb.RunError, match="ZeroDivisionError") as raised:
        run_script(project, f"{SEND}1 / 0")
    assert raised.value.place.endswith("server.py:4, in <module>")
    assert "up" in str(raised.value.explanation)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "is_ours"),
    [
        ("raise ConnectionError", False),
        ("socket.create_connection(('n1', 1))", False),
        ("splitbrain.sim.units.format_duration(None)", True),
    ],
)
def test_exception_without_a_frame_of_the_user_is_attributed(project, capsys, statement, is_ours):
    library = f"import socket, splitbrain.sim.units\n{statement}"
    project.write({"site-packages/failing_worker.py": library})
    sys.path.append(str(project.folder / "site-packages"))
    with pytest.raises(sb.RunError) as raised:
        project.run("python -m failing_worker", {"restart": "always"})
    stopped = RunStopped("the run", "splitbrain run")
    stopped.__cause__ = raised.value
    _explain(stopped, show=False)
    message = capsys.readouterr().err
    assert ("bug in splitbrain" in message) == is_ours
    assert ("program did not handle" in message and "`unhandled: log`" in message) != is_ours


@pytest.mark.slow
def test_quoted_output_begins_with_an_error_that_a_long_usage_text_follows(project):
    usage = "print('Error: no port', *range(99), '--quiet hides each error', sep='\\n')"
    assert "was:\n    Error: no port\n    …\n    88\n" in run_script(project, usage).verdict.why


@pytest.mark.slow
@pytest.mark.parametrize("unhandled", ["fail", "log"])
def test_missing_dependency_says_where_to_install_it(project, unhandled):
    with pytest.raises(CannotRun, match="no_such_library") as raised:
        run_script(project, "import no_such_library.part", unhandled=unhandled)
    assert f"{sys.executable} -m pip install" in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "parameters", "why"),
    [
        ("print('usage: server.py ID')", {}, "usage: server.py ID"),
        ("", {}, "without having used the network"),
        ("import socket; socket.create_server(('', 1))", {}, "status 0"),
        ("from os import nothing", {"unhandled": "log"}, "ImportError"),
        ("def (", {"unhandled": "log"}, "SyntaxError"),
        ("import time; time.sleep(2); 1 / 0", {"unhandled": "log"}, "ZeroDivisionError"),
        (f"{SEND}os._exit(1)", {"restart": "always"}, "status 1"),
        ("import time; time.sleep(3); exit(1)", {"restart": "on-failure"}, "status 1"),
        ("input('Node id: ')", {}, "Node id:"),
    ],
)
def test_node_that_never_started_cannot_pass(project, script, parameters, why):
    verdict = run_script(project, script, **parameters).verdict
    assert verdict.verdict == "unknown"
    assert verdict.rule == "never-started" and why in verdict.why


def test_script_that_finishes_without_the_network_is_not_said_to_have_never_started(project):
    why = run_script(project, "print('done')").verdict.why
    assert why.partition(" ")[2].splitlines()[:2] == [
        "took no part in the run: it exited with status 0 after 0s, without having used the "
        "network.",
        "  Its last output was:",
    ]


@pytest.mark.slow
def test_client_script_may_finish_at_once(project):
    assert run_script(project, f"{SEND}time.sleep(0.01)").passed


@pytest.mark.slow
def test_server_may_wait_at_a_prompt(project):
    assert run_script(project, f"{SEND}time.sleep(0.01)\ninput('> ')").passed


@pytest.mark.slow
def test_first_boot_may_fail_if_a_later_one_works(project):
    script = "import os\nif not os.path.exists('a'):\n    open('a', 'w')\n    exit(1)"
    assert run_script(project, f"{script}{SEND}time.sleep(99)", restart="on-failure").passed


@pytest.mark.slow
def test_node_is_down_until_its_start_delay_has_passed(project):
    project.write({"server.py": f"{SEND}print(int(time.time()) % 60)\ntime.sleep(9)"})
    only_n1 = {"always": {"that": n2_is_down_at_first}}
    delayed = {"n2": {"start_delay": "2s"}}
    run = project.run(nodes=2, node_parameters=delayed, duration="4s", checks=[only_n1])
    assert [project.output(run, node=n) for n in ("n1", "n2")] == [["up", "0"], ["up", "2"]]
    assert run.passed
    run = project.run(nodes=2, node_parameters=delayed, duration="1500ms", checks=[only_n1])
    assert run.verdict.why == "n2 never started: its `start_delay` is 2s"


def n2_is_down_at_first(state):
    return state["n2"] is None or not 100_000 < state.local_time("n1") < 2_000_000


@pytest.mark.slow
def test_timed_input_arrives_in_order_and_counts_from_each_start(project):
    script = f"{SEND}for _ in range(3): print(input(), int(time.time()) % 60)"
    stdin = {"2s": "late", "1100ms": "a\n{name}"}
    run = run_script(project, script, stdin=stdin, restart="always", restart_delay="1s")
    assert project.output(run)[:7] == ["up", "a 1", "n1 1", "late 2", "up", "a 4", "n1 4"]


def test_input_time_needs_a_unit(project):
    with pytest.raises(sb.ScenarioError, match="stdin"):
        run_script(project, SEND, stdin={"soon": "x"})
