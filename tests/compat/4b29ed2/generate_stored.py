"""Generate ``stored/`` of release 4b29ed2. See ``../README.md``.

The inputs, six scenarios and ``highest.py``, are written by hand.
"""

from __future__ import annotations

import os
from pathlib import Path

from tests.compat.tools.record_outputs import record_outputs
from tests.compat.tools.record_stored import sanitize_runs

if __name__ == "__main__":
    os.chdir(Path(__file__).resolve().parent / "stored")
    record_outputs()
    sanitize_runs()
