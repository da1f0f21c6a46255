"""A ticket counter behind xmlrpc, TLS and ``asyncio.run`` in a thread, and a client for each."""

import asyncio
import socket
import socketserver
import threading
import time
import xmlrpc.client
import xmlrpc.server

from tests.sim.programs.host.threads.tls_cases import client_context, server_context

PORT, TIMEOUT_S = 8000, 0.2


def make_counter():
    """Return a function with a lost update, so that the tickets depend on the thread schedule."""
    last = 0

    def take():
        nonlocal last
        ticket = last + 1
        last = ticket
        return ticket

    return take


def take_tickets(node, take):
    while True:
        time.sleep(0.1 - time.time() % 0.1)  # all clients at once
        node.record("take", call=take)


class ThreadingXMLRPCServer(socketserver.ThreadingMixIn, xmlrpc.server.SimpleXMLRPCServer):
    pass


def xmlrpc_server():
    server = ThreadingXMLRPCServer(("", PORT))
    server.register_function(make_counter())
    server.serve_forever()


def xmlrpc_client(node):
    socket.setdefaulttimeout(TIMEOUT_S)
    take_tickets(node, xmlrpc.client.ServerProxy(f"http://n1:{PORT}").take)


def tls_server():
    take, context = make_counter(), server_context()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with context.wrap_socket(self.request, server_side=True) as sock:
                sock.sendall(b"%d" % take())

    socketserver.ThreadingTCPServer(("", PORT), Handler).serve_forever()


def tls_client(node):
    context = client_context()

    def take():
        plain = socket.create_connection(("n1", PORT), TIMEOUT_S)
        with context.wrap_socket(plain, server_hostname="n1") as sock:
            return sock.recv(99).decode()

    take_tickets(node, take)


def asyncio_server():
    take = make_counter()

    async def handle(reader, writer):
        writer.write(b"%d" % await asyncio.to_thread(take))
        writer.close()

    async def serve():
        await (await asyncio.start_server(handle, "0.0.0.0", PORT)).serve_forever()

    threading.Thread(target=asyncio.run, args=[serve()]).start()
    while True:  # competes with the loop's executor
        time.sleep(0.01)
        take()


def asyncio_client(node):
    async def take():
        async with asyncio.timeout(TIMEOUT_S):
            reader, writer = await asyncio.open_connection("n1", PORT)
            try:
                return (await reader.read()).decode()
            finally:
                writer.close()

    threading.Thread(target=take_tickets, args=[node, lambda: asyncio.run(take())]).start()
