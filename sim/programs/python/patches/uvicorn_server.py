"""Run uvicorn without the reloader of ``reload=True``, which serves from a subprocess."""

from __future__ import annotations

import sys
from collections.abc import Iterator

from splitbrain.sim.programs.host.patching import Patch, make_patch_without_options


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    config = sys.modules["uvicorn.config"].Config
    yield make_patch_without_options(config, "__init__", reload="uvicorn's reloader")
