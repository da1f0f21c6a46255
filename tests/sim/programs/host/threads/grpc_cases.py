"""Synchronous gRPC cases that must end alike on grpcio over loopback and in a simulated node."""

import asyncio
import contextlib
import json
import queue
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc import StatusCode as Code

from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2, transport_pb2_grpc
from tests.sim.programs.python.grpc import cases as aio_cases
from tests.sim.programs.python.grpc.cases import OPTIONS

CASES = {}
METHOD = "/test.S/M"
PATIENCE = 30  # only bounds a hang


def case(function):
    CASES[function.__name__] = function
    return function


def start(handler, kind="unary_unary", address="127.0.0.1:0", workers=4, **arguments):
    method = getattr(grpc, f"{kind}_rpc_method_handler")(handler)
    handlers = [grpc.method_handlers_generic_handler("test.S", {"M": method})]
    options = [("grpc.so_reuseport", 0)]
    server = grpc.server(ThreadPoolExecutor(workers), handlers, options=options, **arguments)
    server.address = f"127.0.0.1:{server.add_insecure_port(address)}"
    server.start()
    return server


@contextlib.contextmanager
def serving(handler, kind="unary_unary", options=(), **arguments):
    """Yield the stub method of a one-method service, with its server and channel attached."""
    server = start(handler, kind, **arguments)
    try:
        with grpc.insecure_channel(server.address, (*OPTIONS, *options)) as channel:
            method = getattr(channel, kind)(METHOD)
            method.server, method.channel = server, channel
            yield method
    finally:
        server.stop(None)


def outcome(function, *args, details=True, **kwargs):
    try:
        return function(*args, **kwargs)
    except grpc.RpcError as error:
        return type(error).__name__, error.code().name, details and error.details()
    except Exception as error:
        return type(error).__name__


def collect(responses, details=True):
    seen = []
    return seen, outcome(lambda: seen.extend(responses), details=details)


def unused_address():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


def wait_for_the_end_of_polling(channel):
    """grpcio's thread for subscriptions may raise if the channel is closed before it ends."""
    while channel._connectivity_state.polling:
        time.sleep(0.02)


def echo(request, context):
    return request


def spell(request, context):
    for byte in request:
        yield bytes([byte])


def join(requests, context):
    return b"".join(requests)


def echo_stream(requests, context):
    yield from requests


class Gate:
    """A handler that waits to be released."""

    def __init__(self):
        self.entered, self.release, self.ended = (threading.Event() for _ in range(3))
        self.requests = []

    def handle(self, request, context):
        self.context = context
        self.requests.append(request)
        context.add_callback(self.ended.set)
        self.entered.set()
        self.release.wait(PATIENCE)
        return request


# -- calls ------------------------------------------------------------------------------------


@case
def unary_call_in_three_styles():
    with serving(echo) as method:
        response, call = method.with_call(b"b")
        future = method.future(b"c")
        results = [method(b"a"), method(b""), response, future.result(), future.exception()]
        return results, [(c.code(), c.details(), c.is_active(), c.cancel()) for c in (call, future)]


@case
def response_stream():
    results = []
    for options in ((), [(grpc.experimental.ChannelOptions.SingleThreadedUnaryStream, 1)]):
        with serving(spell, "unary_stream", options) as method:
            results += collect(method(b"abc")), collect(method(b""))
    return results


@case
def request_stream_in_three_styles():
    with serving(join, "stream_unary") as method:
        response, call = method.with_call(iter([b"c"]))
        future = method.future(iter([b"d", b"e"]))
        return method(iter([b"a", b"b"])), method(iter([])), response, call.code(), future.result()


@case
def conversation():
    requests = queue.Queue()
    with serving(echo_stream, "stream_stream") as method:
        call, seen = method(iter(requests.get, None)), []
        for request in (b"a", b"b"):
            requests.put(request)
            seen.append(next(call))
        requests.put(None)
        return seen, collect(call), call.code()


@case
def streams_larger_than_the_window():
    with serving(echo_stream, "stream_stream") as method:
        return sum(map(len, method(bytes(1 << 20) for _ in range(6))))


@case
def metadata_in_both_directions():
    def handler(request, context):
        context.send_initial_metadata([("first", "1")])
        context.set_trailing_metadata([("last-bin", b"\xff")])
        again = outcome(context.send_initial_metadata, ())
        seen = [(m.key, m.value) for m in context.invocation_metadata() if m.key != "user-agent"]
        return repr((seen, again)).encode()

    with serving(handler) as method:
        response, call = method.with_call(
            b"", metadata=[("k", "v"), ("k-bin", b"\0")], compression=grpc.Compression.Gzip
        )
        received = (*call.initial_metadata(), *call.trailing_metadata())
        return response, [(m.key, m.value) for m in received]


