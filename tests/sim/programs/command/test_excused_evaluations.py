"""An evaluation during a preemption neither starts nor ends a period in which a property fails."""

import pytest

pytestmark = pytest.mark.moderate


TWO_LEADERS = """
import sys, threading, time

role, ticks = "follower", 0

def count():
    global ticks
    while True:
        for _ in range(10):
            ticks += 1
        time.sleep(0.05)

threading.Thread(target=count).start()
time.sleep(0.3 * int(sys.argv[1]))
role = "leader"
"""


@pytest.mark.parametrize("seed", [1, 2])
def test_a_permanent_failure_is_one_period_despite_preempted_threads(project, seed):
    project.write({"server.py": TWO_LEADERS})
    parameters = {"watch": {"role": "role"}, "preemption": 0.05}
    checks = [{"eventual-leader": {"bound": "1500ms"}}]
    command = "python server.py {number}"
    run = project.run(command, parameters, nodes=2, duration="2s", checks=checks, seeds=[seed])

    no_leader, two_leaders = run.attached["eventual-leader"].breaches
    assert 300_000 <= no_leader.until_us < 400_000
    assert 600_000 <= two_leaders.from_us < 700_000
    assert two_leaders.until_us is None
    assert run.verdict.counterexample.explanation.endswith("to the end")
