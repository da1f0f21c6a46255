"""Synchronous gRPC between nodes. ``threads/grpc_cases.py`` compares it with grpcio."""

import gc
import queue
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

import splitbrain as sb
from splitbrain.protocols.api import MS, SECOND
from splitbrain.sim.cluster.network_rules import CallableRule, Drop
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.python.grpc.blocking_client import BlockingChannel
from splitbrain.sim.programs.python.grpc.blocking_server import BlockingServerCall
from tests.sim.programs.host.harness import cluster_of, simulate
from tests.sim.programs.host.threads.grpc_cases import METHOD, OPTIONS, start
from tests.sim.programs.new_processes import in_new_processes
from tests.sim.programs.python.grpc import heartbeats

pytestmark = pytest.mark.moderate


KINDS = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


def slow_messages():
    for _ in range(4):
        yield b"a"
        time.sleep(1)


def slow_server(kind, on_end=lambda: None):
    """Return a node whose calls take at least four seconds."""

    def handler(request, context):
        context.add_callback(on_end)
        if kind == "stream_stream":
            return request
        if kind == "unary_stream":
            return slow_messages()
        return b"".join(request if kind == "stream_unary" else slow_messages())

    def server():
        start(handler, kind, "[::]:50051").wait_for_termination()

    return server


def call(channel, kind):
    request = slow_messages() if kind.startswith("stream") else b""
    try:
        list(getattr(channel, kind)(METHOD)(request, timeout=10))
    except grpc.RpcError as error:
        return error.code().name
    return "OK"


def partition(cluster):
    cluster.network.rules.append(CallableRule(lambda envelope, stage: Drop("partition")))


