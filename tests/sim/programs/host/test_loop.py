"""The host's loop keeps CPython's order, and no code of a program runs outside its host."""

import asyncio
import socket
from contextvars import ContextVar
from random import Random

import pytest

from splitbrain.protocols.api import SECOND
from tests.sim.programs.host.harness import cluster_of, simulate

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
        await asyncio.start_server(lambda reader, writer: asyncio.sleep(9), "0.0.0.0", 80)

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
