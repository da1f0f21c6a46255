"""Brings what an earlier release stored into today's form, once, when it is loaded.

Suppose that 0.5 generated a regression test for a detector whose timeout is too short. The default
timeout was then 3 s, and now follows the heartbeat interval, so today the test would pass with its
bug in place. A *step* therefore writes ``timeout: 3s`` into the data, as its author could have. All
other code sees an ordinary scenario, and never asks which release wrote it.

README.md, beside this file, says how to add a step.
"""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from splitbrain.scenarios.migrations.former_bounds import without_our_bounds
from splitbrain.scenarios.migrations.releases import (
    CURRENT,
    RELEASE,
    Release,
    parse_release,
    release_of,
)
from splitbrain.scenarios.migrations.table import STEPS
from splitbrain.scenarios.model import SCRIPT
from splitbrain.scenarios.reading.yaml import OneLine, read_yaml, yaml_text
from splitbrain.scenarios.reading.yaml_events import UnreadableError
from splitbrain.sim.faults.moves import lines_of


def migrate(stored: Mapping[str, Any], version: object = None) -> dict[str, Any]:
    """Return a scenario's data in today's form, which has no key ``release``.

    Args:
        stored: The unvalidated data. Its own ``release`` is the one whose defaults it ran with.
        version: The version that wrote the record which holds the data, if there is one.

    Raises:
        FieldError: If ``release`` is invalid. A step may raise anything for other invalid data.
    """
    writer = release_of(version) or CURRENT
    release = writer if stored.get(RELEASE) is None else parse_release(stored[RELEASE])
    # This is no step, because it depends on the writer, whatever release the data names.
    data = without_our_bounds(stored, writer)
    data.pop(RELEASE, None)
    if steps := [step for step in STEPS if release <= step.until]:
        data = deepcopy(data)
    for step in steps:
        step.apply(data)
    return data


def as_stored_by(stored: Any, version: object) -> Any:
    """Migrate data that may be invalid, or may name a class that cannot be imported yet.

    Such data is returned with its ``release``. The loader then reports its errors, or migrates it.
    """
    if not isinstance(stored, Mapping):
        return stored
    try:
        return migrate(stored, version)
    except Exception:
        writer = release_of(version) or CURRENT
    data = without_our_bounds(stored, writer)
    return data if data.get(RELEASE) is not None else with_release(data, writer)


def stored_plan(header: Mapping[str, Any]) -> Any:
    """Return the faults of a trace's header in today's form. Its scenario must be valid."""
    data = {**header["scenario"], "faults": header["plan"]}
    return as_stored_by(data, header.get("version"))["faults"]


def with_release(data: Mapping[str, Any], release: Release = CURRENT) -> dict[str, Any]:
    """Record in a scenario's data which release it is written for."""
    return {**data, RELEASE: "{}.{}".format(*release)}


def scenario_text(data: Mapping[str, Any]) -> str:
    """Return the text of a scenario file that later releases can migrate."""
    if not (script := data.get(SCRIPT)):
        return yaml_text(with_release(data))
    moves = [*map(OneLine, lines_of(script))]
    others = {key: value for key, value in with_release(data).items() if key != SCRIPT}
    script = {**script, "moves": moves} if isinstance(script, Mapping) else moves
    return yaml_text({**others, SCRIPT: script})


def migrated_text(text: str, version: str) -> str:
    """Return a scenario's text in today's form. It keeps its layout if no step changes it."""
    try:
        document = read_yaml(text.encode())
    except UnreadableError:  # the loader reports it
        return text
    data = as_stored_by(document.value, version)
    if document.flaws or data == document.value:
        return text
    return yaml_text(data) if RELEASE in data else scenario_text(data)
