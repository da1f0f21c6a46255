"""Loading a scenario that was shared from the browser lab as a link or a file.

Any code that it includes is displayed first, and runs only after confirmation or with ``--trust``.
"""

from __future__ import annotations

import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from splitbrain._api.shared_runs import unpack
from splitbrain.cli.common import note
from splitbrain.cli.error_handling import CommandError

if TYPE_CHECKING:
    from splitbrain.classroom.site.sharing import SharedRun


def unpack_shared(name: str, *, trust: bool) -> tuple[Path, SharedRun] | None:
    """Unpack a shared link or file under ``runs/``; return its scenario file and its content.

    Returns None if ``name`` is neither a shared link nor a shared file. Raises CommandError if the
    user does not approve the shared code.
    """
    return unpack(name, partial(_confirm_code, trust=trust))


def _confirm_code(found: SharedRun, file: str, *, trust: bool) -> None:
    """Show the code in a shared scenario and ask the user for permission to run it.

    Raises CommandError unless the user agrees.
    """
    if trust:
        return
    note(f"{found.name} comes with the code of its protocol, {file}:\n")
    note(found.protocol)
    if not sys.stdin.isatty():
        raise CommandError("the shared code was not run; if you trust it, add --trust")
    if not click.confirm("Run this code?", err=True):
        raise CommandError("cancelled: the shared code was not run")
