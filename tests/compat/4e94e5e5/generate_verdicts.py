"""Generate ``starters/`` and ``verdicts.json`` of release 4e94e5e5. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

release_0_6 = import_module("tests.compat.6e3e0986.generate_verdicts")
release_0_7 = import_module("tests.compat.53a1f651.generate_verdicts")
HERE = Path(__file__).resolve().parent


def main() -> None:
    release_0_6.HERE = release_0_7.HERE = HERE
    release_0_6.EDITS_PER_RELATION += 2
    release_0_6.main()
    for earlier in ("6e3e0986", "53a1f651"):
        release_0_7.PREVIOUS = HERE.parent / earlier
        release_0_7.drop_known_cases()


if __name__ == "__main__":
    main()
