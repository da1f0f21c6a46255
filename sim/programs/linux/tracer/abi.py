"""The structures and constants of the Linux x86-64 kernel that handlers read and write.

Each structure is a `ctypes.Structure`, declared as in C but without the prefixes of its field
names. A field called ``unused`` stands for fields that we leave at zero.
"""

from __future__ import annotations

import ctypes
from struct import Struct
from typing import Any

INT, UINT, LONG, ULONG = Struct("i"), Struct("I"), Struct("q"), Struct("Q")
_TYPES: dict[str, Any] = {
    "char": ctypes.c_char,
    **{f"u{bits}": getattr(ctypes, f"c_uint{bits}") for bits in (8, 16, 32, 64)},
    **{f"i{bits}": getattr(ctypes, f"c_int{bits}") for bits in (32, 64)},
}


def _struct(name: str, declarations: str) -> type[ctypes.Structure]:
    """Define a structure from declarations such as ``i32 fd; char name[16], path[108]``."""
    fields = []
    for declaration in declarations.split(";"):
        kind, *members = declaration.replace(",", " ").split()
        for member in members:
            field, _, length = member.removesuffix("]").partition("[")
            fields.append((field, _TYPES[kind] * int(length) if length else _TYPES[kind]))
    structure: type[ctypes.Structure] = type(name, (ctypes.Structure,), {"_fields_": fields})
    _TYPES[name] = structure
    return structure


# Time. A timeval has the layout of a timespec, and its fraction counts microseconds.
Timespec = _struct("timespec", "i64 seconds, fraction")
Itimerspec = _struct("itimerspec", "timespec interval, value")
Tms = _struct("tms", "i64 utime, stime, cutime, cstime")
Rusage = _struct("rusage", "timespec utime, stime; i64 unused[14]")

# Descriptors and files
Iovec = _struct("iovec", "i64 base, len")
PollFd = _struct("pollfd", "i32 fd; u16 events, revents")
Stat = _struct(
    "stat",
    "u64 dev, ino, nlink; u32 mode, uid, gid; u64 rdev; i64 size, blksize, blocks;"
    "timespec atime, mtime, ctime; i64 reserved[3]",
)
Statx = _struct(
    "statx",
    "u32 mask, blksize; u64 attributes; u32 nlink, uid, gid; u16 mode;"
    "u64 ino, size, blocks, attributes_mask; timespec atime, btime, ctime, mtime;"
    "u32 rdev_major, rdev_minor, dev_major, dev_minor; u64 unused[14]",
)
Statfs = _struct(
    "statfs",
    "i64 type, bsize, blocks, bfree, bavail, files, ffree, fsid, namelen, frsize, flags, unused[4]",
)
Dirent = _struct("linux_dirent64", "u64 ino; i64 off; u16 reclen; u8 type; char name[256]")
OpenHow = _struct("open_how", "u64 flags, mode, resolve")
MountAttr = _struct("mount_attr", "u64 attr_set, attr_clr, propagation, userns_fd")
O_WRONLY, O_RDWR, O_CREAT, O_TRUNC, O_DIRECT = 0o1, 0o2, 0o100, 0o1000, 0o40000
F_SETLK, F_SETLKW, F_OFD_SETLK, F_OFD_SETLKW = 6, 7, 37, 38
MAP_SHARED = 1

