"""The processes and sockets in a node's /proc, compared with the real kernel's."""

import shutil
import subprocess
import sys
from uuid import UUID

import pytest

pytestmark = pytest.mark.slow


PROGRAM = """
    import os, signal, socket, subprocess, sys, threading, time
    import psutil

    me = psutil.Process()
    child = subprocess.Popen(["sleep", "60"], env={"A": "b c"}, cwd="/usr", start_new_session=True)
    dead = subprocess.Popen(["true"])
    os.waitid(os.P_PID, dead.pid, os.WEXITED | os.WNOWAIT)
    threading.Thread(target=time.sleep, args=(60,), daemon=True).start()
    listener = socket.create_server(("127.0.0.1", 0))
    client = socket.create_connection(listener.getsockname())
    accepted = listener.accept()[0]
    client.send(b"abc")
    accepted.recv(3, socket.MSG_PEEK)
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("127.0.0.1", 0))
    unbound, closed = socket.socket(), socket.create_server(("127.0.0.1", 0))
    closed.close()
    unix = socket.socket(socket.AF_UNIX)
    unix.bind("s")
    unix.listen()
    file = open("f", "w+")
    print("abcd", file=file, flush=True)
    sleeper = psutil.Process(child.pid)
    while sleeper.status() != "sleeping":
        time.sleep(0.01)

    names = {me.pid: "me", child.pid: "child", dead.pid: "dead"}
    ports = {one.getsockname()[1]: n for n, one in enumerate((listener, client, udp))}
    for one in me.children():
        print(names[one.pid], one.name(), one.status(), names[one.ppid()], one.num_threads())
    print(sleeper.cmdline(), sleeper.environ(), sleeper.cwd(), sleeper.exe())
    print(me.status(), len(me.threads()), me.memory_info().rss > 0, me.uids().real == os.getuid())
    print(abs(sleeper.create_time() - time.time()) < 50, me.create_time() <= sleeper.create_time())
    print([(one.position, one.mode) for one in me.open_files() if one.fd == file.fileno()])
    for one in sorted(me.net_connections("all")):
        ends = [(end.ip, ports[end.port]) if end else () for end in (one.laddr, one.raddr)
                if one.family != socket.AF_UNIX]
        print(one.fd - listener.fileno(), one.family, one.type, one.status, ends or one.laddr)
    number = os.fstat(listener.fileno()).st_ino
    print(os.readlink(f"/proc/self/fd/{listener.fileno()}") == f"socket:[{number}]")
    print(os.readlink("/proc/self") == str(me.pid), os.path.exists(f"/proc/{child.pid}/stat"))

    def words(*command):
        return subprocess.run(command, capture_output=True, text=True).stdout.split()

    *described, session = words("ps", "-o", "stat=,comm=,args=,sid=", "-p", str(child.pid))
    print([described[0].replace("N", ""), *described[1:]], session == str(child.pid))
    for state in ("listening", "established"):
        row = words("ss", "-Hntp", "state", state, f"sport = :{listener.getsockname()[1]}")
        print(row[0], row[2].partition(":")[0], f",pid={me.pid}," in row[-1], row[-1].split("=")[2])
    child.kill()
    child.wait()
    print(os.path.exists(f"/proc/{child.pid}"), words("ps", "-o", "comm=", "-p", str(child.pid)))
    print(child.pid in psutil.pids(), me.pid in psutil.pids(), bool(me.as_dict()))
"""


@pytest.fixture
def _tools():
    if not (shutil.which("ps") and shutil.which("ss")):
        pytest.skip("ps or ss is not installed")


@pytest.mark.usefixtures("_tools")
def test_psutil_ps_and_ss_see_what_they_see_on_linux(traced, tmp_path):
    pytest.importorskip("psutil")
    traced.write({"main.py": PROGRAM})
    command = [sys.executable, str(traced.folder / "main.py")]
    real = subprocess.check_output(command, cwd=tmp_path, text=True, stdin=subprocess.DEVNULL)
    assert "dead true zombie me 1" in real
    with pytest.warns(UserWarning, match="AF_NETLINK"):  # ss tries that before /proc/net
        run = traced.run("python main.py", {"runtime": "ptrace"})
    assert traced.output(run) == real.splitlines()


