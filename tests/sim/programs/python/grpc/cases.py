"""gRPC cases that must end alike on grpcio over loopback and in a simulated node."""

import asyncio
import contextlib
import json
import socket

import grpc
from grpc import StatusCode as Code
from grpc import aio

from splitbrain.grpc_demo.protos.splitbrain.v1 import transport_pb2, transport_pb2_grpc

CASES = {}
OPTIONS = (
    ("grpc.enable_http_proxy", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 100),
)
RETRY = {
    "maxAttempts": 3,
    "initialBackoff": "0.1s",
    "maxBackoff": "0.1s",
    "backoffMultiplier": 2,
    "retryableStatusCodes": ["UNAVAILABLE"],
}


def service_config(config):
    return "grpc.service_config", config if isinstance(config, str) else json.dumps(config)


def method_config(**entry):
    return service_config({"methodConfig": [{"name": [{}], **entry}]})


def case(function):
    CASES[function.__name__] = function
    return function


async def start(handler, kind="unary_unary", address="127.0.0.1:0", options=(), **arguments):
    method = getattr(grpc, f"{kind}_rpc_method_handler")(handler)
    handlers = [grpc.method_handlers_generic_handler("test.S", {"M": method})]
    options = (("grpc.so_reuseport", 0), *options)
    server = aio.server(handlers=handlers, options=options, **arguments)
    server.address = f"127.0.0.1:{server.add_insecure_port(address)}"
    await server.start()
    return server


@contextlib.asynccontextmanager
async def serving(handler, kind="unary_unary", options=(), interceptors=None, server=None):
    """Yield the stub method of a one-method service, with its server and channel attached."""
    server = await start(handler, kind, **server or {})
    try:
        options = (*OPTIONS, *options)
        async with aio.insecure_channel(server.address, options, None, interceptors) as channel:
            method = getattr(channel, kind)("/test.S/M")
            method.server, method.channel = server, channel
            yield method
    finally:
        await server.stop(None)


async def outcome(awaitable, details=True):
    try:
        return await awaitable
    except aio.AioRpcError as error:
        return (error.code().name, error.details()) if details else error.code().name
    except (Exception, asyncio.CancelledError) as error:
        return type(error).__name__


async def collect(call, details=True):
    seen = []

    async def read():
        async for message in call:
            seen.append(message)

    return seen, await outcome(read(), details)


async def echo(request, context):
    return request


async def echo_stream(requests, context):
    async for request in requests:
        yield request


class Gate:
    """A handler that waits to be released."""

    def __init__(self):
        self.entered, self.release, self.left = asyncio.Event(), asyncio.Event(), asyncio.Event()
        self.exit = None

    async def handle(self, request, context):
        self.entered.set()
        context.add_done_callback(lambda _: self.left.set())
        try:
            await self.release.wait()
        except asyncio.CancelledError:
            self.exit = "cancelled"
            raise
        return request


class Transport(transport_pb2_grpc.TransportServicer):
    async def Exchange(self, frames, context):
        async for frame in frames:
            yield transport_pb2.Welcome(node=frame.destination)


