"""Build ``searches.json``: the file of each search, relative to ``scenarios/`` → its checksum."""

from __future__ import annotations

import hashlib
from pathlib import Path

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios"


def checksum(path: Path) -> str:
    return hashlib.blake2b(path.read_text(encoding="utf-8").encode(), digest_size=8).hexdigest()


def record_searches() -> dict[str, str]:
    paths = [*SCENARIOS.glob("hunts/*.yaml"), *SCENARIOS.glob("searches/**/*.yaml")]
    return {path.relative_to(SCENARIOS).as_posix(): checksum(path) for path in sorted(paths)}
