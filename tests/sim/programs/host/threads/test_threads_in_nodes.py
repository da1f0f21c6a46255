"""Threads under crashes, beside an event loop, as clients, and without greenlet."""

import asyncio
import gc
import itertools
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest

import splitbrain as sb
from splitbrain._runtime import watchdog
from splitbrain.sim.programs.host.threads import fiber
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.host import store
from tests.sim.programs.host.harness import cluster_of, simulate

pytestmark = pytest.mark.moderate


def output_of(run):
    return [seen.text for _, _, seen, _ in run.observations]


def test_job_sees_time_pass_while_it_sleeps():
    def job():
        start = time.monotonic()
        while time.monotonic() < start + 0.2:
            time.sleep(0.01)

    async def main():
        start = time.monotonic()
        await asyncio.to_thread(job)
        return time.monotonic() - start

    assert 0.2 <= simulate(main) < 0.22


def test_job_has_no_running_loop():
    async def main():
        await asyncio.to_thread(asyncio.get_running_loop)

    with pytest.raises(sb.RunError, match="no running event loop"):
        simulate(main)


async def share_a_lock_with_a_job():
    lock, state, waited = threading.Lock(), [], 0

    def job():
        for _ in range(100):
            with lock:
                state.append(1)
                state.pop()

    running = asyncio.get_running_loop().run_in_executor(None, job)
    while not running.done():
        waited += lock.locked()
        with lock:
            assert not state
        await asyncio.sleep(0.0001)
    return waited


def test_loop_waits_for_a_lock_whose_holder_is_only_preempted():
    assert simulate(share_a_lock_with_a_job, preemption=0.5) > 0


class Resource:
    pass


def test_crash_frees_threads_and_silences_their_handlers():
    held = []

    def work():
        resource = Resource()
        held.append(weakref.ref(resource))
        try:
            threading.Event().wait()
        finally:
            print("cleaned up")

    async def idle():
        await asyncio.to_thread(work)

    def main():
        threading.Thread(target=work).start()
        asyncio.run(idle())

    with cluster_of(n1=main) as cluster:
        cluster.run_until(100 * sb.MS)
        assert len(held) == 2 and all(one() for one in held)
        cluster.crash("n1")
        gc.collect()
        assert not any(one() for one in held)


def stubborn():
    while True:
        try:
            print("alive")
            time.sleep(0.3)
        except BaseException:
            print("caught")


@pytest.mark.parametrize("preemption", [0.0, 0.01])
def test_thread_that_catches_everything_still_ends_with_its_node(preemption):
    scenario = {"protocol": stubborn, "nodes": 1, "parameters": {"preemption": preemption}}
    run = sb.run(scenario, faults=[{"at": "500ms", "crash": "n1"}], duration="2s")
    assert output_of(run) == ["alive", "alive"]


def failing_thread(error: str):
    def work():
        raise {"bug": KeyError, "fault": ConnectionResetError}[error]

    threading.Thread(target=work, name="worker").start()


@pytest.mark.slow
def test_exception_in_a_thread_fails_the_run_unless_a_fault_explains_it():
    scenario = {"protocol": failing_thread, "nodes": 1, "duration": "1s"}
    with pytest.raises(sb.RunError, match="KeyError"):
        sb.run(scenario, parameters={"error": "bug"})
    for parameters in ({"error": "fault"}, {"error": "bug", "unhandled": "log"}):
        [line] = output_of(sb.run(scenario, parameters=parameters))
        assert line.startswith("ERROR worker: unhandled")


def recording_client(node):
    def refused():
        raise ConnectionRefusedError

    node.record("put", "x", 1, call=lambda: time.sleep(0.01))
    node.record("put", "x", 2, call=refused)
    node.record("put", "x", 3, call=lambda: time.sleep(5), timeout=0.1)

    async def read():
        await node.record("get", "x", call=asyncio.sleep(0.01, 1))

    asyncio.run(read())


