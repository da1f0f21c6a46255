"""Generate the JSON files of release 4e94e5e5 that describe its surface. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

previous = import_module("tests.compat.6e3e0986.generate_surface")


def main() -> None:
    previous.HERE = Path(__file__).resolve().parent
    previous.main()


if __name__ == "__main__":
    main()
