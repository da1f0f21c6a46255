"""The standard library's servers and clients, on real loopback and in a node."""

import http.client
import http.server
import socket
import socketserver
import threading
import urllib.error
import urllib.request
import xmlrpc.client
import xmlrpc.server
from contextlib import closing, contextmanager
from functools import partial
from multiprocessing.connection import Client, Listener

from tests.sim.programs.host.threads.socket_cases import (
    HOST,
    SHORT_S,
    UDP,
    attempt,
    bound,
    in_background,
    port_of,
)


@contextmanager
def serving(server):
    thread = threading.Thread(target=server.serve_forever, args=(SHORT_S,))
    thread.start()
    with server:
        try:
            yield server.server_address
        finally:
            server.shutdown()
            thread.join()


class UpperLines(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(line.upper())


class UpperDatagram(socketserver.DatagramRequestHandler):
    def handle(self):
        self.wfile.write(self.rfile.read().upper())


def two_tcp_clients(server_class):
    """The second client is served at once, or when the first has left."""
    with (
        serving(server_class((HOST, 0), UpperLines)) as address,
        socket.create_connection(address) as first,
    ):
        first.sendall(b"one\n")
        replies = [first.recv(9)]
        with socket.create_connection(address) as second:
            second.sendall(b"two\n")
            if server_class is socketserver.TCPServer:
                second.settimeout(SHORT_S)
                replies.append(attempt(second.recv, 9))
                second.settimeout(None)
                first.close()
            return replies, second.recv(9)


def udp_client(server_class):
    with serving(server_class((HOST, 0), UpperDatagram)) as address, socket.socket(type=UDP) as udp:
        udp.sendto(b"ping", address)
        reply, sender = udp.recvfrom(9)
        return reply, sender == address


class Echo(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/hang-up":
            self.close_connection = True
        elif self.path == "/silent":
            self.rfile.read()
        else:
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *args):
        pass


def http_client_reuses_its_connection():
    with (
        serving(http.server.HTTPServer((HOST, 0), Echo)) as address,
        closing(http.client.HTTPConnection(*address)) as connection,
    ):
        bodies, sources = [], set()
        for body in (b"small", bytes(300_000)):
            connection.request("POST", "/", body)
            bodies.append(connection.getresponse().read() == body)
            sources.add(connection.sock.getsockname())
        return bodies, len(sources)


def urllib_reports_errors():
    def fetch(path, data, timeout=30):
        try:
            with opener.open(f"http://{HOST}:{port}{path}", data, timeout) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as error:
            with error:
                return error.code
        except OSError as error:
            return type(getattr(error, "reason", error)).__name__

    opener = urllib.request.OpenerDirector()  # without proxies, and without loading certificates
    for name in ("HTTPHandler", "HTTPErrorProcessor", "HTTPDefaultErrorHandler"):
        opener.add_handler(getattr(urllib.request, name)())
    with serving(http.server.ThreadingHTTPServer((HOST, 0), Echo)) as (_, port):
        served = fetch("/", b"body"), fetch("/", None), fetch("/hang-up", b"")
        silent = fetch("/silent", b"", SHORT_S)
    with bound() as deaf:
        port = port_of(deaf)
        return served, silent, fetch("/", b"")


def xmlrpc_calls_and_faults():
    server = xmlrpc.server.SimpleXMLRPCServer((HOST, 0), logRequests=False)
    server.register_function(divmod)
    with serving(server) as (_, port), xmlrpc.client.ServerProxy(f"http://{HOST}:{port}") as proxy:
        try:
            proxy.missing()
        except xmlrpc.client.Fault as fault:
            return proxy.divmod(7, 2), fault.faultString


def multiprocessing_connection():
    def serve():
        with listener.accept() as peer:
            peer.send({"sum": sum(peer.recv())})

    with (
        Listener((HOST, 0), authkey=b"key") as listener,
        in_background(serve),
        Client(listener.address, authkey=b"key") as connection,
    ):
        silent = connection.poll(SHORT_S)
        connection.send(list(range(10_000)))
        reply = connection.poll(None), connection.recv()
        try:
            connection.recv()
        except EOFError:
            return silent, reply


CASES = {
    "multiprocessing_connection": multiprocessing_connection,
    "tcp_server": partial(two_tcp_clients, socketserver.TCPServer),
    "threading_tcp_server": partial(two_tcp_clients, socketserver.ThreadingTCPServer),
    "udp_server": partial(udp_client, socketserver.UDPServer),
    "threading_udp_server": partial(udp_client, socketserver.ThreadingUDPServer),
    "http_client_reuses_its_connection": http_client_reuses_its_connection,
    "urllib_reports_errors": urllib_reports_errors,
    "xmlrpc_calls_and_faults": xmlrpc_calls_and_faults,
}
