"""The sockets of a traced command: they behave as on Linux, and reach nothing real."""

import os
import select
import socket
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest import mock
from zlib import crc32

import pytest

from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.syscalls.container import Container
from splitbrain.sim.programs.linux.syscalls.socket_inet import label_payload
from splitbrain.sim.programs.linux.tracer.bindings import duplicate_child_fd
from tests.sim.programs.differential import traced_outcomes

pytestmark = pytest.mark.moderate


ATTEMPT = """
    import errno, socket
    def attempt(function, *args):
        try:
            return function(*args)
        except OSError as error:
            return errno.errorcode.get(error.errno, type(error).__name__)
"""


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["syscall", "socket", "aio", "polling", "server", "thread"])
def test_cases_have_the_same_outcomes_as_on_real_loopback(kind, traced):
    real, simulated = traced_outcomes(kind)
    assert simulated == real


@pytest.mark.slow
def test_traced_program_cannot_reach_the_listeners_of_the_real_machine(traced):
    stream, datagram = socket.SOCK_STREAM, socket.SOCK_DGRAM
    with ExitStack() as stack:
        listeners, targets = [], []
        for kind in (stream, datagram):
            name = f"s{kind.value}"
            for family, address in (
                (socket.AF_INET, ("127.0.0.1", 0)),
                (socket.AF_UNIX, f"\0splitbrain-test-{os.getpid()}-{name}"),
                (socket.AF_UNIX, str(traced.folder / name)),
            ):
                listeners.append(sock := stack.enter_context(socket.socket(family, kind)))
                sock.bind(address)
                if kind == stream:
                    sock.listen()
                targets.append((family.value, kind.value, sock.getsockname()))
            # The program sees the last one at /project, and through a link in its own directory.
            aliases = f"/project/{name}", f"../project/{name}", f"/data/link/{name}"
            targets += [(socket.AF_UNIX.value, kind.value, alias) for alias in aliases]
        script = f"""
    os.symlink("/project", "link")
    print(sorted(os.listdir("link")))
    kept = []
    for family, kind, address in {targets}:
        kept.append(sock := socket.socket(family, kind))
        if kind == socket.SOCK_DGRAM:
            attempt(sock.sendto, b"x", address)
            attempt(sock.sendmsg, [b"x"], [], 0, address)
        print(attempt(sock.connect, address) or attempt(sock.send, b"x") and attempt(sock.recv, 1))
    time.sleep(9)
        """
        families = []
        with inspecting_descriptors(families):
            run = traced.python(ATTEMPT + script)
        refusals = ["ECONNREFUSED"] * 2 + ["ENOENT"] * 4
        assert traced.output(run) == ["['main.py', 's1', 's2']", *refusals, *refusals]
        assert select.select(listeners, [], [], 0)[0] == []
    assert families == [socket.AF_UNIX] * len(targets)


@contextmanager
def inspecting_descriptors(families):
    """Collect the real family of each socket that a traced process holds when the run ends."""
    close = Container.close

    def inspect_and_close(container):
        for process in container.tracer.processes.values():
            for name in os.listdir(f"/proc/{process.pid}/fd"):
                if os.readlink(f"/proc/{process.pid}/fd/{name}").startswith("socket:"):
                    with socket.socket(fileno=duplicate_child_fd(process.pidfd, int(name))) as sock:
                        families.append(sock.family)
        close(container)

    with mock.patch.object(Container, "close", inspect_and_close):
        yield


@pytest.mark.slow
def test_node_has_its_address_on_eth0_and_knows_only_the_nodes_names(traced):
    command = traced.compile(r"""
        #include <arpa/inet.h>
        #include <errno.h>
        #include <ifaddrs.h>
        #include <netdb.h>
        #include <stdio.h>
        #include <unistd.h>
        #define IP(address) inet_ntoa(((struct sockaddr_in *)(address))->sin_addr)
        int main() {
            struct ifaddrs *one;
            struct addrinfo *found, hints = {.ai_flags = AI_ADDRCONFIG};
            for (getifaddrs(&one); one; one = one->ifa_next)
                if (one->ifa_addr->sa_family == AF_INET)
                    printf("%s %s\n", one->ifa_name, IP(one->ifa_addr));
            getaddrinfo("n1", "80", &hints, &found);
            printf("%s %d\n", IP(found->ai_addr), getaddrinfo("n3", 0, 0, &found) == EAI_NONAME);
            // To sort these, glibc connects one IPv6 socket to both, and asserts what its name is.
            hints.ai_flags = AI_PASSIVE;
            printf("%d ", getaddrinfo(0, "80", &hints, &found));
            printf("%d\n", socket(AF_PACKET, SOCK_RAW, 0) < 0 && errno == EAFNOSUPPORT);
            fflush(stdout);
            pause();
        }
    """)
    with pytest.warns(UserWarning, match="AF_PACKET"):
        run = traced.run(command, nodes=2)
    assert traced.output(run, node="n2") == ["lo 127.0.0.1", "eth0 10.0.0.2", "10.0.0.1 1", "0 1"]


