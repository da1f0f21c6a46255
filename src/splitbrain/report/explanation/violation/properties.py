"""What a check verifies: its property as a sentence, and the fields that an invariant reads."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import PurePath
from typing import Any

from splitbrain._runtime.introspection.code_names import names_read
from splitbrain.protocols.step import field_names
from splitbrain.report.explanation.events.facts import root_field
from splitbrain.scenarios.checks.bundled import CUSTOM_INVARIANT, RAFT_CLAUSE
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.user_defined.docstrings import without_markup
from splitbrain.scenarios.checks.violation_kinds import HUNG
from splitbrain.scenarios.process.class_loading import without_user_imports
from splitbrain.sim.validation import FieldError

CHECK_PROPERTIES = {
    **{check.id: check.text for check in CHECKS.values()},
    "runs-unchanged": "a node behaves identically when its recorded inputs are replayed",
}
"""The property that each check verifies, including the replay check that real runs add."""
_ERROR_PROPERTIES = {
    "error: ProgramError": "every program keeps running and follows the protocol",
    "error: NonZeroExit": "no command exits with an error",
    "error: ServerExit": "every server keeps running",
    "error: ": "no handler raises an exception",
}
"""The properties of the failure kinds that `error_kind` builds, by their prefix."""


def describe_property(name: str, monitor: Any = None) -> str:
    """Return what the check ``name`` verifies, without importing a user's code."""
    parts = CheckName.parse(name)
    check = parts.id
    for prefix, error_property in _ERROR_PROPERTIES.items():
        if name.startswith(prefix):
            return error_property
    if name == HUNG:
        return "every handler returns, and time advances"
    text = CHECK_PROPERTIES.get(check, check)
    if check not in CHECK_PROPERTIES:
        with suppress(FieldError, KeyError), without_user_imports():
            text = CHECKS[check].text
    if not hasattr(monitor, "states"):  # only Raft's monitor has them
        text = text.removesuffix(RAFT_CLAUSE)
    predicate = getattr(monitor, "predicate", None)
    return text.replace(CUSTOM_INVARIANT, _describe_predicate(predicate, parts.function))


def _describe_predicate(predicate: object, name: str) -> str:
    """Quote the first sentence or clause of a predicate's docstring, or else name the predicate."""
    if not inspect.isfunction(predicate):
        return name
    first_paragraph = (inspect.getdoc(predicate) or "").partition("\n\n")[0]
    one_line = without_markup(" ".join(first_paragraph.split()))
    clauses = re.split(r"[.;] |[.]$", one_line)
    if sentence := clauses[0]:
        return f'"{sentence}"'
    if predicate.__name__ == "<lambda>":
        code = predicate.__code__
        return f"the lambda at {PurePath(code.co_filename).name}:{code.co_firstlineno}"
    return name


def fields_read(predicate: Callable[..., Any], processes: Collection[Any]) -> tuple[str, ...]:
    """Return the processes' state fields whose names an invariant's code reads."""
    names = names_read(predicate, map(type, processes))
    fields = (root_field(path) for process in processes for path in field_names(process))
    return tuple(dict.fromkeys(field for field in fields if field in names))
