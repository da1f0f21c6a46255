"""Clocks, randomness, executors, output, errors, crashes and guards of a simulated host."""

import asyncio
import builtins
import gc
import io
import logging
import os
import queue
import random
import secrets
import socket
import sqlite3
import subprocess
import sys
import time
import uuid
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, date, datetime
from time import monotonic

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.running import running
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.host.harness import cluster_of, simulate


def lines_of(cluster):
    lines: list[str] = []
    cluster.observers.append(lambda now, node, seen: lines.append(f"{seen.stream}: {seen.text}"))
    return lines


def output_of(main, **parameters):
    with cluster_of(n1=main, **parameters) as cluster:
        lines = lines_of(cluster)
        cluster.run_until(10 * sb.SECOND)
    return lines


@pytest.mark.moderate
def test_clocks_are_virtual_also_under_imported_names():
    async def main():
        start = monotonic()
        await asyncio.sleep(600)
        now = f"{datetime.now(UTC):%F %H:%M}", time.gmtime().tm_min, f"{date.today():%Y-%m}"
        return round(monotonic() - start), now

    assert simulate(main) == (600, ("2027-01-15 08:10", 10, "2027-01"))


@pytest.mark.moderate
def test_drift_moves_both_clocks_and_a_jump_only_the_wall_clock():
    async def main(node):
        node.app = time.time(), monotonic()

    with cluster_of(n1=main) as cluster:
        cluster.run_until(sb.SECOND)
        node = cluster.nodes["n1"]
        node.process.read(len)
        node.ensure_clock().jump_by(cluster.now, 100 * sb.SECOND)
        node.ensure_clock().add_drift(cluster.now, 500_000)
        cluster.run_until(11 * sb.SECOND)
        passed = node.process.read(lambda at: (time.time() - at[0], monotonic() - at[1]))
    assert list(map(round, passed)) == [116, 16]


@pytest.mark.moderate
def test_busy_waits_end():
    async def main():
        start = time.time()
        while time.time() < start + 0.01:
            pass
        sleeper = asyncio.create_task(asyncio.sleep(0.005))
        while not sleeper.done():
            await asyncio.sleep(0)
        return time.time() - start

    assert 0.015 <= simulate(main) < 0.02


@pytest.mark.moderate
@pytest.mark.parametrize("name", ["process_time", "thread_time"])
def test_cpu_time_counts_a_busy_wait_but_not_a_sleep(name):
    async def main():
        clock = getattr(time, name)
        await asyncio.sleep(1)
        slept, start = clock(), time.monotonic()
        while clock() < 0.01:
            pass
        return slept, round(time.monotonic() - start, 3)

    assert simulate(main) == (0, 0.01)


class Peer:
    def __init__(self, number):
        self.number = number


@pytest.mark.slow
def test_seed_determines_randomness_and_boot_time():
    async def main():
        ids = uuid.uuid4(), uuid.uuid1(), secrets.token_hex(), os.urandom(8)
        return *ids, random.random(), random.Random().random(), time.time()

    first, again, other = (simulate(main, seed=seed) for seed in (1, 1, 2))
    assert first == again and all(a != b for a, b in zip(first, other, strict=True))


@pytest.mark.moderate
def test_sets_of_tasks_and_objects_have_a_reproducible_order():
    async def main():
        peers = {Peer(number) for number in range(50)}
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(0, p)) for p in peers])
        return [task.result() for task in done]

    first, second = simulate(main), simulate(main)
    assert list(map(vars, first)) == list(map(vars, second))


@pytest.mark.moderate
def test_equal_delays_expire_in_order():
    async def main():
        order: list[int] = []
        for number in range(20):
            asyncio.get_running_loop().call_later(1, order.append, number)
        await asyncio.sleep(2)
        return order

    assert simulate(main) == list(range(20))


@pytest.mark.moderate
@pytest.mark.parametrize(("workers", "seconds"), [(1, 4), (2, 2)])
def test_executor_limits_concurrent_jobs(workers, seconds):
    async def main():
        loop, start = asyncio.get_running_loop(), monotonic()
        with ThreadPoolExecutor(workers) as pool:
            await asyncio.gather(*(loop.run_in_executor(pool, time.sleep, 1) for _ in range(4)))
        return round(monotonic() - start)

    assert simulate(main) == seconds


@pytest.mark.moderate
def test_output_goes_to_the_trace_only(capsys, caplog):
    async def main():
        logging.basicConfig(level=logging.DEBUG, force=True)
        print("a", end="")
        print("b\nc", object(), file=sys.stdout)
        print("hidden", file=io.StringIO())
        logging.getLogger("raft").debug("hidden")
        logging.getLogger("raft").warning("term %d", 3)

    assert output_of(main) == [
        "stdout: ab",
        "stdout: c <object object>",
        "log: WARNING raft: term 3",
    ]
    assert capsys.readouterr() == ("", "") and not caplog.records


async def broken(error=KeyError):
    raise error("term")


