"""The kernel of a killed or paused program, with the other faults and the tools."""

import asyncio
import os
import random
from contextlib import closing, suppress
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.running import running
from splitbrain.sim.trace.read import read_trace
from tests.sim.programs.host.harness import cluster_of, simulate

pytestmark = pytest.mark.moderate


async def sleep_until(seconds):
    await asyncio.sleep(seconds - running.host.machine.node.cluster.now / 1e6)


async def server(node, action: str = ""):
    """Answer each connection at 1 s."""

    async def handle(reader, writer):
        with closing(writer):
            await sleep_until(1)
            if action in ("store", "store and exit"):
                with open("/data/value", "w") as file:
                    file.write("x")
                    file.flush()
                    os.fsync(file)
            writer.write(b"one")
            writer.write(b"two")
            if "exit" in action:
                running.host.crash_mid_step(exited=True)
            await reader.read()

    node.app = "serving"
    await asyncio.start_server(handle, port=80)


async def client(node, at: float = 0.5):
    await sleep_until(at)
    try:
        reader, writer = await asyncio.wait_for(asyncio.open_connection("n1", 80), 0.5)
        with closing(writer):
            while data := await reader.read(1):
                print(data.decode())
            print(".")
    except OSError as error:
        node.app = type(error).__name__
        print(node.app)


def run(*faults, seed=1, trace=True, parameters=None, **more):
    scenario = {
        "protocol": {"a": server, "b": client},
        "nodes": {"a": 1, "b": 1},
        "parameters": {"crash": "kill", **(parameters or {})},
        "link": {"latency": "1ms"},
        "faults": list(faults),
        "duration": "5s",
        **more,
    }
    return sb.run(scenario, seed, trace=trace)


def received(result, before_s=5):
    lines = ((t, seen) for t, _, seen, _ in result.observations if hasattr(seen, "stream"))
    return "".join(seen.text for t, seen in lines if seen.stream == "stdout" and t < before_s * 1e6)


LOSE_THE_ANSWER = {"at": "900ms", "until": "1100ms", "partition": [["n1"], ["n2"]]}
SLOW_DISK = {"disk": {"sync": "500ms"}, "parameters": {"action": "store"}}


@pytest.mark.parametrize("service", [{}, {"service": "5ms"}])
@pytest.mark.parametrize("at", ["0s", "200ms"])
@pytest.mark.parametrize(
    ("crash", "error"), [("kill", "ConnectionRefusedError"), ("power", "TimeoutError")]
)
def test_only_a_power_loss_is_silent(crash, error, at, service):
    result = run({"at": at, "crash": "n1"}, parameters={"crash": crash}, **service)
    assert received(result) == error


@pytest.mark.slow
def test_any_crash_draws_both_outcomes():
    runs = [run({"at": "0s", "crash": "n1"}, seed=n, parameters={"crash": "any"}) for n in range(8)]
    assert set(map(received, runs)) == {"ConnectionRefusedError", "TimeoutError"}


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "500ms"}}])
def test_exit_is_a_kill_after_the_last_write(disk):
    result = run(parameters={"crash": "power", "action": "store and exit"}, **disk)
    assert received(result) == "onetwo." and not result.cluster.nodes["n1"].up


@pytest.mark.parametrize("restart", [{}, {"for": "1ms"}, {"for": "2s"}])
def test_lost_data_and_fin_are_retransmitted_after_a_kill(restart):
    crash = {"at": "1050ms", "crash": "n1", **restart}
    traced, untraced = (run(LOSE_THE_ANSWER, crash, trace=trace) for trace in (True, False))
    assert received(traced, before_s=2) == "onetwo."
    assert untraced.cluster.network.sent == traced.cluster.network.sent


@pytest.mark.parametrize("service", [{}, {"service": "30ms"}])
def test_paused_node_retransmits(service):
    lose = LOSE_THE_ANSWER | {"until": "1200ms"}
    assert received(run(lose, {"at": "1100ms", "pause": "n1"}, **service)) == "onetwo"


def test_packet_that_waits_for_service_goes_to_the_kernel_at_a_pause():
    # The SYN arrives at 0.5 s and would be handled ten times 20 ms later.
    slow = {"at": "400ms", "slow": "n1", "factor": 10}
    result = run(slow, {"at": "600ms", "pause": "n1"}, service="20ms")
    first = next(one for one in result.cluster.recorder.events() if one.get("kernel"))
    assert (first["t"], first["value"]["kind"], received(result)) == (600_000, "syn", "")


def test_kernel_never_sends_an_answer_that_waits_for_the_disk():
    assert received(run({"at": "1100ms", "crash": "n1"}, **SLOW_DISK)) == "."
    paused = run({"at": "1100ms", "for": "2s", "pause": "n1"}, **SLOW_DISK)
    assert (received(paused, before_s=3), received(paused)) == ("", "onetwo")


@pytest.mark.parametrize(("escape", "expected"), [(0, "."), (1, "one."), (2, "onetwo.")])
def test_kill_inside_a_step_closes_after_the_segments_that_escaped(escape, expected):
    assert received(run({"at": "900ms", "crash": "n1", "escape": escape})) == expected


def test_kernel_step_triggers_no_fault():
    trigger = {"at": "0s", "after": {"node": "n1", "receives": "TcpControl"}, "crash": "n1"}
    result = run({"at": "100ms", "pause": "n1"}, trigger)
    assert result.cluster.nodes["n1"].up and received(result) == ""


