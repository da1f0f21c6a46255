"""``splitbrain cluster``: faults, and the manual's demonstration and plain client."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time

import pytest

from splitbrain.cli.real_cluster import cluster_faults
from splitbrain.cli.real_cluster.cluster_common import followed_leader, with_client
from splitbrain.cli.real_cluster.cluster_faults import fault_lines, faults_in_force
from splitbrain.grpc_demo import certificates
from splitbrain.grpc_demo.credentials import CLIENT, NODE
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from splitbrain.protocols.machines.kv import Get, Put
from tests.cli.conftest import environment, folder, splitbrain, start
from tests.docs.manual import PAGES, save_files, shown_exit_code
from tests.grpc_demo.protoc import protoc_folder

pytestmark = pytest.mark.moderate


__all__ = ["environment", "folder", "splitbrain", "start"]  # fixtures

NO_FAULTS = {"paused": [], "cut": {}, "other": {}, "unknown": []}


@pytest.fixture
def cluster(splitbrain):
    """Run ``splitbrain cluster``, and stop the nodes after the test."""
    yield lambda line: splitbrain("cluster", *line.split())
    splitbrain("cluster", "down")


def status(cluster):
    return json.loads(cluster("status --json").stdout)


@pytest.mark.parametrize(
    ("groups", "code", "text"),
    [
        ("leader", 0, "n2 | n1,n3,n4"),
        ("n1,leader n4", 0, "n1,n2 | n4 | n3"),
        ("n1,n2 n3,n4", 0, "n1,n2 | n3,n4\n"),
        ("n2 leader", 2, "n2 is named twice"),
        ("n1,n2,n3,n4", 2, "needs two groups"),
        ("n1,", 2, "there is no node ''"),
        ("n7", 2, "there is no node 'n7'"),
    ],
)
def test_partition_resolves_its_groups(groups, code, text, splitbrain, folder, monkeypatch):
    stopped, sent = PersistentCluster.create(folder / "cluster", 4), []
    monkeypatch.setattr(cluster_faults, "_running_cluster", lambda _: stopped)
    monkeypatch.setattr(cluster_faults, "leader_of", lambda *_: "n2")
    monkeypatch.setattr(cluster_faults, "_set_rules", lambda _, rules: sent.extend(rules))
    done = splitbrain("cluster", "partition", *groups.split())
    assert (done.exit_code, text in done.output, bool(sent)) == (code, True, code == 0)


def test_faults_need_a_running_cluster(cluster, folder):
    PersistentCluster.create(folder / "cluster", 2)
    for line in ("crash n1", "kill leader", "partition n1", "pause n1", "heal"):
        done = cluster(line)
        assert (done.exit_code, "the cluster is down" in done.stderr) == (2, True)


def test_a_link_is_cut_only_if_one_of_its_ends_has_the_rule():
    rule = {"src": {"ids": ["n1"]}, "dst": {"ids": ["n2", "n3"]}, "cut": True}
    nodes = {
        "n1": {"up": True, "faults": {}},  # restarted, like n3
        "n2": {"up": True, "faults": {"rules": [rule, {"cut": True, "times": 1}]}},
        "n3": {"up": True, "faults": {}},
        "n4": {"up": True, "faults": None},
        "n5": {"up": False, "paused": True},
    }
    faults = faults_in_force(nodes)
    assert faults == {
        "paused": ["n5"],
        "cut": {"n1": ["n2"]},
        "other": {"n2": [{"network": {"cut": True, "times": 1}}]},
        "unknown": ["n4"],
    }
    assert len(list(fault_lines(faults))) == 4


def test_a_deposed_leader_is_not_reported_as_the_leader():
    nodes = {
        "n1": {"role": "leader", "leader": "n1"},
        "n2": {"role": "follower", "leader": "n1"},
        "n3": {"role": "leader", "leader": "n3"},
    }
    assert followed_leader(nodes) == "n1"
    assert followed_leader({**nodes, "n2": {"up": False}}) is None


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_faults_need_an_administrator_and_bytes_print_as_base64(cluster, start, folder):
    """One test, because starting the nodes is most of its cost."""
    assert cluster("up --nodes 2 --detach").exit_code == 0
    running = PersistentCluster.find(folder / "cluster")
    with start("cluster", "watch", "--json") as watch:
        try:
            assert watch.stderr.readline().startswith("watching at")
            assert with_client(running, 60, lambda c: c.call(Put("k", b"\xff\0"))).kind == "ok"
            assert json.loads(watch.stdout.readline())["value"] == {"base64": "/wA="}
        finally:
            watch.terminate()
    assert json.loads(cluster("get k --json --timeout 60").stdout)["answer"] == {"base64": "/wA="}

    for role, name in ((CLIENT, "alice"), (NODE, "n2")):
        shown = certificates.Authority(running.certificates).credentials(role, name)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(PersistentCluster, "_ensure_certificates", lambda _, shown=shown: shown)
            for line in ("partition n1", "pause n1", "heal"):
                done = cluster(line)
                assert (done.exit_code, "requires the role admin" in done.stderr) == (2, True)
    assert status(cluster)["faults"] == NO_FAULTS

    with running.blocking_channel("n1") as channel:
        AdminStub(channel).SetClock(admin_pb2.SetClockRequest(ppm=5), timeout=60)
        AdminStub(channel).SetDisk(admin_pb2.SetDiskRequest(torn=True), timeout=60)
    for line in ("pause n2", "pause n2", "partition n2"):
        assert cluster(line).exit_code == 0
    assert status(cluster)["faults"] == {
        "paused": ["n2"],
        "cut": {"n1": ["n2"], "n2": ["n1"]},
        "other": {"n1": [{"clock": {"ppm": 5}}, {"disk": {"torn": True}}]},
        "unknown": [],
    }
    assert "n2 is paused" in cluster("add").stderr
    assert not (folder / "cluster" / "n3").exists()


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_acknowledged_writes_survive_a_crash_of_the_leader(cluster, folder):
    def write(line):
        done = cluster(f"{line} --timeout 60")
        assert (done.exit_code, done.stdout) == (0, "")
        return re.fullmatch(r"ok \(leader (n\d)(, term \d+)?\)\n", done.stderr)[1]

    assert cluster("up --detach").exit_code == 0
    for line in ("put before 1", "put swapped old", "put deleted 1"):
        write(line)
    done = cluster("crash leader")
    crashed = re.fullmatch(r"crashed: (n\d)\n", done.stdout)[1]
    assert "`splitbrain cluster up --detach`" in done.stderr
    assert re.search(rf"{crashed} +– +down", cluster("status").stdout)
    assert f"{crashed} is down" in cluster(f"kill {crashed}").stderr
    for line in ("put during 2", "cas swapped old new", "delete deleted"):
        assert write(line) != crashed
    for line in ("cas swapped old newer", "delete deleted"):
        done = cluster(f"{line} --timeout 60")
        assert (done.exit_code, "ok" in done.stderr) == (1, False)

    assert cluster("up --detach").exit_code == 0
    running = PersistentCluster.find(folder / "cluster")
    assert running.nodes == ("n1", "n2", "n3")  # a node without its disk would be replaced

    async def read(client):
        keys = ("before", "during", "swapped", "deleted")
        return [((await client.call(Get(key))).value, client.servers.current) for key in keys]

    servers = set()
    while servers != {crashed}:  # only a leader answers, and an election may depose it
        cluster(f"transfer {crashed}")
        values, answered = zip(*with_client(running, 60, read), strict=True)
        assert values == ("1", "2", "new", None)
        servers = set(answered)


def steps(page, heading):
    """Return the commands in a section of the manual, each with the output shown below it."""
    section = PAGES[page].partition(f"## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"^\$ (.+)\n((?:(?!\$ |```).*\n)*)", section, re.MULTILINE)


def is_shown(shown, printed):
    """Compare outputs, ignoring the numbers, the alignment and the order of lines."""

    def lines(text):
        released = re.sub(r"\.dev\d+", "", text)  # the manual shows a release's version
        return {" ".join(re.sub(r"\d+", "0", line).split()) for line in released.splitlines()}

    return lines(shown) <= lines(printed)


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_documented_demonstration_works(cluster, start):
    isolated = watch = None
    try:
        for line, shown in steps("cluster", "A five-minute demonstration"):
            words = line.removeprefix("splitbrain cluster ").partition("#")[0].strip()
            if words.startswith("sleep "):
                time.sleep(float(words.removeprefix("sleep ")))
                continue
            patient = " --timeout 60" if re.fullmatch(r"put .*|get \w+", words) else ""
            done = cluster(words + patient)
            while words == "status" and (done.exit_code or not is_shown(shown, done.stdout)):
                time.sleep(0.2)  # until the isolated leader has stepped down
                done = cluster(words)
            assert done.exit_code == shown_exit_code(line), (line, done.output)
            assert is_shown(shown, done.stdout), (line, done.stdout)
            if words == "partition leader":
                isolated = done.stdout.split()[1]
                watch = start("cluster", "status", "--watch", "--json")
            elif words == "status":
                seen = next(
                    one
                    for one in map(json.loads, watch.stdout)
                    if one["leader"] not in (None, isolated)
                )
                old, new = seen["nodes"][isolated], seen["nodes"][seen["leader"]]
                assert old["current_term"] < new["current_term"]
                assert len(seen["faults"]["cut"][isolated]) == 2
                watch.terminate()
            elif words == "heal":
                assert status(cluster)["faults"] == NO_FAULTS
    finally:
        if watch is not None:
            watch.terminate()
            watch.communicate()
    assert isolated is not None


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_documented_client_works_with_generated_code(cluster, folder, tmp_path_factory):
    """The client runs in the compiler's environment, which does not have splitbrain."""
    python = protoc_folder(tmp_path_factory) / "env" / "bin" / "python"
    save_files("cluster-reference", folder)
    outputs = []
    for line, shown in steps("cluster-reference", "Write your own client"):
        program, *words = line.split()
        if program == "splitbrain":
            command, _, file = line.removeprefix("splitbrain cluster ").partition(" > ")
            done = cluster(command)
            assert done.exit_code == 0, (line, done.output)
            if file:
                (folder / file).write_text(done.stdout, encoding="utf-8")
        else:
            interpreter = sys.executable if "splitbrain" in line else python
            outputs.append(subprocess.check_output([interpreter, *words], text=True))
            assert is_shown(shown, outputs[-1])
    assert outputs.count("hello, world\n") == 2
