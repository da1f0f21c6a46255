"""Explain why a history is not linearizable, starting from its longest linearizable prefix."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from splitbrain._runtime import shell
from splitbrain.report.client_operations import format_short, operation_lines
from splitbrain.report.timeline_rows import WIDTH
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.sim.history.from_simulation import history_from_records

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.linearizable import Failure
    from splitbrain.sim.history.operations import Operation
    from splitbrain.sim.trace.validate import Event

_MAX_LISTED = 4


def explain_nonlinearizable(
    run: RunResult, failure: Failure, answered: Mapping[int, Event]
) -> Iterator[str]:
    """Yield report lines that explain why a history is not linearizable.

    They show the last operations that could be linearized, and then the operation that could not.
    """
    of = "" if failure.key is None else f"{failure.key!r}: "
    ordered = f"{failure.returned:,} of {failure.count:,} completed operations"
    yield f"  {of}{ordered} can be linearized" + (", ending with" if failure.prefix else "")
    if failure.prefix is not None:
        yield from operation_lines(failure.prefix[-_MAX_LISTED:], answered)
        yield f"  after them the value is {format_short(failure.state)}"
    yield f"  this operation{'' if failure.certain else ', or a later one,'} cannot be linearized"
    yield from operation_lines([failure.operation], answered)
    could = _expected_results(failure)
    yield from textwrap.wrap(could, WIDTH, initial_indent="  ", subsequent_indent="    ")
    yield from _stale_value_source(failure, answered)
    # Skip incomplete operations that the prefix above already shows.
    others = [one for one in failure.concurrent if one not in (failure.prefix or ())[-_MAX_LISTED:]]
    if others:
        yield "  concurrent or incomplete operations"
        yield from operation_lines(others[:_MAX_LISTED], answered)
        more = len(others) - _MAX_LISTED
        if more > 0:
            yield f"    and {more:,} more"
    yield from _failed_write(run, failure.operation, answered)


def _expected_results(failure: Failure) -> str:
    if failure.possible:
        answers = " or ".join(format_short(answer) for answer in failure.possible)
        more = "" if failure.complete else " (other results may also be valid)"
        return f"expected {answers}{more}"
    if failure.complete:
        return "no result would have been valid"
    return "no valid result was found within the search budget"


def _stale_value_source(failure: Failure, answered: Mapping[int, Event]) -> Iterator[str]:
    """Show where a stale read's value came from.

    This is the last operation after which the object still held that value.
    """
    wrong = failure.operation
    if wrong.result is None or failure.prefix is None:
        return
    for after, one in enumerate(reversed(failure.prefix)):
        if wrong.result in (one.result, one.value) and one.kind == "ok" and after and one != wrong:
            if after < _MAX_LISTED:  # it is shown already
                return
            ago = f"{after:,} operation{'s' if after > 1 else ''} earlier"
            yield f"  {format_short(wrong.result)} was last current {ago}, after"
            yield from operation_lines([one], answered)
            return


def _failed_write(run: RunResult, wrong: Operation, answered: Mapping[int, Event]) -> Iterator[str]:
    """Show a write that was reported as failed, but whose value a read returned."""
    for one in history_from_records(operations_of(run)):
        wrote = one.value is not None and str(wrong.result).endswith(str(one.value))
        if one.kind == "fail" and one.key == wrong.key and wrote:
            yield "  the value was written by an operation that was reported as failed"
            yield from operation_lines([one], answered)
            return


def trace_hint(run: RunResult, operation: Operation, folder: str) -> Iterator[str]:
    """Yield the ``splitbrain trace`` command that lists the client's events during an operation."""
    if run.cluster.recorder is None or operation.end is None:
        return
    terms = (f"node={operation.client}", f"t={operation.start}us..{operation.end}us")
    yield f"  see more: {shell.join(('splitbrain', 'trace', folder, *terms))}"
