"""What survives a crash of a traced command, and what disk faults do to it."""

from collections import defaultdict
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.output import DirectoryChange, FileSync, FileTruncate, FileWrite

pytestmark = pytest.mark.moderate


CRASH = {"at": "1500ms", "for": "10ms", "crash": "n1"}
OUTCOMES = {  # after a kill, and only after a power loss
    "append": ("f=old12", {"f=old", "f=old1", "f=old00"}),
    "append_and_sync": ("f=old12", set()),
    "append_with_o_sync": ("f=old12", set()),
    "append_with_rwf_dsync": ("f=old12", set()),
    "append_during_fsync": ("f=old123", {"f=old12", "f=old120"}),
    "overwrite_sector": ("f=new", {"f=old"}),
    "create": ("f=old g=N", {"f=old"}),
    "rename_unsynced_file": ("f=N", {"f=", "f=0"}),
    "rename_in_unsynced_directory": ("f=N", {"f=old", "f=old g=N"}),
    "replace_atomically": ("f=N", set()),
    "move_between_directories": ("f=old h=N", set()),
    "link_unnamed_file": ("f=old g=N", set()),
    "store": ("f=new", {"f=old"}),
    "store_and_msync": ("f=new", set()),
    "store_and_fsync": ("f=new", set()),
}


def survivors(traced, actions, crash, faults, **fields):
    """Return the distinct sets of files that the boots after the first find, for each action."""
    traced.write({"main.py": Path(__file__).with_name("file_actions.py").read_text()})
    command = ["python", "-S", "main.py", *actions]
    fields = {"duration": "1900ms", "faults": faults, **fields}
    run = traced.run(command, {"runtime": "ptrace", "crash": crash}, **fields)
    found = defaultdict(set)
    for line in traced.output(run):
        action, _, files = line.partition(": ")
        found[action].add(files)
    return found


def every_second(count, at_ms=500):
    """Return the fields of a scenario with a crash some time after each of ``count`` actions."""
    loop = {"at": f"{1000 + at_ms}ms", "crash_loop": "n1", "up": "990ms", "down": "10ms"}
    return {"faults": [loop], "duration": f"{1000 * count + at_ms + 100}ms"}


@pytest.mark.slow
def test_kill_keeps_unsynced_changes(traced):
    found = survivors(traced, OUTCOMES, "kill", **every_second(2))
    assert found == {action: {kept} for action, (kept, _) in OUTCOMES.items()}


@pytest.mark.slow
def test_power_loss_keeps_only_what_was_synced(traced):
    found = survivors(traced, OUTCOMES, "power", **every_second(45))
    assert found == {action: {kept, *lost} for action, (kept, lost) in OUTCOMES.items()}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "outcomes"),
    [
        ("append_and_syncfs", {"f=old12"}),
        ("link_unnamed_file_after_sync", {"f=old g=N"}),
    ],
)
def test_sync_of_a_file_system_covers_all_its_files(traced, action, outcomes):
    assert survivors(traced, [action], "power", **every_second(6)) == {action: outcomes}


@pytest.mark.slow
def test_sync_covers_neither_other_file_systems_nor_other_pages(traced):
    actions = [
        "append_and_sync_other_file_systems",
        "overwrite_and_sync_other_page_with_o_dsync",
        "overwrite_and_msync_other_page",
    ]
    found = survivors(traced, actions, "power", **every_second(12))
    starts = [{files.rstrip("0") for files in found[action]} for action in actions]
    assert "f=old" in starts[0]
    assert starts[1] == starts[2] == {"f=old", "f=new"}


@pytest.mark.slow
def test_triggered_crash_falls_right_after_its_operation(traced):
    fault = {"at": "500ms", "after": {"observes": "FileTruncate"}, "crash": "trigger", "escape": 0}
    found = survivors(traced, ["rewrite_in_place"], "kill", [{**fault, "for": "1ms"}])
    assert found == {"rewrite_in_place": {"f="}}


@pytest.mark.slow
def test_timed_crash_with_escape_falls_at_a_random_operation(traced):
    crashes = [{"at": f"{n}.9s", "for": "500ms", "crash": "n1", "escape": 0} for n in range(15)]
    found = survivors(traced, ["rewrite_in_place"], "kill", crashes, duration="16s")
    assert found == {"rewrite_in_place": {"f=old", "f=", "f=N"}}


