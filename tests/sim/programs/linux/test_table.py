"""The table of system calls, and the sizes of the kernel's structures."""

import ctypes
import subprocess

import pytest

from splitbrain.sim.programs.linux.syscalls.table import ABSENT, KERNEL, Row, index_rows
from splitbrain.sim.programs.linux.tracer import abi

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    "rows",
    [
        [Row("read write", KERNEL, KERNEL), Row("close read", KERNEL, ABSENT)],
        [Row("read read", KERNEL, KERNEL)],
    ],
)
def test_listing_a_call_twice_is_an_error(rows):
    with pytest.raises(ValueError, match="read is listed twice"):
        index_rows(rows)


def test_structures_have_the_layout_of_the_system_headers(traced):
    fields = {
        abi.Stat: "st_mode st_rdev st_size st_blocks",
        abi.Statx: "stx_mode stx_ino stx_mtime stx_dev_minor",
        abi.Statfs: "f_bavail f_namelen f_flags",
        abi.Msghdr: "msg_namelen msg_iovlen msg_flags",
        abi.Mmsghdr: "msg_len",
        abi.SockaddrIn6: "sin6_addr",
        abi.SockaddrNl: "nl_pid",
        abi.Ifreq: "ifr_addr",
        abi.SignalfdSiginfo: "ssi_uid ssi_status ssi_ptr",
        abi.Utsname: "machine",
        abi.Sysinfo: "freeram mem_unit",
        abi.Rusage: "ru_stime",
    }
    headers = """sys/stat sys/statfs sys/socket netinet/in linux/netlink net/if sys/signalfd
        sys/utsname sys/sysinfo sys/resource stddef stdio"""
    lines, expected = [], []
    for kind, names in fields.items():
        lines.append(f"sizeof(struct {kind.__name__})")
        expected.append(ctypes.sizeof(kind))
        for name in names.split():
            lines.append(f"offsetof(struct {kind.__name__}, {name})")
            field = getattr(kind, name, None) or getattr(kind, name.partition("_")[2])
            expected.append(field.offset)
    includes = "".join(f"#include <{one}.h>\n" for one in headers.split())
    body = "".join(f'printf("%zu ", {line});' for line in lines)
    command = traced.compile(f"#define _GNU_SOURCE\n{includes}int main() {{ {body} }}")
    actual = map(int, subprocess.check_output([command], cwd=traced.folder).split())
    assert dict(zip(lines, actual, strict=True)) == dict(zip(lines, expected, strict=True))
