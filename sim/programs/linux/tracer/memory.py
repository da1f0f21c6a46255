"""A traced child's memory, and the virtual clock in it.

Programs read the time through the vDSO, without a system call. We redirect the functions in the
child's private copy to a counter, which is much cheaper than stopping at each reading.

Each reading advances the clock by 100 ns, so that a loop which spins until a deadline does end.
Such a loop also lets other threads run after each millisecond, so a thread may poll memory while it
watches the clock, as Erlang's schedulers do.
"""

from __future__ import annotations

import copy
import ctypes
import errno
import os
import posix
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from struct import pack

from splitbrain.sim.programs.linux.tracer.abi import LONG, AuxvEntry, ElfHeader, unpack_array
from splitbrain.sim.programs.linux.tracer.bindings import libc
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.program import CLOCK_TICK_NS, Unsupported

WALL_CLOCKS = (0, 5, 11)  # CLOCK_REALTIME, CLOCK_REALTIME_COARSE and CLOCK_TAI
_AT_RANDOM, _AT_EXECFN, _AT_SYSINFO_EHDR = 25, 31, 33  # entries of the auxiliary vector
_YIELD_NS = 1 << 20  # a loop that reads the clock lets others run at each multiple of this
_SLOT = 128  # bytes for each replacement function
_PAGE, _BORROWED = 4096, 256


class Memory:
    """The address space of a child that has stopped after ``execve``.

    Attributes:
        syscall_address: Where a ``syscall`` instruction is, once the vDSO has been patched.
    """

    def __init__(self, pid: int) -> None:
        entries = unpack_array(AuxvEntry, Path(f"/proc/{pid}/auxv").read_bytes())
        self._auxv = {entry.type: entry.value for entry in entries}
        self._file = os.open(f"/proc/{pid}/mem", os.O_RDWR)
        self.wall_offset_ns = 0

    def read(self, address: int, size: int) -> bytes:
        """Read the child's memory."""
        try:
            return posix.pread(self._file, size, address)
        except OSError:
            raise OSError(errno.EFAULT, os.strerror(errno.EFAULT)) from None

    def load(self, kind: type[ctypes.Structure], address: int) -> ctypes.Structure:
        """Read a structure."""
        return kind.from_buffer_copy(self.read(address, ctypes.sizeof(kind)))

    def read_string(self, address: int) -> bytes:
        """Read a C string, such as a path."""
        return self.read(address, _PAGE).partition(b"\0")[0]  # the read ends at unmapped memory

    def write(self, address: int, data: bytes | ctypes.Structure) -> None:
        """Write the child's memory."""
        try:
            posix.pwrite(self._file, data, address)
        except OSError:
            raise OSError(errno.EFAULT, os.strerror(errno.EFAULT)) from None

    @contextmanager
    def borrow(self, data: bytes | ctypes.Structure) -> Iterator[int]:
        """Put up to 256 bytes into the child's memory within this context, and give their address.

        They are for the arguments of a call that the tracer makes the child execute. They overwrite
        the start of its stack, which is restored afterwards.
        """
        address = self._counter - _BORROWED
        saved = self.read(address, _BORROWED)
        self.write(address, data)
        try:
            yield address
        finally:
            self.write(address, saved)

    def copy_for_child(self, pid: int) -> Memory:
        """Return the address space of a process that this one has forked."""
        child = copy.copy(self)
        child._file = os.open(f"/proc/{pid}/mem", os.O_RDWR)
        return child

    def close(self) -> None:
        """Release the file descriptor."""
        os.close(self._file)

    def patch_vdso_and_entropy(self, entropy: bytes, *, yields: bool) -> None:
        """Replace the vDSO's functions and the 16 random bytes that the kernel passes.

        With ``yields``, a loop that reads the clock calls ``sched_yield`` every millisecond.
        """
        self.write(self._auxv[_AT_RANDOM], entropy)
        # The stack ends with the executable's name and one unused word (fs/exec.c). That word
        # becomes the monotonic clock, because the child can write to it, unlike to the vDSO.
        name = self._auxv[_AT_EXECFN]
        self._counter = name + self.read(name, 4096).index(0) + 1
        if self.read(self._counter, 8) != bytes(8) or _AT_SYSINFO_EHDR not in self._auxv:
            raise Unsupported("has an unknown memory layout")
        # Loaders use program headers, so the vDSO's section headers can be overwritten. They get
        # the wall clock's offset (8 bytes), a slot for each function, and a `syscall` instruction.
        base = self._auxv[_AT_SYSINFO_EHDR]
        header = self.load(ElfHeader, base)
        self._offset = base + header.shoff
        functions = _vdso_replacements(self._counter, self._offset, yields)
        if header.shentsize * header.shnum < 8 + _SLOT * (len(functions) + 1):
            raise Unsupported("has a vDSO with no space for a virtual clock")
        self.write(self._offset, bytes(8))
        self.syscall_address = self._offset + 8 + _SLOT * len(functions)
        self.write(self.syscall_address, b"\x0f\x05")
        for index, (symbol, code) in enumerate(functions.items()):
            if entry := _vdso_offset(symbol):
                slot = header.shoff + 8 + _SLOT * index
                self.write(base + slot, code)
                self.write(base + entry, b"\xe9" + pack("i", slot - entry - 5))  # jmp slot

    def add_code(self, *instructions: bytes) -> int:
        """Write a few instructions to the one free place in the vDSO, and return their address."""
        address: int = self.syscall_address + 2
        self.write(address, b"".join(instructions))
        return address

    def now_ns(self) -> int:
        """Read the monotonic clock."""
        return int.from_bytes(posix.pread(self._file, 8, self._counter), "little")

    def set_clock(self, now_ns: int, wall_offset_ns: int) -> None:
        """Set the monotonic clock and the wall clock's offset from it."""
        self.write(self._counter, LONG.pack(now_ns))
        if wall_offset_ns != self.wall_offset_ns:
            self.wall_offset_ns = wall_offset_ns
            self.write(self._offset, LONG.pack(wall_offset_ns))


