"""What the notice says of a run of programs. The tests sample it at each line of output."""

import pytest

import splitbrain as sb
from splitbrain._runtime import watchdog
from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.scenarios.runner import begin, run_scenario
from splitbrain.sim.programs.linux.syscalls.container import Container

pytestmark = pytest.mark.slow


@pytest.fixture
def enabled(monkeypatch):
    """Describe runs, with a clock that stands still so that no line is ever due."""
    monkeypatch.setattr(slow_run_notice, "clock", lambda: 0.0)
    with slow_run_notice.every(1):
        yield


@pytest.fixture
def samples(enabled, monkeypatch):
    """The description of the run at each line that a traced process prints."""
    found, create = {}, Container.__init__

    def create_with_sampling(self, executable, hostname, hosts, seed, on_line, *rest):
        def sample(stream, line):
            found[line] = slow_run_notice.runs[-1](True).partition(", after 0 s: ")[2]
            on_line(stream, line)

        create(self, executable, hostname, hosts, seed, sample, *rest)

    monkeypatch.setattr(Container, "__init__", create_with_sampling)
    return found


def test_start_up_names_the_awaited_nodes_and_the_busy_one(traced, samples):
    traced.write({"main.sh": "sleep 0.$1; echo a$1; sleep 0.01; echo up; sleep 9"})
    sb.run(traced.scenario("sh main.sh {number}5", {"ready": "up"}, nodes=2))
    assert samples["a15"].endswith(
        "ms of start-up, waiting for n1, n2; n1 is busy in `sh /project/main.sh 15`"
    )
    assert samples["a25"].endswith("waiting for n2; n2 is busy in `sh /project/main.sh 25`")
    assert slow_run_notice.runs == []


def test_setup_names_its_command_and_the_child_that_is_running(traced, samples):
    traced.write({"init.sh": "/bin/echo child; true"})
    traced.shell("echo up; sleep 9", {"setup": "sh init.sh", "ready": "up"})
    assert samples["child"] == "setup `sh init.sh`; n1 is busy in `/bin/echo child`"
    assert "of start-up" in samples["up"]


def test_an_extension_counts_from_the_end_of_the_duration(traced, enabled):
    traced.write({"main.py": "import time\nwhile True: time.sleep(0.1)"})
    run = begin(sb.load(traced.scenario("python main.py", duration="1s", name="idle")), 3)
    try:
        [describe] = slow_run_notice.runs
        run.cluster.run_until(500_000)
        assert describe(False) == "idle seed 3, after 0 s: 500ms of 1s simulated"
        run.cluster.run_until(3_000_000)
        assert describe(True) == (
            "idle seed 3, after 0 s: extended by 2s for recovery and final reads; "
            "n1 is busy in `python main.py`"
        )
    finally:
        run.cluster.close()


def test_runs_are_described_only_if_asked_for_and_only_with_programs(traced):
    traced.write({"main.py": "import time; time.sleep(9)"})
    open_runs = []

    def look(cluster):
        cluster.engine.call_at(1, lambda _: open_runs.append(len(slow_run_notice.runs)), None)

    program = sb.load(traced.scenario("python main.py"))
    run_scenario(program, 1, prepare=look)
    with slow_run_notice.every(3600):
        run_scenario(program, 1, prepare=look)
        run_scenario(sb.load("two-phase-participant-crash"), 1, prepare=look)
    assert open_runs == [0, 1, 0]


def test_printing_at_every_sample_changes_no_event(traced, monkeypatch, capfd):
    traced.write({"main.sh": "for i in 1 2 3 4 5; do echo $i | cat; done; echo up; sleep 9"})
    scenario = sb.load(traced.scenario("sh main.sh", {"ready": "up"}, nodes=3))
    silent = sb.run(scenario)
    assert capfd.readouterr() == ("", "")
    monkeypatch.setattr(watchdog, "_TICK_S", 0.001)
    with slow_run_notice.every(0):
        announced = sb.run(scenario)
    assert announced.digest == silent.digest
    printed = capfd.readouterr()  # each node's fork restarts the watchdog, which then samples
    assert printed.out == "" and "of start-up" in printed.err