@pytest.mark.slow
@pytest.mark.parametrize(("at", "files"), [("1005ms", "f="), ("1015ms", "f=N")])
def test_plain_crash_falls_between_two_changes_on_a_disk_with_latency(traced, at, files):
    faults, disk = [{**CRASH, "at": at}], {"sync": "100ms"}
    assert survivors(traced, ["rewrite_in_place"], "kill", faults, disk=disk) == {
        "rewrite_in_place": {files}
    }


@pytest.mark.slow
def test_lying_disk_loses_synced_data_only_during_the_fault(traced):
    fields = every_second(8)
    lies = [
        {"at": f"{n}.9s", "for": "700ms", "disk": "n1", "fault": "lose-unsynced"} for n in range(8)
    ]
    for lasts, is_lost in (("700ms", True), ("300ms", False)):
        faults = [*fields["faults"], *({**lie, "for": lasts} for lie in lies)]
        found = survivors(traced, ["append_and_sync"], "power", **{**fields, "faults": faults})
        assert (found["append_and_sync"] != {"f=old12"}) == is_lost


@pytest.mark.slow
def test_torn_fault_never_keeps_a_whole_unsynced_write(traced):
    fields = every_second(6)
    fields["faults"].append({"at": "0s", "disk": "n1", "fault": "torn"})
    assert survivors(traced, ["append"], "power", **fields) == {"append": {"f=old", "f=old1"}}


def test_crash_with_both_keys_cuts_the_power_and_never_keeps_a_whole_write(traced):
    crash = {"for": "10ms", "crash": "n1", "power_loss": True, "torn": True}
    faults = [{"at": f"{1500 + 1000 * number}ms", **crash} for number in range(6)]
    found = survivors(traced, ["append"], "any", faults, duration="6600ms")
    assert found == {"append": {"f=old", "f=old1"}}


@pytest.mark.slow
def test_fsync_blocks_only_its_thread_and_for_the_latency_of_the_disk(traced):
    source = """
        import _thread
        def timed_sync():
            start = time.monotonic()
            os.fsync(os.open(".", os.O_RDONLY))
            print(round(1000 * (time.monotonic() - start)), "ms")
        timed_sync()
        time.sleep(1)
        _thread.start_new_thread(timed_sync, ())
        time.sleep(0.005)
        print("awake")
        time.sleep(1)
        timed_sync()
        time.sleep(9)
    """
    slow, punctual = {"disk": "n1", "fault": "slow"}, {"lateness": "0s"}
    faults = [
        {"at": "1s", "for": "500ms", "delay": "20ms", **slow},
        {"at": "2s", "for": "300ms", "delay": "1h", **slow},
    ]
    first, awake, second, third = traced.output(traced.python(source, punctual, faults=faults))
    assert (first, awake, second) == ("1 ms", "awake", "21 ms")
    assert 290 <= int(third.split()[0]) <= 350  # the fault's end also ends this fsync
    assert traced.output(traced.python(source, punctual, disk={"sync": "7ms"}))[0] == "7 ms"


@pytest.mark.slow
def test_full_disk_refuses_what_needs_space(traced):
    source = """
        fd = os.open("f", os.O_RDWR | os.O_CREAT)
        os.write(fd, b"x" * 4096)
        time.sleep(1)
        for act in (
            lambda: os.write(fd, b"more"),
            lambda: os.posix_fallocate(fd, 0, 4097),
            lambda: os.pwrite(fd, b"new", 0),
            lambda: open("/dev/shm/g", "w").write("x"),
            lambda: os.statvfs(".").f_bavail,
            lambda: os.unlink("f"),
        ):
            try:
                print(act())
            except OSError as error:
                print(error.strerror)
        time.sleep(9)
    """
    run = traced.python(source, faults=[{"at": "500ms", "disk": "n1", "fault": "full"}])
    assert traced.output(run) == ["No space left on device"] * 2 + ["3", "1", "0", "None"]


COUNT_BOOTS = "printf x >>count; cat count; echo; sync; sleep 99"


