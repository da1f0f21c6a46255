"""What a trace shows of TLS on blocking sockets. The differential cases check its behaviour."""

import socket
import ssl
import time

import pytest

import splitbrain as sb

pytestmark = pytest.mark.slow


pytest.importorskip("greenlet")


def server(folder: str):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{folder}/node-n1.pem", f"{folder}/node-n1.key")
    listener = context.wrap_socket(socket.create_server(("", 443)), server_side=True)
    with listener, listener.accept()[0] as sock:
        print(sock.recv(99).split()[1])
        sock.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")


def client(folder: str):
    time.sleep(0.05)
    context = ssl.create_default_context(cafile=f"{folder}/ca.pem")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with context.wrap_socket(socket.create_connection(("n1", 443)), server_hostname="n1") as sock:
        sock.sendall(b"GET /secret HTTP/1.1\r\n\r\n")
        print(sock.makefile().read().split()[1])


def test_a_trace_shows_the_plaintext_and_not_the_size_of_the_handshake(tmp_path):
    certificates = pytest.importorskip("splitbrain.grpc_demo.certificates")
    scenario = {
        "protocol": {"a": server, "b": client},
        "nodes": {"a": 1, "b": 1},
        "parameters": {"folder": str(tmp_path)},
        "link": {"latency": "1ms..50ms", "loss": "15%", "duplicate": "15%"},
        "duration": "1min",
    }
    digests = set()
    for aliases in (0, 0, 200):  # the last certificate is larger than a TCP segment
        hosts = ["n1", *(f"alias{number}" for number in range(aliases))]
        certificates.Authority(tmp_path).issue("node", "n1", hosts=hosts)
        run = sb.run(scenario)
        digests.add(run.digest)
    assert len(digests) == 1
    assert [seen.text for _, _, seen, _ in run.observations] == ["b'/secret'", "204"]
    trace = b"".join(run.cluster.recorder.lines())
    assert b'"GET /secret HTTP/1.1"' in trace and b'"HTTP/1.1 204 No Content"' in trace
