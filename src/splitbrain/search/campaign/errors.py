"""The error that campaigns and sweeps raise for invalid input."""

from __future__ import annotations

from pathlib import Path


class CampaignError(ValueError):
    """Raised for an invalid campaign or sweep. The message says how to correct it."""


def check_empty(folder: Path, what: str) -> None:
    """Raise CampaignError if the folder for a new campaign or sweep already contains files."""
    if folder.is_dir() and any(folder.iterdir()):
        problem = f"this folder holds other files and no {what} results"
        raise CampaignError(f"{folder}: {problem}; choose a new or empty folder with --out")
