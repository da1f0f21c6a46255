"""File calls of a traced command behave as on Linux, and give the same results in every run."""

import contextlib
import os
from hashlib import sha256
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux import setup
from splitbrain.sim.programs.linux.disk.file_mirror import Mirror
from splitbrain.sim.programs.linux.tracer.executable import PROJECT
from tests.sim.programs.python.files import cases

pytestmark = pytest.mark.slow


CRASH = {"at": "1s", "for": "10ms", "crash": "n1"}
ALL_CASES = """
    import hashlib, pathlib, cases
    def show(name, value):
        print(name, hashlib.sha256(repr(value).encode()).hexdigest())
    is_first_boot = not os.listdir()
    for name, case in cases.CASES.items() if is_first_boot else ():
        os.mkdir(f"/data/{name}")
        os.chdir(f"/data/{name}")
        cases.populate(pathlib.Path())
        show(name, (case(), cases.tree()))
    show("all", cases.tree("/data"))
    os.sync()
    time.sleep(9)
"""


def test_files_match_the_real_disk_and_survive_a_power_loss_once_synced(traced, tmp_path):
    expected, root = [], tmp_path / "real"
    for name, case in cases.CASES.items():
        (root / name).mkdir(parents=True)
        with contextlib.chdir(root / name):
            cases.populate(Path())
            expected.append((name, (case(), cases.tree())))
    expected += [("all", cases.tree(root))] * 2
    traced.write({"cases.py": Path(cases.__file__).read_text()})
    run = traced.python(ALL_CASES, {"crash": "power"}, faults=[CRASH])
    assert traced.output(run) == [
        f"{name} {sha256(repr(value).encode()).hexdigest()}" for name, value in expected
    ]


def test_special_files_and_attributes_survive_a_crash(traced):
    source = """
        if not os.listdir():
            import ctypes, _socket
            os.mkdir("d")
            os.symlink("/data/d", "absolute")
            open("absolute/f", "w").write("x")
            os.link("d/f", "hard")
            os.mkfifo("fifo")
            _socket.socketpair()[0].bind("socket")
            assert not ctypes.CDLL(None).renameat2(-100, b"fifo", -100, b"socket", 2)  # exchange
            os.chmod("absolute/f", 0o400)
            os.utime("absolute", (1, 2), follow_symlinks=False)
            os.chmod("d", 0o500)
        for path in (".", "absolute", "d", "d/f", "hard", "fifo", "socket"):
            print(tuple(os.lstat(path)), os.lstat(path).st_mtime_ns)
        time.sleep(9)
    """
    lines = traced.output(traced.python(source, {"crash": "kill"}, faults=[CRASH]))
    assert len(lines) == 14 and lines[:7] == lines[7:]
    assert lines[1].endswith(" 2000000000") and lines[3] == lines[4]


def test_status_and_listings_are_equal_in_every_run(traced):
    script = f"""
        sleep 2; touch b c a
        ls -f; stat -c %Y a; stat -c %Y {PROJECT}/main.sh
        stat -L . a /run /etc/hosts /proc/meminfo /dev/null /dev/stdin /dev/stdout /usr
        stat -f . /usr; ls -fi . /dev /proc; sleep 9
    """
    traced.write({"main.sh": script})
    first, second = (traced.output(traced.run("sh main.sh")) for _ in range(2))
    modified = int(os.path.getmtime(traced.folder / "main.sh"))
    assert first[:7] == [".", "..", "a", "b", "c", "1800000002", str(modified)]
    assert first == second and len(first) > 80


def test_listing_continues_while_its_entries_are_deleted(traced):
    source = """
        for n in range(300):
            os.mkdir(f"{n:0200}")
        print(sum(not os.rmdir(entry) for entry in os.scandir()), os.listdir())
        time.sleep(9)
    """
    assert traced.output(traced.python(source)) == ["300 []"]


