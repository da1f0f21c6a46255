"""With `enospc: true`, a Python program sees a full disk as a traced command does."""

from textwrap import dedent

import pytest

import splitbrain as sb
from tests.report.test_narration import assert_stored_like_live

FULL = {"at": "500ms", "for": "1s", "disk": "n1", "fault": "full"}
ACTIONS = """
    import os, time

    def buffered_append():
        with open("f", "ab") as file:
            file.write(b"buffered")

    fd = os.open("f", os.O_RDWR | os.O_CREAT)
    os.write(fd, b"old")
    open("gone", "w").close()
    for pause in (1, 1):
        time.sleep(pause)
        for act in (
            lambda: os.write(fd, b"more"),
            buffered_append,
            lambda: os.posix_fallocate(fd, 0, 20),
            lambda: os.mkdir("d"),
            lambda: open("g", "w").close(),
            lambda: os.symlink("f", "s"),
            lambda: os.link("f", "h"),
            lambda: os.pwrite(fd, b"new", 0),
            lambda: os.fsync(fd),
            lambda: os.ftruncate(fd, 4),
            lambda: os.statvfs(".").f_bavail > 0,
            lambda: os.rename("gone", "moved"),
            lambda: os.unlink("moved"),
            lambda: open("f", "rb").read(),
        ):
            try:
                print(act(), flush=True)
            except OSError as error:
                print(error.strerror, flush=True)
    time.sleep(9)
"""


def run_actions(traced, runtime, fault):
    traced.write({"main.py": dedent(ACTIONS)})
    return traced.run("python main.py", {"runtime": runtime}, faults=[fault], duration="4s")


def test_python_program_gets_the_errors_of_a_traced_command(traced):
    lines = traced.output(run_actions(traced, "python", FULL | {"enospc": True}))
    assert lines == traced.output(run_actions(traced, "ptrace", FULL))
    assert lines[:8] == ["No space left on device"] * 7 + ["3"]
    assert "No space left on device" not in lines[14:]


@pytest.mark.parametrize(
    ("runtime", "option", "crashes"),
    [("python", {}, True), ("python", {"enospc": True}, False), ("ptrace", {}, False)],
)
def test_timeline_says_what_the_full_disk_did(traced, runtime, option, crashes):
    run = run_actions(traced, runtime, FULL | option)
    assert any(kind == "crash" for _, _, kind in run.cluster.lifecycle) == crashes
    outcome = "storing something crashes the node" if crashes else "writes fail with ENOSPC"
    assert f"the disk of n1 is full: {outcome}" in str(run.timeline)
    assert_stored_like_live(run)


def test_option_is_refused_without_a_program():
    with pytest.raises(sb.ScenarioError, match="only a program or a command can see that error"):
        sb.load("raft-split-brain", faults=[FULL | {"enospc": True}])
