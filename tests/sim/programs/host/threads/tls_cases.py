"""Cases for TLS on blocking sockets, on real loopback and in a node."""

import asyncio
import atexit
import http.client
import http.server
import select
import socket
import ssl
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from tests.sim.programs.host.threads.polling_cases import HOST, LONG_S, local_pair, tcp_pair

_DIRECTORY = tempfile.TemporaryDirectory()
atexit.register(_DIRECTORY.cleanup)
CERTIFICATE, KEY = f"{_DIRECTORY.name}/n1.pem", f"{_DIRECTORY.name}/n1.key"
# An ECDSA signature varies in length, which a trace must not show. The environments for the other
# versions of Python lack the package cryptography.
subprocess.run(
    [
        *("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"),
        *("-nodes", "-subj", "/CN=n1", "-addext", f"subjectAltName=DNS:n1,IP:{HOST}"),
        *("-out", CERTIFICATE, "-keyout", KEY),
    ],
    check=True,
    capture_output=True,
)
CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


def attempt(function, *args, **kwargs):
    try:
        return function(*args, **kwargs)
    except (OSError, ValueError) as error:
        return type(error).__name__, getattr(error, "reason", None)


def server_context():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATE, KEY)
    return context


def client_context():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(CERTIFICATE)
    return context


@contextmanager
def tls_pair(client=None, server=None, pair=tcp_pair, **options):
    client, server = client or client_context(), server or server_context()
    with pair() as (a, b), ThreadPoolExecutor() as pool:
        accepted = pool.submit(server.wrap_socket, b, server_side=True)
        with client.wrap_socket(a, server_hostname="n1", **options) as a, accepted.result() as b:
            yield a, b


@case
def the_handshake_negotiates_and_authenticates():
    client, server, names = client_context(), server_context(), []
    client.load_cert_chain(CERTIFICATE, KEY)
    client.set_alpn_protocols(["h2", "http/1.1"])
    server.load_verify_locations(CERTIFICATE)
    server.verify_mode = ssl.CERT_REQUIRED
    server.set_alpn_protocols(["http/1.1"])
    server.sni_callback = lambda sock, name, _: names.append((name, sock.server_side))
    with tls_pair(client, server) as (a, b):
        return [
            (names, a.version(), a.cipher(), b.selected_alpn_protocol(), a.server_hostname),
            (a.getpeercert()["subjectAltName"], b.getpeercert(True) == a.getpeercert(True)),
            (isinstance(a, ssl.SSLSocket), isinstance(a, socket.socket), a.context is client),
            (a.family, a.type, a.gettimeout(), a.getpeername() == b.getsockname()),
        ]


@case
def a_listening_socket_wraps_what_it_accepts():
    def serve():
        with listener.accept()[0] as sock, sock.makefile("rw") as file:
            file.write(file.readline().upper())
            return type(sock).__name__

    plain = socket.create_server((HOST, 0))
    listener = server_context().wrap_socket(plain, server_side=True)
    client = client_context().wrap_socket(socket.socket(), server_hostname="n1")
    with listener, client, ThreadPoolExecutor() as pool:
        served = pool.submit(serve)
        client.connect(listener.getsockname())
        client.sendall(b"hello\n")
        with client.makefile("rb") as file:
            client.close()  # the file keeps the connection open
            return plain.fileno(), file.read(), served.result()


@case
def a_wrong_name_fails_on_both_sides():
    with tcp_pair() as (a, b), ThreadPoolExecutor() as pool:
        server = server_context().wrap_socket(b, server_side=True, do_handshake_on_connect=False)
        client = client_context().wrap_socket(a, False, False, server_hostname="n2")
        with server, client:
            accepted = pool.submit(attempt, server.do_handshake)
            return attempt(client.do_handshake), accepted.result()


@case
def plain_http_is_recognized():
    with tcp_pair() as (a, b):
        a.sendall(b"GET / HTTP/1.1\r\n\r\n")
        return attempt(server_context().wrap_socket, b, server_side=True)


@case
def handshakes_and_reads_time_out():
    with tcp_pair() as (a, _):
        a.settimeout(0.01)
        silent = attempt(client_context().wrap_socket, a, server_hostname="n1")
    with tls_pair() as (a, b):
        a.settimeout(0.01)
        idle = attempt(a.recv, 1)
        a.settimeout(LONG_S)
        b.send(b"late")
        return silent, idle, a.recv(9)


