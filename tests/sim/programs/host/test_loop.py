"""The host's loop keeps CPython's order, and no code of a program runs outside its host."""

import asyncio
import socket
import sys
from contextvars import ContextVar
from random import Random

import pytest

from splitbrain._runtime.error_attribution import RunError, unhandled_advice
from splitbrain.protocols.api import SECOND
from tests.sim.programs.host.harness import cluster_of, simulate

pytestmark = pytest.mark.moderate


REQUEST = ContextVar("request")
FINALIZED = []
count = 0
current = None


@pytest.mark.parametrize("cancelled", [0, 100, 250])  # CPython prunes when over half are cancelled
def test_timers_with_equal_deadlines_run_in_cpythons_order(cancelled):
    pytest.importorskip("greenlet")

    async def main():
        loop, rng, order = asyncio.get_running_loop(), Random(1), []
        start = loop.time()

        def fire(number):
            order.append(number)
            loop.call_soon(order.append, -number)

        timers = [loop.call_at(start + rng.randrange(1, 5), fire, n) for n in range(300)]
        for timer in rng.sample(timers, cancelled):
            timer.cancel()
        await asyncio.sleep(0)
        await asyncio.sleep(5)
        return order

    order = simulate(main)
    assert len(order) == 2 * (300 - cancelled)
    # The loop of a thread runs CPython's own `_run_once`.
    assert order == simulate(lambda: asyncio.run(main()), blocking=True)


def test_a_tcp_timer_does_not_keep_the_programs_context_variables_alive():
    class Request:
        def __del__(self):
            FINALIZED.append("request")

    async def server():
        await asyncio.get_running_loop().create_server(asyncio.Protocol, "0.0.0.0", 80)

    async def client(node):
        await asyncio.sleep(0.1)
        with socket.socket() as sock:
            sock.setblocking(False)
            token = REQUEST.set(Request())
            sock.connect_ex(("n1", 80))  # starts the SYN's timer
            REQUEST.reset(token)
            del token
            before = list(FINALIZED)
            await asyncio.sleep(2)
            node.app = before, list(FINALIZED)

    with cluster_of(n1=server, n2=client) as cluster:
        cluster.run_until(3 * SECOND)
        assert cluster.nodes["n2"].process.app == (["request"], ["request"])
    assert FINALIZED == []


def test_finalizer_of_a_replaced_global_assigns_only_its_hosts_variables():
    class Lease:
        def __del__(self):
            global count
            count += 1

    async def main():
        global current
        for create in (Lease, Lease, list):
            current = create()
            await asyncio.sleep(1)
        return count

    assert simulate(main) == 2
    assert (count, current) == (0, None)


def test_handles_behave_like_cpythons():
    async def main():
        loop, calls, errors = asyncio.get_running_loop(), [], []
        loop.set_exception_handler(lambda _, context: errors.append(context))

        def note(*args):
            calls.append((args, REQUEST.get(None)))

        REQUEST.set("first")
        handles = [loop.call_soon(note, *range(size)) for size in range(4)]
        REQUEST.set("second")
        handles += loop.call_later(0.001, note, "later"), loop.call_at(0, note, "past")
        handles += loop.call_soon(note, "cancelled"), loop.call_at(0, note, "cancelled")
        for handle in handles[-2:] * 2:
            handle.cancel()
        failing = loop.call_soon(divmod, 1, 0)
        await asyncio.sleep(0.002)
        [error] = errors
        return (
            calls,
            [(isinstance(one, asyncio.TimerHandle), one.cancelled()) for one in handles],
            (repr(failing), repr(handles[-1]), handles[5].when(), loop._timer_cancelled_count),
            (error["message"], type(error["exception"]), error["handle"] is failing),
        )

    assert simulate(main) == asyncio.run(main(), debug=False)


def test_a_callback_with_the_wrong_arguments_is_the_programs_error():
    async def main():
        asyncio.get_running_loop().call_soon(lambda: None, "unexpected")
        await asyncio.sleep(1)

    with pytest.raises(RunError, match="TypeError") as raised:
        simulate(main)
    assert "unhandled: log" in unhandled_advice(raised.value.__cause__)


@pytest.mark.parametrize("outer", [(None, None), (print, print)])
def test_an_abandoned_async_generator_is_closed_by_its_hosts_loop(outer):
    async def main(node):
        async def numbers():
            try:
                yield 1
            finally:
                await asyncio.sleep(0.1)
                node.app = asyncio.get_running_loop() is loop

        loop, generator = asyncio.get_running_loop(), numbers()
        await anext(generator)
        await asyncio.sleep(0.1)
        del generator
        sys.set_asyncgen_hooks(repr, repr)  # must not reach another host, or the caller

    before = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(*outer)
    try:
        with cluster_of(n1=main, n2=main) as cluster:
            cluster.run_until(SECOND)
            assert [node.process.app for node in cluster.nodes.values()] == [True, True]
        assert sys.get_asyncgen_hooks() == outer
    finally:
        sys.set_asyncgen_hooks(*before)


def test_an_async_generator_outside_the_hosts_is_closed_during_a_run():
    closed = []

    async def numbers():
        try:
            yield 1
        finally:
            closed.append(True)

    async def main():
        await asyncio.sleep(1)

    with cluster_of(n1=main) as cluster:
        cluster.run_until(SECOND)
        with pytest.raises(StopIteration):
            anext(numbers()).send(None)
        assert closed == [True]


@pytest.mark.parametrize("cls", [asyncio.Handle, asyncio.TimerHandle])
def test_a_library_may_replace_the_method_that_runs_a_handle(monkeypatch, cls):
    original, seen = asyncio.Handle._run, []

    def run_and_record(handle):
        seen.append(handle._args)
        original(handle)

    async def main():
        asyncio.get_running_loop().call_later(1, len, "marker")
        await asyncio.sleep(2)

    monkeypatch.setattr(cls, "_run", run_and_record, raising=False)
    simulate(main)
    assert ("marker",) in seen


def test_a_failing_callback_is_reported_as_by_cpython():
    async def main():
        loop, reports = asyncio.get_running_loop(), []
        loop.set_exception_handler(lambda _, context: reports.append(context))
        handle = loop.call_soon(divmod, 1, 0)
        await asyncio.sleep(0)
        [context] = reports
        return list(context), context["message"], context["handle"] is handle

    assert simulate(main) == asyncio.run(main())
