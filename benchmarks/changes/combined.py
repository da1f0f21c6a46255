"""Combines a broken class with correct changes, as a user's subclass has several changes.

``benchmarks.changes.combined:A_B_C`` is the class with the bases A, B and C.
"""

from __future__ import annotations

import inspect
from functools import cache
from importlib import import_module
from zlib import crc32

from benchmarks.changes import all_cases
from benchmarks.changes.cases import Case
from splitbrain.scenarios.process.class_under_test import under_test

_CORRECT_CHANGES = 2
_CASES = {case.name: case for case in all_cases()}


def class_of(case: Case) -> type:
    """Import the class of a case."""
    cls: type = getattr(import_module(case.path.partition(":")[0]), case.name)
    return cls


def own_classes(cls: type) -> list[type]:
    """Return a class and its bases, other than the bundled ones."""
    return [base for base in cls.__mro__ if base.__module__.startswith("benchmarks.")]


def _methods(cls: type) -> set[str]:
    members = (item for base in own_classes(cls) for item in vars(base).items())
    return {name for name, member in members if inspect.isfunction(member) and name[0] != "_"}


def with_correct_changes(broken: Case) -> str | None:
    """Return the path of a class with two more changes, or None if its protocol has too few.

    They override no method twice, so that none hides the bug. The class's name selects them.
    """
    cls = class_of(broken)
    correct = [class_of(case) for case in _CASES.values() if case.label == "correct" and case.aimed]
    correct.sort(key=lambda one: crc32(f"{one.__name__} {broken.name}".encode()))
    chosen = [cls]
    for candidate in correct:
        is_disjoint = all(_methods(candidate).isdisjoint(_methods(one)) for one in chosen)
        if is_disjoint and under_test(candidate).base is under_test(cls).base:
            chosen.append(candidate)
        if len(chosen) > _CORRECT_CHANGES:
            return f"{__name__}:{'_'.join(sorted(one.__name__ for one in chosen))}"
    return None


@cache
def __getattr__(name: str) -> type:
    if not all(part in _CASES for part in name.split("_")):
        raise AttributeError(f"expected names of labelled classes, joined by '_', but got {name!r}")
    bases = tuple(class_of(_CASES[part]) for part in name.split("_"))
    return type(name, bases, {"__module__": __name__})
