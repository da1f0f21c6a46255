"""Replaying a node's recorded inputs through `splitbrain.protocols.step` gives equal effects."""

from __future__ import annotations

import base64
import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.recording import Recorder, read, replay
from splitbrain.protocols.api import MS, SECOND, Context, on, process, volatile
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.paxos import PaxosServer, Propose
from splitbrain.protocols.consensus.raft.messages import AppendEntries
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.step import Receive
from splitbrain.protocols.values import Map
from tests.runtimes import HostRuntime

pytestmark = pytest.mark.moderate


NODES = ("n1", "n2", "n3")


def raft(made: HostRuntime) -> None:
    for number in range(1, 60):
        request = Request("c1", 1, number, Put(f"k{number % 5}", number), number - 1)
        for node in NODES:
            call = made.hosts[node].deliver
            made.at(SECOND + number * 20 * MS, lambda c=call, r=request: c("c1", r))
    made.at(1500 * MS, lambda: made.crash("n2"))
    made.at(1800 * MS, lambda: made.recover("n2"))


def rumor(made: HostRuntime) -> None:
    for number in range(8):
        made.at(number * 100 * MS, lambda n=number: made.invoke(NODES[n % 3], Publish(f"r{n}")))


def transactions(made: HostRuntime) -> None:
    """Money moves between three shards; one of them is down while it is in doubt."""
    everybody = Transact(write=Map({"n1/a": 100, "n2/b": 100, "n3/c": 100}))
    made.at(100 * MS, lambda: made.invoke("n1", everybody))
    for number in range(30):
        payer = ("n1/a", "n2/b")[number % 2]
        move = Transact(read=("n3/c",), add=Map({payer: -1, "n3/c": 1}))
        made.at(SECOND + number * 37 * MS, lambda n=number, t=move: made.invoke(NODES[n % 2], t))
    made.at(1500 * MS, lambda: made.crash("n3"))
    made.at(1800 * MS, lambda: made.recover("n3"))


def proposals(made: HostRuntime) -> None:
    """Two proposers at once, and an acceptor that comes back."""
    made.at(100 * MS, lambda: made.invoke("n1", Propose("red")))
    made.at(101 * MS, lambda: made.invoke("n2", Propose("blue")))
    made.at(112 * MS, lambda: made.crash("n3"))
    made.at(500 * MS, lambda: made.recover("n3"))
    made.at(SECOND, lambda: made.invoke("n3", Propose("green")))


def nothing(made: HostRuntime) -> None:
    made.at(SECOND, lambda: made.crash("n3"))


def others(me: str) -> tuple[str, ...]:
    return tuple(n for n in NODES if n != me)


PROCESSES: dict[str, tuple[Callable[[str], Any], Callable[[HostRuntime], None], int]] = {
    "raft": (lambda me: RaftServer(me=me, members=NODES), raft, 300),
    "heartbeat": (
        lambda me: PushHeartbeat(me=me, peers=others(me), interval_us=100 * MS),
        nothing,
        60,
    ),
    "rumor": (
        lambda me: RumorMongering(me=me, members=NODES, period_us=50 * MS, counting="coin"),
        rumor,
        50,
    ),
    "two-phase commit": (
        lambda me: TwoPhaseCommit(me=me, members=NODES, vote_timeout_us=200 * MS),
        transactions,
        120,
    ),
    "paxos": (
        lambda me: PaxosServer(
            me=me, peers=others(me), retry_least_us=100 * MS, retry_most_us=300 * MS
        ),
        proposals,
        20,
    ),
}


def recorded(directory: Path, name: str) -> list[Path]:
    make, drive, _ = PROCESSES[name]
    made = HostRuntime(directory, {n: make(n) for n in NODES}, sync_us=2 * MS, record=True)
    try:
        drive(made)
        made.run_until(4 * SECOND)
    finally:
        made.close()
    return sorted(directory.glob("*.jsonl"))


@pytest.mark.slow
@pytest.mark.parametrize("name", PROCESSES)
def test_recorded_inputs_replayed_through_the_step_give_byte_equal_effects(
    name: str, tmp_path: Path
) -> None:
    files = recorded(tmp_path, name)
    assert len(files) == len(NODES)
    steps = 0
    for path in files:
        count, wrong = replay(path)
        assert wrong == []
        steps += count
    assert steps >= PROCESSES[name][2]


