"""A register on port 7000. With --sync it makes a write durable before it answers."""

import os
import socket
import sys

fd = os.open("value", os.O_RDWR | os.O_CREAT)
os.fsync(os.open(".", os.O_RDONLY))
listener = socket.create_server(("", 7000))
print("became leader, listening", flush=True)
while True:
    connection, _ = listener.accept()
    with connection:
        if value := connection.recv(8).strip():
            os.pwrite(fd, value, 0)
            if "--sync" in sys.argv:
                os.fsync(fd)
        connection.sendall(os.pread(fd, 8, 0) + b"\n")