@case
def invalid_metadata_and_messages():
    with serving(echo) as method:
        # Older versions of grpcio raise the ValueError.
        rejections = ("_InactiveRpcError", "INTERNAL", "Invalid metadata"), "ValueError"
        is_rejected = outcome(method, b"", metadata=[("Upper", "v")]) in rejections
        return is_rejected, outcome(method, b"", metadata=[("k-bin", "v")]), outcome(method, "text")


@case
def context_of_a_handler():
    def handler(request, context):
        remaining = context.time_remaining()
        facts = (
            context.peer().rpartition(":")[0],
            context.is_active(),
            "none" if remaining > 1e15 else 50 < remaining < 102,
            context.peer_identities(),
            context.peer_identity_key(),
            sorted(context.auth_context()),
            threading.current_thread().name.partition("-")[0],
        )
        return repr(facts).encode()

    with serving(handler) as method:
        return method(b""), method(b"", timeout=100)


# -- errors -----------------------------------------------------------------------------------


@case
def statuses_of_a_handler():
    def handler(request, context):
        if request == b"abort":
            context.abort(Code.NOT_FOUND, "no such kéy")
        elif request == b"code":
            context.set_code(Code.ABORTED)
            context.set_details("stale")
        elif request == b"cancel":
            context.cancel()
        elif request == b"none":
            return None
        return request

    with serving(handler) as method:
        results = [outcome(method, request) for request in (b"abort", b"code", b"cancel", b"none")]
        unknown = method.channel.unary_unary("/test.S/Unknown")
        return results, outcome(method.future(b"abort").result), outcome(unknown, b"")


@case
def exception_of_a_handler():
    def handler(request, context):
        yield b"a"
        raise KeyError("k")

    with serving(handler, "unary_stream") as method:
        in_stream = collect(method(b""))
    with serving(lambda request, context: {}["k"]) as method:
        return in_stream, outcome(method, b"")


@case
def failing_serializers_and_request_iterators():
    def requests():
        yield b"a"
        raise KeyError

    with serving(echo) as method:
        stub = method.channel.unary_unary
        results = [outcome(stub(METHOD, *pair), b"a") for pair in ((int, None), (None, int))]
    with serving(echo_stream, "stream_stream") as method:
        return results, collect(method(requests()))[1]


@case
def call_credentials_on_an_insecure_channel():
    with serving(echo) as method:
        credentials = grpc.access_token_call_credentials("token")
        return outcome(method, b"a", credentials=credentials, details=False)


@case
def message_over_the_limit():
    with serving(echo, options=[("grpc.max_receive_message_length", 3)]) as method:
        return method(b"abc"), outcome(method, b"abcd", details=False)


@case
def deadline_ends_the_call_but_not_the_handler():
    gate = Gate()
    with serving(gate.handle) as method:
        result = expired = outcome(method, b"", timeout=-1, details=False)
        while not gate.entered.is_set():
            result = outcome(method, b"", timeout=0.2, details=False)
        gate.ended.wait(PATIENCE)
        gate.release.set()
        return expired, result, gate.context.is_active(), gate.context.time_remaining() < 0.1


@case
def cancelled_future():
    gate, done = Gate(), queue.Queue()
    with serving(gate.handle) as method:
        future = method.future(b"")
        future.add_done_callback(lambda f: done.put(f.code()))
        gate.entered.wait(PATIENCE)
        before = outcome(future.result, 0.01), outcome(future.result, 0), future.running()
        after = future.cancel(), future.cancelled(), outcome(future.result), done.get()
        ended = gate.ended.wait(PATIENCE), gate.context.is_active(), gate.context.add_callback(int)
        gate.release.set()
        return before, after, ended


@case
def future_without_references_is_cancelled():
    gate = Gate()
    with serving(gate.handle) as method:
        future = method.future(b"")
        gate.entered.wait(PATIENCE)
        del future
        ended = gate.ended.wait(PATIENCE)
        gate.release.set()
        return ended


@case
def cancelled_response_stream_stops_its_generator():
    stopped = threading.Event()

    def handler(request, context):
        try:
            while True:
                yield b"a"
                time.sleep(0.01)
        finally:
            stopped.set()

    with serving(handler, "unary_stream") as method:
        call = method(b"")
        return next(call), call.cancel(), collect(call), stopped.wait(PATIENCE)


@case
def retry_policy():
    attempts = []

    def handler(request, context):
        attempts.append(request)
        if request == b"abort":
            context.abort(Code.UNAVAILABLE, "")
        context.set_code(Code.UNAVAILABLE)
        return b"a response commits the call"

    policy = {
        "maxAttempts": 3,
        "initialBackoff": "0.01s",
        "maxBackoff": "0.01s",
        "backoffMultiplier": 1,
        "retryableStatusCodes": ["UNAVAILABLE"],
    }
    config = json.dumps({"methodConfig": [{"name": [{}], "retryPolicy": policy}]})
    with serving(handler, options=[("grpc.service_config", config)]) as method:
        return outcome(method, b"abort"), outcome(method, b"code"), attempts


