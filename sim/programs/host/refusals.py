"""Words the errors for a program that uses something that is not simulated."""

from __future__ import annotations

from types import TracebackType
from typing import Any

from splitbrain._runtime.error_attribution import library_lines
from splitbrain.sim.programs.host.running import NotSimulatedError
from splitbrain.sim.programs.lifecycle import TRACING_ADVICE, WATCH_NEEDS_PROCESS, describe_refusal


def build_refusal(
    process: Any, what: str, instead: str, stack: TracebackType | None, *, is_traceable: bool
) -> NotSimulatedError:
    """Return the error for a call that ``process`` made at ``stack``, with advice."""
    tracing_advice = _tracing_advice(process) if is_traceable else ""
    text = describe_refusal(what, instead, is_traceable=False) + tracing_advice
    refusal = NotSimulatedError(text + _library_location(stack))
    refusal.traceable_feature = what.removesuffix(",") if is_traceable else ""
    refusal.tracing_advice = tracing_advice
    return refusal.with_traceback(stack)


def isolation_advice(stack: TracebackType | None) -> str:
    """Name the packages to isolate, for a call at ``stack`` that uses another host's object."""
    packages: list[str] = []
    for line in library_lines(stack):
        # Leave out a package that only calls back, as click does for Celery's command.
        if packages and line.package == packages[0]:
            packages = [line.package]
        elif line.package not in packages:
            packages.append(line.package)
    return (
        "a package that all of them share has kept it, so set the parameter "
        f"`isolate: [{', '.join(packages) or 'PACKAGE'}]`"
    )


def _tracing_advice(process: Any) -> str:
    if getattr(process, "command_watch", None):
        return f". {WATCH_NEEDS_PROCESS}"
    if process._has_own_streams:  # a command cannot call node.record
        return TRACING_ADVICE
    return f"{TRACING_ADVICE}, or with `protocol: client` if it records operations"


def _library_location(stack: TracebackType | None) -> str:
    """Say where an installed library has made the call, or return "" if the program has."""
    lines = library_lines(stack)
    if not lines:
        return ""
    imported = lines[0].package
    calling = lines[-1].package
    file, line, _ = lines[-1]
    text = f". The call is in the library {calling}, at {file}:{line}"
    return text if imported == calling else f"{text}, which {imported} uses"
