"""Signals. The kernel queues and delivers them, and we end the waits that they interrupt.

A ``signalfd`` becomes readable only for signals to the process that created it, and not for those
to a child that inherited it. Once its creator has exited, it serves the remaining processes.
"""

from __future__ import annotations

import errno
import os
import select
import signal
from collections.abc import Callable
from functools import partial
from math import inf

from splitbrain.sim.programs.linux.syscalls.descriptors import Descriptors, Emulated, Transfer
from splitbrain.sim.programs.linux.tracer import bindings
from splitbrain.sim.programs.linux.tracer.abi import ULONG, Siginfo, SignalfdSiginfo
from splitbrain.sim.programs.linux.tracer.bindings import ORIG_RAX, R8, R9, R10, RDI, signed
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, numbers_of
from splitbrain.sim.programs.linux.tracer.core_calls import Result, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.scheduler import RESTART, Tracer
from splitbrain.sim.programs.program import Unsupported

_SIGTIMEDWAIT, _FUTEX, _PSELECT = numbers_of("rt_sigtimedwait futex pselect6")
_NEVER_RESTARTED = frozenset(
    numbers_of("""
        poll ppoll select pselect6 epoll_wait epoll_pwait pause rt_sigtimedwait nanosleep
        clock_nanosleep
    """)
)
# The calls that wait with a signal mask of their own, and the register that points to it.
_MASK_ARGUMENT = {NUMBERS["rt_sigsuspend"]: RDI, NUMBERS["ppoll"]: R10, NUMBERS["epoll_pwait"]: R8}
_IGNORED_BY_DEFAULT = sum(
    1 << (one - 1) for one in (signal.SIGCHLD, signal.SIGURG, signal.SIGWINCH, signal.SIGCONT)
)
_SI_TIMER = -2
_RETRY_NS = 1_000_000
_STOPPING = (signal.SIGSTOP, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU)


