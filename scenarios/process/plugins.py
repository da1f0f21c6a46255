"""Extension points: look up a name as bundled, as ``module:name``, or as an installed entry point.

An entry point is only an alias for ``module:name``, so code digests and ``--trust`` treat both
alike. Package metadata is read only for a name that is not bundled, and a plugin is imported only
when it is used, so a broken plugin cannot affect other scenarios.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, TypeVar

from splitbrain._user_warnings import warn_user
from splitbrain.sim.validation import FieldError, unknown_name_error

T = TypeVar("T")
PATH_SCHEMA = {"type": "string", "pattern": r"^[^:\s]+:[^:\s]+$"}
REGISTRIES: dict[str, Registry[Any]] = {}
"""The extension points by group. Importing the scenario loader defines all of them."""


@dataclass(frozen=True, slots=True, order=True)
class Plugin:
    """An entry point of ``package``, in the group ``splitbrain.<group>``."""

    group: str
    name: str
    path: str
    package: str

    def __str__(self) -> str:
        return f"plugin {self.name} ({self.path}) of the package {self.package}"


@cache
def installed_plugins() -> tuple[Plugin, ...]:
    """Read the entry points of the installed packages, without importing them."""
    from importlib.metadata import distributions

    packages: dict[str, list[Plugin]] = {}
    for package in distributions():
        try:
            points = [
                point for point in package.entry_points if point.group.startswith("splitbrain.")
            ]
        except (TypeError, ValueError) as error:
            warn_user(f"cannot read the entry points of {package.name}: {error}")
            continue
        if points and package.name not in packages:  # the first on sys.path is the one imported
            packages[package.name] = [
                Plugin(
                    point.group.removeprefix("splitbrain."),
                    point.name,
                    _path(point.value),
                    package.name,
                )
                for point in points
            ]
    return tuple(sorted(plugin for plugins in packages.values() for plugin in plugins))


def _path(value: str) -> str:
    """Strip the spaces and ``[extras]`` that an entry point's value may contain."""
    return "".join(value.partition("[")[0].split())


class Registry(dict[str, T]):
    """The bundled entries of an extension point. Indexing also finds users' extensions.

    Args:
        group: The entry point group, without the prefix ``splitbrain.``.
        what: The noun for an entry in error messages, such as "a check".
        load: Builds an entry from its name and ``module:name`` path, or raises FieldError.
        bundled: The bundled entries, which plugins cannot replace.
        aliases: Further names for bundled entries. A plugin of the same name takes precedence,
            because it may be older than the alias.
    """

    def __init__(
        self,
        group: str,
        what: str,
        load: Callable[[str, str], T],
        bundled: Mapping[str, T],
        aliases: Mapping[str, T] | None = None,
    ) -> None:
        super().__init__(bundled)
        self.group, self.what, self._load = group, what, load
        self.aliases = dict(aliases or {})
        REGISTRIES[group] = self

    def __missing__(self, name: str) -> T:
        if name not in self.aliases and self.path_of(name) is None:
            raise KeyError(name)
        return self.find(name)

    @property
    def plugins(self) -> list[Plugin]:
        """The installed entry points of this group."""
        return [plugin for plugin in installed_plugins() if plugin.group == self.group]

    @property
    def names(self) -> list[str]:
        """The bundled names, their aliases and the installed names."""
        installed = (plugin.name for plugin in self.plugins)
        return list(dict.fromkeys((*self, *self.aliases, *installed)))

    @property
    def schema(self) -> dict[str, Any]:
        """The JSON Schema of a name."""
        return {"anyOf": [{"enum": self.names}, PATH_SCHEMA]}

    def path_of(self, name: object) -> str | None:
        """Return the ``module:name`` of an extension, or None for a bundled or unknown name."""
        if not isinstance(name, str) or not name or name in self:
            return None
        if ":" in name:
            return name
        return next((plugin.path for plugin in self.plugins if plugin.name == name), None)

    def find(self, name: object) -> T:
        """Return an entry, or raise FieldError if it is unknown, ambiguous or broken."""
        if isinstance(name, str) and name in self:
            return self[name]
        if isinstance(name, str) and ":" in name:
            return self._load(name, name)
        plugins = [plugin for plugin in self.plugins if plugin.name == name]
        if not plugins and isinstance(name, str) and name in self.aliases:
            return self.aliases[name]
        if not plugins:
            raise self.unknown(name, self.names, self.what)
        if any(plugin.path != plugins[0].path for plugin in plugins):
            hint = f"write module:name to choose between {' and '.join(map(str, plugins))}"
            raise FieldError(name, "a name that only one package registers", hint=hint)
        try:
            return self._load(plugins[0].name, plugins[0].path)
        except FieldError as error:
            hint = f"{plugins[0]} is broken: {error.hint or f'expected {error.allowed}'}"
            raise FieldError(name, f"{self.what} that can be loaded", hint=hint) from error

    def unknown(self, name: object, known: Iterable[str], what: str) -> FieldError:
        """Build the error for an unknown name, pointing out a plugin in the wrong group."""
        error = unknown_name_error(name, known, what)
        for plugin in installed_plugins():
            if plugin.name == name and plugin.group != self.group:
                groups = f"splitbrain.{plugin.group}, not splitbrain.{self.group}"
                return FieldError(name, error.allowed, hint=f"{plugin} is in the group {groups}")
        return error

    def parse(self, name: object) -> str:
        """Return ``name`` after checking that `find` accepts it."""
        self.find(name)
        return str(name)


def plugin_problem(plugin: Plugin) -> str | None:
    """Load a plugin and return why it is unusable, or None if it is usable."""
    registry = REGISTRIES.get(plugin.group)
    if registry is None:
        groups = ", ".join(sorted(REGISTRIES))
        return f"{plugin} is ignored: its group is {plugin.group}; expected one of: {groups}"
    if plugin.name in registry:
        return f"{plugin} is ignored: {registry.what} of that name is bundled; rename it"
    try:
        registry.find(plugin.name)
    except FieldError as error:
        return error.hint
    return None
