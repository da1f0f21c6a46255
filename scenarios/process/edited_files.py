"""Notes a file of the user's classes that was edited after it had been loaded.

Suppose that a notebook imports a subclass, and its author then changes the file. Python keeps the
old class, so the next run would pass for a test of code that it has never seen.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator

from splitbrain._runtime.loaded_sources import has_changed
from splitbrain.scenarios.process.class_under_test import under_test


def own_files(classes: Iterable[type]) -> list[str]:
    """Return the files that define the user's part of these process classes."""
    own = (one for cls in classes for one in under_test(cls).own_classes)
    files = (getattr(sys.modules.get(cls.__module__), "__file__", None) for cls in own)
    return [file for file in dict.fromkeys(files) if file]


def edited_file_notes(files: Iterable[str]) -> Iterator[str]:
    """Yield a note for each of `own_files` that no longer has the text that was loaded."""
    for file in filter(has_changed, files):
        name = os.path.basename(file)
        yield f"{name} has changed since it was loaded; load it again to test it as it is now"
