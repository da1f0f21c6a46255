"""The error for an attribute that a result does not have, which names what to write instead."""

from __future__ import annotations

from typing import Any


def refuse_attribute(result: object, name: str, advice: str) -> Any:
    """Raise AttributeError with ``advice``. This is the body of a result's ``__getattr__``."""
    # Python also calls __getattr__ if a property raises AttributeError, which must stay visible.
    if name.startswith("_") or hasattr(type(result), name):
        return object.__getattribute__(result, name)
    message = f"{type(result).__name__!r} object has no attribute {name!r}; {advice}"
    raise AttributeError(message, name=name, obj=result)
