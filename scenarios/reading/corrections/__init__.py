"""Show how to write the parts of an invalid scenario that are misspelled or misplaced.

Suppose that a file has ``protocol: Gossip`` and ``config: {fanout: 3, interval: 200}``. The parser
reports these two keys, and can say nothing about what is inside ``config``. So we correct a copy of
the file, the *draft*, which gets ``protocol: gossip`` and ``parameters: {fanout: 3, period: 200}``.
Each correction becomes an error that shows the line to write. We then parse the draft, and report
its errors (here, that 200 has no unit) at the places in the file from which the values came.

A correction respells or moves the user's values. It never drops one: what has no place stays an
error. The draft is only parsed, and never run.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from splitbrain.scenarios.reading.corrections.check_entries import correct_checks
from splitbrain.scenarios.reading.corrections.draft import Draft
from splitbrain.scenarios.reading.corrections.fault_list import correct_faults
from splitbrain.scenarios.reading.corrections.omissions import omission_remark
from splitbrain.scenarios.reading.corrections.sections import correct_sections
from splitbrain.sim.validation import FieldError


def with_corrections(
    raw: Mapping[str, Any],
    errors: Sequence[FieldError],
    read: Callable[[dict[str, Any]], object],
) -> list[FieldError]:
    """Return a scenario's errors with the lines to write, and the errors that they were hiding.

    Args:
        raw: The scenario as the user wrote it.
        errors: The errors that ``read`` found in it.
        read: Parses a scenario, or raises FieldError.
    """
    draft = Draft(raw, errors)
    correct_sections(draft)
    correct_faults(draft)
    correct_checks(draft)
    if not draft.corrections:
        return list(errors)
    remaining: Sequence[FieldError] = ()
    try:
        read(draft.data)
    except FieldError as error:
        remaining = error.errors
    return draft.report(remaining, omission_remark(draft, remaining))
