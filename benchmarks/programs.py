"""Simulated Python programs: round trips with asyncio and with threads, and aioraft-ng.

Rows are skipped if greenlet or aioraft-ng is not installed. ``benchmarks.peers`` compares the
asyncio echo with simloop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import splitbrain as sb
from benchmarks import Measurement, _threaded_programs, rate

ROUNDS = 5000
ELECTION = Path(__file__).parents[1] / "examples/programs/aioraft_election/election.yaml"


async def _serve() -> None:
    async def reply(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while line := await reader.readline():
            writer.write(line)
        writer.close()

    await asyncio.start_server(reply, "0.0.0.0", 7000)


async def _ping(rounds: int) -> None:
    await asyncio.sleep(0.1)
    reader, writer = await asyncio.open_connection("n1", 7000)
    for _ in range(rounds):
        writer.write(b"ping\n")
        assert await reader.readline() == b"ping\n"
    writer.close()
    await asyncio.sleep(0.1)


async def ping_pong(node: sb.NodeHandle, rounds: int = 1) -> None:
    """Run the server on n1 and the client on n2."""
    await (_serve() if node.name == "n1" else node.record("ping", call=_ping(rounds)))


def echo(seed: int, rounds: int = ROUNDS, *, trace: bool = False) -> int:
    """Echo lines over one connection, and return the number of requests and replies."""
    scenario = {"protocol": ping_pong, "nodes": 2, "link": "1ms..2ms", "duration": "60s"}
    run = sb.run(scenario, seed, trace=trace, parameters={"rounds": rounds})
    assert [call.outcome for call in run.history] == [sb.ok(None)]
    assert bool(run.digest) == trace
    return 2 * rounds


def echo_on_simloop(seed: int, *, trace: bool = True) -> int:
    """Run the same program on simloop. It always records, so ``trace`` adds only the hash."""
    loop = import_module("simloop").SimLoop(seed=seed)
    loop.net.set_defaults(latency=(0.001, 0.002))
    loop.net.host("n1").create_task(_serve())
    loop.run_until_complete(loop.net.host("n2").create_task(_ping(ROUNDS)))
    if trace:
        assert loop.trace_hash()
    loop.close()
    return 2 * ROUNDS


def _run_threads(program: Callable[..., None], rounds: int, preemption: float = 0.0) -> None:
    scenario = {"protocol": program, "nodes": 2, "link": "1ms..2ms", "duration": "60s"}
    parameters = {"rounds": rounds, "preemption": preemption}
    run = sb.run(scenario, 1, trace=False, parameters=parameters)
    assert [call.outcome for call in run.history] == [sb.ok(None)]


def _round_trips(smoke: bool) -> list[Measurement]:
    jobs: list[tuple[str, Callable[[int], object], int]] = [
        ("TCP round trip, unrecorded", partial(echo, 1), ROUNDS)
    ]
    if find_spec("greenlet"):
        threads = partial(_run_threads, _threaded_programs.echo)
        jobs += [
            ("the same with threads", threads, ROUNDS),
            ("the same with threads, preemption 0.1", partial(threads, preemption=0.1), ROUNDS),
            ("HTTP request with threads", partial(_run_threads, _threaded_programs.http), 500),
        ]
    rows = []
    for name, job, rounds in jobs:
        rounds //= 25 if smoke else 1
        best = max(rate(rounds, partial(job, rounds)) for _ in range(2 if smoke else 5))
        rows.append(Measurement(name, 1e6 / best, "µs"))
    return rows


def _election(seeds: int) -> Measurement:
    scenario = sb.load(ELECTION)
    sb.run(scenario, 0, trace=False)  # the first run imports modules
    seconds = seeds * scenario.duration_us // sb.SECOND
    speed = rate(seconds, lambda: [sb.run(scenario, n, trace=False).passed for n in range(seeds)])
    return Measurement("aioraft-ng, 3 nodes", speed, "× real time", target="≥ 50", ok=speed >= 50)


def run(smoke: bool) -> list[Measurement]:
    """Measure all programs, in CPU time."""
    rows = _round_trips(smoke)
    return [*rows, _election(1 if smoke else 20)] if find_spec("aioraft") else rows
