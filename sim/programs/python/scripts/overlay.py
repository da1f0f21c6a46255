"""Gives an incarnation its own modules, and its own values of attributes such as ``sys.argv``.

All hosts run in one real process. `Overlay.enter` therefore puts the incarnation's values in place
before its host runs, and `Overlay.leave` restores the real ones afterwards.

An incarnation also has its own value of any attribute that the program assigns to a shared module,
class, logger or enum. An invariant sees that value only inside ``p.read``. The code that a shared
package runs at import does not see it, and an assignment that library code makes, as ``mock.patch``
does, reaches all nodes. In both cases, the package must be listed in ``isolate``.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Iterable
from types import ModuleType
from typing import Any

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.sim.programs.host.patching import ABSENT
from splitbrain.sim.programs.python.globals.module_state import ModuleState


class Overlay:
    """One incarnation's values. If Ctrl-C interrupts a swap, `leave` can safely be called again.

    Attributes:
        modules: The incarnation's own entries of ``sys.modules``, as of the last `leave`.
        hidden: The names of the real process's modules that the incarnation must not see.
    """

    def __init__(self) -> None:
        self.modules: dict[str, Any] = {"__main__": ModuleType("__main__")}
        self.hidden: dict[str, None] = {}
        # Each entry is [owner, name, the incarnation's value], by (id of owner, name).
        self._attributes: dict[tuple[int, str], list[Any]] = {}
        self._lists: list[tuple[list[Any], list[Any]]] = []  # (shared list, its own items)
        # What `enter` has displaced, in the order of `_attributes` and of `_lists`.
        self._real_values: list[Any] = []
        self._real_items: list[list[Any]] = []
        self._real_modules: dict[str, Any] = {}
        self._is_entered = False

    def set(self, owner: object, name: str, value: object) -> None:
        """Give the incarnation its own value of an attribute, which it may assign again."""
        was_entered = self._is_entered
        self.leave()
        self._attributes[id(owner), name] = [owner, name, value]
        if was_entered:
            self.enter()

    def set_items(self, shared: list[Any], items: Iterable[Any]) -> None:
        """Give the incarnation its own contents of a list. Call this before `enter`."""
        self._lists.append((shared, list(items)))

    def claim(self, owner: object, name: str) -> None:
        """Make an attribute the incarnation's own, starting from its current value."""
        if self._is_entered and (id(owner), name) not in self._attributes:
            value = _own(owner, name)
            self._attributes[id(owner), name] = [owner, name, value]
            self._real_values.append(value)

    def is_shared(self, owner: object) -> bool:
        """Return whether other incarnations can find a module, class or logger by its name."""
        if isinstance(owner, logging.Logger):
            registered = owner.manager.loggerDict.get(vars(owner).get("name", ""))
            return owner is registered or owner is logging.root
        if isinstance(owner, type):
            module, path = owner.__module__, owner.__qualname__.split(".")
        else:
            module, path = vars(owner).get("__name__", ""), []
        if module in self.hidden or module in self.modules:
            return False
        found: object = sys.modules.get(module)
        for name in path:
            found = getattr(found, "__dict__", {}).get(name)
        return found is owner and module not in self.current_modules()

    def has(self, owner: object) -> bool:
        """Return whether the incarnation has its own value of any attribute of ``owner``."""
        return any(entry[0] is owner for entry in self._attributes.values())

    def current_modules(self) -> dict[str, Any]:
        """Return the incarnation's modules, including those that it has imported in this step."""
        if self._is_entered:
            self._collect_modules()
        return self.modules

    def hide(self, package: str) -> None:
        """Hide the real process's import of a package. Call this while entered."""
        self.leave()
        self.hidden |= {name: None for name in list(sys.modules) if name.split(".")[0] == package}
        self.enter()

    def enter(self) -> None:
        """Put the incarnation's values in place."""
        if self._is_entered:
            return
        self._is_entered = True
        for owner, name, value in self._attributes.values():
            self._real_values.append(_own(owner, name))
            _assign(owner, name, value)
        for shared, items in self._lists:
            self._real_items.append(shared[:])
            shared[:] = items
        for name in (*self.hidden, *self.modules):
            if name in sys.modules:
                self._real_modules[name] = sys.modules.pop(name)
        sys.modules.update(self.modules)

    def leave(self) -> None:
        """Put the real values back."""
        if not self._is_entered:
            return
        for entry, real in zip(self._attributes.values(), self._real_values, strict=False):
            owner, name, _ = entry
            entry[2] = _own(owner, name)  # the program may have assigned it
            _assign(owner, name, real)
        self._real_values.clear()
        for (shared, items), real in zip(self._lists, self._real_items, strict=False):
            items[:], shared[:] = shared, real
        self._real_items.clear()
        if "__main__" in self._real_modules:  # otherwise, `enter` did not get to swap the modules
            self._collect_modules()
            for name in self.modules:
                sys.modules.pop(name, None)
        sys.modules.update(self._real_modules)
        self._real_modules.clear()
        self._is_entered = False

    def _collect_modules(self) -> None:
        """Update `modules` with what the program has imported or removed since `enter`."""
        # sys.modules is in order of insertion, and `enter` added __main__ before our other modules.
        # Shared packages are imported only while the overlay is left. So all entries from __main__
        # on are the program's, unless a real thread has imported something.
        names = []
        for name in reversed(sys.modules):
            names.append(name)
            if name == "__main__":
                break
        else:  # the program has removed __main__
            names = [name for name in self.modules if name in sys.modules]
        known = self.modules
        self.modules = {"__main__": known["__main__"]}
        for name in reversed(names):
            if name in known or name in self.hidden or not _is_installed(sys.modules[name]):
                self.modules[name] = sys.modules[name]


def _is_installed(module: object) -> bool:
    spec = getattr(module, "__spec__", None)
    return spec is not None and spec.origin is not None and not is_user_code(spec.origin)


def _own(owner: object, name: str) -> Any:
    """Return an attribute that ``owner`` has itself and does not inherit, or `ABSENT`."""
    return vars(owner).get(name, ABSENT)


def _assign(owner: object, name: str, value: object) -> None:
    # An immutable owner has rejected the program's store, and would reject ours too.
    if value is _own(owner, name):
        return
    if value is ABSENT:
        delattr(owner, name)
    else:
        setattr(owner, name, value)


class OverlaidModuleState(ModuleState):
    """A host's global variables, together with an overlay."""

    overlay: Overlay

    def install_host_values(self) -> None:
        """Put the host's values in place."""
        super().install_host_values()
        self.overlay.enter()

    def restore_originals(self) -> None:
        """Put the originals back."""
        self.overlay.leave()
        super().restore_originals()
