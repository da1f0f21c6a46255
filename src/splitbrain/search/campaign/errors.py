"""The error that campaigns and sweeps raise for invalid input."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from splitbrain._version import __version__


class CampaignError(ValueError):
    """Raised for an invalid campaign or sweep. The message says how to correct it."""


def check_empty(folder: Path, what: str) -> None:
    """Raise CampaignError if the folder for a new campaign or sweep already contains files."""
    if folder.is_dir() and any(folder.iterdir()):
        problem = f"this folder holds other files and no {what} results"
        raise CampaignError(f"{folder}: {problem}; choose a new or empty folder with --out")


def refuse_other_version(path: Path, header: Mapping[str, object]) -> None:
    """Raise CampaignError if another release wrote the results whose ``header`` is given."""
    version = header.get("version", "0.6 or earlier")  # their sweeps have no version
    if version != __version__:
        raise CampaignError(
            f"{path}: contains results of splitbrain {version}, which this release ({__version__}) "
            "can read but not continue; use that release, or choose another folder with --out"
        )
