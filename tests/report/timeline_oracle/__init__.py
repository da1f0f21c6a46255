"""Reads the timeline's sentences, and checks each against a trace. It imports nothing of ours.

A sentence is a pattern and a function, which gets the run as known at one moment, the line, and the
pattern's groups. In a pattern, NODES is a list of nodes, and SPAN a duration or a range of them.
"""

from importlib import import_module

from tests.report.timeline_oracle.known_run import KnownRun
from tests.report.timeline_oracle.sentences import SENTENCES, Line, check_line

__all__ = ["SENTENCES", "KnownRun", "Line", "check_line"]

# Each module registers its sentences. The order matters, because the first pattern to match wins.
for _subject in ("faults", "raft", "operations", "detectors", "rumors", "transactions"):
    import_module(f"{__name__}.{_subject}")
