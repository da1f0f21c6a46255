"""A blocking client of store.py."""

import socket
import time


def request(host, value=""):
    with socket.create_connection((host, 7000), timeout=1) as connection:
        connection.sendall(f"{value}\n".encode())
        return connection.recv(9).decode().strip("\0\n") or None


def client(node, server: str):
    node.record("put", "x", "a", call=lambda: request(server, "a"))
    time.sleep(1)
    node.record("get", "x", call=lambda: request(server))