@pytest.mark.slow
@pytest.mark.parametrize("fault", [{"fault": "wipe"}, {"fault": "corrupt", "detected": False}])
def test_erased_disk_has_the_initial_files_again(traced, fault):
    crashes = [{**CRASH, "at": at} for at in ("500ms", "1500ms", "2500ms")]
    faults = [*crashes, {"at": "1s", "disk": "n1", **fault}]
    run = traced.shell(COUNT_BOOTS, {"files": {"count": "-"}}, faults=faults)
    assert traced.output(run) == ["-x", "-xx", "-x", "-xx"]


@pytest.mark.slow
def test_twin_starts_with_a_copy_of_the_files(traced):
    faults = [{"at": "1s", "twin": "n1", "talks_to": "n2"}, CRASH]
    run = traced.shell(COUNT_BOOTS, nodes=2, faults=faults)
    assert (traced.output(run), traced.output(run, node="n1.twin")) == (["x", "xx"], ["xx"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("crash", "kept"), [("kill", "data tmp run dev/shm"), ("power", "data tmp")]
)
def test_directories_in_memory_survive_only_a_kill(traced, crash, kept):
    script = """
        echo $(for d in data tmp run dev/shm; do test -e /$d/f && echo $d; : >/$d/f; done)
        sync; sleep 9
    """
    assert traced.output(traced.shell(script, {"crash": crash}, faults=[CRASH])) == ["", kept]


@pytest.mark.slow
def test_files_of_start_up_are_durable_but_later_ones_are_not(traced):
    script = """
        if mkdir d; then echo old >d/f; fi
        echo ready $(cat d/f)
        sleep 0.2; echo new >d/f; sleep 9
    """
    faults = [{**CRASH, "at": at} for at in ("0s", "500ms")]
    faults.append({"at": "0s", "disk": "n1", "fault": "torn"})
    run = traced.shell(script, {"crash": "power", "ready": "ready"}, faults=faults)
    first, second, third = traced.output(run)
    assert first == second == "ready old" and third != "ready new"


@pytest.mark.slow
@pytest.mark.parametrize(("order", "found"), [("send sync", "[]"), ("sync send", "[x]")])
def test_crash_is_aimed_between_a_send_and_its_fsync(traced, order, found):
    source = f"""
        import _socket
        fd = os.open("f", os.O_RDWR | os.O_CREAT)
        os.sync()
        udp = _socket.socket(type=_socket.SOCK_DGRAM)
        udp.bind(("0.0.0.0", 7000))
        if os.uname().nodename == "n2":
            print(udp.recv(9).decode(), flush=True)
        elif not os.path.exists("booted"):
            os.mkdir("booted")
            os.sync()
            time.sleep(0.3)
            os.write(fd, b"x")
            for action in "{order}".split():
                udp.sendto(b"ok", ("n2", 7000)) if action == "send" else os.fsync(fd)
        else:
            print(f"[{{os.read(fd, 9).decode()}}]", flush=True)
        time.sleep(9)
    """
    aimed = {"after": {"observes": "UnsyncedSend"}, "crash": "trigger", "escape": 0, "for": "1ms"}
    faults = [{"at": "0s", **aimed}, {**CRASH, "at": "900ms"}]
    run = traced.python(
        source, {"crash": "power-discard"}, nodes=2, faults=faults, duration="1500ms"
    )
    assert traced.output(run, node="n2") == ["ok"]
    assert traced.output(run) == [found] * (2 if order == "send sync" else 1)


@pytest.mark.slow
def test_trace_records_operations_and_losses(traced):
    script = "mkdir d; echo a >d/f; mv d e; : >e/f; sync e/f; rm -r e; sleep 9"
    faults = [{**CRASH, "at": f"{n}00ms"} for n in range(1, 4)]
    run = traced.shell(f"rm -rf d e; {script}", {"crash": "power"}, faults=faults)
    assert [one for _, _, one, _ in run.observations][:7] == [
        DirectoryChange("mkdir /data/d"),
        DirectoryChange("create /data/d/f"),
        FileWrite("/data/d/f", 0, 2),
        DirectoryChange("rename /data/d /data/e"),
        FileTruncate("/data/e/f", 0),
        FileSync("/data/e/f"),
        DirectoryChange("unlink /data/e/f"),
    ]
    assert any(
        "power loss: directory rolled back" in one for one in traced.output(run, "simulator")
    )


@pytest.mark.slow
def test_change_that_the_model_has_missed_gives_no_verdict(traced):
    source = """
        import ctypes
        fd = os.open("f", os.O_RDWR | os.O_CREAT)
        os.write(fd, b"old")
        libc = ctypes.CDLL(None)
        libc.mmap.restype = ctypes.c_void_p
        address = libc.mmap(None, 3, 1, 1, fd, 0)  # PROT_READ, MAP_SHARED
        libc.mprotect(ctypes.c_void_p(address), 3, 3)
        ctypes.memmove(address, b"new", 3)
        time.sleep(9)
    """
    with pytest.raises(CannotRun, match="changed '/data/f' in a way that is not simulated"):
        traced.python(source, faults=[CRASH])


SQLITE = """
    import sqlite3, sys, time
    database = sqlite3.connect("db", isolation_level=None)
    database.execute(f"pragma synchronous={sys.argv[2]}")
    database.execute(f"pragma journal_mode={sys.argv[1]}")
    database.execute("create table if not exists t (n integer primary key, text)")
    print("found", database.execute("select count(*) from t").fetchone()[0])
    while True:
        row = database.execute("insert into t (text) values (hex(randomblob(300)))").lastrowid
        print("committed", row)
        time.sleep(0.003)
"""


def lost_rows(traced, journal, synchronous):
    """Return how many committed rows each boot has missed, and the run's digest."""
    pytest.importorskip("sqlite3")
    traced.write({"main.py": SQLITE})
    parameters = {"runtime": "ptrace", "crash": "power", "restart": "on-failure"}
    loop = {"at": "100ms", "crash_loop": "n1", "up": "97ms", "down": "1ms"}
    fields = {"faults": [loop], "disk": {"sync": "1ms..4ms"}, "duration": "650ms"}
    run = sb.run(
        traced.scenario(f"python -S main.py {journal} {synchronous}", parameters, **fields)
    )
    committed, lost = 0, []
    for event, count in map(str.split, traced.output(run)):
        lost += [max(0, committed - int(count))] * (event == "found")
        committed = int(count)
    return lost, committed, run.digest


@pytest.mark.slow
@pytest.mark.parametrize(
    ("journal", "synchronous"),
    [("wal", "full"), pytest.param("delete", "extra", marks=pytest.mark.long)],
)
def test_sqlite_keeps_committed_rows(traced, journal, synchronous):
    lost, committed, _ = first = lost_rows(traced, journal, synchronous)
    assert lost == [0] * 7 and committed > 7
    assert lost_rows(traced, journal, synchronous) == first
    assert any(lost_rows(traced, journal, "off")[0])


@pytest.mark.slow
def test_disk_that_lies_from_the_beginning_keeps_the_files_of_start_up(traced):
    faults = [{"at": "0s", "disk": "n1", "fault": "lose-unsynced"}, CRASH]
    script = "test -e f || echo old >f; echo ready $(cat f); sleep 9"
    run = traced.shell(script, {"crash": "power", "ready": "ready"}, faults=faults)
    assert not any("the crash preceded" in one for one in traced.output(run, "simulator"))
    assert traced.output(run) == ["ready old"] * 2


@pytest.mark.slow
@pytest.mark.parametrize("runtime", ["python", "ptrace"])
def test_power_discard_loses_every_unsynced_write_and_name(traced, runtime):
    source = """
        import os, time
        if os.path.exists("0"):
            print({open(str(n)).read() for n in range(20)}, os.path.exists("new"))
        else:
            files = [open(str(n), "w", buffering=1) for n in range(20)]
            for file in files:
                file.write("synced\\n")
                os.fsync(file.fileno())
            os.fsync(os.open(".", os.O_RDONLY))
            for file in (open("new", "w", buffering=1), *files):
                file.write("unsynced\\n")
        time.sleep(9)
    """
    traced.write({"main.py": source})
    command = "python -S main.py" if runtime == "ptrace" else "python main.py"
    faults = [{"at": "1s", "for": "1s", "crash": "n1"}]
    run = traced.run(command, {"runtime": runtime, "crash": "power-discard"}, faults=faults)
    assert traced.output(run) == ["{'synced\\n'} False"]
