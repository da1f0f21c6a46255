"""The table of system calls: what becomes of each, for a Maelstrom node and for a command.

A cell is an `Action` or the name of a handler. The handler ``streams.read`` is the function or
method ``read`` in the module ``streams``; `tracer.core_calls` describes how handlers work. To
simulate another call, write its handler, add a row here, and run ``python -m docs.generate``.

A Maelstrom node needs only virtual time, so the kernel executes any call that has no row. For a
command it might block, reach outside the node, or give another result next time. It therefore fails
with ``ENOSYS``, and the run warns of that.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import Enum
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.bindings import Conditions, When
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS

if TYPE_CHECKING:  # the manual is generated from this module on any platform
    from splitbrain.sim.programs.linux.tracer.core_calls import Handler


class Action(Enum):
    """What becomes of a call that has no handler."""

    KERNEL = "kernel"  # the kernel executes it, and the tracer never sees it
    ABSENT = "ENOSYS"  # it fails as on an older kernel, and programs do without it


KERNEL, ABSENT = Action


class Row(NamedTuple):
    """The treatment of some calls, whose names are separated by white space.

    Attributes:
        when: The command's handler gets only the calls that meet this condition. The kernel
            executes the others.
    """

    calls: str
    maelstrom: Action | str
    command: Action | str
    when: When | None = None


def _both(calls: str, treatment: Action | str) -> Row:
    return Row(calls, treatment, treatment)


ASYNCHRONOUS_IO = ("io_setup", "io_uring_setup")
"""Absent calls that some servers cannot do without. An error names those that a command tried."""
_WAITING_LOCKS = (abi.F_SETLKW, abi.F_OFD_SETLKW)
_SOCKET_IOCTLS = (abi.FIONREAD, abi.SIOCOUTQ, *abi.INTERFACE_IOCTLS)

# fmt: off
SECTIONS = {
    "Reading, writing and polling": (
        Row("read",                 "core_calls.read",      "streams.read"),
        Row("readv",                "core_calls.readv",     "streams.readv"),
        _both("pread64",                                    "core_calls.pread"),
        Row("preadv",               "core_calls.preadv",    "streams.preadv"),
        Row("preadv2",              ABSENT,                 "streams.preadv2"),
        Row("write",                KERNEL,                 "streams.write"),
        Row("writev",               KERNEL,                 "streams.writev"),
        _both("poll",                                       "core_calls.poll"),
        _both("ppoll",                                      "core_calls.ppoll"),
        _both("select",                                     "core_calls.select"),
        _both("pselect6",                                   "core_calls.pselect"),
        _both("epoll_wait epoll_pwait",                     "core_calls.epoll_wait"),
        _both("""close close_range dup dup2 dup3 pipe pipe2 eventfd eventfd2 epoll_create
                 epoll_create1 epoll_ctl lseek""", KERNEL),
        _both("epoll_pwait2 io_uring_setup",                ABSENT),
        Row("splice tee vmsplice copy_file_range io_setup", KERNEL, ABSENT),
    ),
    "Clocks and timers": (
        _both("clock_gettime",                              "core_calls.clock_gettime"),
        _both("gettimeofday",                               "core_calls.gettimeofday"),
        _both("time",                                       "core_calls.time"),
        _both("times",                                      "core_calls.times"),
        _both("getrusage",                                  "core_calls.getrusage"),
        Row("nanosleep",            "core_calls.nanosleep", "go_runtime.nanosleep"),
        _both("clock_nanosleep",                            "core_calls.clock_nanosleep"),
        Row("alarm",                "core_calls.alarm",     "timers.alarm"),
        Row("setitimer",            "core_calls.setitimer", "timers.setitimer"),
        Row("getitimer",            KERNEL,                 "timers.getitimer"),
        Row("timer_create",         KERNEL,                 "timers.timer_create"),
        Row("timer_delete",         KERNEL,                 "timers.timer_delete"),
        Row("timer_settime",        "core_calls.timer_settime", "timers.timer_settime"),
        Row("timer_gettime",        KERNEL,                 "timers.timer_gettime"),
        Row("timer_getoverrun",     KERNEL,                 "calls.return_zero"),
        Row("timerfd_create",       KERNEL,                 "timers.timerfd_create"),
        Row("timerfd_settime",      "core_calls.timer_settime", "timers.timerfd_settime"),
        Row("timerfd_gettime",      KERNEL,                 "timers.timerfd_gettime"),
        _both("clock_getres clock_settime settimeofday",    KERNEL),
        Row("adjtimex clock_adjtime", KERNEL,               ABSENT),
    ),
    "Threads and processes": (
        _both("futex",                                      "core_calls.futex"),
        Row("sched_yield",          "core_calls.sched_yield", "calls.sched_yield"),
        Row("clone",                "core_calls.clone",     KERNEL),
        Row("fork vfork",           "core_calls.fork",      KERNEL),
        Row("getpid",               "core_calls.getpid",    KERNEL),  # it has a pid namespace
        Row("exit",                 "core_calls.exit",      "processes.exit_thread"),
        Row("execve execveat exit_group", KERNEL,           "processes.save_clock"),
        Row("wait4",                KERNEL,                 "processes.wait4"),
        Row("waitid",               KERNEL,                 "processes.waitid"),
        Row("setpgid",              KERNEL,                 "processes.setpgid"),
        Row("getpgid",              KERNEL,                 "processes.getpgid"),
        Row("getpgrp",              KERNEL,                 "processes.getpgrp"),
        Row("setsid",               KERNEL,                 "processes.setsid"),
        Row("getsid",               KERNEL,                 "processes.getsid"),
        _both("""getppid gettid set_tid_address set_robust_list get_robust_list arch_prctl prctl
                 seccomp capget capset getrlimit setrlimit prlimit64 umask getuid geteuid
                 getresuid getgid getegid getresgid setuid setreuid setresuid setfsuid setgid
                 setregid setresgid setfsgid setgroups""",  KERNEL),
        _both("clone3 rseq futex_waitv futex_wake futex_wait futex_requeue", ABSENT),
        Row("pidfd_open pidfd_send_signal", KERNEL,         ABSENT),
    ),
    "Signals": (
        Row("kill",                 "core_calls.kill",      "signals.kill"),
        Row("tkill",                "core_calls.kill",      "signals.tkill"),
        Row("tgkill",               "core_calls.tgkill",    "signals.tgkill"),
        Row("rt_sigqueueinfo",      KERNEL,                 "signals.tkill"),
        Row("rt_tgsigqueueinfo",    KERNEL,                 "signals.tgkill"),
        Row("rt_sigtimedwait",      "core_calls.sigtimedwait", "signals.sigtimedwait"),
        Row("signalfd4",            KERNEL,                 "signals.signalfd"),
        _both("pause rt_sigsuspend",                        "core_calls.pause"),
        _both("rt_sigaction rt_sigprocmask rt_sigpending rt_sigreturn sigaltstack", KERNEL),
    ),
    "Sockets": (
        Row("socket",               "core_calls.socket",    "sockets.socket"),
        Row("socketpair",           KERNEL,                 "sockets.socketpair"),
        Row("bind",                 KERNEL,                 "file_calls.bind"),  # may create a file
        Row("listen",               KERNEL,                 "sockets.listen"),
        Row("connect",              KERNEL,                 "sockets.connect"),
        Row("accept",               KERNEL,                 "sockets.accept"),
        Row("accept4",              KERNEL,                 "sockets.accept4"),
        Row("sendto",               KERNEL,                 "sockets.sendto"),
        Row("sendmsg",              KERNEL,                 "sockets.sendmsg"),
        Row("sendmmsg",             KERNEL,                 "sockets.sendmmsg"),
        Row("sendfile",             KERNEL,                 "sockets.sendfile"),
        Row("recvfrom",             "core_calls.recvfrom",  "sockets.recvfrom"),
        Row("recvmsg",              "core_calls.recvmsg",   "sockets.recvmsg"),
        Row("recvmmsg",             KERNEL,                 "sockets.recvmmsg"),
        Row("shutdown",             KERNEL,                 "sockets.shutdown"),
        Row("getsockname",          KERNEL,                 "sockets.getsockname"),
        Row("getpeername",          KERNEL,                 "sockets.getpeername"),
        Row("getsockopt",           KERNEL,                 "sockets.getsockopt"),
        Row("setsockopt",           KERNEL,                 "sockets.setsockopt"),
        Row("ioctl",                KERNEL, "sockets.ioctl", When(1, values=_SOCKET_IOCTLS)),
    ),
    "Files": (
        Row("open",                 KERNEL, "lookups.open"),
        Row("openat",               KERNEL, "lookups.openat"),
        Row("creat",                KERNEL, "file_calls.creat"),
        Row("""mkdir mkdirat mknod mknodat link linkat symlink symlinkat rename renameat renameat2
               rmdir unlink unlinkat""", KERNEL, "file_calls.change_names"),
        Row("pwrite64",             KERNEL, "file_calls.pwrite"),
        Row("pwritev",              KERNEL, "file_calls.pwritev"),
        Row("pwritev2",             KERNEL, "file_calls.pwritev2"),
        Row("truncate",             KERNEL, "file_calls.truncate"),
        Row("ftruncate",            KERNEL, "file_calls.ftruncate"),
        Row("fallocate",            KERNEL, "file_calls.fallocate"),
        Row("mmap",                 KERNEL, "file_calls.mmap", When(3, any_bits=abi.MAP_SHARED)),
        Row("fsync fdatasync",      KERNEL, "file_calls.fsync"),
        Row("sync",                 KERNEL, "file_calls.sync"),
        Row("syncfs",               KERNEL, "file_calls.syncfs"),
        Row("msync",                KERNEL, "file_calls.msync"),
        _both("sync_file_range",    KERNEL),  # it makes nothing durable
        Row("chmod",                KERNEL, "file_calls.chmod"),
        Row("fchmod",               KERNEL, "file_calls.fchmod"),
        Row("fchmodat",             KERNEL, "file_calls.fchmodat"),
        Row("utimensat",            KERNEL, "file_calls.utimensat"),
        Row("access chdir",         KERNEL, "lookups.access"),
        Row("faccessat faccessat2", KERNEL, "lookups.faccessat"),
        Row("fstat",                KERNEL, "file_status.stat"),
        Row("stat lstat",           KERNEL, "lookups.stat"),
        Row("newfstatat",           KERNEL, "lookups.newfstatat"),
        Row("statx",                KERNEL, "lookups.statx"),
        Row("statfs fstatfs",       KERNEL, "file_status.statfs"),
        Row("getdents64",           KERNEL, "file_status.getdents64"),
        Row("readlink",             KERNEL, "lookups.readlink"),
        Row("readlinkat",           KERNEL, "lookups.readlinkat"),
        Row("flock",                KERNEL, "processes.flock"),
        Row("fcntl",                KERNEL, "processes.lock_range", When(1, values=_WAITING_LOCKS)),
        Row("""setxattr lsetxattr fsetxattr getxattr lgetxattr fgetxattr listxattr llistxattr
               flistxattr removexattr lremovexattr fremovexattr""", KERNEL, "calls.lack_support"),
        _both("""getcwd fchdir chown lchown fchown fchownat fadvise64 readahead inotify_init
                 inotify_init1 inotify_add_watch inotify_rm_watch""", KERNEL),
        Row("openat2 fchmodat2 name_to_handle_at cachestat statmount listmount", KERNEL, ABSENT),
    ),
    "Memory": (
        _both("""brk mremap munmap mprotect madvise mincore mlock mlock2 munlock mlockall munlockall
                 mseal membarrier memfd_create get_mempolicy set_mempolicy mbind pkey_alloc
                 pkey_free pkey_mprotect shmget shmat shmdt shmctl semget semctl""", KERNEL),
        Row("userfaultfd move_pages migrate_pages", KERNEL, ABSENT),
    ),
    "The machine": (
        _both("getrandom",                                  "core_calls.getrandom"),
        _both("getcpu",                                     "core_calls.getcpu"),
        _both("sched_getaffinity",                          "core_calls.sched_getaffinity"),
        Row("uname",                KERNEL,                 "container.uname"),
        Row("sysinfo",              KERNEL,                 "calls.sysinfo"),
        Row("getpriority",          KERNEL,                 "calls.getpriority"),
        Row("sched_setaffinity sched_setparam sched_setscheduler setpriority getgroups",
                                    KERNEL,                 "calls.return_zero"),
        Row("ioprio_get",           KERNEL,                 "calls.return_zero"),
        _both("""sched_getparam sched_getscheduler sched_get_priority_max
                 sched_get_priority_min""",                 KERNEL),
        Row("sched_getattr sched_setattr ioprio_set perf_event_open bpf",
                                    KERNEL,                 ABSENT),
    ),
}
# fmt: on


class Policy(NamedTuple):
    """One column of the table, by call number."""

    treatments: Mapping[int, Action | str]
    conditions: Conditions

    def calls(self, action: Action) -> list[int]:
        """List the calls that have this treatment."""
        return [number for number, one in self.treatments.items() if one is action]

    def handlers(self, **modules: object) -> dict[int, Handler]:
        """Look up the handlers. ``modules`` gives the object that has each module's handlers."""
        names = {n: one.split(".") for n, one in self.treatments.items() if isinstance(one, str)}
        return {n: getattr(modules[module], name) for n, (module, name) in names.items()}


def index_rows(rows: Iterable[Row]) -> dict[int, Row]:
    """Return the row of each call by its number.

    Raises:
        ValueError: If a call is listed twice.
    """
    index: dict[int, Row] = {}
    for row in rows:
        for name in row.calls.split():
            if NUMBERS[name] in index:
                raise ValueError(f"the system call {name} is listed twice in the table")
            index[NUMBERS[name]] = row
    return index


_ROWS = index_rows(row for section in SECTIONS.values() for row in section)
MAELSTROM = Policy({number: row.maelstrom for number, row in _ROWS.items()}, {})
COMMAND = Policy(
    {number: row.command for number, row in _ROWS.items()},
    {number: (row.when,) for number, row in _ROWS.items() if row.when},
)
