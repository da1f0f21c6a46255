"""Generate ``searches.json`` of release 0ecac83f. See ``../README.md``."""

from __future__ import annotations

from pathlib import Path

from tests.compat.tools.json_format import write_json
from tests.compat.tools.record_searches import record_searches

if __name__ == "__main__":
    write_json(Path(__file__).resolve().parent / "searches.json", record_searches())