def test_twin_serves_a_peer_that_also_reaches_the_killed_copy():
    twin = {"at": "100ms", "twin": "n1", "both_talk_to": ["n2"]}
    assert received(run(twin, {"at": "200ms", "crash": "n1"})) == "onetwo"


def test_node_that_has_left_takes_no_kernel_step():
    with cluster_of(n1=server, n2=client, crash="kill") as cluster:
        cluster.run_until(700 * sb.MS)
        cluster.leave("n1")
        sent = cluster.network.sent
        cluster.run_until(5 * sb.SECOND)
        assert cluster.network.sent == sent


def test_local_connection_survives_a_long_pause():
    answers = []

    async def main():
        async def handle(reader, writer):
            with closing(writer):
                answers.append(await reader.read())

        await asyncio.start_server(handle, port=80)
        _, writer = await asyncio.open_connection("localhost", 80)
        await asyncio.sleep(1)
        writer.write(b"x")
        cluster.engine.call_later(0, cluster.pause, "n1")
        await asyncio.sleep(2)
        writer.close()

    with cluster_of(n1=main) as cluster:
        cluster.run_until(60 * sb.MINUTE)
        cluster.resume("n1")
        cluster.run_until(61 * sb.MINUTE)
    assert answers == [b"x"]


def never_refused(state):
    return all(p.app != "ConnectionRefusedError" for p in state.processes)


@pytest.mark.slow
def test_trace_and_explanation_show_the_kernel_of_a_node_that_stays_down(tmp_path):
    result = run({"at": "100ms", "crash": "n1"}, checks=[{"always": {"that": never_refused}}])
    result.cluster.recorder.write(tmp_path / "trace.jsonl", result.end_us)
    late = [e for e in read_trace(tmp_path / "trace.jsonl").events if e["t"] > 100_000]
    assert [(e["node"], e.get("kernel")) for e in late if e["kind"] == "message"] == [
        ("n1", True),
        ("n2", None),
    ]
    assert not result.cluster.nodes["n1"].up
    text = str(sb.explain(result))
    assert "crashes" in text and "receives TCP rst from n1" in text


@pytest.mark.slow
@pytest.mark.parametrize("gap_s", [None, 0.0001, 0.01])
def test_close_writes_coalesce_in_some_seeds(gap_s):
    async def main():
        reads = []

        async def handle(reader, writer):
            with closing(writer):
                while data := await reader.read(100):
                    reads.append(data)

        await asyncio.start_server(handle, port=80)
        _, writer = await asyncio.open_connection("localhost", 80)
        await asyncio.sleep(0.1)
        writer.write(b"a")
        if gap_s:
            await asyncio.sleep(gap_s)
        writer.write(b"b")
        await asyncio.sleep(0.1)
        writer.close()
        return tuple(reads)

    outcomes = {simulate(main, seed=seed) for seed in range(10)}
    assert outcomes == {(b"a", b"b"), *[(b"ab",)] * (gap_s != 0.01)}


def test_lowest_closed_descriptor_is_reused():
    async def main():
        fds = [os.open("/data/file", os.O_CREAT) for _ in range(5)]
        for index in (3, 1):
            os.close(fds[index])
        return [os.dup(fds[0]) - fds[0] for _ in range(3)]

    assert simulate(main) == [1, 3, 5]


async def journal(node):
    """Acknowledge a number once it is on disk, and tell each connection the highest one."""
    path = Path("/data/highest")

    async def handle(reader, writer):
        with closing(writer):
            writer.write(b"%d\n" % (path.stat().st_size if path.exists() else 0))
            while await reader.readline():
                with path.open("ab", buffering=0) as file:
                    file.write(b"x")
                    writer.write(b"%d\n" % file.tell())

    await asyncio.start_server(handle, port=80)


async def appender():
    highest = 0
    while True:
        with suppress(OSError, EOFError):
            reader, writer = await asyncio.open_connection("n1", 80)
            with closing(writer):
                while True:
                    previous, highest = highest, int(await reader.readuntil())
                    assert highest >= previous, "an acknowledged write is lost"
                    await asyncio.sleep(0.01)
                    writer.write(b"\n")
        await asyncio.sleep(0.02)


@pytest.mark.slow
@pytest.mark.parametrize("more", [{}, {"disk": {"sync": "30ms"}}, {"service": "3ms"}])
def test_random_kills_and_pauses_lose_no_acknowledged_write(more, tmp_path):
    scenario = {
        "protocol": {"a": journal, "b": appender},
        "nodes": {"a": 1, "b": 1},
        "parameters": {"crash": "kill"},
        "link": {"latency": "1ms..5ms", "loss": "3%"},
        "duration": "2s",
        **more,
    }
    kernel_steps = 0
    for seed in range(3):
        times = [f"{ms}ms" for ms in random.Random(seed).sample(range(1, 1500), 6)]
        faults = [{"at": at, "for": "250ms", "pause": "n1"} for at in times[:3]]
        faults += [{"at": at, "for": "60ms", "crash": "n1"} for at in times[3:]]
        traced, untraced = (
            sb.run(scenario, seed, faults=faults, trace=trace) for trace in (True, False)
        )
        traced.cluster.recorder.write(tmp_path / "trace.jsonl", traced.end_us)
        kernel_steps += sum("kernel" in one for one in read_trace(tmp_path / "trace.jsonl").events)
        assert untraced.cluster.network.sent == traced.cluster.network.sent
    assert kernel_steps
