"""The Linux x86-64 interfaces that the standard library lacks: ptrace, seccomp and pidfd_getfd."""

from __future__ import annotations

import ctypes
import errno
import os
import signal
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache
from socket import SOL_SOCKET
from typing import NamedTuple

from splitbrain.sim.programs.linux.tracer.abi import SockFilter, SockFprog
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.program import Unsupported

# The requests of ptrace, without the prefix PTRACE_.
TRACEME, CONT, GETREGS, SETREGS, SETOPTIONS, GETEVENTMSG = 0, 7, 12, 13, 0x4200, 0x4201
SYSCALL, GETSIGMASK, SETSIGMASK = 24, 0x420A, 0x420B
EVENT_FORK, EVENT_VFORK, EVENT_CLONE, EVENT_EXEC, EVENT_SECCOMP = 1, 2, 3, 4, 7
_EXITKILL = 1 << 20  # the kernel kills the child when its tracer dies
_SYSGOOD = 1  # a stop at a system call differs from one for SIGTRAP
_EVENTS = EVENT_FORK, EVENT_VFORK, EVENT_CLONE, EVENT_EXEC, EVENT_SECCOMP
OPTIONS = sum(1 << event for event in _EVENTS) | _SYSGOOD | _EXITKILL
WALL = 0x40000000  # __WALL ("wait for all"): waitpid also reports threads

Registers = ctypes.c_long * 27
"""A ``struct user_regs_struct``, with the indexes below."""
RBX, R11, R10, R9, R8, RAX, RCX, RDX, RSI, RDI, ORIG_RAX, RIP = range(5, 17)
ARGUMENTS = RDI, RSI, RDX, R10, R8, R9

_BPF_LOAD, _BPF_JEQ, _BPF_JSET, _BPF_RETURN = 0x20, 0x15, 0x45, 0x06
_ARCH_X86_64 = 0xC000003E
_RET_ALLOW, _RET_TRACE, _RET_ERRNO = 0x7FFF0000, 0x7FF00000, 0x50000
_PR_SET_PDEATHSIG, _PR_SET_SECCOMP, _PR_SET_NO_NEW_PRIVS = 1, 22, 38
_MODE_FILTER = 2  # SECCOMP_MODE_FILTER
_ADDR_NO_RANDOMIZE = 0x40000
_STICKY_TIMEOUTS = 0x4000000  # or select would subtract real time from its timeout argument
_PIDFD_GETFD = NUMBERS["pidfd_getfd"]


@cache
def libc() -> ctypes.CDLL:
    """Load the C library."""
    library = ctypes.CDLL(None, use_errno=True)
    library.prctl.argtypes = (ctypes.c_int, *[ctypes.c_void_p] * 4)
    library.getauxval.restype = ctypes.c_ulong
    return library


def _unsupported_error(call: str) -> Unsupported:
    return Unsupported(f"cannot be traced ({call}: {os.strerror(ctypes.get_errno())})")


def ptrace(request: int, thread: int, data: object, address: int | None = None) -> None:
    """Make a ptrace request for a stopped thread. A number must fit in a C ``int``."""
    # Declaring the argument types would double the cost, and each stop of a thread makes 3 calls.
    if libc().ptrace(request, thread, address, data):
        raise _unsupported_error("ptrace")


def open_pidfd(pid: int) -> int:
    """Open a pidfd. Python builds for old C libraries lack ``os.pidfd_open``."""
    pidfd: int = libc().syscall(NUMBERS["pidfd_open"], pid, 0)
    if pidfd < 0:
        raise _unsupported_error("pidfd_open")
    return pidfd


def create_memory_file(name: bytes) -> int:
    """Create an inheritable file in memory. Those builds lack ``os.memfd_create`` too."""
    descriptor: int = libc().syscall(NUMBERS["memfd_create"], name, 0)
    if descriptor < 0:
        raise _unsupported_error("memfd_create")
    return descriptor


def duplicate_child_fd(pidfd: int, descriptor: int) -> int | None:
    """Duplicate a child's file descriptor, or return None if it is not open."""
    copy: int = libc().syscall(_PIDFD_GETFD, pidfd, descriptor, 0)
    if copy < 0 and ctypes.get_errno() != errno.EBADF:
        raise _unsupported_error("pidfd_getfd")
    return copy if copy >= 0 else None


