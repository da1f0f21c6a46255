"""Run Flask's development server without the reloader and the debugger of ``debug=True``.

The reloader serves from a subprocess, and the debugger needs shared memory. Neither changes what a
working handler answers.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator

from splitbrain.sim.programs.host.patching import Patch, make_patch_without_options


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield make_patch_without_options(
        sys.modules["werkzeug.serving"],
        "run_simple",
        use_reloader="Werkzeug's reloader",
        use_debugger="Werkzeug's interactive debugger",
    )