def test_proc_repeats_and_has_only_the_nodes_processes_and_time(traced):
    script = """
        sleep 60 &
        sleep 2
        cd /proc; echo [0-9]*
        cat uptime stat 3/stat 3/status self/stat 2/task/2/stat 2/fdinfo/1 net/*
        ls -li . 2 2/fd self/fd/
        cp 3/cmdline /data && echo copied >/proc/2/fd/1
        sleep 9
    """
    first, second = (traced.output(traced.shell(script)) for _ in range(2))
    assert first == second
    assert (first[0], first[-1]) == ("2 3", "copied")
    started_s = int(next(one for one in first if one.startswith("3 (sleep) S 2")).split()[21]) / 100
    assert float(first[1].split()[0]) - started_s == pytest.approx(2, abs=0.1)


def test_ids_follow_the_seed_and_only_the_boot_id_lasts_until_the_next_boot(traced):
    script = "cd /proc/sys/kernel/random; cat ../hostname boot_id boot_id uuid uuid"
    crash = [{"at": "1s", "for": "1s", "crash": "n1"}]
    first, again, other = (
        traced.output(traced.shell(f"{script}; sleep 9", faults=crash, seeds=[seed]))
        for seed in (1, 1, 2)
    )
    assert first == again
    assert first[::5] == ["n1", "n1"]
    assert (first[1], first[6]) == (first[2], first[7])
    ids = {UUID(line) for line in first + other if line != "n1"}
    assert len(ids) == 12 and {one.version for one in ids} == {4}


def test_common_files_parse_and_agree_with_the_system_calls(traced):
    pytest.importorskip("psutil")
    script = """
        import os, resource, threading, time, psutil
        from pathlib import Path

        me, proc = psutil.Process(), Path("/proc")
        disks = psutil.disk_partitions(all=True)
        print(*(one.mountpoint for one in disks))
        assert all(os.access(one.mountpoint, os.W_OK) == (one.opts == "rw") for one in disks)
        assert (proc / "mounts").read_text() == (proc / "self/mounts").read_text()
        for line in (proc / "self/mountinfo").read_text().splitlines():
            device, _, point = line.split()[2:5]
            assert os.makedev(*map(int, device.split(":"))) == os.stat(point).st_dev
        assert psutil.net_io_counters(pernic=True).keys() == psutil.net_if_stats().keys()
        assert psutil.disk_io_counters().read_bytes == me.io_counters().read_bytes == 0
        assert sum(one.rss for one in me.memory_maps()) == me.memory_full_info().rss
        assert psutil.swap_memory().sin == 0
        assert os.uname().release in (proc / "version").read_text()
        open_files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        assert str(open_files) in (proc / "self/limits").read_text()

        def name_thread():
            number = (proc / "thread-self/stat").read_text().split()[0]
            print(int(number) == threading.get_native_id())

        threading.Thread(target=name_thread).start()
        time.sleep(9)
    """
    traced.write({"main.py": script})
    run = traced.run("python main.py", {"runtime": "ptrace"})
    assert traced.output(run) == ["/ /data /tmp /run /dev/shm", "True"]


def test_setup_has_unix_sockets_but_no_network(traced):
    script = """
        import os, socket
        server = socket.socket(socket.AF_UNIX)
        server.bind("db.sock")
        server.listen()
        if not os.fork():
            client = socket.socket(socket.AF_UNIX)
            client.connect("db.sock")
            client.sendall(b"schema ")
            os._exit(0)
        with open("db", "wb") as file:
            file.write(server.accept()[0].recv(99))
            try:
                socket.socket()
            except OSError as error:
                file.write(error.strerror.encode() + b"\\n")
    """
    traced.write({"load.py": script})
    run = traced.shell("cat db; sleep 9", {"setup": "python -S load.py"})
    assert traced.output(run) == ["schema Address family not supported by protocol"]
