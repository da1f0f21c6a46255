"""Finds the overrides among a run's classes that their author may not have intended."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from splitbrain._compat.members import overrides_by_former_name
from splitbrain._compat.name_clashes import guesses_of
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.spec import spec_of


def override_guesses(processes: Iterable[object]) -> tuple[str, ...]:
    """Return the warnings about the classes of processes, their parameters and inner processes."""
    return tuple(dict.fromkeys(guess for cls in classes_of(processes) for guess in guesses_of(cls)))


def describe_former_names(processes: Iterable[object]) -> str:
    """Name the methods that override by a former name, which their author may not know, or ""."""
    overrides = dict.fromkeys(
        f"{one.owner.__name__}.{one.former} overrides {one.current}"
        for cls in classes_of(processes)
        for one in overrides_by_former_name(cls)
    )
    if not overrides:
        return ""
    if len(overrides) == 1:
        reason = "because it has that method's former name. If you did not intend that, rename it"
    else:
        reason = "because they have those methods' former names. Rename any that should not"
    return f"{join_with_and([*overrides])}, {reason}"


def classes_of(processes: Iterable[object]) -> list[type]:
    """Return the distinct classes of processes, of their parameters and of inner processes."""
    samples = {type(process): process for process in processes}.values()
    return list(dict.fromkeys(cls for process in samples for cls in _classes_in(process)))


def _classes_in(process: object) -> Iterator[type]:
    spec = spec_of(type(process))
    yield type(process)
    yield from (type(getattr(process, name)) for name in spec.params)
    for name in spec.inner:
        yield from _classes_in(getattr(process, name))
