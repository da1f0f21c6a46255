"""Which system calls the kernel may execute, and fixed answers to questions about the machine.

A call that has no handler and is in neither list here ends the run: it might block, reach outside
the node or give another result next time.
"""

from __future__ import annotations

import os
from functools import partial
from struct import pack
from typing import NoReturn

from splitbrain.sim.programs.linux.tracer import core_calls
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, name_of_call, numbers_of
from splitbrain.sim.programs.linux.tracer.core_calls import Handler, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import MEMORY_BYTES
from splitbrain.sim.programs.program import Unsupported

ALLOWED = numbers_of("""
    brk mremap munmap mprotect madvise mincore mlock mlock2 munlock mlockall munlockall mseal
    membarrier memfd_create get_mempolicy set_mempolicy mbind pkey_alloc pkey_free pkey_mprotect
    shmget shmat shmdt shmctl semget semctl
    clone fork vfork execve execveat exit_group getpid getppid gettid set_tid_address arch_prctl
    set_robust_list get_robust_list prctl seccomp capget capset getrlimit setrlimit prlimit64 umask
    getuid geteuid getresuid getgid getegid getresgid setuid setreuid setresuid setfsuid setgid
    setregid setresgid setfsgid setgroups sched_getparam sched_getscheduler sched_get_priority_max
    sched_get_priority_min clock_getres clock_settime settimeofday
    rt_sigaction rt_sigprocmask rt_sigpending rt_sigreturn sigaltstack
    close close_range dup dup2 dup3 pipe pipe2 socketpair eventfd eventfd2 ioctl
    epoll_create epoll_create1 epoll_ctl inotify_init inotify_init1
    inotify_add_watch inotify_rm_watch
    lseek pread64 preadv preadv2 fadvise64 readahead access faccessat faccessat2 getcwd chdir fchdir
    chown lchown fchown fchownat
""")
"""The kernel executes these, unless they have a handler."""
ABSENT = [
    *core_calls.ABSENT,
    *numbers_of("""
        splice tee vmsplice copy_file_range io_setup openat2 fchmodat2 name_to_handle_at
        pidfd_open pidfd_send_signal perf_event_open bpf userfaultfd adjtimex clock_adjtime
        sched_getattr sched_setattr ioprio_get ioprio_set move_pages migrate_pages cachestat
        statmount listmount
    """),
]
"""Unless they have a handler, these fail with ENOSYS as on an older kernel. Programs do without."""
_PROCESS_LINKS = (b"/proc/self/cwd", b"/proc/self/exe")


def refuse_call(process: SystemCalls, thread: Thread, *_: int) -> NoReturn:
    """Handle a call that is not simulated."""
    call = name_of_call(thread.registers[ORIG_RAX])
    raise Unsupported(f"uses system call {call}, which is not simulated")


def machine_handlers(hostname: str) -> dict[int, Handler]:
    """Return the handlers of the calls that would reveal or change the real machine's state."""
    ignored = "sched_setaffinity sched_setparam sched_setscheduler setpriority getgroups"
    return {
        **dict.fromkeys(numbers_of(ignored), lambda *_: 0),
        NUMBERS["getpriority"]: lambda *_: 20,  # a nice value of 0
        NUMBERS["uname"]: partial(_uname, hostname),
        NUMBERS["sysinfo"]: _sysinfo,
        NUMBERS["readlink"]: _readlink,
        NUMBERS["readlinkat"]: lambda process, thread, _, *rest: _readlink(process, thread, *rest),
    }


def _uname(hostname: str, process: SystemCalls, thread: Thread, out: int, *_: int) -> int:
    names = "Linux", hostname, "6.1.0", "#1 SMP", "x86_64", "(none)"
    process.memory.write(out, pack("64sx" * 6, *map(str.encode, names)))
    return 0


def _sysinfo(process: SystemCalls, thread: Thread, out: int, *_: int) -> int:
    uptime_s = process.now() // 10**9
    process.memory.write(out, pack("q24xQQ56xI4x", uptime_s, MEMORY_BYTES, MEMORY_BYTES, 1))
    return 0


def _readlink(
    process: SystemCalls, thread: Thread, path: int, out: int, size: int, *_: int
) -> int | None:
    """Resolve `_PROCESS_LINKS`. In the node's /proc, they only point to the real /proc's links."""
    if (name := process.memory.read_string(path)) not in _PROCESS_LINKS:
        return None
    target = os.readlink(name.replace(b"self", b"%d" % process.pid))[:size]
    process.memory.write(out, target)
    return len(target)