@pytest.mark.moderate
@pytest.mark.parametrize("held", [False, True])
def test_unhandled_exception_in_a_task_ends_the_run(held):
    async def main(node):
        node.app = asyncio.create_task(broken())
        node.app = held and node.app

    with pytest.raises(sb.RunError, match="KeyError: 'term'") as caught:
        output_of(main)
    assert caught.value.place.endswith("in broken")
    (line,) = output_of(main, unhandled="log")
    assert "unhandled KeyError: 'term' (at " in line


@pytest.mark.moderate
@pytest.mark.parametrize(("error", "delay"), [(KeyError, 0.5), (OSError, 5)])
def test_exception_that_is_awaited_later_is_no_failure(error, delay):
    async def main():
        task = asyncio.create_task(broken(error))
        await asyncio.sleep(delay)
        return await asyncio.gather(task, return_exceptions=True)

    assert type(simulate(main)[0]) is error


@pytest.mark.moderate
@pytest.mark.parametrize("mid_step", [False, True])
def test_crash_has_no_effects_through_finally(mid_step):
    async def main(node):
        try:
            print("up")
            if mid_step:
                running.host.crash_mid_step()
            await asyncio.Event().wait()
        finally:
            print("cleanup")
            socket.socket(type=socket.SOCK_DGRAM).sendto(b"bye", ("n1", 1))
            await node.record("put", call=asyncio.sleep(0))

    with cluster_of(n1=main) as cluster:
        lines = lines_of(cluster)
        cluster.run_until(sb.SECOND)
        assert cluster.crash("n1") is not mid_step
        cluster.run_until(2 * sb.SECOND)
    assert (lines, cluster.network.sent, cluster.history) == (["stdout: up"], 0, [])


@pytest.mark.moderate
def test_crash_ends_a_task_that_swallows_every_exception():
    attempts = []

    async def main():
        for attempt in range(1000):
            attempts.append(attempt)
            with suppress(BaseException):
                async with asyncio.timeout(100):
                    await asyncio.sleep(50)

    output_of(main)
    gc.collect(1)
    assert len(attempts) < 20


@pytest.mark.moderate
def test_record_classifies_outcomes_and_propagates_programming_errors():
    async def main(node):
        await node.record("get", call=asyncio.sleep(0, [1]))
        await node.record("get", call=asyncio.sleep(0, sb.fail("no")))
        await node.record("get", call=asyncio.sleep(9), timeout=0.1)
        await node.record("get", call=broken(OSError))
        await node.record("get", call=broken())

    with cluster_of(n1=main) as cluster, pytest.raises(sb.RunError, match="KeyError"):
        cluster.run_until(sb.SECOND)
    unknown = map(sb.info, ("timeout", "OSError", "interrupted"))
    assert [one.outcome for one in cluster.history] == [sb.ok((1,)), sb.fail("no"), *unknown]


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("what", "call"),
    [
        ("on the event loop", lambda *_: queue.Queue().get(timeout=0.01)),
        ("a subprocess", lambda *_: subprocess.run([sys.executable, "-c", ""])),
        ("time.sleep", lambda *_: time.sleep(0.01)),
        ("another event loop", lambda *_: asyncio.run(None)),
        ("socket.connect", lambda _, own: socket.create_connection(own.getsockname())),
        ("a real socket", lambda _, own: own.connect(own.getsockname())),
        ("sqlite3", lambda folder, _: sqlite3.connect(folder / "db")),
    ],
)
def test_refusal_names_the_line_even_if_the_program_catches_the_error(what, call, tmp_path):
    async def main():
        with suppress(Exception):
            call(tmp_path, own)

    with socket.create_server(("127.0.0.1", 0)) as own, pytest.raises(CannotRun, match=what) as e:
        simulate(main)
    assert e.value.place == f"{__file__}:{call.__code__.co_firstlineno}, in <lambda>"
    assert list(tmp_path.iterdir()) == []


def test_patches_end_with_a_failed_run():
    def environment():
        methods = vars(datetime)["now"], dict(vars(socket.socket)), dict(vars(Peer))
        return time.time, monotonic, random.random, builtins.print, gc.isenabled(), methods

    before = environment()
    with pytest.raises(sb.RunError):
        simulate(broken)
    assert environment() == before


@pytest.mark.moderate
def test_run_works_inside_a_real_event_loop():
    async def outer():
        result = simulate(lambda: asyncio.sleep(5, "inner"))
        return result, await asyncio.sleep(0, "outer")

    assert asyncio.run(outer()) == ("inner", "outer")


@pytest.mark.slow
def test_crashed_incarnations_are_freed_during_and_after_the_run():
    alive = []

    async def main():
        peer = Peer(running.host)
        alive.append(weakref.ref(peer))
        await asyncio.start_server(lambda *_: print(peer), port=80)
        await asyncio.Event().wait()

    with cluster_of(n1=main) as cluster:
        for second in range(1, 101):
            cluster.run_until(second * sb.SECOND)
            cluster.crash("n1")
            cluster.recover("n1")
        assert not any(one() for one in alive[:75])
    assert len(alive) == 100 and not any(one() for one in alive)
