"""The import hook that keeps former ``splitbrain.*`` module paths and names working.

A former path yields the same module object as the current one, so classes keep their identity and
patching either affects both.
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
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and spec.origin and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _AliasingLoader(name, spec.origin)
        return spec


@cache
def _redirects() -> dict[str, str]:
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
    submodules: dict[str, list[str]] = {}
    for old in _redirects():
        package, _, module = old.rpartition(".")
        submodules.setdefault(package, []).append(module)
    return submodules


def _former_submodule(package: str, name: str) -> ModuleType:
    """Resolve the attribute ``package.name`` if a submodule of that name has moved."""
    if name not in _former_submodules()[package]:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return import_module(f"{package}.{name}")


def _moved_name(module: str, old: str) -> object:
    """Resolve the attribute ``module.old`` if it has moved to another module."""
    home, _, name = renamed_names()[module].get(old, "").rpartition(":")
    if not home:
        raise AttributeError(f"module {module!r} has no attribute {old!r}")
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
        sys.modules[module.__name__] = current = import_module(self.name)
        _protect_exports(module.__name__, current)

    def get_code(self, fullname: str) -> CodeType | None:
        return super().get_code(self.name)


class _AliasingLoader(SourceFileLoader):
    """Executes a module, then binds its former names."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _bind_former_names(module, renamed_names().get(self.name, {}))
        if self.name in _former_submodules():
            _protect_exports(self.name, module)
            vars(module).setdefault("__getattr__", partial(_former_submodule, self.name))


def _bind_former_names(module: ModuleType, renamed: dict[str, str]) -> None:
    """Apply a module's rows of ``names.txt``, whose header explains their forms."""
    keywords: dict[str, dict[str, dict[str, str]]] = {}  # by class, then by function
    members: dict[str, dict[str, str]] = {}  # by class; "" stands for the module
    for old, new in renamed.items():
        path, _, keyword = old.removesuffix(")").partition("(")
        owner, _, name = path.rpartition(".")
        if keyword:
            keywords.setdefault(owner, {}).setdefault(name, {})[keyword] = new
        else:
            members.setdefault(owner, {})[name.replace("+", "_bundled_")] = new
    for name, names in keywords.pop("", {}).items():
        setattr(module, name, translate_keywords(getattr(module, name), names))
    exported = vars(module).get("__all__", ())
    for old, new in members.pop("", {}).items():
        home, _, name = new.rpartition(":")
        source = None if home.startswith("^") else import_module(home) if home else module
        if home and not hasattr(source, name):  # a higher layer, or still importing this module
            vars(module)["__getattr__"] = partial(_moved_name, module.__name__)
            continue
        setattr(module, old, getattr(source, name))
        if new in exported:
            exported.append(old)
    for owner in members | keywords:
        from splitbrain._compat.members import register  # imports inspect, which is slow

        register(getattr(module, owner), members.get(owner, {}), keywords.get(owner, {}))
