"""The search, debugging and test tools on the program that ``splitbrain new program`` writes."""

import asyncio
import gc
import json
import os
import subprocess
import sys
import threading
import time
from contextlib import closing, suppress
from itertools import count

import pytest
from click.testing import CliRunner
from hypothesis import Phase, given, settings
from hypothesis.stateful import run_state_machine_as_test

import splitbrain as sb
from splitbrain._runtime import hash_seed
from splitbrain.classroom.live.session import Session
from splitbrain.cli import main
from splitbrain.protocols.commit.messages import Began, Decided, Voted
from splitbrain.search.confirmation import hash_seed_advice
from splitbrain.search.crash_map import crash_map
from splitbrain.sim.programs.python.process import make_process_class
from splitbrain.sim.testing.stateful import ClusterMachine
from splitbrain.testing import check, scenarios
from tests.sim.programs.host import store

pytestmark = pytest.mark.moderate


BOOTS = count()
OWNER = None
HASH_ORDER = """
import ctypes

class Address(ctypes.Structure):  # its metaclass is written in C
    _fields_ = [("port", ctypes.c_int)]
    seen = []

async def main(node):
    Address.seen.append(Address._fields_)
    node.app = "".join(set("abcdefghijklmnopqrstuvwxyz"))
    print(node.app)

def unset(state):
    assert not LOUD or state["n1"].app is None, state["n1"].app
    return state["n1"].app is None
"""


async def leaky(node):
    print("boot", next(BOOTS))
    raise KeyError("lost")


async def threaded():
    threading.Thread().start()


async def two_phase_commit(node):
    global OWNER
    OWNER, tx = node.name, ("n1", 1)

    async def participate(reader, writer):
        node.observe(Voted(tx, True))
        writer.write(b"yes\n")
        assert node.name == OWNER  # also if the other node crashed during the write
        await reader.readuntil()
        node.observe(Decided(tx, True))
        writer.close()

    await asyncio.start_server(participate, port=7000)
    if node.name == "n1":
        await asyncio.sleep(0.1)
        node.observe(Began(tx, ("n2",)))
        with suppress(OSError, EOFError):
            reader, node.app = await asyncio.open_connection("n2", 7000)
            await reader.readuntil()
            node.observe(Decided(tx, True))
            node.app.write(b"commit\n")


def python(folder, *words, stdin="", **variables):
    inherited = {k: v for k, v in os.environ.items() if k != "PYTHONHASHSEED"}
    return subprocess.run(
        [sys.executable, "-m", *words],
        cwd=folder, env=inherited | variables, input=stdin, encoding="utf-8",
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
    ).stdout  # fmt: skip


def write_hash_order(folder, *, loud=False):
    (folder / "order.py").write_text(f"{HASH_ORDER}\nLOUD = {loud}\n")
    (folder / "order.yaml").write_text(
        "{name: order, title: Order, protocol: 'order:main', nodes: 1, duration: 1s,"
        " checks: [{always: {that: 'order:unset'}}]}"
    )


@pytest.fixture(autouse=True)
def every_cluster_is_closed():
    clock = id(time.monotonic)
    yield
    assert id(time.monotonic) == clock and gc.isenabled()


@pytest.fixture(scope="module")
def starter(tmp_path_factory):
    folder = tmp_path_factory.mktemp("starter")
    assert CliRunner().invoke(main, ["new", "program", "starter", "-o", str(folder)]).exit_code == 0
    return folder / "starter.yaml"


@pytest.mark.slow
def test_generated_tests_pass(starter):
    assert "11 passed" in python(starter.parent, "pytest", "-q")


@pytest.mark.slow
@pytest.mark.long
def test_failure_is_found_reported_shrunk_explained_and_fixed(starter, tmp_path):
    found = sb.campaign(starter, 20, parameters__fsync=False, out=tmp_path / "campaign")
    small = sb.shrink(found, runs=20).run()
    assert isinstance(small.verdict, sb.Violated) and small.end_us < 5 * sb.SECOND
    assert sb.run(small.scenario, small.seed, out=tmp_path / "run").replayable
    assert (tmp_path / "run/view.html").exists()
    assert sb.decided(small, runs=30).decision.run.kind == "linearizable"
    assert sb.fixed(found, parameters__fsync=True).passed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "reason"), [(["explore"], "cannot be copied"), (["run", "--on", "grpc"], "own I/O")]
)
def test_unsupported_tools_give_the_reason(starter, words, reason):
    result = CliRunner().invoke(main, [*words, str(starter)])
    assert result.exit_code == 2 and reason in result.output


@pytest.mark.slow
def test_crash_map_finds_the_blocking_window():
    scenario = sb.load({"protocol": two_phase_commit, "nodes": 2, "duration": "1s"})
    coordinator, participant = crash_map(scenario, recover_after_us=None).rows
    assert {"blocked", "committed"} <= {*coordinator.fates} and "blocked" not in participant.fates


@pytest.mark.slow
def test_live_session_branches_and_replays(starter):
    with closing(Session(sb.load(starter))) as session:
        for second, node in enumerate(("n2", "n1"), 3):
            session.run_to(second * sb.SECOND - 1500 * sb.MS)
            session.act({"crash": node})
        session.run_to(5 * sb.SECOND)
        assert not session.course.error and session.replay().same


@pytest.mark.slow
def test_hypothesis_drives_programs():
    @settings(max_examples=5, deadline=None)
    @given(scenarios(f"{store.__name__}:Counter", nodes=2))
    def generated(scenario):
        assert check(scenario).end_us > 0

    class Machine(ClusterMachine):
        def process(self, node, nodes):
            return make_process_class(leaky)(me=node, members=tuple(nodes))

    generated()
    with pytest.raises(sb.RunError, match="lost"):
        run_state_machine_as_test(
            Machine, settings=settings(phases=[Phase.generate], report_multiple_bugs=False)
        )