def interrupt_call(kind, fault, crash="kill"):
    """Inject a fault 2 s into a call. Return when and how it ends at the client and the server."""
    client_ends, server_ends = [], []

    def client():
        time.sleep(0.1)
        with grpc.insecure_channel("n1:50051") as channel:
            client_ends.append((call(channel, kind), cluster.now // SECOND))

    server = slow_server(kind, lambda: server_ends.append(cluster.now // SECOND))
    with cluster_of(n1=server, n2=client, crash=crash) as cluster:
        cluster.run_until(2500 * MS)
        fault(cluster)
        cluster.run_until(15 * SECOND)
        cluster.validate_final_states()
    return client_ends, server_ends


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_call_ends_at_both_nodes_after_a_fault(kind):
    expired = [("DEADLINE_EXCEEDED", 10)]
    assert interrupt_call(kind, lambda c: None) == ([("OK", 4)], [4])
    assert interrupt_call(kind, lambda c: c.crash("n1")) == ([("UNAVAILABLE", 2)], [])
    assert interrupt_call(kind, lambda c: c.crash("n1"), "power") == (expired, [])
    assert interrupt_call(kind, lambda c: c.crash("n2")) == ([], [2])
    # A handler that needs no more requests finishes without noticing the partition.
    server_end = 10 if kind.startswith("stream") else 4
    assert interrupt_call(kind, partition) == (expired, [server_end])


@pytest.mark.slow
def test_crashes_leave_no_channels_or_calls_behind():
    def client():
        while True:
            call(grpc.insecure_channel("n1:50051"), "stream_stream")
            time.sleep(0.1)

    with cluster_of(n1=slow_server("stream_stream"), n2=client) as cluster:
        for node in ("n1", "n2", "n1"):
            cluster.run_until(cluster.now + 2 * SECOND)
            cluster.crash(node)
            cluster.recover(node)
    del cluster
    gc.collect()
    assert not [o for o in gc.get_objects() if type(o) in (BlockingChannel, BlockingServerCall)]


@pytest.mark.slow
def test_channel_in_a_reference_cycle_is_closed_after_a_collection():
    codes = []

    def call_on_a_new_channel():
        cycle = [grpc.insecure_channel("n1:1", [("grpc.initial_reconnect_backoff_ms", 60_000)])]
        cycle.append(cycle)
        codes.append(call(cycle[0], "unary_unary"))

    def main():
        call_on_a_new_channel()
        server = start(lambda request, context: request, address="[::]:1")
        call_on_a_new_channel()  # it shares the backoff of the first
        time.sleep(5)
        call_on_a_new_channel()
        server.wait_for_termination()

    with cluster_of(n1=main) as cluster:
        cluster.run_until(2 * SECOND)
        cluster.nodes["n1"].guest.world.collect_garbage_if_due(10**6)
        cluster.run_until(6 * SECOND)
    assert codes == ["UNAVAILABLE", "UNAVAILABLE", "OK"]


def test_handler_may_take_a_cancelled_request_stream_for_a_complete_one():
    """Both outcomes occur in grpcio, so the seeds must find both."""
    outcomes = set()

    def handler(requests, context):
        try:
            outcomes.add(b"".join(requests))
        except grpc.RpcError:
            outcomes.add("error")
        return b""

    def main():
        server = start(handler, "stream_unary")
        method = grpc.insecure_channel(server.address).stream_unary(METHOD)
        for _ in range(12):
            future = method.future(slow_messages())
            time.sleep(1.5)
            future.cancel()
        time.sleep(1)

    with cluster_of(n1=main) as cluster:
        cluster.run_until(20 * SECOND)
    assert outcomes == {b"aa", "error"}


@pytest.mark.slow
def test_health_service_notifies_its_watchers_in_a_reproducible_order():
    def order_of_notifications():
        order = queue.SimpleQueue()

        def main():
            server, servicer = grpc.server(ThreadPoolExecutor(1)), health.HealthServicer()
            health_pb2_grpc.add_HealthServicer_to_server(servicer, server)
            server.add_insecure_port("[::]:50051")
            server.start()
            stub = health_pb2_grpc.HealthStub(grpc.insecure_channel("localhost:50051"))

            def watch(number):
                for _ in stub.Watch(health_pb2.HealthCheckRequest()):
                    order.put(number)

            ThreadPoolExecutor(12).map(watch, range(12))
            time.sleep(1)
            servicer.enter_graceful_shutdown()
            server.wait_for_termination()

        with cluster_of(n1=main) as cluster:
            cluster.run_until(2 * SECOND)
        return [order.get_nowait() for _ in range(24)]

    assert order_of_notifications() == order_of_notifications()


@pytest.mark.parametrize(("workers", "expected"), [(1, "DEADLINE_EXCEEDED"), (2, "OK")])
def test_nested_call_needs_a_second_worker(workers, expected):
    codes = []

    def main():
        stub = health_pb2_grpc.HealthStub(grpc.insecure_channel("n1:1"))

        class Forwarder(health_pb2_grpc.HealthServicer):
            def Check(self, request, context):
                if request.service == "forward":
                    return stub.Check(health_pb2.HealthCheckRequest(), timeout=1)
                return health_pb2.HealthCheckResponse(status="SERVING")

        server = grpc.server(ThreadPoolExecutor(workers))
        health_pb2_grpc.add_HealthServicer_to_server(Forwarder(), server)
        server.add_insecure_port("[::]:1")
        server.start()
        request = health_pb2.HealthCheckRequest(service="forward")
        codes.append(stub.Check.future(request, timeout=0.5).code().name)

    with cluster_of(n1=main) as cluster:
        cluster.run_until(SECOND)
    assert codes == [expected]


def test_secure_channel_connects_only_to_a_secure_port():
    codes = []

    def main():
        server = grpc.server(ThreadPoolExecutor(1))
        server.add_secure_port("[::]:1", grpc.ssl_server_credentials([(b"key", b"chain")]))
        server.add_insecure_port("[::]:2")
        server.start()
        for port in (1, 2):
            with grpc.secure_channel(f"n1:{port}", grpc.ssl_channel_credentials()) as channel:
                codes.append(call(channel, "unary_unary"))

    with pytest.warns(UserWarning, match="gRPC authentication"), cluster_of(n1=main) as cluster:
        cluster.run_until(SECOND)
    assert codes == ["UNIMPLEMENTED", "UNAVAILABLE"]


def call_a_failing_handler():
    server = start(lambda request, context: {}["missing"])
    print(call(grpc.insecure_channel(server.address), "unary_unary"))


@pytest.mark.slow
def test_exception_of_a_handler_is_logged_and_does_not_fail_the_run():
    run = sb.run({"protocol": call_a_failing_handler, "nodes": 1, "duration": "1s"})
    log, printed = (output.text for _, _, output, _ in run.observations)
    assert "grpc._server" in log and "KeyError" in log and printed == "UNKNOWN"


@pytest.mark.slow
def test_trace_shows_decoded_messages():
    run = sb.run(heartbeats.scenario(heartbeats.channel_per_peer))
    trace = str(run.cluster.recorder.events())
    assert 'Health/Check #1 request {service: "vote 1"}' in trace
    assert "Health/Check #1 response {status: SERVING} OK" in trace


def test_channel_of_another_incarnation_is_refused():
    methods = []

    def main():
        methods.append(grpc.insecure_channel("n1:1", OPTIONS).unary_unary(METHOD))
        methods[0].future(b"").exception()

    with pytest.raises(CannotRun, match="another node"), cluster_of(n1=main) as cluster:
        cluster.run_until(SECOND)
        cluster.crash("n1")
        cluster.recover("n1")
        cluster.run_until(2 * SECOND)


@pytest.mark.filterwarnings("ignore::grpc.experimental.ExperimentalApiWarning")
def test_call_without_a_channel_is_refused():
    with pytest.raises(CannotRun, match="create a channel and a stub"):
        simulate(lambda: health_pb2_grpc.Health.Check(None, "n1:1", insecure=True), blocking=True)


SCRIPT = """
import sys, time
from concurrent.futures import ThreadPoolExecutor
import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

index = int(sys.argv[1])
stub = health_pb2_grpc.HealthStub(grpc.insecure_channel(f"127.0.0.1:{5001 - index}"))
server = grpc.server(ThreadPoolExecutor(2))
health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), server)
server.add_insecure_port(f"127.0.0.1:{5000 + index}")
server.start()
print(stub.Check(health_pb2.HealthCheckRequest(), wait_for_ready=True).status)
server.wait_for_termination()
"""


@pytest.mark.slow
def test_command_may_create_its_channel_and_server_at_module_level(tmp_path, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    (tmp_path / "server.py").write_text(SCRIPT)
    parameters = {"command": "python server.py {index}", "localhost": "cluster", "crash": "kill"}
    scenario = {
        "protocol": "command",
        "parameters": parameters | {"directory": str(tmp_path)},
        "nodes": 2,
        "faults": [{"at": "3s", "for": "1s", "crash": "n1"}],
        "duration": "6s",
    }
    run = sb.run(scenario)
    printed = [(node, output.text) for _, node, output, _ in run.observations]
    assert sorted(printed) == [("n1", "1"), ("n1", "1"), ("n2", "1")]


def digest(seed):
    node = (heartbeats.channel_per_peer, heartbeats.channel_per_call)[seed % 2]
    return sb.run(heartbeats.scenario(node), seed).digest


@pytest.mark.slow
@pytest.mark.parametrize("count", [4, pytest.param(50, marks=pytest.mark.long)])
def test_digests_do_not_depend_on_the_process_or_on_earlier_seeds(count):
    forward = list(map(digest, range(count)))
    backward = in_new_processes(digest, reversed(range(count)))
    assert len(set(forward)) == count and backward[::-1] == forward


def blocks_after(seed):
    digest(seed)
    if seed % 50 == 0:
        gc.collect()
    return sys.getallocatedblocks()


@pytest.mark.slow
@pytest.mark.long
def test_memory_does_not_grow_over_200_seeds_with_crashes():
    blocks = in_new_processes(blocks_after, range(201))
    assert blocks[200] < 1.01 * blocks[50]
