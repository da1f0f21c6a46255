"""``splitbrain cluster``: lifecycle, data, membership and error messages."""

from __future__ import annotations

import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from cryptography.x509 import load_pem_x509_certificate

from splitbrain.cli.error_handling import CommandError
from splitbrain.cli.real_cluster import cluster_kv as cluster_data
from splitbrain.cli.real_cluster import cluster_members, cluster_start
from splitbrain.cli.real_cluster.cluster_common import with_client
from splitbrain.cli.real_cluster.cluster_members import IndeterminateError, RetryableError
from splitbrain.grpc_demo import persistent_cluster
from splitbrain.grpc_demo.disk.atomic_files import lock_directory, lock_holder
from splitbrain.grpc_demo.persistent_cluster import SCHEMA, PersistentCluster
from tests.cli.conftest import Splitbrain, environment, folder, splitbrain, start
from tests.interpreters import ROOT

pytestmark = pytest.mark.moderate


__all__ = ["environment", "folder", "splitbrain", "start"]  # fixtures


def test_missing_cluster_error_explains_how_to_start_one(
    splitbrain: Splitbrain, folder: Path
) -> None:
    for words in (["get", "x"], ["put", "x", "1"], ["status"], ["down"], ["add"], ["watch"]):
        done = splitbrain("cluster", *words)
        assert done.exit_code == 2
        assert "there is no cluster in cluster; run `splitbrain cluster up` to start" in done.stderr


def test_suggested_commands_keep_the_cluster_directory(
    splitbrain: Splitbrain, folder: Path
) -> None:
    """Regression: they started another cluster in the default directory."""
    done = splitbrain("cluster", "get", "x", "--dir", "my own")
    assert "`splitbrain cluster up --dir 'my own'` to start a cluster" in done.stderr
    PersistentCluster.create(folder / "my own", 3)
    for words in (["get", "x"], ["add"], ["watch"]):
        done = splitbrain("cluster", *words, "--dir", "my own")
        assert "`splitbrain cluster up --dir 'my own'` to start" in done.stderr


def test_unrelated_directory_is_not_modified(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "cluster").mkdir()
    no_nodes = json.dumps({"schema": SCHEMA, "nodes": [1], "voters": [], "parameters": {}})
    for text, why in (
        ("{", "is damaged"),
        ("{}", "unsupported schema"),
        (no_nodes, "is damaged"),
    ):
        (folder / "cluster" / "cluster.json").write_text(text)
        for words in (["up"], ["status"]):
            done = splitbrain("cluster", *words)
            assert (done.exit_code, why in done.stderr) == (2, True)
        assert (folder / "cluster" / "cluster.json").read_text() == text


def test_a_new_cluster_takes_an_empty_folder_and_hides_its_keys_from_git(
    splitbrain: Splitbrain, folder: Path
) -> None:
    (folder / "docs").mkdir()
    (folder / "docs" / "index.md").touch()
    done = splitbrain("cluster", "up", "--dir", "docs", "--detach")
    assert (
        done.exit_code,
        "docs holds other files, and no cluster; a new cluster needs an empty directory; "
        "give a new or empty folder with --dir" in done.stderr,
    ) == (
        2,
        True,
    )
    assert os.listdir(folder / "docs") == ["index.md"]
    keys = list(PersistentCluster.create(folder / "cluster", 1).certificates.glob("*.key"))
    assert {key.stat().st_mode & 0o777 for key in keys} == {0o600}
    subprocess.run(["git", "init", "-q"], check=True)
    shown = ["git", "status", "--porcelain", "--untracked-files=all"]
    assert subprocess.check_output(shown, text=True) == "?? docs/index.md\n"


def test_cluster_survives_a_lost_manifest(splitbrain: Splitbrain, folder: Path) -> None:
    """Regression: without `cluster.json` the nodes could be neither started nor stopped."""
    cluster = PersistentCluster.create(folder / "cluster", 2)
    for lose in (Path.unlink, Path.touch):
        lose(cluster.directory / "cluster.json")
        assert PersistentCluster.find(cluster.directory).addresses == cluster.addresses
        assert "--nodes is 5" in splitbrain("cluster", "up", "--nodes", "5").stderr


@pytest.mark.parametrize("name", ["ca.pem", "ca.key", "node-n1.pem", "node-n1.key"])
def test_lost_certificates_are_recreated(name: str, folder: Path) -> None:
    """Regression: every command, including `down`, failed with "cannot use ca.key"."""
    cluster = PersistentCluster.create(folder / "cluster", 1)
    (cluster.certificates / name).unlink()
    PersistentCluster.find(cluster.directory)
    ca, node = (
        load_pem_x509_certificate((cluster.certificates / name).read_bytes())
        for name in ("ca.pem", "node-n1.pem")
    )
    node.verify_directly_issued_by(ca)
    assert (cluster.certificates / name).exists()