@pytest.mark.slow
def test_failure_is_replayable_only_if_a_rerun_agrees():
    scenario = {"protocol": leaky, "nodes": 1, "duration": "1s"}
    assert sb.run(scenario, raises=False).replayable
    with pytest.raises(sb.RunError, match="n1 stdout: boot"):
        sb.run(scenario)
    with pytest.warns(sb.NondeterminismWarning, match="ran differently"):
        run = sb.run(scenario, raises=False, parameters={"share": [f"{__name__}.BOOTS"]})
    assert run.to_json()["replayable"] is False


@pytest.mark.slow
def test_refusal_makes_a_campaign_inconclusive():
    found = sb.campaign({"protocol": threaded, "nodes": 1, "duration": "1s"}, 1)
    assert found.verdict.verdict == "unknown"


@pytest.mark.slow
def test_hash_seed_is_pinned_recorded_and_replayed(tmp_path):
    write_hash_order(tmp_path)
    report = python(tmp_path, "splitbrain", "run", "order.yaml", "--verbose")
    assert "identical (PYTHONHASHSEED=6640)" in report
    python(tmp_path, "splitbrain", "run", "order.yaml", "--out", "run", PYTHONHASHSEED="7")
    replay = ("splitbrain", "replay", "run", "--trust")
    assert "IDENTICAL" in python(tmp_path, *replay)
    assert "DIFFERENT" in python(tmp_path, *replay, PYTHONHASHSEED="8")


@pytest.mark.slow
def test_pytest_reports_a_dependence_on_the_hash_seed(tmp_path):
    write_hash_order(tmp_path)
    (tmp_path / "test_order.py").write_text("def test(simulate): simulate('order.yaml')")
    report = python(tmp_path, "pytest")
    assert "NOT REPLAYABLE" in report and "Property: " in report
    assert "seed 1 of order fails with PYTHONHASHSEED=6640, but with other events" in report


@pytest.mark.slow
def test_pytest_prints_the_hash_seed_only_for_tests_that_fail(tmp_path):
    write_hash_order(tmp_path)
    (tmp_path / "test_order.py").write_text(
        "import splitbrain as sb\n"
        "def test_fixture(simulate): simulate('order.yaml')\n"
        "def test_assert(): assert sb.run('order.yaml').passed\n"
        "def test_passes(): assert not sb.run('order.yaml').passed\n"
        "def test_unrelated(): assert False\n"
    )
    report = python(tmp_path, "pytest", "-rA", PYTHONHASHSEED="7")
    assert "3 failed, 1 passed" in report
    assert report.count("seed 1 of order fails with PYTHONHASHSEED=7\n") == 2


@pytest.mark.slow
def test_hash_seed_is_searched_for_if_it_was_random(tmp_path, monkeypatch):
    """The program fails in this process, and in others only with hash seed 1."""
    (tmp_path / "picky.py").write_text(
        "import os\n"
        f"FAILS = os.getpid() == {os.getpid()} or os.environ['PYTHONHASHSEED'] == '1'\n"
        "async def main(): assert not FAILS\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(hash_seed, "CURRENT", None)
    run = sb.run({"protocol": "picky:main", "nodes": 1, "duration": "1s"}, raises=False)
    assert "fails with PYTHONHASHSEED=1" in hash_seed_advice(run)


def test_no_hash_seed_is_named_for_a_program_that_cannot_run_elsewhere(monkeypatch):
    def refuse(*args):
        raise ChildProcessError

    monkeypatch.setattr(hash_seed, "CURRENT", None)
    monkeypatch.setattr("splitbrain.search.confirmation.run_in_new_process", refuse)
    run = sb.run({"protocol": leaky, "nodes": 1, "duration": "1s"}, raises=False)
    assert "no fixed one is known" in hash_seed_advice(run)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.parametrize("variables", [{}, {"PYTHONHASHSEED": "7"}])
def test_workers_share_the_hash_seed(tmp_path, variables):
    def failures(out, *words):
        command = ("splitbrain", "campaign", "order.yaml", "--num-seeds", "4", "--out", out)
        python(tmp_path, *command, *words, **variables)
        return json.loads((tmp_path / out / "summary.json").read_bytes())["failures"]

    write_hash_order(tmp_path, loud=True)
    inline = failures("a", "--workers", "1")
    assert sorted(inline[0]["why"]) == [*"abcdefghijklmnopqrstuvwxyz"]  # in hash order
    assert failures("b", "--workers", "2") == inline
    assert failures("c", "--workers", "1", "--on", "dask") == inline


@pytest.mark.slow
@pytest.mark.long
def test_debugger_does_not_change_the_run(tmp_path):
    write_hash_order(tmp_path)
    source = tmp_path / "order.py"
    source.write_text(source.read_text().replace("    print(", "    breakpoint()\n    print("))
    python(tmp_path, "splitbrain", "run", "order.yaml", "--out", "run", PYTHONBREAKPOINT="0")
    commands = "p node.name * 2\nprint(node.name * 3)\nlist\nnext\ncontinue\n"
    session = python(tmp_path, "splitbrain", "replay", "run", "--trust", stdin=commands)
    assert "'n1n1'" in session and "n1n1n1" in session and "IDENTICAL" in session, session
    commands = f"break {source}:9\ncontinue\n{commands}quit\n"
    debugged = ("pdb", "-m", "splitbrain", "replay", "run", "--trust")
    session = python(
        tmp_path, *debugged, stdin=commands, PYTHONHASHSEED="6640", PYTHONBREAKPOINT="0"
    )
    assert "n1n1n1" in session and "IDENTICAL" in session, session
