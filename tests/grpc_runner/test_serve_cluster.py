"""``splitbrain serve raft --on grpc`` without a browser: which cluster it shows, and who acts."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from contextlib import contextmanager

import pytest

from splitbrain.cli.real_cluster.serve_actions import ClusterActions
from splitbrain.grpc_demo.disk.atomic_files import lock_directory
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster, process_state
from splitbrain.grpc_demo.persistent_cluster.janitor import kill_nodes
from splitbrain.sim.trace.read import read_trace
from splitbrain.sim.validation import FieldError
from tests.cli.conftest import environment, folder, splitbrain
from tests.grpc_runner.served_cluster import (
    SPLITBRAIN,
    WITH_DEFAULT_ACTION,
    Served,
    eventually,
    serving_cluster,
)

pytestmark = pytest.mark.moderate


__all__ = ["environment", "folder", "splitbrain"]  # fixtures

SERVE = ("serve", "raft", "--on", "grpc")
FAULTS = ("crash", "recover", "pause", "resume", "fault", "heal")


def contents(path):
    return {file: file.read_bytes() for file in path.rglob("*") if file.is_file()}


def faults(events):
    return [(one["kind"], one["node"]) for one in events if one["kind"] in FAULTS]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["--mistake", "votes-twice"], "add --dir cluster-demo"),
        (["--set", "nodes=7"], "add --dir cluster-demo"),
        ([], "`splitbrain cluster up --dir cluster --record --detach`"),
    ],
)
def test_an_existing_cluster_is_never_changed(options, text, splitbrain, folder):
    PersistentCluster.create(folder / "cluster", 1)
    before = contents(folder / "cluster")
    done = splitbrain(*SERVE, *options)
    assert (done.exit_code, text in done.stderr) == (2, True), done.stderr
    assert contents(folder / "cluster") == before


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["--set", "link.loss=5%"], "expected nodes, link.latency or parameters.NAME"),
        (["--set", "link.latency=1ms..2ms"], "expected one duration"),
        (["--set", "nodes=13"], "at most 12"),
        (["--seed", "1"], "no --seed"),
        (["--out", "cluster/runs"], "private keys"),
        (["--out", "."], "private keys"),
    ],
)
def test_what_real_processes_cannot_do_is_refused(options, text, splitbrain, folder):
    done = splitbrain(*SERVE, *options)
    assert (done.exit_code, text in done.stderr) == (2, True), done.stderr
    assert not (folder / "cluster").exists()


def test_an_abandoned_demonstration_does_not_start_as_an_ordinary_cluster(splitbrain, folder):
    PersistentCluster.create(folder / "cluster", 1, demonstration={"latency_s": 0.45})
    done = splitbrain("cluster", "up", "--detach")
    assert (done.exit_code, "temporary cluster" in done.stderr) == (2, True)


def test_deleting_a_cluster_keeps_the_files_of_others(folder):
    cluster = PersistentCluster.create(folder / "cluster", 1)
    cluster.recording.begin()
    (folder / "cluster/notes.txt").write_text("mine")
    cluster.delete()
    assert os.listdir(folder / "cluster") == ["notes.txt"]


@pytest.mark.parametrize("act", [{"crash": 7}, {"crash": "7"}, {"pause": "../n1"}, {"fire": "n1"}])
def test_an_action_must_name_a_node(act, folder):
    PersistentCluster.create(folder / "cluster", 1)
    with pytest.raises(FieldError):
        ClusterActions(folder / "cluster").apply(act)


@pytest.mark.parametrize("value", [True, 1.5, None, ["a"]])
def test_a_value_of_the_wrong_type_is_refused(value, folder):
    PersistentCluster.create(folder / "cluster", 1)
    with pytest.raises(FieldError, match="a text or an integer"):
        ClusterActions(folder / "cluster").apply({"client": "c1", "put": ["x", value]})


@pytest.mark.parametrize("word", ["crash", "pause"])
def test_a_process_that_the_lock_file_names_by_mistake_gets_no_signal(word, folder):
    PersistentCluster.create(folder / "cluster", 1)
    (folder / "cluster/n1").mkdir()
    lock = lock_directory(folder / "cluster/n1")
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as bystander:
        try:
            (folder / "cluster/n1/LOCK").write_text(f"{bystander.pid}\n")
            with pytest.raises(FieldError, match="no signal was sent"):
                ClusterActions(folder / "cluster").apply({word: "n1"})
        finally:
            os.close(lock)
            bystander.send_signal(signal.SIGCONT)
            bystander.communicate(b"\n")
    assert bystander.returncode == 0


@pytest.mark.parametrize("text", [b"n1", b"\xff\x00", b"-7\n", b"9" * 20])
def test_a_damaged_lock_file_of_a_running_node_is_named(text, splitbrain, folder):
    PersistentCluster.create(folder / "cluster", 1)
    (folder / "cluster/n1").mkdir()
    lock = lock_directory(folder / "cluster/n1")
    try:
        (folder / "cluster/n1/LOCK").write_bytes(text)
        for command in (("cluster", "status"), SERVE):
            error = splitbrain(*command).stderr
            assert "LOCK is damaged" in error and "internal error" not in error
    finally:
        os.close(lock)


@contextmanager
def server_process(folder, *options, stderr=subprocess.PIPE):
    """Start a server that the test itself ends, and leave nothing running if the test fails."""
    command = [*SPLITBRAIN, *SERVE, "--json", "--dir", "cluster", *options]
    command = [sys.executable, "-c", WITH_DEFAULT_ACTION, str(int(signal.SIGHUP)), *command]
    pipes = {"stdout": subprocess.PIPE, "stderr": stderr}
    with subprocess.Popen(command, cwd=folder, text=True, **pipes) as process:
        try:
            yield Served(folder, process)
        finally:
            process.kill()


def has_exited(pid):
    return process_state(pid) in ("", "Z")


def saved_faults(folder):
    return [faults(read_trace(path).events) for path in folder.glob("runs/*/trace.jsonl.gz")]


@pytest.mark.slow
def test_the_nodes_of_a_killed_server_exit_and_the_next_one_saves_their_run(splitbrain, folder):
    options = "--set", "nodes=2", "--mistake", "votes-twice"
    with server_process(folder, *options) as killed, server_process(folder) as second:
        killed.act({"crash": "n2"})
        assert "deletes its data on exit" in splitbrain("cluster", "up", "--detach").stderr
        killed.act({"pause": "n1"})
        pids = [killed.cluster.process_of(node) for node in ("n1", "n2")]
        assert all(pids)
        killed.process.kill()
        eventually(lambda: all(map(has_exited, pids)))

        eventually(lambda: second.state()["over"])
        state = second.state()
        assert "has been shut down" in state["error"]
        assert {one["state"] for one in state["cluster"]["processes"].values()} == {"dead"}

        with server_process(folder, *options) as again:
            assert saved_faults(folder) == [[("crash", "n2"), ("recover", "n2"), ("pause", "n1")]]
            assert second.do({"do": "act", "act": {"crash": "n1"}})[0] == 400
            assert again.cluster.process_of("n1")
            again.process.terminate()
            assert "has the seeded bug votes-twice" in again.process.communicate()[1]
        assert not (folder / "cluster").exists()

        second.process.terminate()
        notes = second.process.communicate()[1]
        assert "goes away when the server that started it exits" in notes
        assert "has been shut down" in notes


@pytest.mark.slow
def test_the_recording_is_kept_until_it_has_been_saved(folder):
    with server_process(folder, "--set", "nodes=1") as served:
        pid = served.cluster.process_of("n1")
        served.act({"pause": "n1"})
        (folder / "runs").write_text("in the way")
        served.process.terminate()
        error = served.process.communicate()[1]
    assert served.process.returncode == 2
    assert str(folder / "cluster/recording") in error
    assert has_exited(pid)
    (folder / "runs").unlink()

    terminal, device = os.openpty()
    with server_process(folder, "--set", "nodes=1", stderr=device) as served:
        os.close(device)
        assert saved_faults(folder) == [[("pause", "n1")]]
        served.act({"crash": "n1"})
        os.close(terminal)  # from now on, printing to it fails
        served.process.send_signal(signal.SIGHUP)
        assert served.process.wait() == 0
    assert sorted(saved_faults(folder)) == [[("crash", "n1")], [("pause", "n1")]]
    assert (folder / "runs/.gitignore").is_file()
    assert not (folder / "cluster").exists()


@pytest.mark.slow
def test_a_node_that_is_still_starting_is_killed_too(folder):
    demonstration = {"latency_s": 0}
    cluster = PersistentCluster.create(folder / "cluster", 1, demonstration=demonstration)
    cluster.recording.begin()
    cluster.launch("n1")
    try:
        (line,) = cluster.recording.follow_processes().read()
        kill_nodes(folder / "cluster")
        assert has_exited(json.loads(line)["pid"])
    finally:
        cluster.down()


@pytest.fixture
def cluster(splitbrain):
    def run(line):
        done = splitbrain("cluster", *line.split())
        assert done.exit_code == 0, done.output

    yield run
    splitbrain("cluster", "down")


@pytest.mark.slow
def test_a_server_attaches_to_a_recorded_cluster_and_leaves_it_running(cluster, splitbrain, folder):
    cluster("up --detach")
    cluster("put x old")
    assert "`splitbrain cluster down` first" in splitbrain("cluster", "up", "--record").stderr
    cluster("down")
    cluster("up --detach --record")
    for line in ("pause n1", "heal", "partition n2", "crash n2", "up --detach", "get x"):
        cluster(line)  # nobody watches yet
    assert json.loads(splitbrain("cluster", "status", "--json").stdout)["nodes"]["n2"]["faults"]
    cluster("heal")
    past = [("pause", "n1"), ("resume", "n1"), ("fault", None), ("crash", "n2")]
    past += [("recover", "n2"), ("heal", None)]
    with serving_cluster(folder) as served:
        eventually(lambda: faults(served.events()) == past)
        pid = served.cluster.process_of("n3")
        for number, kind in ((signal.SIGSTOP, "pause"), (signal.SIGCONT, "resume")):
            os.kill(pid, number)
            past.append((kind, "n3"))
            eventually(lambda: faults(served.events()) == past)
        assert served.do({"do": "act", "act": {"crash": "n3"}}, served.to_look)[0] == 403
        assert served.do({"do": "switch", "branch": ""})[0] == 400

        cluster("add")
        cluster("remove n1")
        cluster("put x new")
        past.append(("crash", "n1"))
        eventually(lambda: faults(served.events()) == past)
        assert any(one["node"] == "n4" and one["kind"] == "message" for one in served.events())
        state = served.state()
        assert state["cluster"]["processes"]["n1"]["state"] == "removed"
        assert (state["error"], state["cluster"]["violation"]) == ("", None)
        assert served.do({"do": "act", "act": {"recover": "n1"}})[0] == 400
        assert served.do({"do": "save"})[0] == 200

        token = served.yours.rpartition("/")[2].encode()
        shown = [*contents(folder / "runs").values()]
        for route in ("/run", "/scenario", "/" + served.to_look.rpartition("/")[2]):
            with served.open(route, url=served.to_look) as answer:
                shown.append(answer.read())
        assert not [one for one in shown if token in one or b"PRIVATE KEY" in one]
        assert not [one for one in contents(folder / "cluster").values() if token in one]
    assert all(map(served.cluster.process_of, ("n2", "n3", "n4")))
    (saved,) = (folder / "runs").glob("*/")
    assert faults(read_trace(saved / "trace.jsonl.gz").events) == past
    assert json.loads((saved / "result.json").read_text())["verdict"] == "ok"
    assert "a run that `serve` saved has none" in splitbrain("replay", str(saved)).stderr

    with serving_cluster(folder) as later:
        assert faults(later.events()) == past
    cluster("down")
    cluster("up --detach")
    assert not served.cluster.recording.is_active
