from random import Random

import pytest

from splitbrain.sim.programs.host.disk.inodes import Entry, File, SparseFile, Write
from splitbrain.sim.programs.host.disk.sparse import PAGE_BYTES, ZERO_PAGE
from splitbrain.sim.programs.host.disk.volume import Relink, Sync, Volume

pytestmark = pytest.mark.moderate


def dense(contents):
    pages = (contents.pages.get(at, ZERO_PAGE) for at in range(0, len(contents), PAGE_BYTES))
    return b"".join(pages)[: len(contents)]


def volume_with(file):
    volume = Volume(real="")
    volume.apply_change(Relink((Entry(volume.root, "f", file),), ""))
    volume.apply_change(Sync(volume.root))
    return volume


@pytest.mark.parametrize("seed", range(3))
def test_sparse_file_ends_like_a_dense_one_after_writes_and_power_losses(seed):
    rng, files = Random(seed), (File(2, 0), SparseFile(2, 0))
    volumes = [volume_with(file) for file in files]
    for step in range(200):
        offset, size = (rng.choice((1, 512, PAGE_BYTES)) * rng.randrange(1, 5) for _ in "ab")
        data = rng.choice((None, bytes(size), rng.randbytes(size), rng.randbytes(size)))
        for volume, file in zip(volumes, files, strict=True):
            volume.apply_change(Write(file, offset, data))
            volume.mark_changes_complete(volume.changes)
            if step % 7 == 0:
                volume.crash(Random(step), power_loss=True)
        assert dense(files[1].data) == files[0].data


def test_holes_and_zeros_take_no_memory():
    file = SparseFile(2, 0)
    for write in (
        Write(file, 1 << 50, None),
        Write(file, 0, ZERO_PAGE),
        Write(file, 1 << 40, b"x"),
    ):
        write.apply(file.data)
    assert (len(file.data), list(file.data.pages)) == (1 << 50, [1 << 40])


@pytest.mark.parametrize("syncs_everything", [False, True])
def test_fsync_covers_only_the_changes_before_its_start(syncs_everything):
    volume = volume_with(file := File(2, 0))
    volume.apply_change(Write(file, 0, b"a"))
    volume.apply_change(Relink((Entry(volume.root, "early", file),), ""))
    started = volume.changes
    volume.apply_change(Write(file, 1, b"b"))
    volume.apply_change(Relink((Entry(volume.root, "late", file),), ""))
    for inode in (None,) if syncs_everything else (file, volume.root):
        volume.apply_change(Sync(inode, started))
    volume.mark_changes_complete(volume.changes)
    assert (file.durable, sorted(volume.root.durable)) == (b"a", ["early", "f"])


@pytest.mark.parametrize("seed", range(5))
def test_sync_of_a_range_persists_its_pages_and_keeps_the_other_writes(seed):
    rng, volume = Random(seed), volume_with(file := File(2, 0))
    for _ in range(100):
        data = rng.choice((None, *[rng.randbytes(rng.randrange(1, 6000))] * 4))
        volume.apply_change(Write(file, rng.randrange(4 * PAGE_BYTES), data))
        if rng.random() < 0.3:
            page = slice(start := rng.randrange(4) * PAGE_BYTES, start + PAGE_BYTES)
            volume.apply_change(Sync(file, ranges=((start + 9, start + 10),)))
            volume.mark_changes_complete(volume.changes)
            assert file.durable[page].rstrip(b"\0") == file.data[page].rstrip(b"\0")
            before = bytes(file.data)
            volume.crash(rng, power_loss=False)
            assert file.data == before


def test_sync_of_a_range_leaves_other_pages_unsynced():
    volume = volume_with(file := File(2, 0))
    volume.apply_change(Write(file, PAGE_BYTES - 1, b"ab"))
    volume.apply_change(Sync(file, ranges=((PAGE_BYTES, PAGE_BYTES + 1),)))
    volume.mark_changes_complete(volume.changes)
    assert file.durable == ZERO_PAGE + b"b"
