"""A host's values of the global variables, which are swapped in while the host runs."""

from __future__ import annotations

import asyncio
import gc
import itertools
import queue
from ast import literal_eval
from contextlib import suppress
from copy import deepcopy
from functools import lru_cache
from random import Random
from types import FunctionType
from typing import Any

from splitbrain.sim.programs.aio.global_variables import (
    GlobalVariables,
    Variable,
    is_real_writable_file,
)
from splitbrain.sim.programs.aio.members import CACHED_FUNCTION


def _empty_instance(cls: type) -> object:
    """Create an empty instance of a singleton or proxy class, which ``deepcopy`` mishandles."""
    if cls.__dictoffset__ and (
        isinstance(cls.__new__, FunctionType) or hasattr(cls, "__getattr__")
    ):
        with suppress(TypeError):  # a subclass of a built-in container
            return object.__new__(cls)
    return None


class _RealFile:
    """Stands in for a file whose writes would reach the real disk."""

    def __init__(self, host: Any, name: str) -> None:
        self._host, self._name = host, name

    def _raise_not_simulated(self, *args: object, **kwargs: object) -> None:
        what = f"the file or socket in {self._name}, which was opened at import,"
        self._host.raise_not_simulated(what, "open it in the node's function")

    __getattr__ = __call__ = __enter__ = __exit__ = __getitem__ = __setitem__ = _raise_not_simulated


class ModuleState:
    """Starts as a deep copy of the variables as they are outside the run."""

    def __init__(self, host: Any, variables: GlobalVariables) -> None:
        self._host, self._variables = host, variables
        self._seed = host.rng.getrandbits(64)
        self._values: list[Any] = []  # the host's while it is not running
        self.originals: list[Any] = []  # of the variables that hold the host's values right now
        self._copies: dict[int, Any] = {}  # deepcopy's memo, which keeps aliases intact

    def install_host_values(self) -> None:
        """Put the host's values in place."""
        found = self._variables.found
        if len(found) > len(self._values):
            self._values += [
                self._copy_variable(variable) for variable in found[len(self._values) :]
            ]
            self._patch_references_in_copies()
            for name in self._variables.uncopied:
                self._report_uncopyable(name)
        values, originals = self._values, self.originals
        for index in range(len(originals), len(values)):
            _, get, store = found[index]
            originals.append(current := get())
            if current is not values[index]:
                store(values[index])

    def restore_originals(self) -> None:
        """Put the originals back, also if this call or `install_host_values` was interrupted."""
        values, originals, found = self._values, self.originals, self._variables.found
        for index, original in enumerate(originals):
            _, get, store = found[index]
            current = values[index] = get()
            if current is not original:
                store(original)
        originals.clear()

    def discard_host_values(self) -> None:
        """Restore the originals and drop the host's values. Call this while the host runs."""
        self.restore_originals()
        self._values.clear()
        self._copies.clear()

    def _patch_references_in_copies(self) -> None:
        """Give patched functions to the copies of objects such as ``Lease(clock=time.time)``."""
        redirected = self._variables.patcher.replacement_for
        for original, copy in self._copies.items():
            cls = type(copy)
            if id(copy) != original and (cls is dict or cls.__dictoffset__):
                items = copy if cls is dict else vars(copy)
                items.update({key: redirected(value) for key, value in items.items()})

    def _report_uncopyable(self, name: str) -> None:
        advice = "create it in the node's function, or list it in the parameter `share`"
        self._host.machine.world.unmodelled[f"a copy of {name} for each node ({advice})"] = None

    def _copy_variable(self, variable: Variable) -> Any:
        value = variable.get()
        if variable.name == "os.environ":
            return dict(value)
        try:
            for original, shell in self._prepare_deepcopy_memo(value, variable.name):
                vars(shell).update(deepcopy(vars(original), self._copies))
            return deepcopy(value, self._copies)
        except Exception:  # a user's class may fail in any way
            self._report_uncopyable(variable.name)
            return value

    def _prepare_deepcopy_memo(self, root: object, name: str) -> list[tuple[object, object]]:
        """Enter in the memo all that ``deepcopy`` must share or cannot copy.

        Return the objects whose copies are still empty, with those copies.
        """
        pending, seen, shells = [root], set(), []
        while pending:
            value = pending.pop()
            if type(value) in (str, int, bytes) or id(value) in seen or id(value) in self._copies:
                continue
            seen.add(id(value))
            if not self._variables.needs_copy(value):
                self._copies[id(value)] = value
            elif (substitute := self._substitute_uncopyable(value, name)) is not None:
                self._copies[id(value)] = substitute
            else:
                pending += gc.get_referents(value)
                if (shell := _empty_instance(type(value))) is not None:
                    self._copies[id(value)] = shell
                    shells.append((value, shell))
        return shells

    def _substitute_uncopyable(self, value: Any, name: str) -> Any:
        cls = type(value)
        if cls is CACHED_FUNCTION:
            return lru_cache(**value.cache_parameters())(value.__wrapped__)
        if cls is itertools.count:
            return itertools.count(*literal_eval(f"[{repr(value)[6:-1]}]"))
        if issubclass(cls, Random):
            return cls(f"{self._seed}/{name}")
        if issubclass(cls, queue.Queue) and value.empty():
            return cls(value.maxsize)
        if issubclass(cls, asyncio.AbstractEventLoop):
            return self._host.loop
        return _RealFile(self._host, name) if is_real_writable_file(value) else None