def test_thread_records_operations():
    run = sb.run(
        {"protocol": recording_client, "nodes": 1, "duration": "1s"}, checks=["linearizable"]
    )
    outcomes = [(one.outcome.kind, one.outcome.value) for one in run.history]
    expected = [("ok", None), ("info", "ConnectionRefusedError"), ("info", "timeout"), ("ok", 1)]
    assert outcomes == expected and run.passed


def test_a_mock_of_record_can_be_awaited():
    node = mock.create_autospec(sb.NodeHandle, instance=True)
    asyncio.run(node.record("get", "x", call=None))
    node.record.assert_awaited_once()


@pytest.mark.slow
def test_releasing_a_lock_wakes_one_waiter_and_the_seed_decides_which(monkeypatch):
    def contend():
        lock, order = threading.Lock(), []

        def work(number):
            with lock:
                order.append(number)
                time.sleep(0.001)

        threads = [threading.Thread(target=work, args=(number,)) for number in range(50)]
        with lock:
            for thread in threads:
                thread.start()
        for thread in threads:
            thread.join()
        return order

    resumed, resume = [], fiber.Fiber.resume
    monkeypatch.setattr(fiber.Fiber, "resume", lambda one: resumed.append(1) or resume(one))
    first = simulate(contend, blocking=True)
    # A thread runs when it starts, gets the lock and has slept; main after each start and join.
    assert len(resumed) <= 1 + 5 * 50
    assert sorted(first) == list(range(50))
    assert first != simulate(contend, blocking=True, seed=1)


class BlockingStore(sb.Program):
    def main(self, node):
        node.app = {}

    def call(self, node, command):
        time.sleep(0.005)
        if type(command).__name__ == "Get":
            return node.app.get(command.key)
        node.app[command.key] = command.value


@pytest.mark.slow
def test_plain_methods_serve_traffic():
    traffic = {"clients": 2, "think": "20ms", "mix": {"get": "50%", "put": "50%"}}
    scenario = {"protocol": BlockingStore, "traffic": traffic, "checks": ["linearizable"]}
    assert sb.run(scenario, nodes=1, duration="1s").passed
    assert isinstance(sb.run(scenario, nodes=2, duration="1s").verdict, sb.Violated)


async def older_program(node, localhost: str = "127.0.0.1", preemption: bool = True):
    print(localhost, preemption)


def test_program_keeps_its_own_parameters_with_the_names_of_newer_ones():
    run = sb.run({"protocol": older_program, "nodes": 1, "duration": "1s"})
    assert output_of(run) == ["127.0.0.1 True"]


async def jobs():
    with ThreadPoolExecutor(2) as pool:
        loop = asyncio.get_running_loop()
        print(await asyncio.gather(*(loop.run_in_executor(pool, print, n) for n in range(5))))


@pytest.mark.slow
def test_without_greenlet_threads_are_refused_and_other_results_stay(monkeypatch):
    def digests():
        return store.digest(1), sb.run({"protocol": jobs, "nodes": 2, "duration": "1s"}).digest

    expected = digests()
    monkeypatch.setattr(fiber, "greenlet", None)
    assert digests() == expected
    for blocking in (lambda: threading.Thread(target=int).start(), lambda: time.sleep(1)):
        with pytest.raises(CannotRun, match="pip install greenlet"):
            simulate(blocking, blocking=True)


@pytest.mark.slow
def test_watchdog_does_not_sample_a_program_that_makes_progress(monkeypatch):
    samples, ticks = [], itertools.count()
    monkeypatch.setattr(watchdog, "_stacks_of_other_threads", lambda: samples.append(1) or {})

    class Stop:
        def wait(self, seconds):
            tick = next(ticks)
            if tick < 3:
                simulate(lambda: None, blocking=True)
            return tick == 4

    watchdog.stop_watchdog()
    monkeypatch.setattr(watchdog, "start_watchdog", lambda: None)
    monkeypatch.setattr(watchdog, "_stop_requested", Stop())
    monkeypatch.setattr(watchdog, "_thread", threading.current_thread())
    watchdog._monitor()
    assert len(samples) == 1
