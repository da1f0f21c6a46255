"""Upgrade a real cluster of an older release node by node under load, as the manual describes.

Each release has its own environment. Every step waits for a condition, not for a time.
"""

from __future__ import annotations

import json
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cached_property
from pathlib import Path

import grpc
import pytest

import splitbrain as sb
from splitbrain.cli.real_cluster.cluster_common import statuses, with_client
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2 import (
    SetPeerRequest,
    SnapshotRequest,
    TransferLeadershipRequest,
)
from splitbrain.grpc_demo.protos.splitbrain.v1.admin_pb2_grpc import AdminStub
from tests.installation import ROOT, built_wheel, install, must, user_environment
from tests.release import kv_load

pytestmark = [pytest.mark.slow, pytest.mark.long]

OLD_VERSIONS = {
    "4b29ed2": None,
    "d67757be": "0.3.0",
    "3308a4ea": "0.4.0",
    "75ed3dd2": "0.5.0",
    "6e3e0986": "0.6.0",
    "53a1f651": "0.7.0",
    "4e94e5e5": "0.8.0",
    "c9542188": "0.9.0",
    "321c06e9": "1.0.0",
    "4b54edea": "1.1.0",
    "0ecac83f": "1.2.0",
    "b09aec602": "1.3.0",
    "33c885eb3": "2.0.0",
}
"""The commit of each old release, and the version that its nodes report; 0.2 reports none."""
WRITES = 20
"""Writes that the clients of each release must complete in every state of the cluster."""
PATIENCE_S = 180
SNAPSHOT_BUG = """
from splitbrain.protocols.machines.kv import KeyValueStore

from_parts = KeyValueStore.from_parts
KeyValueStore.from_parts = staticmethod(lambda parts: from_parts(tuple(parts)[1:]))
"""
"""A ``sitecustomize`` module that makes a node drop the first chunk of a received snapshot."""