def test_holes_are_free_and_can_be_punched(traced):
    source = """
        import ctypes
        fd = os.open("f", os.O_RDWR | os.O_CREAT)
        if not os.fstat(fd).st_size:
            os.posix_fallocate(fd, 0, 1 << 40)
            os.pwrite(fd, b"abcd", 1 << 30)
            assert ctypes.CDLL(None).fallocate(fd, 3, (1 << 30) + 1, 2) == 0
            os.sync()
        print(os.fstat(fd).st_size >> 40, os.pread(fd, 4, 1 << 30))
        time.sleep(9)
    """
    run = traced.python(source, {"crash": "power"}, faults=[CRASH])
    assert traced.output(run) == [r"1 b'a\x00\x00d'"] * 2


def test_deleted_files_are_freed_unless_they_are_open(traced, monkeypatch):
    source = """
        unnamed = os.open(".", os.O_RDWR | os.O_TMPFILE)
        os.write(unnamed, b"kept")
        for _ in range(200):
            open("f", "w").close()
            os.unlink("f")
        os.link(f"/proc/self/fd/{unnamed}", "g", src_dir_fd=unnamed, follow_symlinks=True)
        time.sleep(9)
    """
    counts, finish = [], Mirror.finish
    monkeypatch.setattr(
        Mirror, "finish", lambda one: counts.append(len(one._inodes)) or finish(one)
    )
    traced.python(source, faults=[{"at": "1s", "crash": "n1"}])  # which compares g with its model
    assert len(counts) == 1 and counts[0] < 50


def test_too_much_data_is_refused(traced):
    with pytest.raises(CannotRun, match="stores more than 256 MiB in /data"):
        traced.python("open('f', 'wb').write(bytes(257 << 20))")


def test_write_elsewhere_is_reported_but_a_probe_is_not(traced):
    script = "mkdir -p /usr/lib; rm -f /usr/absent; : >/dev/null; touch /usr/x /usr/x; sleep 9"
    text = "cannot change /usr/x: a node may write only under /data, /tmp, /run and /dev/shm"
    with pytest.warns(UserWarning, match=f"n1 {text}"):
        run = traced.shell(script)
    assert traced.output(run, "simulator") == [text]


# -- templates and setup --------------------------------------------------------------------------


def test_initial_files_are_durable_and_written_only_once(traced):
    parameters = {
        "files": {"etc/conf": "{name}\n"},
        "setup": ["cp etc/conf copy"],
        "crash": "power",
    }
    script = "echo $(cat etc/conf copy); echo edited >>etc/conf; sync etc/conf; sleep 9"
    run = traced.shell(script, parameters, faults=[CRASH])
    assert traced.output(run) == ["n1 n1", "n1 edited n1"]


def test_setup_differs_by_node_only_and_runs_once_per_process(traced, monkeypatch):
    traced.write({"init.sh": "sleep 60; od -An -N8 /dev/urandom >id"})
    traced.write({"main.sh": "touch new; echo $(cat id; ls -i new); sleep 9"})
    scenario = traced.scenario("sh main.sh", {"setup": ["sh init.sh"]}, nodes=2)

    def ids(seed):
        run = sb.run(scenario, seed)
        return [traced.output(run, node=node)[0] for node in ("n1", "n2")]

    first = ids(1)
    setup._cache.clear()
    assert ids(2) == first and first[0] != first[1]
    with monkeypatch.context() as patch:
        patch.delattr(setup, "Container")
        assert ids(3) == first
    traced.write({"init.sh": "echo edited >id"})
    assert ids(1)[0].startswith("edited")


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("echo no space >&2; exit 3", "exited with status 3; its last output was: no space"),
        ("read line", "did not exit within 10 simulated minutes"),
    ],
)
def test_failed_setup_gives_no_verdict(traced, script, reason):
    traced.write({"init.sh": script})
    with pytest.raises(CannotRun, match=f"its setup `sh init.sh` {reason}"):
        traced.shell("sleep 9", {"setup": ["sh init.sh"]})
