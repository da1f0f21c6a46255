"""Prepares a test's exception for pytest's report: hides our frames, and explains its run."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from traceback import walk_tb
from types import FrameType

from splitbrain._runtime.error_attribution import RunError, is_user_code
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.testing.messages import explained_violation, violation_message

_HIDE = "__tracebackhide__"


def prepare_for_report(error: BaseException) -> None:
    """Hide splitbrain's frames in a failure, and add the explanation that its message lacks.

    An unexpected exception in splitbrain keeps all its frames.
    """
    if isinstance(error, BaseExceptionGroup):  # Hypothesis found several failures
        for one in error.exceptions:
            prepare_for_report(one)
        return
    if not (frames := _frames(error)):
        return
    by_user = is_user_code(frames[-1].f_code.co_filename)
    on_purpose = _is_ours(frames[-1]) and _HIDE in frames[-1].f_locals
    if not (by_user or on_purpose or isinstance(error, RunError | ScenarioError)):
        return
    for one in _chain(error):
        _hide_our_frames(_frames(one))
    if by_user and isinstance(error, AssertionError) and _explain_local_run(error, frames[-1]):
        return
    if "splitbrain.sim.testing.stateful" in sys.modules:  # Hypothesis is optional
        from splitbrain.testing.state_machines import explain_machine

        explain_machine(error, frames)


def _chain(error: BaseException) -> Iterator[BaseException]:
    pending, seen = [error], set[int]()
    for one in pending:
        if id(one) not in seen:
            seen.add(id(one))
            yield one
            pending += [other for other in (one.__cause__, one.__context__) if other is not None]
            pending += one.exceptions if isinstance(one, BaseExceptionGroup) else ()


def _frames(error: BaseException) -> list[FrameType]:
    return [frame for frame, _ in walk_tb(error.__traceback__)]


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _is_ours(frame: FrameType) -> bool:
    return _package(frame) == "splitbrain" and not is_user_code(frame.f_code.co_filename)


def _hide_our_frames(frames: list[FrameType]) -> None:
    """Hide our frames, and those of the standard library that only lead to or from them."""
    hidden = False
    for frame, callee in zip(frames, [*frames[1:], None], strict=False):
        is_standard = _package(frame) in sys.stdlib_module_names
        is_glue = is_standard and callee is not None and (hidden or _is_ours(callee))
        if hidden := is_glue or _is_ours(frame):
            # Set afterwards, so that the simulator's hot paths do not pay for pytest's convention.
            frame.f_locals[_HIDE] = True


def _explain_local_run(error: AssertionError, frame: FrameType) -> bool:
    """Explain the violated run among the variables of a failed ``assert``, if there is just one."""
    variables = frame.f_locals
    runs = {name: one for name, one in variables.items() if issubclass(type(one), RunResult)}
    if len(violated := [(name, run) for name, run in runs.items() if failures(run)]) != 1:
        return False
    name, run = violated[0]
    verdicts = [f"{kind}: {found.why}" for kind, found in failures(run)]
    if frame.f_code.co_name == "test_minimal" and variables.get("found") == verdicts:
        # Release 0.1 generated this test, whose message is only that list.
        error.args = (violation_message(run),)
    else:
        error.add_note(f"\n`{name}` violates {explained_violation(run)}")
    return True
