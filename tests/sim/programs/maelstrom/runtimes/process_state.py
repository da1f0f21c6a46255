"""Read the state of a process of this machine."""

from pathlib import Path


def state(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(") ")[2][0]
    except OSError:
        return "X"
