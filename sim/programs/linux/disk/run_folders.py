"""Recognizes the folders in which splitbrain has stored runs, campaigns and other results.

They are left out when a traced program lists the project. Otherwise storing a run would change its
own replay: Python lists a script's folder on import, and one more name moves its heap addresses.
"""

from __future__ import annotations

import os
import re

MARKERS = frozenset((".splitbrain", "campaign.json", "rows.jsonl", "tries.jsonl"))
"""The first file of a stored run, a campaign, a sweep and a shrink, respectively."""
_STAGING = re.compile(r"/\.[^/]+\.\d+\.[0-9a-f]{8}\.tmp$")  # a run that a worker is still storing


def is_run_folder(path: str) -> bool:
    """Return whether a directory is a result, or has nothing but results below it, as ``runs`` has.

    An empty directory counts too, because a result's folder is created before its first file.
    """
    if _STAGING.search(path):
        return True
    try:
        names = os.listdir(path)
    except OSError:  # it is no directory, or it is unreadable
        return False
    if os.path.islink(path) or "__init__.py" in names:  # Python cannot import an unlisted package
        return False
    return not MARKERS.isdisjoint(names) or all(is_run_folder(f"{path}/{name}") for name in names)
