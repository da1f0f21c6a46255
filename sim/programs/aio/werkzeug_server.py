"""Runs Flask's development server without the reloader and the debugger of ``debug=True``.

The reloader serves from a subprocess, and the debugger needs shared memory. Neither changes what a
working handler answers.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import Any

from splitbrain.sim.programs.aio.patching import Patch


def patches() -> Iterator[Patch]:
    """Yield the patches."""

    def run_simple(host: Any, /, *args: Any, **options: Any) -> None:
        options.update(use_reloader=False, use_debugger=False)
        patch.original_function(*args[:3], **options)

    patch = Patch(sys.modules["werkzeug.serving"], "run_simple", run_simple)
    yield patch
