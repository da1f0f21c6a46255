"""Whether this system can run traced commands."""

from contextlib import closing
from functools import cache

from splitbrain.sim.programs.maelstrom.runtimes.ptrace.self_test import why_unavailable
from splitbrain.sim.programs.program import Unsupported


@cache
def why_no_containers():
    """Return the reason to skip. Only a system that forbids tracing is one; all else is a bug."""
    if any(cause in why_unavailable() for cause in ("needs Linux", "denied", "pidfd")):
        return why_unavailable()
    from splitbrain.sim.programs.linux.syscalls.container import Container
    from splitbrain.sim.programs.linux.tracer.executable import Executable

    executable = Executable("/bin/sh", ("sh",), {}, "/usr")
    try:
        with closing(Container(executable, "n1", {}, 0, print)) as container:
            container.start()
    except Unsupported as error:
        if "not permitted" not in str(error) and "Permission denied" not in str(error):
            raise
        return f"a traced command {error}"
    return ""