class Signals:
    """The signals of an incarnation."""

    def __init__(self, tracer: Tracer, descriptors: Descriptors) -> None:
        self._tracer, self._descriptors = tracer, descriptors
        self._signalled: dict[SystemCalls, None] = {}  # those that may have a signal pending
        self._signalfds: dict[_SignalFd, None] = {}

    def send(self, process: SystemCalls, number: int, thread: Thread) -> None:
        """Send a signal that the thread's own call has caused, such as SIGPIPE."""
        bindings.libc().syscall(NUMBERS["tgkill"], process.pid, thread.id, number)
        self._signalled[process] = None

    def send_from_outside(self, process: SystemCalls, number: int) -> None:
        """Send a signal as a supervisor does. The sender's pid reads as 0."""
        os.kill(process.pid, number)
        self._signalled[process] = None

    def send_timer_signal(
        self, process: SystemCalls, number: int, value: int = 0, thread: Thread | None = None
    ) -> None:
        """Send the signal of a timer, whose handler gets ``value`` as ``si_value``."""
        info, syscall = bytes(Siginfo(number, code=_SI_TIMER, value=value)), bindings.libc().syscall
        if thread is None:
            syscall(NUMBERS["rt_sigqueueinfo"], process.pid, number, info)
        else:
            syscall(NUMBERS["rt_tgsigqueueinfo"], process.pid, thread.id, number, info)
        self._signalled[process] = None

    def note_possible_signals(self) -> None:
        """Note that the kernel may have sent a signal to any process, as it does after an exit."""
        self._signalled.update(dict.fromkeys(self._tracer.processes.values()))

    def tkill(self, process: SystemCalls, thread: Thread, *arguments: int) -> int:
        return self._send_directly(1, process, thread, *arguments)

    def tgkill(self, process: SystemCalls, thread: Thread, *arguments: int) -> int:
        return self._send_directly(2, process, thread, *arguments)

    def kill(self, process: SystemCalls, thread: Thread, pid: int, number: int, *_: int) -> int:
        pid = signed(pid)
        everyone = list(self._tracer.processes.values())
        if pid > 0:
            return self._send_directly(1, process, thread, pid, number)
        if pid == -1:
            targets = [one for one in everyone if one is not process]
        else:
            targets = [one for one in everyone if one.group == (-pid or process.group)]
        # The sender comes last, because it may kill itself.
        for target in sorted(targets, key=lambda one: one is process):
            self._send_directly(1, process, thread, target.inner_pid, number, call=NUMBERS["kill"])
        return 0 if targets else -errno.ESRCH

    def _send_directly(
        self, position: int, process: SystemCalls, thread: Thread, *arguments: int, call: int = 0
    ) -> int:
        """Execute a call that has the target first, and the signal at ``position``."""
        if (number := signed(arguments[position])) in _STOPPING:
            raise Unsupported(f"sends {signal.Signals(number).name}; use a pause fault instead")
        result = self._tracer.execute(thread, call or thread.registers[ORIG_RAX], *arguments)
        if number and not result:
            targets = list(self._tracer.processes.values())
            targets = [one for one in targets if one.inner_pid == signed(arguments[0])] or targets
            self._signalled.update(dict.fromkeys(targets))
            # Choose the receiving thread now. Otherwise the sender, which is resumed next, would
            # take a signal that is meant for its main thread.
            self.interrupt_waits()
        return result

    def _reap_killed(self) -> None:
        # With PR_SET_PDEATHSIG, each death may cause another.
        while killed := next(filter(_is_killed, self._signalled), None):
            self._tracer.wait_for_death(killed)

    def interrupt_waits(self) -> bool:
        """End the wait of a thread that can take a pending signal, and return whether one has."""
        if not self._signalled:
            return False
        self._reap_killed()
        for signalfd in self._signalfds:
            if any(one in self._signalled for one in signalfd.readers()):
                self._descriptors.mark_changed(signalfd)
        for process in list(self._signalled):
            is_pending = False
            for thread in process.threads:
                status = bindings.read_task_status(thread.id)
                is_pending |= bool(_pending(status))
                if not thread.deadline_ns or (thread.poller and thread.poller.poll(0)):
                    if _pending(status) & ~int(status["SigBlk"], 16):
                        break  # it is about to run, and to take the signal
                elif _interrupt(process, thread, status):
                    self._tracer.interrupted.append(thread)
                    break
            if not is_pending:
                del self._signalled[process]
        return any(thread.deadline_ns == 0 for thread in self._tracer.threads)

    def sigtimedwait(
        self, process: SystemCalls, thread: Thread, signals: int, *rest: int
    ) -> Result:
        out, timeout_ns = rest[0], process.read_duration(rest[1])
        deadline_ns = process.now() + timeout_ns

        def attempt() -> Result:
            if (info := _take_signal(process, thread, _read_mask(process, signals))) is not None:
                if out:
                    process.memory.write(out, info)
                return info[0]  # the signal's number
            if (left_ns := deadline_ns - process.now()) <= 0:
                return process.sleep(thread, 0) or -errno.EAGAIN
            process.sleep(thread, left_ns)
            return attempt

        return attempt()

    def signalfd(self, process: SystemCalls, thread: Thread, descriptor: int, *rest: int) -> int:
        mask, flags = _read_mask(process, rest[0]), rest[2]
        if signed(descriptor) < 0:
            new = _SignalFd(process, mask, self._descriptors, self._signalfds.pop)
            self._signalfds[new] = None
            return self._descriptors.open(process, thread, new, flags)
        if not isinstance(old := self._descriptors.find(process, thread, descriptor), _SignalFd):
            return -errno.EINVAL
        old.mask = mask
        return signed(descriptor)


def _pending(status: dict[str, str]) -> int:
    """Return the mask of the signals that are pending for a thread or for its whole process."""
    return int(status["SigPnd"], 16) | int(status["ShdPnd"], 16)


def _is_killed(process: SystemCalls) -> bool:
    if not process.threads:
        return False
    status = bindings.read_task_status(process.pid)
    is_dead = status["State"][0] in "ZX"  # a zombie, or dead
    return is_dead or bool(_pending(status) & (1 << (signal.SIGKILL - 1)))


