"""Generate the forwarding modules and type stubs of former module paths from ``modules.txt``.

``python -m splitbrain._compat.generate`` updates the forwarding modules of a checkout. With a
folder as its argument, it writes there what a wheel adds to the package: those and the stubs.
"""

from __future__ import annotations

import shutil
import sys
from pathlib import Path

from splitbrain._compat import startup
from splitbrain._compat.tables import rows

FOLDER = Path(__file__).parents[1] / "_old_names"

_FORWARDING = '''"""The name in release 0.1 of :mod:`{new}`."""

from {new} import *
'''
_RUNNABLE = '''"""The name in release 0.1 of :mod:`{new}`."""

import sys

from {new} import *
from {new} import main

if __name__ == "__main__":
    sys.exit(main())
'''


def forwarding_files() -> dict[str, str]:
    """Map each file of ``_old_names`` to its text."""
    sources = {
        old: (_RUNNABLE if "run" in flags else _FORWARDING).format(new=new)
        for old, new, *flags in rows("modules.txt")
        if not old.startswith("splitbrain.")
    }
    return {
        **_by_file(sources, ".py"),
        **{f"{package}/py.typed": "" for package in startup.TOP_LEVEL_PACKAGES},
        "_splitbrain_old_names.py": Path(startup.__file__).read_text(encoding="utf-8"),
    }


def stub_files() -> dict[str, str]:
    """Map each stub of a ``typed`` module to its text: type checkers run no import hooks."""
    sources = {
        old.removeprefix("splitbrain."): f"from {new} import *\n"
        for old, new, *flags in rows("modules.txt")
        if "typed" in flags
    }
    return _by_file(sources, ".pyi")


def _by_file(sources: dict[str, str], suffix: str) -> dict[str, str]:
    files = {}
    for module, source in sources.items():
        is_package = any(other.startswith(f"{module}.") for other in sources)
        files[module.replace(".", "/") + ("/__init__" if is_package else "") + suffix] = source
    return files


def read_files(folder: Path) -> dict[str, str]:
    """Map each file in ``folder``, except bytecode, to its text."""
    paths = (p for p in folder.rglob("*") if p.is_file() and p.parent.name != "__pycache__")
    return {path.relative_to(folder).as_posix(): path.read_text("utf-8") for path in paths}


def write_files(folder: Path, files: dict[str, str]) -> None:
    """Write the files with the same line endings on every platform."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(text.encode())


def main(package: str | None = None) -> None:
    """Write a wheel's additions to the folder ``package``, or else update the checkout."""
    files = forwarding_files()
    if package is not None:
        write_files(Path(package, FOLDER.name), files)
        write_files(Path(package), stub_files())
    elif read_files(FOLDER) != files:  # other processes may be importing from the folder
        shutil.rmtree(FOLDER, ignore_errors=True)
        write_files(FOLDER, files)


if __name__ == "__main__":
    main(*sys.argv[1:])
