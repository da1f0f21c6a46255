"""What a user reads while and after a watched program fails."""

import pytest

from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios import runner
from splitbrain.scenarios.programs.run_status import announce_if_slow

pytestmark = pytest.mark.moderate


PARTICIPANT = """
import socket
decisions = {}
listener = socket.create_server(("", 8000))
while True:
    connection, _ = listener.accept()
    if connection.recv(9) == b"prepare":
        decisions[1] = "prepared"
        connection.sendall(b"yes")
    connection.close()
"""
COORDINATOR = """
import socket, time
decisions = {}
def tell(word):
    with socket.create_connection(("n1", 8000)) as connection:
        connection.sendall(word)
        connection.recv(9)
time.sleep(0.1)
tell(b"prepare")
decisions[1] = "commit"
time.sleep(0.1)
tell(b"commit")
time.sleep(9)
"""


def run_participant_that_ignores_the_outcome(project):
    project.write({"server.py": PARTICIPANT, "coordinator.py": COORDINATOR})
    return project.run(
        protocol={"participant": "command", "coordinator": "command"},
        nodes={"participant": 1, "coordinator": 1},
        parameters={
            "coordinator": {"command": "python coordinator.py"},
            "watch": {"decisions": "decisions"},
        },
        checks=[{"atomic-commit": {"bound": "500ms"}}],
        duration="1s",
    )


def test_tcp_segment_without_data_is_no_unanswered_request(project):
    (cause,) = explain(run_participant_that_ignores_the_outcome(project)).causes
    assert "nothing since" not in cause.text
    assert "after its decision, TCP " in cause.text


def test_notice_tells_a_rerun_from_the_first_run(project, monkeypatch):
    lines = []

    def announce_and_sample(*arguments):
        announce_if_slow(*arguments)
        lines.append(slow_run_notice.runs[-1](False))

    monkeypatch.setattr(runner, "announce_if_slow", announce_and_sample)
    with slow_run_notice.every(3600):
        explain(run_participant_that_ignores_the_outcome(project))
    first, *later = lines
    assert "rerunning" not in first
    assert later and all("failed; rerunning it to explain why" in line for line in later)
