"""The top-level packages of release 0.1: ``protocols.api`` for :mod:`splitbrain.protocols.api`.

``import protocols`` runs before splitbrain can install an import hook, so these paths need real
forwarding modules. ``generate.py`` writes them to ``_old_names``, and ``startup.py`` offers them
where the user has no module of the same name. Stored data also refers to classes by these paths.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

from splitbrain._compat.startup import TOP_LEVEL_PACKAGES as TOP_LEVEL_PACKAGES
from splitbrain._compat.tables import moved_modules


def old_name(module: str) -> str:
    """Return the path that stored data uses: ``protocols.values``, without ``splitbrain.``.

    Class numbers and store metadata keep ``protocols.mistakes`` for the seeded bugs.
    """
    name = module.replace("splitbrain.protocols.seeded_bugs", "splitbrain.protocols.mistakes")
    name = name.removeprefix("splitbrain.")
    return name if name.partition(".")[0] in TOP_LEVEL_PACKAGES else module


def new_name(module: str) -> str:
    """Return an importable ``splitbrain.*`` path for a module path of release 0.1."""
    return moved_modules().get(module, f"splitbrain.{module}")


def import_named(name: str) -> ModuleType:
    """Import a module; a path of release 0.1 works even if a user's package shadows its parent."""
    if name.partition(".")[0] in TOP_LEVEL_PACKAGES and not _is_user_module(name):
        return import_module(new_name(name))
    return import_module(name)


def is_ours(module: str) -> bool:
    """Return whether a current or former module path belongs to splitbrain."""
    top = module.partition(".")[0]
    return top == "splitbrain" or (top in TOP_LEVEL_PACKAGES and not _is_user_module(module))


def _is_user_module(name: str) -> bool:
    top = name.partition(".")[0]
    try:
        # Finding a submodule imports its parent. Importing ours would hide a package that the user
        # adds to sys.path later.
        if top not in sys.modules and not _user_paths(find_spec(top)):
            return False
        spec = find_spec(name)
    except ModuleNotFoundError:
        return False
    return spec is not None and spec.origin is not None and bool(_user_paths(spec))


def _user_paths(spec: ModuleSpec | None) -> list[str]:
    """List the file or the folders of a module, except our forwarding modules."""
    if spec is None:
        return []
    paths = [spec.origin] if spec.origin else spec.submodule_search_locations or ()
    return [path for path in paths if "_old_names" not in Path(path).parts]
