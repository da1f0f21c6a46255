import os
from functools import partial
from random import Random

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.disk.inodes import Entry, File, Write
from splitbrain.sim.programs.host.disk.volume import MAX_UNSYNCED, Relink, Sync, Volume
from splitbrain.sim.programs.lifecycle import CannotRun
from tests.sim.programs.host.harness import cluster_of, simulate
from tests.sim.programs.python.files.programs import Found

pytestmark = pytest.mark.moderate


CRASH = {"at": "1500ms", "for": "10ms", "crash": "n1"}


def survivors(act, crash, faults=(CRASH,), seeds=40, **more):
    """Return the distinct sets of files that the last boot finds."""
    scenario = sb.load(
        {
            "name": "files",
            "protocol": "tests.sim.programs.python.files.programs:writer",
            "nodes": 1,
            "parameters": {"act": act, "crash": crash},
            "faults": list(faults),
            "duration": "1900ms",
            **more,
        }
    )
    runs = (sb.run(scenario, seed, trace=False) for seed in range(seeds))
    return {[o.files for _, _, o, _ in run.observations if type(o) is Found][-1] for run in runs}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("act", "after_kill", "only_after_power_loss"),
    [
        ("append", "f=old12", {"f=old", "f=old1", "f=old\0\0"}),
        ("append_and_sync", "f=old12", set()),
        ("append_with_o_sync", "f=old12", set()),
        ("overwrite_sector", "f=new", {"f=old"}),
        ("buffer_and_clean_up", "f=old", set()),
        ("create", "f=old g=N", {"f=old"}),
        ("rename_unsynced_file", "f=N", {"f=", "f=\0"}),
        ("rename_in_unsynced_directory", "f=N", {"f=old", "f=old g=N"}),
        ("replace_atomically", "f=N", set()),
        ("move_between_directories", "f=old h=N", set()),
    ],
)
def test_files_after_a_crash(act, after_kill, only_after_power_loss):
    assert survivors(act, "kill", seeds=5) == {after_kill}
    seeds = 60 if only_after_power_loss else 15
    assert survivors(act, "power", seeds=seeds) == {after_kill, *only_after_power_loss}


def test_kill_does_not_make_data_durable():
    def survives(seed):
        volume, file = volume_with([b"a"])
        volume.crash(Random(seed), power_loss=False)
        assert file.data == b"a"
        volume.crash(Random(seed), power_loss=True)
        return file.data == b"a"

    assert set(map(survives, range(20))) == {False, True}


def volume_with(writes):
    volume, file = Volume(), File(2, 0)
    volume.apply_change(Relink((Entry(volume.root, "f", file),), ""))
    volume.apply_change(Sync(volume.root))
    for data in writes:
        volume.apply_change(Write(file, len(file.data), data))
    volume.mark_changes_complete(volume.changes)
    return volume, file


def test_later_sector_can_survive_an_earlier_one():
    def contents(seed):
        volume, file = volume_with([b"a" * 512, b"b" * 512])
        volume.crash(Random(seed), power_loss=True)
        return file.data

    assert bytes(512) + b"b" * 512 in map(contents, range(200))


def test_unsynced_writes_are_bounded():
    _, file = volume_with([b"a"] * (MAX_UNSYNCED + 5))
    assert (len(file.unsynced_writes), file.durable) == (MAX_UNSYNCED, b"aaaaa")


@pytest.mark.slow
def test_triggered_crash_falls_right_after_its_operation():
    fault = {"at": "500ms", "after": {"observes": "FileTruncate"}, "crash": "trigger", "escape": 0}
    assert survivors("rewrite_in_place", "kill", [{**fault, "for": "1ms"}], 3) == {"f="}


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    [
        {"faults": [{"at": "900ms", "for": "500ms", "crash": "n1", "escape": 0}]},
        {"disk": {"sync": "600ms"}},
    ],
    ids=["escape", "latency"],
)
def test_crash_falls_between_the_operations_of_a_step(setting):
    assert survivors("rewrite_in_place", "kill", **setting) == {"f=old", "f=", "f=N"}
    atomic = survivors("replace_atomically", "power", **setting)
    assert {files.split()[0] for files in atomic} == {"f=old", "f=N"}


@pytest.mark.parametrize("at", ["500ms", "1505ms"])
def test_wipe_erases_files(at):
    assert survivors("append", "kill", [CRASH, {"at": at, "disk": "n1", "fault": "wipe"}], 2) == {
        ""
    }


def test_files_written_after_a_wipe_survive():
    first = {"at": "100ms", "for": "10ms", "crash": "n1"}
    wipe = {"at": "105ms", "disk": "n1", "fault": "wipe"}
    assert survivors("append", "kill", [first, wipe, CRASH], 2) == {"f=old12"}


@pytest.mark.slow
def test_lying_disk_loses_synced_data():
    lie = {"at": "500ms", "disk": "n1", "fault": "lose-unsynced"}
    assert "f=old" in survivors("append_and_sync", "power", [CRASH, lie], 10)


def test_nodes_share_real_files_but_not_their_changes(tmp_path):
    path, seen = tmp_path / "f", []
    path.write_text("real ")

    async def main(node):
        with open(path, "a") as file:
            file.write(node.name)
        seen.append(path.read_text())

    with cluster_of(n1=main, n2=main) as cluster:
        cluster.run_until(sb.SECOND)
    assert (sorted(seen), path.read_text()) == (["real n1", "real n2"], "real ")


def test_real_descriptor_is_refused(tmp_path):
    async def main(fd):
        os.write(fd, b"x")

    with open(tmp_path / "f", "wb") as file, pytest.raises(CannotRun, match="outside the node"):
        simulate(partial(main, file.fileno()))
    assert (tmp_path / "f").read_bytes() == b""


def test_huge_file_is_refused(tmp_path):
    async def main():
        (tmp_path / "f").touch()
        os.truncate(tmp_path / "f", 1 << 40)

    with pytest.raises(CannotRun, match="more than 256 MiB"):
        simulate(main)
