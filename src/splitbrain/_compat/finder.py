"""The import hook that keeps former ``splitbrain.*`` module paths and names working.

`CompatFinder` sees every import of a ``splitbrain`` module, and handles two cases:

* The module has moved (``modules.txt``). `_RedirectLoader` yields the same module object as the
  current path does, so classes keep their identity and patching either affects both.
* The module has renamed names (``names.txt``), or is a package that has lost submodules.
  `_AliasingLoader` executes it as usual, and then adds the former names to it.

Python imports every other module as if this hook did not exist.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from functools import cache, partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType, ModuleType

from splitbrain._compat.keywords import translate_keywords
from splitbrain._compat.tables import moved_modules, renamed_names

_Renames = dict[str, str]  # the current name for each former name
_MODULE = ""  # the owner of a name that is not in a class


def install() -> None:
    """Put the finder first: the path finder would load a moved package's modules a second time."""
    sys.meta_path[:] = [CompatFinder, *(one for one in sys.meta_path if one is not CompatFinder)]


class CompatFinder:
    """A meta path finder for modules that moved or that contain renamed names."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if not name.startswith("splitbrain."):
            return None
        if name in _redirects():
            return _redirect_spec(name, _redirects()[name])
        if name not in renamed_names() and name not in _former_submodules():
            # pytest would rewrite the asserts of the whole package, because it has a plugin.
            return PathFinder.find_spec(name, path) if "_pytest" in sys.modules else None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and spec.origin and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _AliasingLoader(name, spec.origin)
        return spec


@cache
def _redirects() -> dict[str, str]:
    """Map each module path that must be redirected to the module's current path."""
    moved = moved_modules()
    redirects = dict(moved)
    for old, new in moved.items():
        # `from old_package import old_module` looks under the package's current __name__.
        package, _, module = old.rpartition(".")
        if package.startswith("splitbrain.") and package in moved:
            redirects[f"{moved[package]}.{module}"] = new
    return {old: new for old, new in redirects.items() if old != new}


@cache
def _former_submodules() -> dict[str, list[str]]:
    """Map each package's path to the names of the submodules that have moved out of it."""
    submodules: dict[str, list[str]] = {}
    for old in _redirects():
        package, _, module = old.rpartition(".")
        submodules.setdefault(package, []).append(module)
    return submodules


def _former_submodule(package: str, name: str) -> ModuleType:
    """Resolve the attribute ``package.name`` if a submodule of that name has moved."""
    if name not in _former_submodules().get(package, ()):
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return import_module(f"{package}.{name}")


def _moved_name(module: str, old: str) -> object:
    """Resolve the attribute ``module.old`` if it has moved to another module."""
    home, _, name = renamed_names()[module].get(old, "").rpartition(":")
    if not home:
        return _former_submodule(module, old)
    return getattr(import_module(home.removeprefix("^")), name)


def _protect_exports(path: str, package: ModuleType) -> None:
    """Mark former submodules as imported if the package has an attribute of the same name.

    Otherwise the first ``import package.judge`` would replace the function ``package.judge``.
    """
    for module in _former_submodules().get(path, ()):
        if module in vars(package):
            old = f"{path}.{module}"
            sys.modules[old] = import_module(_redirects()[old])


def _redirect_spec(old: str, new: str) -> ModuleSpec | None:
    """Return a spec for the path ``old`` that loads the module at ``new``, if that exists."""
    from importlib.util import find_spec

    current = find_spec(new)
    if current is None or current.origin is None:
        return None
    spec = ModuleSpec(old, _RedirectLoader(new, current.origin), origin=current.origin)
    spec.submodule_search_locations = current.submodule_search_locations
    return spec


class _RedirectLoader(SourceFileLoader):
    """Loads the module ``self.name`` when a former path is imported or run with ``python -m``."""

    def exec_module(self, module: ModuleType) -> None:
        # Python discards the empty `module`, and returns what it finds in sys.modules instead.
        sys.modules[module.__name__] = current = import_module(self.name)
        _protect_exports(module.__name__, current)

    def get_code(self, fullname: str) -> CodeType | None:
        """Return the current module's code, which ``python -m`` runs without importing it."""
        return super().get_code(self.name)


class _AliasingLoader(SourceFileLoader):
    """Executes a module, then binds its former names."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _bind_former_names(module, renamed_names().get(self.name, {}))
        if self.name in _former_submodules():
            _protect_exports(self.name, module)
            vars(module).setdefault("__getattr__", partial(_former_submodule, self.name))


def _bind_former_names(module: ModuleType, renamed: _Renames) -> None:
    """Apply a module's rows of ``names.txt``, whose header explains their forms."""
    names, parameters = _group_by_owner(renamed)
    for function, keywords in parameters.pop(_MODULE, {}).items():
        setattr(module, function, translate_keywords(getattr(module, function), keywords))
    for old, new in names.pop(_MODULE, {}).items():
        _bind_module_alias(module, old, new)
    for cls in names | parameters:  # the remaining owners are classes
        from splitbrain._compat.members import register  # imports inspect, which is slow

        register(getattr(module, cls), names.get(cls, {}), parameters.get(cls, {}))


def _group_by_owner(
    renamed: _Renames,
) -> tuple[dict[str, _Renames], dict[str, dict[str, _Renames]]]:
    """Return the renamed names by owner, and the renamed parameters by owner and function.

    An owner is the name of a class, or `_MODULE`.
    """
    names: dict[str, _Renames] = {}
    parameters: dict[str, dict[str, _Renames]] = {}
    for old, new in renamed.items():
        path, _, parameter = old.removesuffix(")").partition("(")  # Class.method(parameter)
        owner, _, name = path.rpartition(".")
        if parameter:
            parameters.setdefault(owner, {}).setdefault(name, {})[parameter] = new
        else:
            # An added method ("+name") had no former name, so it gets a private one.
            names.setdefault(owner, {})[name.replace("+", "_bundled_")] = new
    return names, parameters


def _bind_module_alias(module: ModuleType, old: str, new: str) -> None:
    """Bind ``module.old`` to ``new``, which is ``name``, ``home:name`` or ``^home:name``."""
    home, _, name = new.rpartition(":")
    is_in_higher_layer = home.startswith("^")
    source = import_module(home) if home and not is_in_higher_layer else module
    # The other module lacks the name if it is itself waiting for the import of this one.
    if is_in_higher_layer or (home and not hasattr(source, name)):
        vars(module)["__getattr__"] = partial(_moved_name, module.__name__)  # bind on first use
        return
    setattr(module, old, getattr(source, name))
    exported = vars(module).get("__all__", ())
    if new in exported:
        exported.append(old)
