"""A traced program that changes files, and prints what its next boot finds.

Each action named in the arguments has a directory in which ``f`` holds ``old`` durably. All act at
the next full second. It imports little, because a test boots it many times.
"""

import _thread
import mmap
import os
import sys
import time


def write(path, data, flags=os.O_CREAT | os.O_TRUNC):
    fd = os.open(path, os.O_RDWR | flags)
    os.write(fd, data)
    return fd


def sync(path):
    os.fsync(os.open(path, os.O_RDONLY))


def append():
    return write("f", b"12", os.O_APPEND)


def append_and_sync():
    os.fdatasync(append())


def append_with_o_sync():
    write("f", b"12", os.O_APPEND | os.O_SYNC)


def append_with_rwf_dsync():
    import ctypes  # conda-forge's Python is built without pwritev2

    rwf_dsync, rwf_append = 0x2, 0x10
    buffers = [ctypes.create_string_buffer(data, 1) for data in (b"1", b"2")]
    vectors = (ctypes.c_size_t * 4)(*(n for one in buffers for n in (ctypes.addressof(one), 1)))
    fd = os.open("f", os.O_WRONLY)
    assert ctypes.CDLL(None).pwritev2(fd, vectors, 2, ctypes.c_long(0), rwf_append | rwf_dsync) == 2


def append_during_fsync():
    fd = append()
    _thread.start_new_thread(os.fsync, (fd,))
    time.sleep(0.0003)
    os.write(fd, b"3")
    time.sleep(0.01)


def overwrite_sector():
    write("f", b"new", os.O_DIRECT)


def create():
    os.fsync(write("g", b"N"))


def rename_unsynced_file():
    write("g", b"N")
    os.replace("g", "f")
    sync(".")


def rename_in_unsynced_directory():
    create()
    os.replace("g", "f")


def replace_atomically():
    rename_in_unsynced_directory()
    sync(".")


def move_between_directories():
    create()
    os.rename("g", "d/h")
    sync("d")


def link_unnamed_file():
    os.fsync(fd := write(".", b"N", os.O_TMPFILE))
    os.link(f"/proc/self/fd/{fd}", "g", src_dir_fd=fd, follow_symlinks=True)
    sync(".")


def sync_file_system(path):
    import ctypes

    ctypes.CDLL(None).syncfs(os.open(path, os.O_RDONLY))


def append_and_syncfs():
    append()
    sync_file_system(".")


def append_and_sync_other_file_systems():
    append()
    for path in ("/tmp", "/dev/shm", "/usr"):
        sync_file_system(path)


def link_unnamed_file_after_sync():
    fd = write(".", b"N", os.O_TMPFILE)
    os.sync()
    os.link(f"/proc/self/fd/{fd}", "g", src_dir_fd=fd, follow_symlinks=True)
    sync(".")


def overwrite_and_sync_other_page_with_o_dsync():
    write("f", b"new", 0)
    os.pwrite(os.open("f", os.O_WRONLY | os.O_DSYNC), b"x", mmap.PAGESIZE)


def overwrite_and_msync_other_page():
    os.ftruncate(fd := write("f", b"new", 0), 2 * mmap.PAGESIZE)
    mmap.mmap(fd, 0).flush(mmap.PAGESIZE, mmap.PAGESIZE)


def rewrite_in_place():
    os.fsync(write("f", b"N"))


def store():
    mapped = mmap.mmap(os.open("f", os.O_RDWR), 0)
    mapped[:] = b"new"
    return mapped


def store_and_msync():
    store().flush()


def store_and_fsync():
    store()
    sync("f")


def empty_directory(name):
    """Remove the files of an action, and describe them."""
    found = []
    for folder in (f"/data/{name}", f"/data/{name}/d"):
        os.makedirs(folder, exist_ok=True)
        for file in set(os.listdir(folder)) - {"d"}:
            fd = os.open(f"{folder}/{file}", os.O_RDONLY)
            found.append(f"{file}={os.read(fd, 99).decode()}".replace("\0", "0"))
            os.unlink(f"{folder}/{file}")
    return " ".join(sorted(found))


if __name__ == "__main__":
    is_first_boot = not os.listdir("/data")
    for action in sys.argv[1:]:
        found = empty_directory(action)
        if not is_first_boot:
            os.write(1, f"{action}: {found}\n".encode())
        write(f"/data/{action}/f", b"old")
    os.sync()
    time.sleep(1 - time.time() % 1)
    for action in sys.argv[1:]:
        os.chdir(f"/data/{action}")
        globals()[action]()
    time.sleep(3600)
