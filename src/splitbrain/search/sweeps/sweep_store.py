"""On-disk storage of a sweep's results: ``rows.jsonl``, with one line appended per run.

The first line identifies the sweep. A finished file is sorted by job, regardless of the number of
workers; an interrupted one holds the completed rows in any order.

``metrics.json`` lists the metrics that the user last asked for, if any. They are not in the first
line, because a sweep may be resumed with others.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain._version import __version__
from splitbrain.scenarios.runs.run_directory import runs_folder
from splitbrain.search.campaign.errors import CampaignError, check_empty, refuse_other_version
from splitbrain.search.campaign.result_folders import claim_result_folder
from splitbrain.search.campaign.stored_inputs import StoredInputs
from splitbrain.search.campaign.tally import Tally
from splitbrain.search.sweeps.sweep import ROW_FIELDS, Sweep
from splitbrain.search.sweeps.sweep_requests import is_request_group
from splitbrain.sim.campaign.result_store import Row, Rows, decode_row, encode_row, try_decode_row
from splitbrain.sim.cluster.recorder import write_bytes_atomically

if TYPE_CHECKING:
    from typing import Self

FORMAT = 1
_ROWS, _METRICS = "rows.jsonl", "metrics.json"
_REQUIRED_FIELDS = {
    "job": int,
    "settings": dict,
    "seed": int,
    "verdict": str,
    "why": str,
    "metrics": dict,
}


def claim_folder(sweep: Sweep, out: Path | None, *, resume: bool) -> AbstractContextManager[Path]:
    """Choose and lock a sweep's folder, by default ``runs/<scenario>-sweep-<digest prefix>``."""
    default = runs_folder() / f"{sweep.name}-sweep-{sweep.digest[:8]}"
    return claim_result_folder(out, default, _ROWS, resume=resume)


def write_chosen_metrics(folder: Path, metrics: Sequence[str]) -> None:
    """Store the metrics that a plot of the sweep in ``folder`` shows by default."""
    write_bytes_atomically(folder / _METRICS, json.dumps(list(metrics)).encode() + b"\n")


def read_chosen_metrics(folder: Path) -> tuple[str, ...]:
    """Return what `write_chosen_metrics` stored, or () if the user chose no metrics."""
    path = folder / _METRICS
    return tuple(map(str, json.loads(path.read_bytes()))) if path.exists() else ()


def has_required_fields(row: Row) -> bool:
    """Return whether a stored row has the fields of every release, and no damaged numbers."""
    measures, requests = row.get("measures", {}), row.get("requests", [])
    if not isinstance(measures, dict) or not all(
        x is None or type(x) in (int, float) for x in measures.values()
    ):
        return False
    if not isinstance(requests, list) or not all(map(is_request_group, requests)):
        return False
    if row.get("spread") and not _is_spread(row["spread"]):
        return False
    return all(isinstance(row.get(name), kind) for name, kind in _REQUIRED_FIELDS.items())


def _is_spread(spread: object) -> bool:
    match spread:
        case {"nodes": int(nodes), "delays_us": [*delays_us]}:
            return 0 < len(delays_us) <= nodes and all(type(us) is int for us in delays_us)
    return False


def _is_intact(row: Row, sweep: Sweep) -> bool:
    """Return whether a stored row describes one of the sweep's jobs, and can be summarized."""
    if not has_required_fields(row) or row.keys() - {"job", "settings", *ROW_FIELDS}:
        return False
    if not 0 <= row["job"] < len(sweep):
        return False
    job = sweep.job(row["job"])
    if row["seed"] != job.seed or row["settings"] != decode_row(encode_row(dict(job.settings))):
        return False
    try:  # the tally alone knows the form of the nested fields
        Tally([row]).to_json()
    except AttributeError, LookupError, TypeError, ValueError:
        return False
    return True


class Store(Rows):
    """A sweep's result file. Enter it as a context manager, then ``add`` rows.

    With ``resume``, the existing rows are loaded into ``done``.

    Raises:
        CampaignError: If the file belongs to a sweep with different settings, seeds, scenario or
            code, if a file that its results depend on has changed, or if it exists and ``resume``
            is False.
    """

    def __init__(self, folder: Path, sweep: Sweep, *, resume: bool) -> None:
        super().__init__(folder / _ROWS, "job")
        header = {
            "splitbrain_sweep": FORMAT,
            "scenario": sweep.name,
            "vary": sweep.vary,
            "seeds": sweep.seeds,
            "faults": sweep.faults,
            "fault_nouns": sweep.fault_nouns,
            "link": sweep.link,
            "settings": sweep.settings,
            "digest": sweep.digest,
            "version": __version__,
        }
        self._header = encode_row(header)
        if self.path.exists():
            self._check(resume)
        else:
            check_empty(folder, "sweep")
        self.inputs = StoredInputs(folder)
        self.inputs.check_unchanged()
        if self.inputs.unverifiable:
            self.inputs.warn_unverifiable()
            self.finish(())
            self.inputs.clear()
        rows = map(decode_row, self.read().values())
        intact = (row for row in rows if _is_intact(row, sweep))  # the others are run again
        self.done = [row for row in intact if row["verdict"] != "error"]

    def __enter__(self) -> Self:
        """Rewrite the existing rows, dropping any truncated line, and open the file to append."""
        self.finish(self.done)
        return super().__enter__()

    def finish(self, rows: Iterable[Row]) -> None:
        """Rewrite the sweep's result file with all rows, in job order."""
        self.write((self._header, *map(encode_row, rows)))

    def _check(self, resume: bool) -> None:
        with self.path.open("rb") as file:
            header = try_decode_row(file.readline())
        if header is not None and "splitbrain_sweep" in header:
            refuse_other_version(self.path, header)
        if not resume:
            raise CampaignError(
                f"{self.path}: already contains results; continue with --resume, or choose another "
                "folder with --out"
            )
        if header != decode_row(self._header):
            raise CampaignError(
                f"{self.path}: contains results of another sweep (the settings, seeds, "
                "scenario or code differ); --resume needs the same ones, and cannot add values or "
                "seeds; repeat the original command, or choose another folder with --out"
            )
