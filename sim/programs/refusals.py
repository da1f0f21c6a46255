"""What the tracer could not give a run's commands, although the run went on.

A server that merely probes for a feature does without it. One that needs it fails later, in a way
that looks like its own bug, so every later error or violation names what was refused.
"""

from __future__ import annotations

from math import inf

from splitbrain._user_warnings import warn_user
from splitbrain.sim.cluster import Cluster

_MAX_LISTED = 5
REAL_RANDOMNESS = (
    "this machine cannot hide the processor's random numbers (RDRAND) from traced commands, "
    "because it lacks cpuid_fault. The runs of a server that uses them, as C++'s "
    "std::random_device does, will not repeat; give it a fixed seed"
)


class Refusals:
    """The system calls and sockets that failed in one run, because they are not simulated.

    Attributes:
        has_real_randomness: Whether a command could read the processor's random numbers.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._first_us: dict[str, int] = {}
        self.has_real_randomness = False

    def record(self, what: str) -> None:
        """Note a refusal, such as ``system call 68 (msgget)``."""
        if not self._first_us:
            self._cluster.cleanup.callback(self._warn)
        self._first_us.setdefault(what, self._cluster.now)

    def record_real_randomness(self) -> None:
        """Warn that the run may not repeat. It concerns the machine, so no result stores it."""
        if not self.has_real_randomness:
            self.has_real_randomness = True
            self._cluster.cleanup.callback(warn_user, REAL_RANDOMNESS)

    def _warn(self) -> None:
        self._cluster.warnings.append(
            f"the simulator refused {self._list(inf)}. The program got an error, as from a kernel "
            "without the feature, which is harmless if it can do without"
        )

    def describe(self, until_us: float = inf) -> str:
        """Return a sentence for a failure at that time, or "" if nothing was refused before."""
        listed = self._list(until_us)
        return listed and f"Before that, the simulator refused {listed}, which may be the cause"

    def _list(self, until_us: float) -> str:
        names = [what for what, time_us in self._first_us.items() if time_us <= until_us]
        if len(names) > _MAX_LISTED:  # the latest are the likeliest causes
            names[:-_MAX_LISTED] = [f"{len(names) - _MAX_LISTED} others"]
        return ", ".join(names)