# -- channels ---------------------------------------------------------------------------------


@case
def wait_for_ready():
    address = unused_address()
    with grpc.insecure_channel(address, OPTIONS) as channel:
        method = channel.unary_unary(METHOD)
        refused = outcome(method, b"", details=False)
        expired = outcome(method, b"", timeout=0.05, wait_for_ready=True, details=False)
        ready = grpc.channel_ready_future(channel)
        not_ready = outcome(ready.result, 0.05)
        future = method.future(b"a", wait_for_ready=True)
        server = start(echo, address=address)
        results = ready.result(PATIENCE), future.result()
        wait_for_the_end_of_polling(channel)
    server.stop(None)
    return refused, expired, not_ready, results


@case
def subscription():
    states = queue.Queue()

    def next_stable_state():
        return next(s.name for s in iter(states.get, None) if s.name != "CONNECTING")

    with serving(echo) as method:
        method.channel.subscribe(states.put)
        seen = [next_stable_state(), method(b"a"), next_stable_state()]
        method.server.stop(None)
        seen.append(next_stable_state())
        method.channel.unsubscribe(states.put)
        wait_for_the_end_of_polling(method.channel)
        return seen, outcome(method, b"", details=False), states.empty()


@case
def closing_a_channel_cancels_its_calls():
    gate = Gate()
    with serving(gate.handle) as method, ThreadPoolExecutor() as pool:
        blocked = pool.submit(outcome, method, b"")
        gate.entered.wait(PATIENCE)
        future = method.future(b"")
        method.channel.close()
        gate.release.set()
        later = outcome(method, b""), outcome(method.future, b"")
        return blocked.result(), outcome(future.result), later


@case
def stub_outlives_its_channel_object():
    server = start(echo)
    method = grpc.insecure_channel(server.address, OPTIONS).unary_unary(METHOD)
    response, future = method(b"a"), method.future(b"b")
    del method
    return response, future.result(), server.stop(PATIENCE).wait(PATIENCE / 2)


@case
def new_channel_per_call_has_no_backoff():
    address = unused_address()

    def call():
        channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
        return outcome(channel.unary_unary(METHOD), b"a", details=False)

    refused = call()
    time.sleep(0.2)  # grpcio releases a channel in the background
    with serving(echo, address=address):
        return refused, call()


@case
def interceptors():
    class Client(grpc.UnaryUnaryClientInterceptor, grpc.StreamStreamClientInterceptor):
        def intercept_unary_unary(self, continuation, details, request):
            return continuation(details._replace(metadata=[("token", "t")]), request + b"!")

        def intercept_stream_stream(self, continuation, details, requests):
            return continuation(details, (request * 2 for request in requests))

    class Server(grpc.ServerInterceptor):
        def intercept_service(self, continuation, details):
            if ("token", "t") in details.invocation_metadata:
                return continuation(details)
            return grpc.unary_unary_rpc_method_handler(
                lambda _, context: context.abort(Code.UNAUTHENTICATED, details.method)
            )

    with serving(echo, interceptors=[Server()]) as method:
        intercepted = grpc.intercept_channel(method.channel, Client()).unary_unary(METHOD)
        results = outcome(method, b"a"), intercepted(b"a"), intercepted.future(b"b").result()
    with serving(echo_stream, "stream_stream") as method:
        intercepted = grpc.intercept_channel(method.channel, Client()).stream_stream(METHOD)
        return results, collect(intercepted(iter([b"a"])))


# -- servers ----------------------------------------------------------------------------------


@case
def pool_of_one_thread_queues_calls_and_drops_expired_ones():
    gate = Gate()
    with serving(gate.handle, workers=1) as method:
        first = method.future(b"first")
        gate.entered.wait(PATIENCE)
        expired = outcome(method, b"expired", timeout=0.05, details=False)
        # The server handles events in order, so it has seen the expiry when it answers this.
        outcome(method.channel.unary_unary("/test.S/Unknown"), b"")
        last = method.future(b"last")
        gate.release.set()
        return first.result(), expired, last.result(), gate.requests


@case
def pool_of_one_thread_deadlocks_on_a_nested_call():
    def handler(request, context):
        return repr(outcome(method, b"", timeout=0.1, details=False)).encode() if request else b""

    with serving(handler, workers=1) as method:
        return method(b"outer")


@case
def maximum_concurrent_rpcs():
    gate = Gate()
    with serving(gate.handle, maximum_concurrent_rpcs=1) as method:
        first = method.future(b"a")
        gate.entered.wait(PATIENCE)
        rejected = outcome(method, b"b")
        gate.release.set()
        return rejected, first.result()