@pytest.mark.slow
def test_recording_contains_incarnations_and_every_event_kind(tmp_path: Path) -> None:
    texts = [path.read_text() for path in recorded(tmp_path, "raft")]
    lines = [json.loads(line) for text in texts for line in text.splitlines()]
    lives = [line for line in lines if "schema" in line]
    assert len(lives) == 4  # n2 had two
    events = {line["event"]["$"] for line in lines if "event" in line}
    assert events == {"Start", "Receive", "Fire"}
    effects = {effect["$"] for line in lines if "effects" in line for effect in line["effects"]}
    assert effects >= {"Send", "SetTimer", "CancelTimer", "Observe"}


@process(clock=True)
class Forgetful(RaftServer):
    """A Raft variant that acknowledges AppendEntries without storing them, so replay diverges."""

    @on(AppendEntries)
    def receive_append_entries(self, ctx: Context, src: str, m: AppendEntries) -> None:
        self.postpone_election(ctx)


@pytest.mark.slow
def test_another_protocol_does_not_replay(tmp_path: Path) -> None:
    path = recorded(tmp_path, "raft")[0]
    _, wrong = replay(path, Forgetful)
    assert wrong
    assert isinstance(wrong[0].event, Receive)


@process
class Gambler(PushHeartbeat):
    """A nondeterministic process whose randomness affects its state but not its effects."""

    luck: float = volatile(0.0)

    def on_start(self, ctx: Context) -> None:
        super().on_start(ctx)
        self.luck = random.random()


@pytest.mark.slow
def test_a_state_that_differs_is_found(tmp_path: Path) -> None:
    made = HostRuntime(
        tmp_path, {"n1": Gambler(me="n1", peers=(), interval_us=MS)}, sync_us=MS, record=True
    )
    made.run_until(SECOND)
    made.close()
    _, wrong = replay(tmp_path / "n1.steps.jsonl")
    assert wrong and {mismatch.replayed for mismatch in wrong} == {("luck",)}


def test_a_restart_discards_the_line_that_a_kill_tore(tmp_path: Path) -> None:
    path, node = tmp_path / "n1.steps.jsonl", RaftServer(me="n1", members=NODES)
    for _ in range(3):
        recorder = Recorder(path, Codec.for_process(RaftServer), "n1")
        recorder.begin(node)
        recorder.close()
        with path.open("ab") as file:
            file.write(b'{"step":1,"at_')
    assert [record.process.me for record in read(path)] == ["n1"] * 3


@pytest.mark.slow
def test_replay_detects_a_forged_effect_and_skips_a_truncated_line(tmp_path: Path) -> None:
    path = recorded(tmp_path, "raft")[0]
    lines = path.read_bytes().splitlines(keepends=True)
    whole, _ = replay(path)
    path.write_bytes(b"".join(lines)[:-5])
    assert replay(path) == (whole - 1, [])
    at = next(i for i, line in enumerate(lines) if i > 5 and b'"step"' in line)
    forged = json.loads(lines[at])
    forged["effects_bytes"] = base64.b64encode(b"\x01\x91\x00").decode()  # none at all
    if forged["effects_bytes"] == json.loads(lines[at])["effects_bytes"]:
        forged["effects_bytes"] = json.loads(lines[1])["effects_bytes"]
    lines[at] = json.dumps(forged).encode() + b"\n"
    path.write_bytes(b"".join(lines))
    assert [mismatch.line for mismatch in replay(path)[1]] == [at + 1]
    path.write_bytes(b"".join(lines[1:]))
    with pytest.raises(ValueError, match="first line has no 'schema' key"):
        replay(path)


@pytest.mark.slow
def test_raft_on_hosts_answers_its_clients(tmp_path: Path) -> None:
    """The replay tests would be vacuous if nothing had been committed."""
    answers: list[Any] = []
    make, drive, _ = PROCESSES["raft"]
    made = HostRuntime(tmp_path, {n: make(n) for n in NODES}, sync_us=2 * MS)
    transmit = made._transmit

    def listen(src: str, dst: str, message: Any) -> None:
        if type(message) is Response:
            answers.append(message)
        else:
            transmit(src, dst, message)

    made._transmit = listen  # type: ignore[method-assign]
    drive(made)
    made.run_until(4 * SECOND)
    done = {m.sequence for m in answers if m.outcome.kind == "ok"}
    made.close()
    assert len(done) > 20