# Sockets. Ports and IP addresses are in network byte order.
SockaddrIn = _struct("sockaddr_in", "u16 family, port; u8 addr[4], unused[8]")
SockaddrIn6 = _struct("sockaddr_in6", "u16 family, port; u32 flowinfo; u8 addr[16]; u32 scope_id")
SockaddrNl = _struct("sockaddr_nl", "u16 family; u32 pid, groups")
Msghdr = _struct("msghdr", "u64 name; i32 namelen; i64 iov, iovlen, control, controllen; i32 flags")
Mmsghdr = _struct("mmsghdr", "msghdr hdr; u32 len")
TcpInfo = _struct("tcp_info", "u8 state, others[7]; u32 rto, ato, snd_mss, rcv_mss, unused[52]")
Ifconf = _struct("ifconf", "i32 len; u64 buf")
Ifreq = _struct("ifreq", "char name[16]; sockaddr_in addr; u64 unused")
Nlmsghdr = _struct("nlmsghdr", "u32 len; u16 type, flags; u32 seq, pid")
Rtattr = _struct("rtattr", "u16 len, type")
Ifinfomsg = _struct("ifinfomsg", "u8 family; u16 type; i32 index; u32 flags, change")
Ifaddrmsg = _struct("ifaddrmsg", "u8 family, prefixlen, flags, scope; u32 index")
FIONREAD, SIOCOUTQ = 0x541B, 0x5411
SIOCGIFNAME, SIOCGIFCONF, SIOCGIFFLAGS, SIOCGIFADDR = 0x8910, 0x8912, 0x8913, 0x8915
SIOCGIFBRDADDR, SIOCGIFNETMASK, SIOCGIFMTU = 0x8919, 0x891B, 0x8921
SIOCGIFHWADDR, SIOCGIFINDEX, SIOCETHTOOL = 0x8927, 0x8933, 0x8946
INTERFACE_IOCTLS = (
    *(SIOCGIFNAME, SIOCGIFCONF, SIOCGIFFLAGS, SIOCGIFADDR, SIOCGIFBRDADDR, SIOCGIFNETMASK),
    *(SIOCGIFMTU, SIOCGIFHWADDR, SIOCGIFINDEX, SIOCETHTOOL),
)

# Signals. In a siginfo, `value` also holds the exit status of a child.
Siginfo = _struct("siginfo", "i32 signo, errno, code, padding, pid, uid; i64 value, unused[12]")
SignalfdSiginfo = _struct(
    "signalfd_siginfo",
    "i32 signo, errno, code, pid, uid, fd, tid, band, overrun, trapno, status, int;"
    "i64 ptr, unused[9]",
)
Sigevent = _struct("sigevent", "i64 value; i32 signo, notify, thread_id")
Sigaction = _struct("sigaction", "u64 handler, flags, restorer, mask")

# The machine, executables and seccomp
Utsname = _struct(
    "utsname", "char sysname[65], nodename[65], release[65], version[65], machine[65], domain[65]"
)
Sysinfo = _struct("sysinfo", "i64 uptime, loads[3], totalram, freeram, unused[7]; u32 mem_unit")
AuxvEntry = _struct("Elf64_auxv_t", "u64 type, value")
ElfHeader = _struct(
    "Elf64_Ehdr",
    "u8 magic[4], word_size, ident[11]; u16 type, machine; u32 version; u64 entry, phoff, shoff;"
    "u32 flags; u16 ehsize, phentsize, phnum, shentsize, shnum, shstrndx",
)
ElfSection = _struct("Elf64_Shdr", "u32 name, type; u64 flags, addr, offset, size")
SockFilter = _struct("sock_filter", "u16 code; u8 jt, jf; u32 k")
SockFprog = _struct("sock_fprog", "u16 len; u64 filter")


def unpack_array(kind: type[ctypes.Structure], data: bytes) -> list[ctypes.Structure]:
    """Split the bytes of an array into its elements."""
    return [kind.from_buffer_copy(data, at) for at in range(0, len(data), ctypes.sizeof(kind))]


def timespec(time_ns: int, unit_ns: int = 1) -> ctypes.Structure:
    """Convert a time to a timespec, or to a timeval if ``unit_ns`` is 1000."""
    seconds, rest_ns = divmod(time_ns, 10**9)
    return Timespec(seconds, rest_ns // unit_ns)


def timeval_ns(data: bytes) -> int:
    """Convert the bytes of a timeval to nanoseconds."""
    value = Timespec.from_buffer_copy(data)
    return int(value.seconds * 10**9 + value.fraction * 1000)
