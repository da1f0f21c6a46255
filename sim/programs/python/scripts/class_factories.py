"""Adopts the classes that a command creates with ``Enum(...)`` or the dataclass functions."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterator
from enum import EnumType
from typing import Any

from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.python.scripts.classes import file_of
from splitbrain.sim.programs.python.scripts.interpreter import running_interpreter


class _DirectPatch(Patch):
    """Installs ``simulated(original)`` itself, which can therefore count the frames above it."""

    def make_replacement(self, real: Any) -> Any:
        return self.simulated(real)


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield _DirectPatch(EnumType, "_create_", _adopting_enums)
    yield _DirectPatch(dataclasses, "_process_class", _adopting_dataclasses)


def _adopting_enums(create: Any) -> Any:
    def create_and_adopt(*args: Any, module: str | None = None, **options: Any) -> Any:
        caller = sys._getframe(2)  # the original looks here for the module, too
        cls = create(*args, module=module or caller.f_globals.get("__name__"), **options)
        python = running_interpreter()
        if python is None or not python.is_own_code(caller):
            return cls
        return python.adopt_class(cls, caller.f_code.co_filename)

    return create_and_adopt


def _adopting_dataclasses(process: Any) -> Any:
    def process_and_adopt(cls: type, *args: Any, **options: Any) -> Any:
        if (python := running_interpreter()) is None:
            return process(cls, *args, **options)
        caller: Any = sys._getframe(1)
        is_made = False
        while caller.f_globals is vars(dataclasses):
            is_made |= caller.f_code is dataclasses.make_dataclass.__code__
            caller = caller.f_back
        file = file_of(cls) if python.release_class(cls) else None
        if is_made and python.is_own_code(caller):
            file = caller.f_code.co_filename
        cls = process(cls, *args, **options)
        # The hook of a class statement adopts the result of @dataclass.
        return cls if file is None else python.adopt_class(cls, file)

    return process_and_adopt
