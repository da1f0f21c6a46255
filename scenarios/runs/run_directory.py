"""Name, locate and read the output directories of runs."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.hash_seed import pin_hash_seed
from splitbrain.sim.trace.read import Trace, TraceError, read_header, read_trace
from splitbrain.sim.validation import FieldError, did_you_mean

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

RUNS = "SPLITBRAIN_RUNS"
"""The environment variable that sets where runs are saved; the default is ``./runs``."""
TRACE, RESULT, SCENARIO, PLAN = "trace.jsonl.gz", "result.json", "scenario.yaml", "plan.yaml"
VIEW, NODES = "view.html", "nodes.json"
_IGNORE_ALL = b"# Created by splitbrain.\n*\n"


@dataclass(frozen=True, slots=True)
class StoredRun:
    """A run loaded from disk. ``result`` is None if there is a trace but no ``result.json``."""

    path: Path
    trace: Trace
    result: Mapping[str, Any] | None = None


def default_folder(run: RunResult, *, overridden: bool = False) -> Path:
    """Return a run's default directory, ``runs/<scenario>-seed<seed>-<digest prefix>``.

    An untraced run has no digest. If its settings were ``overridden``, a hash of them keeps it
    apart from other variants of the scenario.
    """
    digest = run.digest
    ending = "untraced" if digest is None else digest[:8]
    if digest is None and overridden:
        settings = ascii(dict(run.scenario.raw)).encode()
        ending += f"-{hashlib.blake2b(settings, digest_size=4).hexdigest()}"
    real = "" if run.on == "simulator" else f"-{run.on}"
    return runs_folder() / f"{run.scenario.name}{real}-seed{run.seed}-{ending}"


def runs_folder() -> Path:
    """Return the directory in which runs are saved: ``$SPLITBRAIN_RUNS``, or ``runs``."""
    return Path(os.environ.get(RUNS) or "runs")


def ensure_runs_folder() -> Path:
    """Return `runs_folder` to a caller that is about to write there.

    A missing ``./runs`` is created with a ``.gitignore``. A folder that exists or that
    ``$SPLITBRAIN_RUNS`` names is the user's, who may want to commit it.
    """
    folder = runs_folder()
    if not os.environ.get(RUNS):
        with suppress(OSError):  # it exists, or the caller's own write will report the problem
            folder.mkdir()
            (folder / ".gitignore").write_bytes(_IGNORE_ALL)
    return folder


def is_in_ignored_runs_folder(path: Path) -> bool:
    """Return whether git ignores ``path`` because `ensure_runs_folder` made one of its parents."""
    for parent in path.resolve().parents:
        with suppress(OSError):
            if (parent / ".gitignore").read_bytes() == _IGNORE_ALL:
                return True
    return False


def check_writable(folder: Path) -> None:
    """Raise FieldError unless files can be created in ``folder``, which need not exist yet.

    Call this before long-running work in order to fail early.
    """
    nearest = next(path for path in (folder, *folder.absolute().parents) if path.exists())
    try:
        with TemporaryFile(dir=nearest):
            pass
    except OSError as error:
        hint = f"{nearest}: {error.strerror or error}"
        raise FieldError(str(folder), "a writable folder", hint=hint) from None


def trace_file(path: Path) -> Path:
    """Resolve a run directory or trace path to the trace file, or raise FieldError."""
    allowed = "the folder of a run (runs/...), or a trace (.jsonl, .jsonl.gz)"
    if path.is_dir():
        for name in (TRACE, "trace.jsonl"):
            if (path / name).is_file():
                return path / name
        if (path / "campaign.json").is_file():
            hint = "this is a campaign, which stores no traces; record one of its seeds with "
            # A seed that failed in its episodes does not fail in its ordinary run.
            source = min(map(str, path.glob("failures/*.yaml")), default="SCENARIO --seed N")
            raise FieldError(str(path), allowed, hint=f"{hint}`splitbrain run {source}`")
        shrunk = [*path.glob("minimal.yaml"), *sorted(path.glob("*/minimal.yaml"))]
        if shrunk and not (path / RESULT).exists() and not _runs_in(path):
            command = shell.join(["splitbrain", "run", str(shrunk[0])])
            hint = f"`splitbrain shrink` stores no trace; `{command}` records one, with its viewer"
            raise FieldError(str(path), allowed, hint=hint)
        untraced = (path / RESULT).is_file()
        hint = "it was run with --no-trace; rerun it with tracing" if untraced else _runs_in(path)
        raise FieldError(str(path), allowed, hint=hint or "this folder contains no trace.jsonl.gz")
    if not path.exists():
        raise FieldError(str(path), allowed, hint=_missing_run_hint(path))
    if _is_scenario(path):
        hint = f"this is a scenario, not a run of it; `splitbrain run {path}` makes one"
        raise FieldError(str(path), allowed, hint=hint)
    return path


def _is_scenario(path: Path) -> bool:
    if path.suffix not in (".yaml", ".yml"):
        return False
    return re.search(rb"^protocol\s*:", path.read_bytes(), re.MULTILINE) is not None


def _missing_run_hint(path: Path) -> str:
    """Build an error hint for a missing run path, suggesting similar or existing runs."""
    base = path.parent
    names = sorted(p.name for p in base.iterdir()) if base.is_dir() else []
    if close := did_you_mean(path.name, names):
        return close
    return _runs_in(runs_folder()) or "there is no such file; `splitbrain run` makes one"


def _runs_in(folder: Path) -> str:
    names = sorted(p.parent.name for p in folder.glob(f"*/{TRACE}")) if folder.is_dir() else []
    return f"runs in {folder}: {', '.join(names[:5])}" if names else ""


def read_result(folder: Path) -> dict[str, Any] | None:
    """Read a directory's ``result.json``; return None if it is missing or invalid."""
    try:
        result = json.loads((folder / RESULT).read_bytes())
    except OSError, ValueError:
        return None
    return result if isinstance(result, dict) else None


def read_run(path: Path) -> StoredRun:
    """Load a run from its directory or trace file, or raise FieldError or TraceError."""
    file = trace_file(path)
    stored = StoredRun(file, read_trace(file), read_result(file.parent))
    pin_hash_seed((stored.result or {}).get("hash_seed"))
    return stored


def is_explored(folder: Path) -> bool:
    """Return whether a folder holds a model checker's counterexample that has no script."""
    # Read the trace, because an older `result.json` does not say where the run came from.
    try:
        return read_header(folder / TRACE).get("on") == "explorer"
    except TraceError:  # such as a run without a trace
        return False


def describe_unscripted(folder: object) -> str:
    """Say that a stored counterexample of the model checker cannot be simulated."""
    command = shell.join(("splitbrain", "replay", str(folder)))
    return f"no script stands for this counterexample of `explore`, so only `{command}` repeats it"
