"""Ends a process with a message just before it reaches the limit that ``ulimit -v`` has set.

Waiting for MemoryError is not enough: a C extension may crash when an allocation fails, and
reporting the error needs memory too.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress

if sys.platform == "linux":
    import resource

POLL_S = 0.05
"""How often to call `exit_if_near`, so that a run cannot use up the reserve in between."""
_MIB = 2**20
_RESERVE_BYTES = 32 * _MIB
_EXIT_CODE = 2  # as for a full disk


def address_space_limit() -> int | None:
    """Return the limit in bytes, or None if there is none or the platform is not Linux."""
    if sys.platform != "linux":
        return None
    limit = resource.getrlimit(resource.RLIMIT_AS)[0]
    return None if limit == resource.RLIM_INFINITY else limit


def exit_if_near(limit: int) -> None:
    """Exit at once if the process's address space is about to reach ``limit`` bytes."""
    with suppress(OSError), open("/proc/self/statm", "rb") as file:
        used = int(file.read().split()[0]) * os.sysconf("SC_PAGE_SIZE")
        if used > limit - _RESERVE_BYTES:
            message = (
                f"splitbrain: out of memory: the run has used {used // _MIB:,} of the "
                f"{limit // _MIB:,} MiB that `ulimit -v` allows; use fewer nodes or a sparser "
                "topology, such as `topology: ring`, or raise the limit\n"
            )
            os.write(2, message.encode())
            os._exit(_EXIT_CODE)
