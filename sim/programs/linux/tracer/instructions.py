"""Emulates the instructions that would give a program real time or real randomness.

The kernel can make ``rdtsc`` raise SIGSEGV, and on most processors ``cpuid`` too. It cannot do so
for ``rdrand``, but programs first ask ``cpuid`` whether that exists, and otherwise use the kernel's
randomness, which is simulated.
"""

from __future__ import annotations

import ctypes
import mmap
from collections.abc import Callable
from functools import cache
from struct import pack

from splitbrain.sim.programs.linux.tracer import bindings
from splitbrain.sim.programs.linux.tracer.bindings import RAX, RBX, RCX, RDX, RIP, ptrace
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread

_RDTSC, _RDTSCP, _CPUID = b"\x0f\x31", b"\x0f\x01\xf9", b"\x0f\xa2"
_ARCH_PRCTL, _ARCH_SET_CPUID = NUMBERS["arch_prctl"], 0x1012
_ALL, _RDRAND_BIT = 0xFFFFFFFF, 1 << 30
_HIDDEN_BITS = {
    0x1: (0, 0xFF << 24, _RDRAND_BIT, 0),  # the core's APIC id, and RDRAND
    0x7: (0, 1 << 18, 1 << 22, 0),  # RDSEED, and RDPID
    0xB: (0, 0, 0, _ALL),  # the core's x2APIC id
    0x1F: (0, 0, 0, _ALL),
    0x8000001E: (_ALL, 0xFF, 0xFF, 0),  # AMD's ids of the core
}
"""The bits of eax, ebx, ecx and edx that read as 0, by leaf."""


@cache
def exposes_rdrand() -> bool:
    """Return whether the processor has random numbers that `trap_cpuid` cannot hide."""
    if (execute := _real_cpuid()) is None:
        return True
    execute(1, 0, values := (ctypes.c_uint32 * 4)())
    # Allowing cpuid changes nothing here, but fails wherever forbidding it would.
    can_trap = bindings.libc().syscall(_ARCH_PRCTL, _ARCH_SET_CPUID, ctypes.c_long(1)) == 0
    return bool(values[2] & _RDRAND_BIT) and not can_trap


def trap_cpuid(process: SystemCalls) -> None:
    """Make ``cpuid`` raise SIGSEGV in a program that has just been loaded.

    Every exec turns that off, so inject code that turns it on and then jumps to the entry point.
    """
    if _real_cpuid() is None:
        return
    r = bindings.Registers()
    ptrace(bindings.GETREGS, process.pid, r)
    r[RIP] = process.memory.add_code(
        b"\xbf" + pack("I", _ARCH_SET_CPUID) + b"\x31\xf6",  # mov edi, …; xor esi, esi
        b"\xb8" + pack("I", _ARCH_PRCTL) + b"\x0f\x05",  # mov eax, …; syscall
        b"\x48\xb8" + pack("q", r[RIP]) + b"\xff\xe0",  # mov rax, entry point; jmp rax
    )
    ptrace(bindings.SETREGS, process.pid, r)


def emulate_trapped_instruction(thread: Thread) -> bool:
    """Execute the instruction that has caused a thread's SIGSEGV. Return False if it is another."""
    r = bindings.Registers()
    ptrace(bindings.GETREGS, thread.id, r)
    try:
        code = thread.process.memory.read(r[RIP], 3)
    except OSError:
        return False
    instruction = code if code == _RDTSCP else code[:2]
    if instruction == _CPUID:
        r[RAX], r[RBX], r[RCX], r[RDX] = _cpuid(r[RAX] & _ALL, r[RCX] & _ALL)
    elif instruction in (_RDTSC, _RDTSCP):
        # The counter is CLOCK_MONOTONIC in nanoseconds, as if the processor ran at 1 GHz.
        r[RDX], r[RAX] = divmod(thread.process.tick_and_read_clock(1), 1 << 32)
        if instruction == _RDTSCP:
            r[RCX] = 0  # the core's id
    else:
        return False
    r[RIP] += len(instruction)
    ptrace(bindings.SETREGS, thread.id, r)
    return True


def _cpuid(leaf: int, subleaf: int) -> list[int]:
    values, execute = (ctypes.c_uint32 * 4)(), _real_cpuid()
    assert execute is not None
    execute(leaf, subleaf, values)
    hidden = (0,) * 4 if leaf == 7 and subleaf else _HIDDEN_BITS.get(leaf, (0,) * 4)
    return [value & ~bits for value, bits in zip(values, hidden, strict=True)]


@cache
def _real_cpuid() -> Callable[..., None] | None:
    """Return a function that executes ``cpuid`` here, or None if we may not generate code."""
    try:
        page = mmap.mmap(-1, mmap.PAGESIZE, mmap.MAP_PRIVATE, mmap.PROT_WRITE | mmap.PROT_EXEC)
    except OSError:
        return None
    page.write(b"\x53\x49\x89\xd0\x89\xf8\x89\xf1")  # push rbx; mov r8, rdx; eax, edi; ecx, esi
    page.write(_CPUID + b"\x41\x89\x00\x41\x89\x58\x04")  # mov [r8], eax; mov [r8 + 4], ebx
    page.write(b"\x41\x89\x48\x08\x41\x89\x50\x0c\x5b\xc3")  # the same for ecx, edx; pop rbx; ret
    signature = ctypes.CFUNCTYPE(None, ctypes.c_uint32, ctypes.c_uint32, ctypes.c_void_p)
    function = signature(ctypes.addressof(ctypes.c_char.from_buffer(page)))
    vars(function)["page"] = page  # it must stay mapped
    return function
