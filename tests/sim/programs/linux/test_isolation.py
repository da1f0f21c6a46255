"""A traced command has a machine of its own, and leaves nothing on the real one."""

import json
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from splitbrain._api.shrinking import CACHE
from splitbrain._api.single_run import save_run
from splitbrain.scenarios.runs.manifest import MANIFEST_NAME
from splitbrain.search.campaign.campaign_directory import IDENTITY
from splitbrain.sim.programs.linux.tracer import namespaces

pytestmark = pytest.mark.slow


def test_nodes_have_their_own_writable_directories_and_no_others(traced):
    script = f"""
        for folder in {" ".join(namespaces.WRITABLE)}; do
            test ! -e $folder/mark && touch $folder/mark || echo shared $folder
        done
        for one in /project {traced.folder} /usr /etc /; do touch $one/mark && echo $one; done
        echo done >/dev/null && echo done
        sleep 9
    """
    with pytest.warns(UserWarning, match="may write only under"):
        run = traced.shell(script, nodes=2)
    assert traced.output(run) == traced.output(run, node="n2") == ["done"]
    assert not (traced.folder / "mark").exists()


def test_environment_limits_and_ignored_signals_are_not_inherited(traced, monkeypatch):
    script = "env; ulimit -s; umask; trap; cat /proc/loadavg /proc/meminfo; sleep 9"
    before = traced.output(traced.shell(script))
    monkeypatch.setenv("EDITOR", "vim")
    mask, handler = os.umask(0o077), signal.signal(signal.SIGHUP, signal.SIG_IGN)
    try:
        assert traced.output(traced.shell(script)) == before
    finally:
        os.umask(mask)
        signal.signal(signal.SIGHUP, handler)


def _processes_with(word):
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found += [file] * (word.encode() in file.read_bytes())
        except OSError:
            continue
    return found


def test_run_leaves_no_process_or_descriptor(traced):
    mark, before = f"9{os.getpid()}", os.listdir("/proc/self/fd")
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    run = traced.shell(f"setsid sleep {mark} & echo up; sleep {mark}", faults=faults)
    assert traced.output(run) == ["up", "up"]
    assert not _processes_with(f"sleep\0{mark}")
    assert len(os.listdir("/proc/self/fd")) == len(before)


def test_nothing_outlives_a_simulator_that_is_killed(traced, tmp_path):
    mark, segments = f"8{os.getpid()}", Path("/proc/sysvipc/shm").read_text()
    script = (
        f"ipcmk -M 4096; touch /dev/shm/{mark}; setsid sleep {mark} & sleep 1; while :; do :; done"
    )
    traced.write({"main.sh": script, "a.yaml": json.dumps(traced.scenario("sh main.sh"))})
    (scratch := tmp_path / "scratch").mkdir()
    command = [sys.executable, "-m", "splitbrain", "run", "a.yaml", "--no-trace"]
    env = {**os.environ, "TMPDIR": str(scratch)}
    with subprocess.Popen(command, cwd=traced.folder, env=env) as simulator:
        while not _processes_with(f"sleep\0{mark}"):
            assert simulator.poll() is None
            time.sleep(0.02)
        simulator.kill()
    deadline = time.monotonic() + 60
    while _processes_with(f"sleep\0{mark}"):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    assert Path("/proc/sysvipc/shm").read_text() == segments
    assert not list(scratch.iterdir())
    assert not Path("/dev/shm", mark).exists()


def test_system_without_user_namespaces_gives_the_reason_and_the_remedy(traced):
    # In a new process: once a test has used gRPC, containers start in an interpreter of their own,
    # which would not have the patch.
    program = (
        f"import {namespaces.__name__} as namespaces; namespaces._NEW_NAMESPACES = -1\n"
        "from splitbrain.cli import main; main(['run', 'a.yaml', '--no-trace'])"
    )
    traced.write({"a.yaml": json.dumps(traced.scenario("true"))})
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, cwd=traced.folder, capture_output=True, text=True)
    assert re.search(r"\(unshare: Invalid argument\).*user namespaces", result.stderr, re.DOTALL)
    assert result.returncode == 2


def test_stored_results_are_not_listed_in_the_project(traced):
    script = f"find /project {traced.folder} -mindepth 1 -printf '%P\\n'; sleep 9"
    traced.write({"conf/a.conf": "", "package/__init__.py": "", f"package/{MANIFEST_NAME}": ""})
    before = traced.shell(script)
    save_run(before, traced.folder / "kept", view=False)
    save_run(before, traced.folder / "conf/runs/first", view=False)
    traced.write({f"campaign/{IDENTITY}": "", f"minimal/{CACHE}": "", "sweep/rows.jsonl": ""})
    (traced.folder / "just-created").mkdir()
    assert {"conf/a.conf", "package/__init__.py"} <= set(traced.output(before))
    assert traced.output(traced.shell(script)) == traced.output(before)