def _read_mask(process: SystemCalls, address: int) -> int:
    return int.from_bytes(process.memory.read(address, 8), "little")


def _interrupt(process: SystemCalls, thread: Thread, status: dict[str, str]) -> bool:
    """End the thread's wait as the kernel would, if a pending signal affects it."""
    r, pending = thread.registers, _pending(status)
    if not pending or not thread.is_interruptible:
        return False
    call = r[ORIG_RAX]
    if call == _SIGTIMEDWAIT and pending & _read_mask(process, r[RDI]):
        thread.deadline_ns = 0
        return True
    # The kernel queues even ignored signals for a traced process.
    ignored = int(status["SigIgn"], 16) | _IGNORED_BY_DEFAULT & ~int(status["SigCgt"], 16)
    if call == _PSELECT:
        own_mask = r[R9] and _read_mask(process, r[R9])  # a pointer to a pointer
    else:
        own_mask = r[_MASK_ARGUMENT[call]] if call in _MASK_ARGUMENT else 0
    blocked = _read_mask(process, own_mask) if own_mask else int(status["SigBlk"], 16)
    if not pending & ~ignored & ~blocked:
        return False
    thread.write_time_left()
    if own_mask:
        # Only the kernel can swap the mask, so let it execute the call. With the signal pending,
        # that does not block.
        thread.wake(None)
    else:
        # A restart would begin the timeout of a futex or a socket anew, again and again.
        has_timeout = thread.deadline_ns < inf and (call == _FUTEX or thread.poller is not None)
        thread.wake(-errno.EINTR if call in _NEVER_RESTARTED or has_timeout else RESTART)
    return True


def _take_signal(process: SystemCalls, thread: Thread, mask: int) -> bytes | None:
    """Dequeue one of these signals, and return its siginfo without the real CPU times."""
    # The borrowed memory holds the mask, a timeout of zero at offset 8, and the result at 24.
    with process.memory.borrow(ULONG.pack(mask) + bytes(16)) as at:
        number = process.tracer.execute(thread, _SIGTIMEDWAIT, at, at + 24, at + 8, 8)
        info = process.memory.read(at + 24, 32)
    return info.ljust(128, b"\0") if number > 0 else None


class _SignalFd(Emulated):
    """A signalfd. A real one would report the tracer's own signals when the tracer polls it."""

    def __init__(
        self,
        process: SystemCalls,
        mask: int,
        descriptors: Descriptors,
        forget: Callable[[_SignalFd], None],
    ) -> None:
        self.process, self.mask = process, mask
        self._descriptors, self._forget = descriptors, forget

    def readers(self) -> list[SystemCalls]:
        """Return the process that has created it or, once that has daemonized, all others."""
        process = self.process
        return [process] if process.threads else list(process.tracer.processes.values())

    def poll_events(self) -> int:
        threads = (thread for process in self.readers() for thread in process.threads)
        statuses = (bindings.read_task_status(thread.id) for thread in threads)
        return select.POLLIN if any(_pending(one) & self.mask for one in statuses) else 0

    def read(self, transfer: Transfer) -> Result:
        process, thread = transfer.process, transfer.thread
        if transfer.size < 128:  # the size of one record
            return -errno.EINVAL
        if (info := _take_signal(process, thread, self.mask)) is not None:
            taken = Siginfo.from_buffer_copy(info)
            record = SignalfdSiginfo(taken.signo, taken.errno, taken.code, taken.pid, taken.uid)
            record.status = record.int = record.ptr = taken.value
            return transfer.scatter(bytes(record))
        if not self._descriptors.is_blocking(thread):
            return process.sleep(thread, 0) or -errno.EAGAIN
        if self.poll_events():  # the signal is for another of the `readers`, which needs time
            process.sleep(thread, _RETRY_NS)
        else:
            self._descriptors.wait(process, thread, select.POLLIN, inf)
        return partial(self.read, transfer)

    def close(self) -> None:
        self._forget(self)
