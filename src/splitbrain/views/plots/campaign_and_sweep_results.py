"""Loads the per-run results of a campaign or sweep folder for plotting."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from splitbrain.search.campaign.campaign import digest_of
from splitbrain.search.sweeps.sweep_store import has_required_fields, read_chosen_metrics
from splitbrain.views.plots.errors import PlotError

CAMPAIGN, SEEDS, SWEEP = "campaign.json", "seeds.jsonl", "rows.jsonl"


@dataclass(frozen=True, slots=True)
class ManyRuns:
    """The results of a fuzzing campaign or parameter sweep.

    Attributes:
        what: ``"campaign"`` or ``"sweep"``.
        name: The scenario's name.
        digest: Digest of all inputs that determine the results.
        seeds: The seeds that were run.
        rows: One dict per run, with ``settings``, ``seed``, ``verdict`` and ``metrics``.
        vary: Each swept setting with its values.
        metrics: The measures and metrics that a sweep was asked to show, if any.
        faults: Descriptions of a sweep's faults. Earlier releases did not store them.
        fault_nouns: The noun of each fault that the scenario lists, such as ``crash``, if stored.
        link: The settings of the scenario's ``link`` that a sweep does not vary, if stored.
        settings: All settings that a sweep's runs share, if stored.
    """

    what: str
    name: str
    digest: str
    seeds: tuple[int, ...]
    rows: tuple[dict[str, Any], ...]
    vary: tuple[tuple[str, tuple[Any, ...]], ...] = ()
    metrics: tuple[str, ...] = ()
    faults: tuple[str, ...] = ()
    fault_nouns: tuple[str, ...] = ()
    link: str = ""
    settings: str = ""

    @property
    def source(self) -> list[str]:
        """The scenario, the number of seeds and the digest, for a plot's footer."""
        return [f"scenario {self.name}", f"{len(self.seeds):,} seeds", f"{self.what} {self.digest}"]


def is_multi_run_folder(path: Path) -> bool:
    """Return whether ``path`` is a campaign or sweep folder."""
    return path.is_dir() and any((path / name).is_file() for name in (SEEDS, SWEEP))


def read_multi_run_folder(path: Path) -> ManyRuns:
    """Load a campaign or sweep folder. Raises PlotError if it cannot be read."""
    try:
        return _campaign(path) if (path / SEEDS).is_file() else _sweep(path / SWEEP)
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise PlotError(
            f"{path}: the results cannot be read ({error}); expected a folder written by "
            "`splitbrain fuzz` or `splitbrain sweep --out`"
        ) from None


def _campaign(folder: Path) -> ManyRuns:
    identity = json.loads((folder / CAMPAIGN).read_bytes())
    rows = sorted(_rows(folder / SEEDS), key=lambda row: int(row["seed"]))
    return ManyRuns(
        what="campaign",
        name=identity["scenario"],
        digest=digest_of(identity),
        seeds=tuple(row["seed"] for row in rows),
        rows=tuple({"settings": {}, **row} for row in rows),
    )


def _sweep(path: Path) -> ManyRuns:
    header, *rows = _rows(path)
    for line, row in enumerate(rows, 2):
        if not (isinstance(row, dict) and has_required_fields(row)):
            raise ValueError(f"line {line} of {path.name} is damaged; --resume runs it again")
    return ManyRuns(
        what="sweep",
        name=header["scenario"],
        digest=header["digest"],
        seeds=tuple(header["seeds"]),
        rows=tuple(sorted(rows, key=lambda row: int(row["job"]))),
        vary=tuple((setting, tuple(values)) for setting, values in header["vary"]),
        metrics=read_chosen_metrics(path.parent),
        faults=tuple(map(str, header.get("faults", ()))),
        fault_nouns=tuple(map(str, header.get("fault_nouns", ()))),
        link=str(header.get("link", "")),
        settings=str(header.get("settings", "")),
    )


def _rows(path: Path) -> Iterator[Any]:
    """Parse a JSON Lines file, skipping a partial last line left by an interrupted campaign."""
    for line in path.read_bytes().splitlines(keepends=True):
        if line.endswith(b"\n"):
            yield json.loads(line)