def get_socket_option(descriptor: int, option: int) -> bytes:
    """Read an option of up to 16 bytes at the level SOL_SOCKET, without a socket object."""
    value, size = ctypes.create_string_buffer(16), ctypes.c_int(16)
    libc().getsockopt(descriptor, SOL_SOCKET, option, value, ctypes.byref(size))
    return value.raw[: size.value]


def signed(register: int) -> int:
    """Return the C ``int`` in a register, whose upper half is undefined."""
    return (register + 0x80000000 & 0xFFFFFFFF) - 0x80000000


def read_task_status(thread: int) -> dict[str, str]:
    """Return the fields of a thread's ``status`` file."""
    with open(f"/proc/{thread}/status", encoding="latin-1") as file:
        return {name: value.strip() for name, _, value in (one.partition(":") for one in file)}


class When(NamedTuple):
    """A condition on an argument of a call: it has one of ``any_bits``, or is in ``values``."""

    argument: int
    any_bits: int = 0
    values: tuple[int, ...] = ()


Conditions = Mapping[int, Sequence[When]]
"""The calls that stop only if they meet one of their conditions, by number."""


def _filter_rules(
    traced: Collection[int],
    absent: Collection[int],
    allowed: Collection[int] | None,
    conditions: Conditions,
) -> list[tuple[int, int, int, int]]:
    """Return BPF instructions as (opcode, how many to skip if true, and if false, operand).

    A load reads the call's number at offset 0, its architecture at 4, and its arguments from 16 on.
    """
    allow, trace, enosys = (
        (_BPF_RETURN, 0, 0, action)
        for action in (_RET_ALLOW, _RET_TRACE, _RET_ERRNO | errno.ENOSYS)
    )
    # A 32-bit call has other numbers, so it would escape the rules.
    rules = [(_BPF_LOAD, 0, 0, 4), (_BPF_JEQ, 1, 0, _ARCH_X86_64), enosys, (_BPF_LOAD, 0, 0, 0)]
    for number, alternatives in conditions.items():
        tests = []
        for when in alternatives:
            tests += [(_BPF_LOAD, 0, 0, 16 + 8 * when.argument)]
            tests += [(_BPF_JSET, 0, 1, when.any_bits), trace]
            for value in when.values:
                tests += [(_BPF_JEQ, 0, 1, value), trace]
        rules += [(_BPF_JEQ, 0, len(tests) + 1, number), *tests, allow]
    for numbers, action in ((traced, trace), (absent, enosys), (allowed or (), allow)):
        for number in numbers:
            rules += [(_BPF_JEQ, 0, 1, number), action]
    return [*rules, allow if allowed is None else trace]


def build_filter(
    traced: Collection[int],
    absent: Collection[int] = (),
    allowed: Collection[int] | None = None,
    conditions: Conditions | None = None,
) -> bytes:
    """Build the code of a seccomp filter. The arguments are those of `child_setup`."""
    rules = _filter_rules(traced, absent, allowed, conditions or {})
    return b"".join(bytes(SockFilter(*rule)) for rule in rules)


def child_setup(
    traced: Collection[int],
    absent: Collection[int],
    allowed: Collection[int] | None = None,
    conditions: Conditions | None = None,
) -> Callable[[], None]:
    """Build a ``preexec_fn`` after which ``traced`` calls stop and ``absent`` ones give ENOSYS.

    If ``allowed`` is given, all calls that are in no list stop too.
    """
    code = ctypes.create_string_buffer(build_filter(traced, absent, allowed, conditions))
    # Look the functions up before the fork: that takes a lock, which another thread may hold then.
    personality, trace, prctl = libc().personality, libc().ptrace, libc().prctl

    def enable_tracing_in_child() -> None:
        program = bytes(SockFprog(len(code) // 8, ctypes.addressof(code)))
        if (
            prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)
            or personality(_ADDR_NO_RANDOMIZE | _STICKY_TIMEOUTS) < 0
            or trace(TRACEME, 0, None, None)
            or prctl(_PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
            or prctl(_PR_SET_SECCOMP, _MODE_FILTER, program, 0, 0)
        ):
            raise PermissionError

    return enable_tracing_in_child
