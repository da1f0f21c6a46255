"""Errors in assignments, endless loops, and a grader that is killed."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from threading import Event

import pytest

from splitbrain.classroom.grading.assignment import GradingError, load_assignment, write_files
from splitbrain.classroom.grading.stack_dump import describe_stack
from splitbrain.classroom.grading.supervisor import run_submission
from splitbrain.scenarios.reading.errors import ScenarioError

pytestmark = pytest.mark.moderate


SPEC = """\
name: idle
title: Do nothing
protocol: "mine:Mine"
imports: [os]
limits: {seconds: 2}
defaults: {nodes: 1, duration: 1s}
stages:
- name: only
  title: Only
  points: 1
  scenarios:
  - checks: [converged]
"""
SKELETON = """\
import os, splitbrain as sb
@sb.process
class Mine:
    def on_start(self, ctx):
        pass
"""
linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux signals and /proc")


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(spec):
    files = {"assignment.yaml": spec, "README.md": "", "skeleton.txt": SKELETON}
    write_files(Path("task"), {name: text.encode() for name, text in files.items()})
    return load_assignment("task")


@pytest.mark.parametrize(
    ("old", "new", "line", "word"),
    [
        ("  points: 1\n", "  points: 1\n  points: 2\n", 11, "each key once"),
        ("[converged]", "*shared", 12, "alias"),
        ("points: 1", "points: -1", 10, "points"),
        ("points: 1", "marks: 1", 10, "marks"),
        ("  points: 1\n", "", 8, "points"),
        ("imports: [os]", "support: [lost.py]", 4, "lost.py"),
        ("[converged]", "[]", 12, "no checks"),
        (SPEC, "[]", 1, "object"),
    ],
)
def test_assignment_error_is_reported_alone_with_its_line(old, new, line, word):
    with pytest.raises((GradingError, ScenarioError), match=word) as caught:
        load(SPEC.replace(old, new))
    (message,) = str(caught.value).splitlines()
    assert message.startswith(f"{Path('task/assignment.yaml')}:{line}:")


@pytest.mark.slow
def test_invalid_scenario_is_located_in_the_stage_or_the_defaults():
    assignment = load(SPEC.replace("1s}", "soon}").replace("converged", "converges"))
    outcome = run_submission(assignment, SKELETON.encode(), Event())["only"]
    assert (outcome.status, outcome.property) == ("error", "assignment")
    assert [line.split(":")[1] for line in outcome.reason.splitlines()] == ["6", "12"]


@linux
@pytest.mark.slow
def test_time_limit_names_the_line_even_in_native_code():
    source = SKELETON.replace("pass", "sum(range(10**18))").encode()
    outcome = run_submission(load(SPEC), source, Event())["only"]
    assert outcome.property == "time limit"
    assert "mine.py:5 `sum(range(10**18))` in on_start" in outcome.reason


def test_stack_description_has_the_loop_of_a_caller_and_no_library_frame():
    source = b"def f():\n  while a: pass\n  while b:\n\n    if c:\n      g()\ndef g():\n  h()\n"
    frames = [("lib/mine.py", 1, "h"), ("work/mine.py", 8, "g"), ("work/mine.py", 6, "f")]
    dump = "".join(f'  File "{Path("/t", file)}", line {n} in {name}\n' for file, n, name in frames)
    text = describe_stack(dump.encode(), Path("/link/work/mine.py"), source)
    assert text.endswith("mine.py:8 `h()` in g, inside mine.py:3 `while b:`")


def wait_until(condition):
    while not condition():  # pytest's timeout bounds this
        time.sleep(0.02)


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


@linux
@pytest.mark.slow
@pytest.mark.timeout(120)
def test_worker_and_its_folder_end_with_a_killed_grader(tmp_path):
    load(SPEC.replace("seconds: 2", "seconds: 200"))
    Path("mine.py").write_text("import os\nos.mkdir(f'pid-{os.getpid()}')\nsum(range(10**18))")
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    command = [sys.executable, "-m", "splitbrain", "grade", "task", "mine.py", "-q"]
    with subprocess.Popen(command, env=os.environ | {"TMPDIR": str(temporary)}) as grader:
        wait_until(lambda: grader.poll() is not None or any(temporary.glob("*/pid-*")))
        (marker,) = temporary.glob("*/pid-*")
        grader.send_signal(signal.SIGKILL)
    wait_until(lambda: not is_running(marker.name[4:]) and not any(temporary.iterdir()))


@pytest.mark.slow
@pytest.mark.parametrize("is_allowed", [True, False])
def test_an_allowed_class_brings_its_bases_from_other_modules(is_allowed):
    module = "splitbrain.protocols.consensus.pbft.replica"
    assignment = load(
        SPEC.replace("[os]", f"[importlib, {module}]" if is_allowed else "[importlib]")
    )
    source = f"import importlib\nclass Mine(importlib.import_module({module!r}).Pbft): pass\n"
    outcome = run_submission(assignment, source.encode(), Event())["only"]
    assert (outcome.property == "allowed imports") != is_allowed, outcome
