"""Checks that tracing gives virtual time and seeded randomness on this system."""

from __future__ import annotations

import platform
import sys
from contextlib import closing
from functools import cache

from splitbrain.sim.programs.program import Misbehaviour, Program, Unsupported

_NS = 10**9
_PROBE = """
import _thread, posix, time
def report(word):
    time.sleep(3600)
    print(word, int(time.monotonic()), int(time.time()))
    print(posix.urandom(8), id(word), flush=True)
_thread.start_new_thread(report, (input(),))
input()
"""


@cache
def why_unavailable() -> str:
    """Return the reason why programs cannot be traced here, or "" if they can."""
    if (sys.platform, platform.machine(), sys.maxsize) != ("linux", "x86_64", 2**63 - 1):
        return f"ptrace needs Linux x86-64, and this is {platform.system()} {platform.machine()}"
    try:
        first, second = _run_probe_program(), _run_probe_program()
    except (Unsupported, Misbehaviour) as error:
        return f"the ptrace self-test {error}"
    except (OSError, ImportError) as error:
        return f"the ptrace self-test could not start: {error}"
    # The probe starts at 10 s, with the wall clock 5 s ahead, and sleeps for an hour.
    if first[:1] != ["hello 3610 3615"]:
        return "the ptrace self-test did not see virtual time"
    return "" if first == second else "the ptrace self-test gave two results for one seed"


def _run_probe_program() -> list[str]:
    # Imported late: it needs ctypes, which some Python builds lack.
    from splitbrain.sim.programs.maelstrom.runtimes.ptrace.instance import TracedInstance

    program = Program((sys.executable, "-I", "-S", "-B", "-c", _PROBE))
    with closing(TracedInstance(program, seed=0)) as instance:
        instance.start()
        instance.stdin += b"hello\n"
        if wake_ns := instance.run_until_blocked(10 * _NS, 5 * _NS):
            instance.run_until_blocked(wake_ns, 5 * _NS)
        return instance.stdout.take_lines()
