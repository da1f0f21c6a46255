"""The files of ``/etc``, ``/proc`` and ``/sys`` that stay the same while a traced node is up.

The real ones describe your machine and change all the time, so they would make runs differ.
"""

from __future__ import annotations

from collections.abc import Mapping
from random import Random
from uuid import UUID

from splitbrain.sim.programs.command.keys import DATA
from splitbrain.sim.programs.linux.tracer.namespaces import CPUS, MEMORY_BYTES, USER_ID, WRITABLE

KERNEL_RELEASE, KERNEL_VERSION = "6.1.0", "#1 SMP"
_DISKS = {"/": "vda", DATA: "vdb", "/tmp": "vdc"}
_MOUNT_POINTS = dict(enumerate(("/", *WRITABLE), 1))  # by the device number that stat reports
_IDLE_DISK = " ".join(["0"] * 17)
_UNUSED_MEMORY = ("Buffers", "Cached", "Active", "Inactive", "SwapTotal", "SwapFree", "Shmem")
_PAGING_COUNTERS = ("pgpgin", "pgpgout", "pswpin", "pswpout", "pgfault", "pgmajfault")


def _mount_tables() -> tuple[str, str]:
    mounts = mountinfo = ""
    for number, point in _MOUNT_POINTS.items():
        source, kind = (f"/dev/{_DISKS[point]}", "ext4") if point in _DISKS else ("tmpfs", "tmpfs")
        mode = "rw" if point in WRITABLE else "ro"
        mounts += f"{source} {point} {kind} {mode} 0 0\n"
        mountinfo += f"{number} 1 0:{number} / {point} {mode} - {kind} {source} {mode}\n"
    return mounts, mountinfo


MOUNTS, MOUNTINFO = _mount_tables()
_SAME_ON_ALL_NODES = {
    "/etc/passwd": f"root:x:0:0::/:/bin/sh\nnode:x:{USER_ID}:{USER_ID}::{DATA}:/bin/sh\n",
    "/etc/group": f"root:x:0:\nnode:x:{USER_ID}:\n",
    "/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
    "/etc/resolv.conf": "",
    "/etc/machine-id": f"{1:032}\n",
    "/etc/mtab": MOUNTS,
    "/proc/cpuinfo": "".join(f"processor\t: {cpu}\n\n" for cpu in range(CPUS)),
    "/proc/diskstats": "".join(
        f"0 {number} {_DISKS[point]} {_IDLE_DISK}\n"
        for number, point in _MOUNT_POINTS.items()
        if point in _DISKS
    ),
    "/proc/filesystems": "\text4\nnodev\ttmpfs\n",
    "/proc/loadavg": "0.00 0.00 0.00 1/1 1\n",
    "/proc/meminfo": "".join(
        f"{name}: {MEMORY_BYTES >> 10} kB\n" for name in ("MemTotal", "MemFree", "MemAvailable")
    )
    + "".join(f"{name}: 0 kB\n" for name in _UNUSED_MEMORY),
    "/proc/mounts": MOUNTS,
    "/proc/sys/fs/file-max": "1048576\n",
    "/proc/sys/kernel/osrelease": f"{KERNEL_RELEASE}\n",
    "/proc/sys/kernel/ostype": "Linux\n",
    "/proc/sys/kernel/pid_max": "4194304\n",
    "/proc/sys/kernel/random/uuid": "",  # written anew whenever it is opened
    "/proc/sys/net/core/somaxconn": "4096\n",
    "/proc/sys/vm/max_map_count": "1048576\n",
    "/proc/sys/vm/overcommit_memory": "1\n",
    "/proc/version": f"Linux version {KERNEL_RELEASE} (node@localhost) (gcc) {KERNEL_VERSION}\n",
    "/proc/vmstat": "".join(f"{name} 0\n" for name in _PAGING_COUNTERS),
    **{f"/sys/block/{disk}/stat": f"{_IDLE_DISK}\n" for disk in _DISKS.values()},
    "/sys/devices/system/cpu/online": f"0-{CPUS - 1}\n",
    "/sys/devices/system/cpu/possible": f"0-{CPUS - 1}\n",
}


def fixed_files(hostname: str, hosts: Mapping[str, str], seed: int) -> dict[str, str]:
    """Return the text of each file of one boot, by its path."""
    addresses = "".join(f"{ip} {name}\n" for name, ip in hosts.items())
    return {
        **_SAME_ON_ALL_NODES,
        "/etc/hosts": f"127.0.0.1 localhost\n{addresses}",
        "/etc/hostname": f"{hostname}\n",
        "/proc/sys/kernel/hostname": f"{hostname}\n",
        "/proc/sys/kernel/random/boot_id": draw_uuid_line(Random(f"boot {seed}")),
    }


def draw_uuid_line(rng: Random) -> str:
    """Draw a UUID, and format it as the kernel does."""
    return f"{UUID(int=rng.getrandbits(128), version=4)}\n"