@pytest.fixture(scope="module", params=OLD_VERSIONS)
def old_commit(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def releases(old_commit: str, tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """The ``bin`` folders of the old and the new release."""
    folder = tmp_path_factory.mktemp("releases")
    must("git", "archive", "--prefix=source/", "-o", folder / "old.tar", old_commit, cwd=ROOT)
    must("tar", "xf", "old.tar", cwd=folder)
    source, wheel = folder / "source", built_wheel(tmp_path_factory)
    return {
        "old": install(folder / "old", "uv", "-c", source / "constraints.txt", f"{source}[grpc]"),
        "new": install(folder / "new", "uv", "-c", ROOT / "constraints.txt", f"{wheel}[grpc]"),
    }


def wait_for(goal: str, reached: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not reached():
        assert time.monotonic() < deadline, f"timed out waiting for {goal}"
        time.sleep(0.2)


class Deployment:
    """A cluster that is operated through the command line of either release."""

    def __init__(self, releases: dict[str, Path], old_commit: str, folder: Path) -> None:
        self.releases, self.folder = releases, folder
        self.versions = {"old": OLD_VERSIONS[old_commit], "new": sb.__version__}
        self.audit_reads: list[dict] = []

    @cached_property
    def cluster(self) -> PersistentCluster:
        return PersistentCluster.find(self.folder / "cluster")

    def command(self, release: str, line: str, **variables: str) -> str:
        program = self.releases[release] / "splitbrain"
        vars(self).pop("cluster", None)  # the command may change the manifest
        return must(program, "cluster", *line.split(), cwd=self.folder, **variables)

    @contextmanager
    def load(self) -> Iterator[None]:
        """Run clients of both releases."""
        with ExitStack() as stack:
            clients = []
            for release, scripts in self.releases.items():
                client = subprocess.Popen(
                    [scripts / "python", kv_load.__file__, self.folder / "cluster", release],
                    stdin=subprocess.PIPE,
                    stdout=stack.enter_context((self.folder / f"{release}.jsonl").open("w")),
                    env=user_environment(),
                )
                clients.append(stack.enter_context(client))
            self.wait_for_writes()
            yield
        assert [client.returncode for client in clients] == [0, 0]

    def operations(self, *releases: str) -> list[dict]:
        texts = [(self.folder / f"{name}.jsonl").read_text() for name in releases or self.releases]
        return [json.loads(line) for text in texts for line in text.split("\n")[:-1]]

    def writes(self, kind: str, *releases: str) -> list[dict]:
        return [op for op in self.operations(*releases) if op["value"] and op["kind"] == kind]

    def wait_for_writes(self) -> None:
        since = kv_load.now_us()

        def count(release: str) -> int:
            return sum(op["start"] > since for op in self.writes("ok", release))

        wait_for("acknowledged writes", lambda: min(map(count, self.releases)) >= WRITES)

    def status(self, node: str) -> dict:
        found: dict = {}
        wait_for(node, lambda: found.update(statuses(self.cluster)[node]) or found["up"])
        return found

    def request(self, node: str, method: str, request: object) -> bool:
        """Send an admin request once, and return whether it succeeded."""
        with self.cluster.blocking_channel(node) as channel, suppress(grpc.RpcError):
            getattr(AdminStub(channel), method)(request, timeout=10)
            return True
        return False

    def log_range(self, node: str) -> list[int]:
        return [int(index) for index in self.status(node)["log"].split("..")]

    def stop(self, node: str) -> None:
        print(f"stopping {node}, a {self.status(node)['role']}")
        self.command("new", f"down --node {node}")
        assert self.cluster.process_of(node) is None
        self.wait_for_writes()

    def start(self, node: str, release: str, **variables: str) -> None:
        if self.versions[release] is not None:
            self.command(release, "up --detach", **variables)
            return
        # Under load, the command of 0.2 may mistake the node for an old copy and replace it.
        program = (
            "from pathlib import Path; from splitbrain.grpc_demo.standing import StandingCluster\n"
            f"assert not StandingCluster.find(Path('cluster')).up([{node!r}])"
        )
        must(self.releases[release] / "python", "-c", program, cwd=self.folder)

    def start_from_snapshot(self, node: str, release: str, **variables: str) -> None:
        """Start a stopped node once its peers have discarded the entries that it lacks."""
        peers = [peer for peer in self.cluster.nodes if peer != node]
        needed = max(self.log_range(peer)[1] for peer in peers) + 1

        def discard(peer: str) -> bool:
            address = self.cluster.addresses[node]
            return (
                self.request(peer, "Snapshot", SnapshotRequest())
                and self.log_range(peer)[0] > needed
                # Otherwise the transport's queue would still deliver the entries.
                and self.request(peer, "SetPeer", SetPeerRequest(node=node))
                and self.request(peer, "SetPeer", SetPeerRequest(node=node, address=address))
            )

        wait_for("log compaction", lambda: all(map(discard, peers)))
        self.start(node, release, **variables)
        # Automatic snapshots are off, so only an installed one shortens the node's log.
        wait_for(f"{node} to install a snapshot", lambda: self.log_range(node)[0] > needed)
        print(f"{node} ({release}) installed a snapshot; its log is {self.status(node)['log']}")

    def while_leading(self, node: str, *actions: Callable[[], None]) -> None:
        """Run the actions within one term of ``node``, repeating them after an election."""

        def attempt() -> bool:
            before = self.status(node)
            if before["role"] != "leader":
                if leader := before["leader"]:
                    self.request(leader, "TransferLeadership", TransferLeadershipRequest(to=node))
                return False
            for action in actions:
                action()
            after = self.status(node)
            return (after["role"], after["current_term"]) == ("leader", before["current_term"])

        wait_for(f"{node} to lead", attempt)

    def audit(self) -> None:
        """Read every key: acknowledged writes occur once, failed ones never, none twice."""
        acknowledged, failed = self.writes("ok"), self.writes("fail")
        keys = {op["key"] for op in self.operations()}
        values: dict[str, str] = {}

        async def read(client) -> bool:
            for key in sorted(keys - values.keys()):
                op = await kv_load.perform(client, "audit", key)
                if op["kind"] != "ok":
                    return False
                self.audit_reads.append(op)
                values[key] = op["result"] or ""
            return True

        wait_for("a read of every key", lambda: with_client(self.cluster, 10, read))
        stored = Counter(f"{word} " for value in values.values() for word in value.split())
        assert not [op for op in acknowledged if op["value"] not in stored], "lost writes"
        assert not [op for op in failed if op["value"] in stored], "failed writes took effect"
        assert set(stored.values()) == {1}, "duplicated writes"

    def verify(self, **expected: str) -> None:
        """Check each node's release; then let each lead, in the given order, and audit its data."""
        assert set(self.cluster.nodes) == set(expected), "a node was replaced"
        for node, release in expected.items():
            pid = str(self.cluster.process_of(node))
            command = must("ps", "-ww", "-o", "args=", "-p", pid, cwd=self.folder)
            assert command.startswith(str(self.releases[release]))
            assert self.status(node)["version"] == self.versions[release]
            self.while_leading(node, self.wait_for_writes, self.audit)
        print(f"{dict(sorted(expected.items()))}: each led; {len(self.writes('ok'))} writes so far")

    def check_linearizability(self) -> sb.HistoryResult:
        lines = [{"splitbrain_history": 1, "model": "kv"}, *self.operations(), *self.audit_reads]
        path = self.folder / "history.jsonl"
        path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return sb.check_history(path, budget=10_000_000)


@pytest.fixture
def deployment(releases: dict[str, Path], old_commit: str, tmp_path: Path) -> Iterator[Deployment]:
    deployment = Deployment(releases, old_commit, tmp_path)
    try:
        deployment.command(
            "old", "up --detach --set trailing=5 --set chunk=2 --set snapshot_every=0"
        )
        yield deployment
    finally:
        deployment.cluster.down()


def test_rolling_upgrade_under_load_loses_no_write(deployment: Deployment) -> None:
    with deployment.load():
        deployment.verify(n1="old", n2="old", n3="old")

        # A follower, which then needs an old node's snapshot.
        deployment.stop("n1")
        deployment.start_from_snapshot("n1", "new")
        deployment.verify(n1="new", n3="old", n2="old")

        # The leader, which recovers from the snapshot and log that the old release wrote.
        deployment.stop("n2")
        deployment.command("new", "up --detach")
        deployment.verify(n3="old", n1="new", n2="new")

        # The last old node falls behind and needs a new node's snapshot.
        deployment.stop("n3")
        deployment.start_from_snapshot("n3", "old")
        deployment.verify(n1="new", n2="new", n3="old")

        deployment.stop("n3")  # the leader again
        deployment.command("new", "up --detach")
        deployment.verify(n1="new", n2="new", n3="new")

        # A rollback: the old release reads the new one's disk.
        deployment.stop("n1")
        deployment.start("n1", "old")
        deployment.verify(n1="old", n2="new", n3="new")

    deployment.command("new", "down")
    deployment.command("new", "up --detach")
    for node in deployment.cluster.nodes:
        deployment.while_leading(node, deployment.audit)
    result = deployment.check_linearizability()
    assert result.passed, result
    print(deployment.command("new", "status"), result)
    for release in deployment.releases:
        counts = {kind: len(deployment.writes(kind, release)) for kind in ("ok", "fail", "info")}
        print(f"writes of {release} clients: {counts}")


def test_upgrade_to_a_release_that_misreads_snapshots_is_caught(deployment: Deployment) -> None:
    (deployment.folder / "sitecustomize.py").write_text(SNAPSHOT_BUG)
    with deployment.load():
        deployment.stop("n1")
        deployment.start_from_snapshot("n1", "new", PYTHONPATH=str(deployment.folder))
        with pytest.raises(AssertionError, match="lost writes"):
            deployment.verify(n1="new", n2="old", n3="old")
    assert isinstance(deployment.check_linearizability().verdict, sb.Violated)