ECHO = """
    if os.uname().nodename == "n1":
        # As many servers do. The IPv6 socket must leave IPv4 clients to the other.
        first = socket.create_server(("::", 80), family=socket.AF_INET6, reuse_port=True)
        listener = socket.create_server(("", 80))
        last = socket.create_server(("::", 80), family=socket.AF_INET6, reuse_port=True)
        sock, (ip, _) = listener.accept()
        print(ip)
        while True:
            sock.send(sock.recv(9))
    time.sleep(0.5)
    sock = socket.create_connection(("n1", 80), timeout=1)
    for _ in range(2):
        print(attempt(sock.send, b"\\xff"), attempt(sock.recv, 9))
        time.sleep(1)
    time.sleep(9)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "crash", "second_reply"),
    [
        ({"crash": "n1"}, "kill", "b''"),
        ({"crash": "n1"}, "power", "TimeoutError"),
        ({"pause": "n1", "until": "2s"}, "kill", r"b'\xff'"),
    ],
)
def test_peer_sees_a_fault_as_it_would_on_a_host(traced, fault, crash, second_reply):
    run = traced.python(ATTEMPT + ECHO, {"crash": crash}, nodes=2, faults=[{"at": "1s", **fault}])
    assert traced.output(run) == ["10.0.0.2"]
    assert traced.output(run, node="n2") == [r"1 b'\xff'", f"1 {second_reply}"]


@pytest.mark.slow
def test_digest_covers_every_byte_of_a_payload(traced):
    script = """
    import socket
    with open("/project/payload", "rb") as file:
        socket.socket(type=socket.SOCK_DGRAM).sendto(file.read(), ("127.0.0.1", 9))
    time.sleep(9)
    """
    digests = []
    for last in b"001":
        (traced.folder / "payload").write_bytes(bytes(5000) + bytes([last]))
        digests.append(traced.python(script).digest)
    assert digests[0] == digests[1] != digests[2]


@pytest.mark.slow
def test_tls_with_a_program_on_the_python_host_has_a_stable_digest(traced):
    from tests.sim.programs.host.threads.tls_cases import CERTIFICATE, KEY

    script = """
        import socket, ssl, sys, time
        if sys.argv[1] == "n1":
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{sys.path[0]}/n1.pem")
            sock = context.wrap_socket(socket.create_server(("", 443)).accept()[0], True)
            sock.send(sock.recv(9).upper())
        else:
            time.sleep(0.5)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            sock = context.wrap_socket(socket.create_connection(("n1", 443)))
            sock.send(b"ping")
            print(sock.recv(9))
        time.sleep(9)
    """
    traced.write(
        {"tls.py": script, "n1.pem": Path(CERTIFICATE).read_text() + Path(KEY).read_text()}
    )
    server = {"n1": {"runtime": "ptrace"}}
    runs = [traced.run("python tls.py {name}", nodes=2, node_parameters=server) for _ in range(2)]
    assert traced.output(runs[0], node="n2") == ["b'PING'"]
    assert runs[0].digest == runs[1].digest


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n", "SET k v"),
        (b"$2\r\n\xff\xfe\r\n", "8 bytes"),
        (b"GET /a HTTP/1.1\r\nHost: n1\r\n\r\n", "GET /a HTTP/1.1"),
    ],
)
def test_label_is_readable_and_has_a_checksum(data, text):
    assert label_payload(data) == f"{text} #{crc32(data):08x}"


@pytest.mark.slow
def test_multicast_ends_the_run_with_the_reason(traced):
    script = """
    import socket
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.setsockopt(socket.SOL_IP, socket.IP_ADD_MEMBERSHIP, bytes([239, 1, 1, 1, 0, 0, 0, 0]))
    """
    with pytest.raises(CannotRun, match="multicast"):
        traced.python(script)


@pytest.mark.slow
def test_real_timestamps_of_a_unix_socket_are_refused(traced):
    source = "import _socket; _socket.socketpair()[0].setsockopt(_socket.SOL_SOCKET, 29, 1)"
    with pytest.raises(CannotRun, match="SO_TIMESTAMP"):
        traced.python(source)
