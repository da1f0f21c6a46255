"""Generate ``starters/`` and ``verdicts.json`` of release 53a1f651. See ``../README.md``."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

from tests.compat.support import read_json
from tests.compat.tools.json_format import write_json
from tests.compat.tools.verdicts import edited_starter

previous = import_module("tests.compat.6e3e0986.generate_verdicts")
HERE = Path(__file__).resolve().parent
PREVIOUS = HERE.parent / "6e3e0986"


def cases_of(folder: Path, protocol: str) -> dict[str, tuple[dict, dict]]:
    """Return the whole scenario and the verdicts of each recorded edit of a starter."""
    edits = read_json(folder / "verdicts.json").get(protocol, {})
    return {
        name: (edited_starter(folder.name, protocol, edit["changes"]), edit["verdicts"])
        for name, edit in edits.items()
    }


def drop_known_cases() -> None:
    """Keep only the edits whose scenario or verdicts 0.6 has not recorded."""
    recorded = read_json(HERE / "verdicts.json")
    for protocol, edits in recorded.items():
        known = list(cases_of(PREVIOUS, protocol).values())
        for name, case in cases_of(HERE, protocol).items():
            if case in known:
                del edits[name]
    write_json(HERE / "verdicts.json", {name: edits for name, edits in recorded.items() if edits})


def main() -> None:
    previous.HERE = HERE
    previous.EDITS_PER_RELATION += 1
    previous.main()
    drop_known_cases()


if __name__ == "__main__":
    main()
