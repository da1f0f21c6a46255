"""Root-cause analysis builds its own clusters, outside `run_scenario`."""

import pytest

from splitbrain.search.root_cause import branched_runs
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.maelstrom.runtimes.harness import needs_ptrace, python, scenario
from tests.sim.programs.maelstrom.runtimes.process_state import state

pytestmark = pytest.mark.moderate


def failing_run(source, runtime):
    return branched_runs.FailingRun(scenario(python(source), runtime), 1, Plan(), "", 10, 10, 1)


@needs_ptrace
def test_branch_leaves_no_process(tmp_path):
    path = tmp_path / "pid"
    source = f"open({str(path)!r}, 'w').write(os.readlink('/proc/self'))"
    failing_run(source, "ptrace").branch(1, "first")
    assert state(int(path.read_bytes())) == "X"


def test_real_time_is_refused():
    with pytest.raises(CannotRun, match="needs virtual time"):
        branched_runs._failure_moment(failing_run("", "real"))
