"""Generate ``pickles/`` of release 0ecac83f. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

release_1_1 = import_module("tests.compat.4b54edea.generate_pickles")

WORKLOAD = [
    {"at": "1s", "node": "leader", "invoke": "Put", "with": {"key": "x", "value": 1}},
    {"at": "1.5s", "invoke": "Get", "with": {"key": "x"}},
]


def main() -> None:
    release_1_1.PICKLES = Path(__file__).resolve().parent / "pickles"
    release_1_1.SCENARIOS = {"calls": {"protocol": "raft", "checks": "auto", "workload": WORKLOAD}}
    release_1_1.main()


if __name__ == "__main__":
    main()
