"""Adopts the classes that a command creates with ``Enum(...)`` or the dataclass functions.

Each incarnation defines its own copy of a class. To *adopt* a copy is to register it, so that its
instances can be compared with those of the other copies (see `classes`). A hook does that for every
``class`` statement. The functions that are patched here create or change a class without one.
"""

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
    """A patch whose ``simulated`` is a decorator: it takes the original and returns a replacement.

    An ordinary patch adds a stack frame, so ``sys._getframe`` would find the wrong caller.
    """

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
        is_from_make_dataclass = False
        while caller.f_globals is vars(dataclasses):
            is_from_make_dataclass |= caller.f_code is dataclasses.make_dataclass.__code__
            caller = caller.f_back
        # If the class is already adopted, it has methods of ours, which dataclass() would take for
        # the program's own. Remove them now, and adopt the class again afterwards.
        file = file_of(cls) if python.release_class(cls) else None
        if is_from_make_dataclass and python.is_own_code(caller):
            file = caller.f_code.co_filename
        cls = process(cls, *args, **options)
        # With @dataclass, `file` is None: the hook of the class statement will adopt the result.
        return cls if file is None else python.adopt_class(cls, file)

    return process_and_adopt
