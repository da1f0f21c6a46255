"""Makes release 0.1's top-level packages a last resort: any module of the user's comes first.

``generate.py`` copies this module next to the forwarding modules, and ``splitbrain_old_names.pth``
imports the copy when the interpreter starts. It therefore imports only what is already loaded.

The folder is on ``sys.path`` for type checkers, but hidden from the import system. As an ordinary
entry it would come before later entries, and before the finders of editable installations.
"""

import os
import sys

TYPE_CHECKING = False  # type checkers recognize the name; importing typing is slow
if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType

TOP_LEVEL_PACKAGES = ("grpc_demo", "protocols", "scenarios", "sim")
_FOLDER = os.path.dirname(__file__)


class OldNamesFinder:
    """A meta path finder that offers a forwarding module if no other finder has the name."""

    @classmethod
    def find_spec(
        cls, name: str, path: "Sequence[str] | None" = None, target: "ModuleType | None" = None
    ) -> "ModuleSpec | None":
        if name.partition(".")[0] not in TOP_LEVEL_PACKAGES:
            return None
        parent = name.rpartition(".")[0]
        if getattr(sys.modules.get(parent), "__file__", None):
            return None  # only a namespace package can be merged with ours
        from importlib.machinery import PathFinder

        # The final separator distinguishes the top folder from the hidden entry of sys.path.
        ours = PathFinder.find_spec(name, [os.path.join(_FOLDER, *name.split(".")[:-1], "")])
        if ours is None:
            return None
        later = sys.meta_path[sys.meta_path.index(cls) + 1 :]
        specs = (one.find_spec(name, path, target) for one in later if hasattr(one, "find_spec"))
        theirs = next((spec for spec in specs if spec is not None), None)
        if theirs is None:
            return ours
        # Python takes any folder for a package, also a scenarios/plots/ with only pictures.
        if ours.origin and not theirs.origin and _only_data(theirs.submodule_search_locations):
            return ours
        return theirs


def _only_data(folders: "Iterable[str] | None") -> bool:
    names = [name for folder in folders or () for *_, files in os.walk(folder) for name in files]
    return bool(folders) and not any(name.endswith((".py", ".so", ".pyd")) for name in names)


class _HiddenEntry:
    """A path hook, and the path entry finder that finds nothing in our entry of ``sys.path``."""

    def __init__(self, entry: str) -> None:
        if entry != _FOLDER:
            raise ImportError(entry)

    def find_spec(self, name: str, target: "ModuleType | None" = None) -> None:
        return None


if __name__ == "_splitbrain_old_names":
    sys.meta_path.insert(0, OldNamesFinder)
    sys.path_hooks.insert(0, _HiddenEntry)
    sys.path_importer_cache.pop(_FOLDER, None)