def test_a_copy_of_a_cluster_leaves_the_original_alone(
    splitbrain: Splitbrain, folder: Path
) -> None:
    """Regression: the copy's nodes took the ports and identities of stopped original nodes."""
    cluster = PersistentCluster.create(folder / "cluster", 3)
    assert cluster.move_from_taken_ports(cluster.nodes) == []
    shutil.copytree(cluster.directory, folder / "copy")
    copy = PersistentCluster.find(folder / "copy")
    assert not {*copy.addresses.values()} & {*cluster.addresses.values()}  # also if never started
    assert copy.move_from_taken_ports(copy.nodes) == list(copy.nodes)
    assert not {*copy.addresses.values()} & {*cluster.addresses.values()}


def test_up_reports_the_nodes_started(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: "starting 1 nodes" was followed by "all nodes were running already"."""
    cluster = PersistentCluster.create(folder / "cluster", 1)
    (cluster.directory / "n1").mkdir()
    lock = lock_directory(cluster.directory / "n1")  # this process runs n1, so to speak
    monkeypatch.setattr(cluster_start, "SETTLE_S", 0)
    try:
        reported = splitbrain("cluster", "up", "--detach").stderr
    finally:
        os.close(lock)
    assert reported.splitlines()[0] == "all nodes are running already"
    assert "starting" not in reported
    assert "`splitbrain cluster down`, then" in reported  # the way out, if they are running in vain


def test_only_the_timeout_limits_retries(folder: Path) -> None:
    """Regression: during a long election, commands gave up before their --timeout."""

    async def retry(client: Any) -> bool:
        return all(client.budget.take() for _ in range(10_000))

    assert with_client(PersistentCluster.create(folder / "cluster", 1), 600, retry)


def test_undecodable_arguments_are_rejected(splitbrain: Splitbrain, folder: Path) -> None:
    PersistentCluster.create(folder / "cluster", 1)
    for words in (["put", "\udcff", "1"], ["put", "a", "\udcff"], ["watch", "\udcff"]):
        done = splitbrain("cluster", *words)
        assert (done.exit_code, "is not valid UTF-8" in done.stderr) == (2, True)


def test_a_wrong_parameter_is_refused_before_anything_starts(
    splitbrain: Splitbrain, folder: Path
) -> None:
    done = splitbrain("cluster", "up", "--set", "heartbeet=1ms")
    assert (done.exit_code, "unknown parameter 'heartbeet'" in done.stderr) == (2, True)
    assert not (folder / "cluster").exists()


@pytest.mark.parametrize(
    ("name", "value"),
    [("no_such_option", "5s"), ("keep_alive", "soon"), ("window", 0), ("pre_vote", [1])],
)
def test_a_wrong_parameter_in_the_manifest_is_the_users_error(
    name: str, value: object, splitbrain: Splitbrain, folder: Path
) -> None:
    cluster = PersistentCluster.create(folder / "cluster", 3, {name: value})
    written = cluster.manifest.read_text()
    for words in (["up", "--detach"], ["add"], ["rescue", "n1"]):
        done = splitbrain("cluster", *words)
        assert done.exit_code == 2
        assert str(Path("cluster/cluster.json")) in done.stderr and name in done.stderr
        assert "usage" not in done.stderr
    assert splitbrain("cluster", "down").exit_code == 0
    assert not list(cluster.directory.glob("*.log"))  # no node was launched
    assert cluster.manifest.read_text() == written


def test_an_edit_that_breaks_the_manifest_is_reported(splitbrain: Splitbrain, folder: Path) -> None:
    cluster = PersistentCluster.create(folder / "cluster", 1)
    edited = cluster.manifest.read_text().replace('"trailing": 1000', '"trailing": 10,')
    cluster.manifest.write_text(edited)
    done = splitbrain("cluster", "add")
    assert "cluster.json is damaged" in done.stderr and "using its backup" in done.stderr


def test_set_for_an_existing_cluster_names_the_file_to_edit(
    splitbrain: Splitbrain, folder: Path
) -> None:
    PersistentCluster.create(folder / "cluster", 1)
    done = splitbrain("cluster", "up", "--set", "keep_alive=5s")
    assert done.exit_code == 2
    assert f"{Path('cluster/cluster.json')} and restart each node" in done.stderr


def test_a_cluster_that_is_down_says_so(splitbrain: Splitbrain, folder: Path) -> None:
    PersistentCluster.create(folder / "cluster", 3)
    done = splitbrain("cluster", "get", "x")
    assert (done.exit_code, "the cluster is down" in done.stderr) == (2, True)
    done = splitbrain("cluster", "up", "--nodes", "5")
    assert "holds a cluster of 3 nodes, and --nodes is 5" in done.stderr
    assert splitbrain("cluster", "status").exit_code == 1


@pytest.mark.skipif(sys.platform != "linux", reason="Linux tells when a process ends")
def test_down_stops_nodes_that_are_still_starting(folder: Path) -> None:
    """Regression: Ctrl-C or `cluster down` right after `cluster up` left nodes running."""
    from splitbrain.sim.programs.linux.tracer.bindings import open_pidfd

    cluster = PersistentCluster.create(folder / "cluster", 1)
    cluster.launch("n1")
    process = open_pidfd(cluster._started["n1"])
    try:
        assert cluster.process_of("n1") is None
        assert cluster.down() == []
        assert select.select([process], [], [], 10)[0]
    finally:
        os.close(process)
        cluster.down()


@pytest.mark.slow
def test_membership_change_is_retried_after_a_lost_response(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`cluster remove` said "Deadline Exceeded" and exited with 2 though the node was removed."""
    PersistentCluster.create(folder / "cluster", 3)
    ends: list[Exception | None] = [
        IndeterminateError("n1: lost"),
        RetryableError("n1: not-leader"),
        None,
    ]

    def ask(*_: object) -> None:
        if end := ends.pop(0):
            raise end

    monkeypatch.setattr(cluster_members, "_ask", ask)
    monkeypatch.setattr(cluster_members, "leader_of", lambda *_: "n1")
    done = splitbrain("cluster", "remove", "n2")
    assert (done.exit_code, done.stdout) == (0, "n2 is no longer a member\n")
    ends += [IndeterminateError("n1: lost"), CommandError("n1: no")]
    done = splitbrain("cluster", "remove", "n3")
    assert (done.exit_code, "the request may have taken effect, or not" in done.stderr) == (4, True)


@pytest.mark.slow
def test_a_watch_waits_for_nodes_that_run_and_do_not_answer(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = PersistentCluster.create(folder / "cluster", 1)
    (cluster.directory / "n1").mkdir()
    lock = lock_directory(cluster.directory / "n1")  # this process runs n1, so to speak
    asked: list[object] = []

    def nobody(there: PersistentCluster) -> dict[str, dict[str, bool]]:
        asked.append(there)
        if len(asked) == 2:
            os.close(lock)  # now it has ended
        return {"n1": {"up": False}}

    monkeypatch.setattr(cluster_data, "statuses", nobody)
    done = splitbrain("cluster", "watch")
    assert (done.exit_code, len(asked)) == (2, 2)
    assert "no node answers; run `splitbrain cluster up` to start the nodes" in done.stderr


def test_unkillable_process_is_reported(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: `cluster down` hung on a process blocked in the kernel."""
    cluster = PersistentCluster.create(folder / "cluster", 2)
    (cluster.directory / "n2").mkdir()
    lock = lock_directory(cluster.directory / "n2")  # this process runs n2, so to speak
    sent: list[int] = []
    monkeypatch.setattr(persistent_cluster, "_signal", lambda pid, number: sent.append(number))
    monkeypatch.setattr(PersistentCluster.down, "__kwdefaults__", {"patience_s": 0, "killed_s": 0})
    try:
        done = splitbrain("cluster", "down")
    finally:
        os.close(lock)
    assert (done.exit_code, sent[-1]) == (3, signal.SIGKILL)
    assert f"n2 (process {os.getpid()}): still running after SIGKILL" in done.stderr
    assert splitbrain("cluster", "down").exit_code == 0


@pytest.fixture
def running_cluster(splitbrain: Splitbrain, folder: Path) -> Iterator[Path]:
    assert splitbrain("cluster", "up", "--detach").exit_code == 0
    yield folder / "cluster"
    splitbrain("cluster", "down")


def status(splitbrain: Splitbrain) -> Any:
    return json.loads(splitbrain("cluster", "status", "--json").stdout)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_cluster_lifecycle_end_to_end(splitbrain: Splitbrain, running_cluster: Path) -> None:
    """Covers keys, a crash, a new member, a leadership transfer, a removal and a full restart."""

    def call(*words: str) -> tuple[int, str]:
        done = splitbrain("cluster", *words)
        return done.exit_code, done.stdout.strip()

    assert call("get", "a") == (1, "")
    assert call("put", "a", "1") == (0, "")
    assert call("cas", "a", "2", "3") == (1, "")
    assert call("cas", "a", "1", "two") == (0, "")
    assert json.loads(call("get", "a", "--json")[1])["answer"] == "two"
    reported = status(splitbrain)
    leader = reported["leader"]
    state = reported["nodes"][leader]
    assert (state["role"], state["voted_for"], state["staging"]) == ("leader", leader, None)
    assert sorted(state["match_index"]) == ["n1", "n2", "n3"]
    assert (
        state["match_index"][leader] == state["commit_index"] >= 4
    )  # the term's first, put, cas, cas
    pid = lock_holder(running_cluster / leader)
    assert pid is not None
    os.kill(pid, signal.SIGKILL)
    assert call("get", "a") == (0, "two")
    assert call("up", "--detach")[0] == 0
    assert call("add") == (
        0,
        f"n4 is a member, at {PersistentCluster.find(running_cluster).addresses['n4']}",
    )
    PersistentCluster.find(running_cluster).join()  # as `add` does, and then it is killed
    assert "n5 is a member now" in splitbrain("cluster", "up", "--detach").stderr
    assert call("remove", "n5") == (0, "n5 is no longer a member")
    assert call("transfer", "n4") == (0, "n4 leads")
    assert call("remove", leader) == (0, f"{leader} is no longer a member")
    reported = status(splitbrain)
    assert (reported["works"], leader in reported["nodes"]) == (True, False)
    assert call("delete", "a") == (0, "")
    assert call("put", "b", "stays") == (0, "")
    assert call("down")[0] == 0
    assert all(lock_holder(running_cluster / node) is None for node in reported["nodes"])
    assert call("up", "--detach")[0] == 0
    assert call("get", "b") == (0, "stays")
    done = splitbrain("cluster", "transfer", "n9")
    assert (done.exit_code, "there is no node 'n9'" in done.stderr) == (2, True)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_watch_survives_replacement_of_all_nodes(
    splitbrain: Splitbrain, start: Callable[..., subprocess.Popen[str]], running_cluster: Path
) -> None:
    """Regression: changes did not wait for a new leader, and the watch missed new nodes."""
    watch = start("cluster", "watch")
    assert watch.stdout is not None and watch.stderr is not None
    try:
        assert watch.stderr.readline() == "watching at n1\n"
        for words in (["add"], ["transfer", "n1"], *(["remove", f"n{i}"] for i in (1, 2, 3))):
            done = splitbrain("cluster", *words)
            assert (done.exit_code, done.stderr) == (0, "")
        while "watching at n4" not in (line := watch.stderr.readline()):
            assert line, "the watch has ended"
        assert splitbrain("cluster", "put", "a", "1").exit_code == 0
        assert watch.stdout.readline() == "a = 1\n"
    finally:
        watch.terminate()
        watch.communicate()


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_lost_majority_is_reported(splitbrain: Splitbrain, running_cluster: Path) -> None:
    assert splitbrain("cluster", "put", "a", "1").exit_code == 0
    for node in ("n1", "n2"):
        assert splitbrain("cluster", "down", "--node", node).exit_code == 0
    done = splitbrain("cluster", "get", "a", "--timeout", "1")
    assert done.exit_code == 2
    assert "no leader: 1 of 3 nodes answer, a quorum is 2" in done.stderr


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_documented_cluster_commands_work(splitbrain: Splitbrain, folder: Path) -> None:
    text = (ROOT / "docs" / "cluster-reference.md").read_text(encoding="utf-8")
    # test_cluster_faults.py runs the guide's demonstration and this page's client.
    text = text.partition("## Run a Raft key-value store\n")[2].partition("\n## ")[0]
    lines = re.findall(r"^\$ splitbrain (cluster .*?)(?:\s+# exit (\d+))?$", text, re.MULTILINE)
    assert len(lines) == 10
    try:
        for line, code in lines:
            done = splitbrain(*line.split())
            assert done.exit_code == int(code or 0), (line, done.output)
    finally:
        splitbrain("cluster", "down")


@pytest.mark.slow
def test_closing_the_terminal_stops_the_nodes(start, folder: Path) -> None:
    def with_terminal() -> None:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)  # the tests may run under nohup

    with start("cluster", "up", "--nodes", "1", preexec_fn=with_terminal) as child:
        try:
            assert any("Ctrl-C" in line for line in child.stderr)
            child.stderr.close()  # nothing can be printed any more
            child.send_signal(signal.SIGHUP)
            child.wait(60)
        finally:
            child.kill()
            left_running = PersistentCluster.find(folder / "cluster").down()
    assert left_running == []