@case
def one_thread_drives_both_ends_without_blocking():
    with tcp_pair() as (a, b):
        a.setblocking(False)
        b.setblocking(False)
        a = client_context().wrap_socket(a, False, False, server_hostname="n1")
        b = server_context().wrap_socket(b, True, False)
        with a, b:
            seen = [attempt(a.getpeercert), attempt(a.do_handshake)]
            for sock in (b, a, b):
                select.select([sock], [], [], LONG_S)
                seen.append(attempt(sock.do_handshake))
            return seen, attempt(b.recv, 1)


@case
def a_write_that_would_block_is_retried_without_duplicates():
    data = bytes(range(256)) * 400
    with tls_pair(pair=local_pair) as (a, b), ThreadPoolExecutor() as pool:
        a.setblocking(False)
        writes = 1
        while (refusal := attempt(a.send, data)) == len(data):
            writes += 1
        with b.makefile("rb") as file:
            received = pool.submit(file.read, (writes + 1) * len(data))
            a.setblocking(True)
            a.sendall(data)
            a.sendall(data[::-1])
            return refusal, received.result() == data * writes + data[::-1]


@case
def only_the_current_record_is_pending():
    with tls_pair(pair=local_pair) as (a, b):
        a.send(b"first")
        a.send(b"second")
        buffer = bytearray(9)
        seen = [b.pending(), b.recv(2), b.pending(), b.recv(9), b.pending()]
        seen += len(select.select([b], [], [], 0)[0]), b.recv_into(buffer), buffer
        return seen, select.select([b], [], [], 0), a.send(b""), b.recv(0)


@case
def a_ragged_end_is_suppressed_or_raised():
    seen = []
    for suppress in (True, False):
        with tls_pair(suppress_ragged_eofs=suppress) as (a, b):
            b.send(b"last")
            b.close()
            seen += a.recv(9), attempt(a.recv, 9)
    return seen


@case
def unwrapping_returns_to_plain_text():
    def serve():
        end = b.recv(1)
        b.unwrap().sendall(b"plain")
        return end

    with tls_pair() as (a, b), ThreadPoolExecutor() as pool:
        served = pool.submit(serve)
        return a.unwrap() is a, a.recv(9), a.version(), served.result()


@case
def a_session_is_resumed():
    client, server = client_context(), server_context()
    with tls_pair(client, server) as (a, b):
        b.send(b"x")
        a.recv(1)  # the tickets follow the handshake
        session, first = a.session, a.session_reused
        with tls_pair(client, server, session=session) as (again, _):
            return first, again.session_reused


@case
def blocking_and_asyncio_clients_talk_to_an_https_server():
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.send_header("Content-Length", "100000")
            self.end_headers()
            self.wfile.write(b"x" * 100_000)

    async def fetch():
        reader, writer = await asyncio.open_connection(*address, ssl=client_context())
        writer.write(b"GET / HTTP/1.0\r\n\r\n")
        head = await reader.readuntil(b"\r\n\r\n")
        body = await reader.readexactly(100_000)
        writer.transport.abort()
        return head, len(body)

    with http.server.ThreadingHTTPServer((HOST, 0), Handler) as server:
        server.socket = server_context().wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        address = server.server_address
        connection = http.client.HTTPSConnection(*address, context=client_context())
        try:
            connection.request("GET", "/")
            return len(connection.getresponse().read()), asyncio.run(fetch())
        finally:
            connection.close()
            server.shutdown()


@case
def a_subclass_of_socket_overrides_methods():
    class Shouting(socket.socket):
        def __init__(self, suffix):
            super().__init__(socket.AF_INET, socket.SOCK_STREAM)
            self.suffix = suffix

        def sendall(self, data):
            super().sendall(data.upper() + self.suffix)

    with socket.create_server((HOST, 0)) as listener, Shouting(b"!") as client:
        client.connect(listener.getsockname())
        client.sendall(b"hello")
        with listener.accept()[0] as accepted:
            return accepted.recv(9), isinstance(client, Shouting)