@case
def graceful_stop():
    gate = Gate()
    with serving(gate.handle) as method:
        future = method.future(b"a")
        gate.entered.wait(PATIENCE)
        stopped = method.server.stop(PATIENCE)
        waiting = stopped.is_set(), method.server.wait_for_termination(0.05)
        gate.release.set()
        ended = future.result(), stopped.wait(PATIENCE / 2), method.server.wait_for_termination()
        return waiting, ended, outcome(method, b"", details=False), outcome(method.server.start)


@case
def stop_aborts_calls():
    results = []
    for grace in (None, 0, 0.05):
        gate = Gate()
        with serving(gate.handle) as method:
            future = method.future(b"a")
            gate.entered.wait(PATIENCE)
            stopped = method.server.stop(grace).wait(PATIENCE / 2)
            results.append((stopped, outcome(future.result, details=False), gate.ended.is_set()))
            gate.release.set()
    return results


@case
def port_is_busy_until_its_server_stops():
    first = start(echo)
    busy = outcome(start, echo, address=first.address), outcome(start, echo, address="a:b:c")
    twice = outcome(first.start)
    first.stop(0).wait()
    with serving(echo, address=first.address) as method:
        return busy, twice, method(b"a")


@case
def server_without_references_stops():
    server = start(echo)
    with grpc.insecure_channel(server.address, OPTIONS) as channel:
        del server
        for _ in range(PATIENCE * 10):
            result = outcome(channel.unary_unary(METHOD), b"a", details=False)
            if result[1:2] == ("UNAVAILABLE",):
                return result
            time.sleep(0.1)
    return "still serving"


@case
def generated_stubs():
    """Recent generators register methods. Older ones add generic handlers, as `start` does."""

    class Transport(transport_pb2_grpc.TransportServicer):
        def Exchange(self, frames, context):
            return (transport_pb2.Welcome(node=frame.destination) for frame in frames)

    server = grpc.server(ThreadPoolExecutor())
    transport_pb2_grpc.add_TransportServicer_to_server(Transport(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    with grpc.insecure_channel(f"127.0.0.1:{port}", OPTIONS) as channel:
        exchange = transport_pb2_grpc.TransportStub(channel).Exchange
        calls = [exchange(iter([transport_pb2.Frame(destination=name)])) for name in "abc"]
        nodes = [welcome.node for call in calls for welcome in call]
    server.stop(None)
    return nodes


# -- with grpc.aio ----------------------------------------------------------------------------


@case
def synchronous_client_of_an_aio_server():
    def client(address):
        with grpc.insecure_channel(address, OPTIONS) as channel:
            return collect(channel.stream_stream(METHOD)(iter([b"a", b"b"])))

    async def main():
        async with aio_cases.serving(aio_cases.echo_stream, "stream_stream") as method:
            return await asyncio.to_thread(client, method.server.address)

    return asyncio.run(main())


@case
def plain_handler_of_an_aio_server_reads_a_request_stream():
    async def main():
        async with aio_cases.serving(join, "stream_unary") as method:
            return await method(iter([b"a", b"b"]))

    return asyncio.run(main())


@case
def aio_client_of_a_synchronous_server():
    async def client(address):
        async with grpc.aio.insecure_channel(address, OPTIONS) as channel:
            return await aio_cases.collect(channel.unary_stream(METHOD)(b"ab"))

    with serving(spell, "unary_stream") as method:
        return asyncio.run(client(method.server.address))


# -- standard services ------------------------------------------------------------------------


@case
def health_checking_and_reflection():
    try:
        from grpc_health.v1 import health, health_pb2, health_pb2_grpc
        from grpc_reflection.v1alpha import reflection, reflection_pb2, reflection_pb2_grpc
    except ImportError:
        return "not installed"

    server, servicer = grpc.server(ThreadPoolExecutor(1)), health.HealthServicer()
    health_pb2_grpc.add_HealthServicer_to_server(servicer, server)
    reflection.enable_server_reflection([health.SERVICE_NAME], server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    with grpc.insecure_channel(f"127.0.0.1:{port}", OPTIONS) as channel:
        stub, request = health_pb2_grpc.HealthStub(channel), health_pb2.HealthCheckRequest()
        watch = stub.Watch(request)
        statuses = [next(watch).status, stub.Check(request).status]
        servicer.enter_graceful_shutdown()
        statuses.append(next(watch).status)
        info = reflection_pb2_grpc.ServerReflectionStub(channel).ServerReflectionInfo
        [listing] = info(iter([reflection_pb2.ServerReflectionRequest(list_services="")]))
    server.stop(None)
    return statuses, [service.name for service in listing.list_services_response.service]