@case
async def generated_stubs():
    server = aio.server()
    transport_pb2_grpc.add_TransportServicer_to_server(Transport(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    async with aio.insecure_channel(f"ipv4:127.0.0.1:{port}", OPTIONS) as channel:
        frames = [transport_pb2.Frame(destination=name) for name in ("a", "", "é")]
        nodes = [w.node async for w in transport_pb2_grpc.TransportStub(channel).Exchange(frames)]
    await server.stop(None)
    return nodes, isinstance(channel, aio.Channel), isinstance(server, aio.Server)


@case
async def unary():
    async with serving(echo) as method:
        call = method(b"a")
        before = call.done(), call.time_remaining()
        many = await asyncio.gather(*(method(bytes(n)) for n in range(5)))
        return before, await call, await call.code(), await call.details(), call.cancel(), many


@case
async def server_stream_then_error():
    async def handler(request, context):
        yield b"1"
        yield b"2"
        await context.abort(Code.DATA_LOSS, "gone")

    async with serving(handler, "unary_stream") as method:
        return await collect(method(b""))


@case
async def client_stream():
    async def handler(requests, context):
        return b"+".join([request async for request in requests])

    async with serving(handler, "stream_unary") as method:
        call = method()
        await call.write(b"x")
        await call.done_writing()
        late = await outcome(call.write(b"y"))
        return await call, late, await method(iter([b"a", b"b"])), await method(iter([]))


@case
async def bidirectional_read_and_write():
    async def handler(requests, context):
        while (request := await context.read()) is not aio.EOF:
            await context.write(request * 2)
        await context.write(b"bye")

    async with serving(handler, "stream_stream") as method:
        call = method()
        await call.wait_for_connection()
        await call.write(b"a")
        first = await call.read()
        await call.done_writing()
        return first, await call.read(), await call.read() is aio.EOF, await call.code()


@case
async def failing_request_iterator():
    async def requests():
        yield b"a"
        raise KeyError

    async with serving(echo_stream, "stream_stream") as method:
        return await method(requests()).code()


@case
async def metadata():
    async def handler(request, context):
        sent = [(m.key, m.value) for m in context.invocation_metadata() if m.key != "user-agent"]
        await context.send_initial_metadata(sent)
        again = await outcome(context.send_initial_metadata(()))
        context.set_trailing_metadata([("again", again), ("peer", context.peer()[:14])])
        return repr((context.code(), context.details(), context.done())).encode()

    async with serving(handler) as method:
        call = method(b"", metadata=(("k", "1"), ("k", "2"), ("raw-bin", b"\xff")))
        return await call, [*await call.initial_metadata()], [*await call.trailing_metadata()]


@case
async def wrong_types():
    async with serving(echo) as method:
        return await outcome(method("text")), await outcome(method(b"", metadata=[("k-bin", "v")]))


@case
async def status_codes():
    async def handler(request, context):
        if request == b"abort":
            await context.abort(Code.NOT_FOUND, "nö", (("k", "v"),))
        if request == b"swallow":
            await outcome(context.abort(Code.ABORTED, "first"))
        if b"set" in request:
            context.set_code(Code.ALREADY_EXISTS)
            context.set_details("twice")
        if b"raise" in request:
            raise KeyError("k")
        return None if request == b"none" else request

    async with serving(handler) as method:
        calls = [method(r) for r in (b"abort", b"swallow", b"set", b"raise", b"set raise", b"none")]
        calls.append(method.channel.unary_unary("/test.S/Missing")(b""))
        return [(await outcome(call), [*await call.trailing_metadata()]) for call in calls]


@case
async def deadlines():
    async def remaining(request, context):
        return b"%d" % round((context.time_remaining() or 0) / 10_000)

    async with serving(Gate().handle) as blocked, serving(remaining) as method:
        expired = [await outcome(blocked(b"", timeout=t), False) for t in (0.02, 0, -1)]
        return expired, await method(b"", timeout=30_000), await method(b"")


@case
async def cancellation_reaches_the_handler():
    gate = Gate()
    async with serving(gate.handle) as method:
        call = method(b"")
        await gate.entered.wait()
        cancelled = call.cancel(), call.cancelled(), await outcome(call), await call.details()
        await gate.left.wait()
        return cancelled, gate.exit


@case
async def closed_channel():
    gate = Gate()
    async with serving(gate.handle) as method:
        call = method(b"")
        await gate.entered.wait()
        await method.channel.close()
        await gate.left.wait()

        async def again():
            await method(b"")

        return await outcome(call), await outcome(again()), method.channel.get_state()


@case
async def graceful_stop():
    gate = Gate()
    async with serving(gate.handle) as method:
        call = method(b"a")
        await gate.entered.wait()
        stop = asyncio.create_task(method.server.stop(1000))
        timed_out = await method.server.wait_for_termination(0.01)
        gate.release.set()
        return timed_out, await call, await stop, await method.server.wait_for_termination()


@case
async def abrupt_stop():
    gate = Gate()
    async with serving(gate.handle) as method:
        call = method(b"a")
        await gate.entered.wait()
        await method.server.stop(None)
        await gate.left.wait()
        return await outcome(call, False), gate.exit, await outcome(method.server.start())


@case
async def reconnection_and_wait_for_ready():
    async with serving(echo) as method:
        channel = method.channel
        seen = [channel.get_state(), await method(b"a"), channel.get_state()]
        await method.server.stop(None)
        await channel.wait_for_state_change(grpc.ChannelConnectivity.READY)
        seen += [channel.get_state(), await outcome(method(b"b"), False), channel.get_state()]
        seen.append(await outcome(method(b"c", wait_for_ready=True, timeout=0.01), False))
        call = method(b"d", wait_for_ready=True)
        server = await start(echo, address=method.server.address)
        seen.append(await call)
        await server.stop(None)
        return seen


@case
async def first_reachable_address():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        async with serving(echo) as method:
            target = f"ipv4:127.0.0.1:{closed.getsockname()[1]},{method.server.address}"
            async with aio.insecure_channel(target, OPTIONS) as channel:
                return await channel.unary_unary("/test.S/M")(b"a")


@case
async def port_in_use():
    async with serving(echo) as method:
        return await outcome(start(echo, address=method.server.address))


@case
async def servers_share_a_port_by_default():
    servers = aio.server(), aio.server()
    port = servers[0].add_insecure_port("127.0.0.1:0")
    shared = servers[1].add_insecure_port(f"127.0.0.1:{port}") == port
    for server in servers:
        await server.start()
        await server.stop(None)
    return shared


@case
async def tls_client_and_plain_server():
    async with serving(echo) as method:
        credentials = grpc.ssl_channel_credentials()
        async with aio.secure_channel(method.server.address, credentials, OPTIONS) as channel:
            return await outcome(channel.unary_unary("/test.S/M")(b"a"), False)


@case
async def size_limits():
    seen = []
    for direction in ("send", "receive"):
        limit = {"options": [(f"grpc.max_{direction}_message_length", 3)]}
        for side in (limit, {"server": limit}):
            async with serving(echo, **side) as method:
                seen += [await outcome(method(bytes(n)), False) for n in (3, 4)]
    return seen


@case
async def stream_longer_than_the_window():
    async with serving(echo_stream, "stream_stream") as method:
        return [len(message) async for message in method([bytes(1 << 20)] * 6)]


@case
async def concurrency_limit():
    gate = Gate()
    async with serving(gate.handle, server={"maximum_concurrent_rpcs": 1}) as method:
        first = method(b"a")
        await gate.entered.wait()
        second = await outcome(method(b"b"))
        gate.release.set()
        return await first, second


@case
async def interceptors():
    order = []

    class Client(aio.UnaryUnaryClientInterceptor):
        async def intercept_unary_unary(self, continuation, details, request):
            first = await (await continuation(details, request))
            return await continuation(details._replace(metadata=[("k", "v")]), first * 2)

    class Streaming(aio.StreamStreamClientInterceptor):
        async def intercept_stream_stream(self, continuation, details, requests):
            return (message.upper() async for message in await continuation(details, requests))

    class Server(aio.ServerInterceptor):
        async def intercept_service(self, continuation, details):
            key = dict(details.invocation_metadata).get("k")
            order.append((chain.index(self), details.method, key))
            return await continuation(details)

    chain = [Server(), Server()]
    async with (
        serving(echo, interceptors=[Client()], server={"interceptors": chain}) as method,
        serving(echo_stream, "stream_stream", interceptors=[Streaming()]) as stream,
    ):
        return await method(b"a"), order, await collect(stream(iter([b"a", b"b"])))


@case
async def retry_policy():
    attempts = []

    async def handler(request, context):
        previous = dict(context.invocation_metadata()).get("grpc-previous-rpc-attempts")
        attempts.append((request, previous))
        if request == b"committed":
            await context.send_initial_metadata([("k", "v")])
        if request == b"set":
            context.set_code(Code.UNAVAILABLE)
        elif not (request == b"once" and previous):
            await context.abort(Code.INTERNAL if request == b"fatal" else Code.UNAVAILABLE)
        return request

    config = method_config(name=[{"service": "test.S"}], retryPolicy=RETRY)
    async with serving(handler, options=[config]) as method:
        requests = (b"once", b"always", b"fatal", b"committed", b"set")
        return [await outcome(method(request), False) for request in requests], attempts


@case
async def service_config_validation():
    configs = [*map(service_config, ("", "[]", '{"a": 1, "a": 1}', {"methodConfig": None}))]
    configs.append(service_config({"loadBalancingConfig": [{"pick_first": {}}]}))
    entries = {
        "name": [None, [], {}, [{}, {}], [{"method": "M"}], [{"service": "a"}] * 2],
        "timeout": [None, 60, "60", "60s", "60.5s", "0s", "60.s", ".5s", "-1s", "1e2s", "100ms"],
        "waitForReady": [True, 1, "true"],
        "maxRequestMessageBytes": [0, 1, 2, "1", -1, 1.5],
        "maxResponseMessageBytes": [1, 2],
        "retryPolicy": [{k: v for k, v in RETRY.items() if k != missing} for missing in RETRY],
    }
    policies = {
        "maxAttempts": [1, 2, 9, "3", 3.0, True],
        "initialBackoff": ["0s", "0.0001s", "100ms"],
        "maxBackoff": ["0s"],
        "backoffMultiplier": [0, 0.5, "2", "x"],
        "retryableStatusCodes": [[], [14], ["unavailable"], "UNAVAILABLE"],
    }
    entries["retryPolicy"] += [RETRY | {k: v} for k, values in policies.items() for v in values]
    configs += [method_config(**{k: v}) for k, values in entries.items() for v in values]
    seen = {}
    async with serving(echo) as method:
        for config in configs:
            async with aio.insecure_channel(method.server.address, (*OPTIONS, config)) as channel:
                call = channel.unary_unary("/test.S/M")(b"ab", wait_for_ready=True)
                seen[config[1]] = channel.get_state(), await outcome(call, False)
    return seen


@case
async def metadata_limits():
    async def handler(request, context):
        place, size = request.split()
        text = "v" * int(size)
        if place == b"headers":
            await context.send_initial_metadata([("k", text)])
        elif place == b"trailers":
            context.set_trailing_metadata([("k", text)])
        elif place == b"details":
            await context.abort(Code.ABORTED, text)
        return b""

    seen = []
    for options, sizes in (
        ([], (7_500, 16_400)),
        ([("grpc.max_metadata_size", 32_000)], (31_000, 40_000)),
        ([("grpc.absolute_max_metadata_size", 40_000)], (31_000, 40_000)),
        ([("grpc.absolute_max_metadata_size", 2_000)], (1_400, 1_600, 1_950)),
    ):
        async with serving(handler, options=options, server={"options": options}) as method:
            for size in sizes:
                for place in (b"request", b"headers", b"trailers", b"details"):
                    sent = [("k", "v" * size)] if place == b"request" else []
                    call = method(b"%b %d" % (place, size), metadata=sent)
                    seen.append((place, size, await outcome(call, False)))
    return seen


@case
async def call_options():
    async def handler(request, context):
        return " ".join(key for key, _ in context.invocation_metadata()).encode()

    async with serving(handler) as method:

        async def with_credentials():
            await method(b"", credentials=grpc.access_token_call_credentials("token"))

        return (
            await method(b"", compression=grpc.Compression.Gzip),
            await outcome(with_credentials()),
            await outcome(start(echo, options=[("grpc.keepalive_time_ms", None)])),
        )


SHARED = (("grpc.enable_http_proxy", 0), ("grpc.initial_reconnect_backoff_ms", 600_000))


@case
async def new_channel_inherits_the_backoff():
    async def call(options):
        async with aio.insecure_channel(server.address, options) as channel:
            return channel.get_state(), await outcome(channel.unary_unary("/test.S/M")(b""), False)

    server = await start(echo)
    await server.stop(None)
    async with aio.insecure_channel(server.address, SHARED) as first:
        seen = [await outcome(first.unary_unary("/test.S/M")(b""), False)]
        server = await start(echo, address=server.address)
        for extra in ([], [method_config()], [("grpc.enable_retries", 0)], OPTIONS[1:2]):
            seen.append(await call((*extra, *SHARED)))
    await server.stop(None)
    return seen


@case
async def channels_share_a_connection():
    async def peer(request, context):
        return context.peer().encode()

    async with serving(peer) as method:
        channels = [aio.insecure_channel(method.server.address, SHARED) for _ in range(2)]
        first, second = (channel.unary_unary("/test.S/M") for channel in channels)
        peers = [await first(b""), await second(b""), await method(b"")]
        await channels[0].close()
        peers.append(await second(b""))
        await channels[1].close()
        return [peers.index(one) for one in peers]


@case
async def write_that_overlaps_a_blocked_one():
    failed = asyncio.Event()

    async def handler(request, context):
        try:
            await asyncio.gather(context.write(bytes(16 << 20)), context.write(b""))
        except aio.InternalError:
            failed.set()
            raise

    unlimited = [("grpc.max_receive_message_length", -1)]
    async with serving(handler, "unary_stream", unlimited) as method:
        call = method(b"")
        await failed.wait()
        size = len(await call.read())
        return size, await outcome(asyncio.wait_for(call.read(), 0.05))  # no status follows


@case
async def overlapping_and_cancelled_reads():
    cancelled = asyncio.Event()

    async def handler(requests, context):
        first = asyncio.create_task(context.read())
        await asyncio.sleep(0)
        overlapping = await context.read()
        first.cancel()
        cancelled.set()
        while (message := await context.read()) is aio.EOF:
            await asyncio.sleep(0.01)
        return repr((overlapping is aio.EOF, message)).encode()

    async with serving(handler, "stream_unary") as method:
        call = method()
        await cancelled.wait()
        await call.write(b"lost")
        await call.write(b"read")
        return await call


@case
async def synchronous_handlers():
    def handler(request, context):
        if not request:
            context.abort(Code.INVALID_ARGUMENT, "empty")
        return request

    def generator(request, context):
        yield from (request, request)

    async with serving(handler) as method, serving(generator, "unary_stream") as stream:
        return await method(b"a"), await outcome(method(b"")), await collect(stream(b"b"))