def _vdso_replacements(counter: int, offset: int, yields: bool) -> dict[str, bytes]:
    """Return each function's code, given the addresses of the clock and of the wall offset."""
    wall_mask = sum(1 << clock for clock in WALL_CLOCKS)
    # The clock counts the rounds of such a loop, so it yields at the same point in every run.
    yield_if_due = (
        b"\xa1" + pack("Q", counter),  # mov eax, [counter]
        b"\x25" + pack("I", _YIELD_NS - 1),  # and eax, _YIELD_NS - 1
        b"\x83\xf8" + pack("b", CLOCK_TICK_NS) + b"\x73\x07",  # cmp eax, …; jae over the call
        b"\xb8" + pack("I", NUMBERS["sched_yield"]) + b"\x0f\x05",  # mov eax, …; syscall
    )
    tick = (
        *(yield_if_due if yields else ()),
        b"\x48\xb9" + pack("Q", counter),  # mov rcx, counter
        b"\x48\x83\x01" + pack("b", CLOCK_TICK_NS),  # add qword [rcx], CLOCK_TICK_NS
        b"\x48\x8b\x01",  # mov rax, [rcx]
    )
    add_offset = b"\x48\xb9" + pack("Q", offset), b"\x48\x03\x01"  # mov rcx, offset; add rax, [rcx]
    clock_gettime = (
        # The CPU-time clocks are 2, 3 and the negative ones. The tracer answers for those.
        b"\x85\xff\x78\x08",  # test edi, edi; js to the system call
        b"\x8d\x47\xfe\x83\xf8\x02\x73\x08",  # lea eax, [rdi - 2]; cmp eax, 2; jae over it
        _system_call_stub(NUMBERS["clock_gettime"]),
        *tick,
        b"\xba" + pack("I", wall_mask),  # mov edx, wall_mask
        b"\x0f\xa3\xfa\x73\x0d",  # bt edx, edi; jnc over add_offset
        *add_offset,
        _divide(10**9),
        b"\x48\x89\x06\x48\x89\x56\x08",  # mov [rsi], rax; mov [rsi + 8], rdx
        b"\x31\xc0\xc3",  # xor eax, eax; ret
    )
    gettimeofday = (
        *(*tick, *add_offset, _divide(1000), _divide(10**6)),
        b"\x48\x85\xff\x74\x07",  # test rdi, rdi; jz over the next two
        b"\x48\x89\x07\x48\x89\x57\x08",  # mov [rdi], rax; mov [rdi + 8], rdx
        b"\x31\xc0\xc3",  # xor eax, eax; ret
    )
    time = (
        *(*tick, *add_offset, _divide(10**9)),
        b"\x48\x85\xff\x74\x03",  # test rdi, rdi; jz over the next one
        b"\x48\x89\x07\xc3",  # mov [rdi], rax; ret
    )
    return {
        "clock_gettime": b"".join(clock_gettime),
        "getrandom": b"\x48\xc7\xc0\xda\xff\xff\xff\xc3",  # mov rax, -ENOSYS; ret
        "gettimeofday": b"".join(gettimeofday),
        "time": b"".join(time),
        "getcpu": _system_call_stub(NUMBERS["getcpu"]),
    }


def _divide(divisor: int) -> bytes:
    """Return code that leaves the quotient in rax and the remainder in rdx."""
    return b"\x31\xd2\xb9" + pack("I", divisor) + b"\x48\xf7\xf1"  # xor edx; mov ecx; div rcx


def _system_call_stub(number: int) -> bytes:
    return b"\xb8" + pack("I", number) + b"\x0f\x05\xc3"  # mov eax, number; syscall; ret


@cache
def _vdso_offset(symbol: str) -> int:
    """Locate a function in our own vDSO, which is the same image. Return 0 if it is absent."""
    function = getattr(ctypes.CDLL("linux-vdso.so.1"), f"__vdso_{symbol}", None)
    address = None if function is None else ctypes.cast(function, ctypes.c_void_p).value
    return address - libc().getauxval(_AT_SYSINFO_EHDR) if address else 0
