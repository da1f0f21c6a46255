"""Minimizing a failing run, and saving it as a regression test."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from splitbrain._api import single_run as running
from splitbrain._api.argument_validation import TimeLimit, output_folder, seconds
from splitbrain._api.campaigns import CampaignResult
from splitbrain._api.errors import ArgumentError, NoFailureError
from splitbrain._api.failing_runs import RunInputs, find_failure, guarded_imports, select_run
from splitbrain._api.importable_names import require_importable
from splitbrain._api.loading import dotted
from splitbrain.report.explanation.model import Explanation
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.yaml import yaml_text
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.run_directory import check_writable
from splitbrain.search.shrinking.candidates import (
    CandidateRunner,
    Case,
    check_candidate_cache,
    fails_without_seeded_bug,
    kinds_of,
)
from splitbrain.search.shrinking.output import (
    STORY,
    TEST,
    check_minimal,
    render_minimal,
    write_minimal,
    write_output,
)
from splitbrain.search.shrinking.shrink import Shrinker, explicit_scenario, size_of
from splitbrain.sim.notebook_html import render_key_value_table, render_preformatted, render_table

CACHE = "tries.jsonl"
"""The file that caches the outcome of each candidate, so that a search can be resumed."""


@dataclass(frozen=True, slots=True)
class ShrinkResult:
    """The result of `shrink`: a minimized scenario that fails in the same way.

    Attributes:
        kind: The failure kind that was preserved, such as ``"always: one_holder"``.
        seed: The seed with which the minimized scenario fails.
        story: The text of ``explanation``, with one event per line.
        raw: The minimized scenario as a dict.
        sizes: The numbers of faults, calls, nodes and messages, each as (before, after).
        stopped_by: The budget that ended the search early, or None.
        runs: The number of candidates that were simulated.
        candidates: The number of candidates considered, including cached ones.
        files: The paths of the files written to ``out``, by file name.
        test_source: The source code of the pytest file that `save_test` writes.
        explanation: Why the minimized scenario fails; None if the failure does not recur in a
            recorded run.
    """

    kind: str
    seed: int
    story: str
    raw: Mapping[str, Any]
    sizes: Mapping[str, tuple[int, int]]
    stopped_by: str | None = None
    runs: int = 0
    candidates: int = 0
    files: Mapping[str, str] = field(default_factory=dict[str, str])
    test_source: str = ""
    explanation: Explanation | None = None

    @property
    def complete(self) -> bool:
        """False if a budget ended the search, so the scenario might shrink further."""
        return self.stopped_by is None

    def run(self, **changes: Any) -> RunResult:
        """Run the minimized scenario with the current code.

        Args:
            **changes: Scenario overrides, such as ``protocol=FixedLock``.

        Returns:
            The run. If the protocol raised an exception, that is in its ``error``.
        """
        return running.run(self.raw, self.seed, raises=False, **changes)

    def save_test(self, path: str | Path, *, overwrite: bool = False) -> Path:
        """Write a pytest file that fails for as long as the minimized scenario violates a check.

        The test imports the protocol and the invariants by module name. If they are defined in
        the calling script, put the script's own work under ``if __name__ == "__main__"``.

        Args:
            path: The file to write, such as ``"test_lock.py"``.
            overwrite: Replace an existing file that has different content.

        Returns:
            The path of the file.

        Raises:
            FileExistsError: If a different file exists and ``overwrite`` is False.
            ArgumentError: If the protocol or an invariant was defined in a notebook or REPL.
        """
        require_importable(self.raw, "a pytest file")
        file, content = Path(path), self.test_source.encode()
        if file.exists() and not overwrite and file.read_bytes() != content:
            raise FileExistsError(f"{file} already exists; pass overwrite=True to replace it")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return file

    def __repr__(self) -> str:
        return f"<ShrinkResult {self.raw['name']} seed {self.seed}: {self.kind}>"

    def _repr_html_(self) -> str:
        rows = [[name, f"{a:,}", f"{b:,}"] for name, (a, b) in self.sizes.items()]
        sizes = render_table(("", "before", "after"), rows)
        scenario = {name: value for name, value in self.raw.items() if name != "text"}
        return (
            render_key_value_table({"failure": self.kind, "seed": self.seed})
            + render_preformatted(self.story)
            + sizes
            + render_preformatted(yaml_text(scenario))
        )


Shrunk = ShrinkResult


def shrink(
    failing: RunResult | CampaignResult | str | Path | Mapping[str, Any] | Scenario,
    *,
    runs: int | None = None,
    time: TimeLimit | None = None,
    seed: int | None = None,
    kind: str | None = None,
    other_seeds: int = 5,
    out: str | Path | None = None,
    fresh: bool = False,
    trust: bool = False,
    **changes: Any,
) -> ShrinkResult:
    """Minimize a failing run by delta debugging.

    Removes faults, operations and nodes for as long as the same kind of failure still occurs.

    Args:
        failing: A failing run, a campaign result, a run folder, a trace file or a scenario.
        runs: The maximum number of candidate runs. Unlimited by default.
        time: A wall-clock limit: seconds, or a string like ``"10m"``.
        seed: The seed to use with a scenario or campaign. Defaults to the first that fails.
        kind: The failure kind to preserve. Defaults to the run's earliest failure.
        other_seeds: The number of other seeds to try when a change shifts the random draws.
        out: A folder for ``minimal.yaml``, ``test_minimal.py``, ``story.txt`` and
            ``explanation.json``. Repeating the call resumes a search that was stopped.
        fresh: Ignore the progress stored in ``out``.
        trust: Allow importing Python modules from the stored run's own folder.
        **changes: Scenario overrides, as for `load`. Not allowed with a finished run.

    Returns:
        The smallest failing scenario found. `ShrinkResult.save_test` saves it as a pytest file.

    Raises:
        NoFailureError: If there is no matching failure, or it does not reproduce.
        ScenarioError: If the scenario is invalid, or needs code that is not trusted.
        FieldError: If the stored run is missing, or ``out`` holds unrelated files.

    Example:
        >>> minimal = sb.shrink(sb.run("mistake-never-trusts-again"), runs=20)
        >>> minimal.save_test("test_regression.py").name
        'test_regression.py'
    """
    budget = {"seeds": other_seeds, "runs": runs, "seconds": seconds(time)}
    with guarded_imports(failing, trust=trust):
        source = select_run(failing, seed, kind, dotted(changes))
        return minimize(source, kind, None if out is None else Path(out), fresh=fresh, **budget)


def minimize(
    source: RunResult | RunInputs,
    kind: str | None,
    out: Path | None,
    *,
    fresh: bool,
    **options: Any,
) -> ShrinkResult:
    """Shrink a run. ``options`` set the budget and the progress callback of the candidate search.

    On KeyboardInterrupt, the smallest scenario so far is written to ``out``.
    """
    with output_folder(out) as folder:
        check_writable(folder)
        check_candidate_cache(folder / CACHE)
        check_minimal(folder)
        case, kind = _initial_case(source, kind)
        folder.mkdir(parents=True, exist_ok=True)
        if fresh:
            (folder / CACHE).unlink(missing_ok=True)
        tries = CandidateRunner(kind, file=folder / CACHE, **options)
        shrinker = Shrinker(case, tries)
        try:
            best = shrinker.run()
        except KeyboardInterrupt as error:
            if out is not None:
                write_minimal(shrinker.best, kind, folder)
                error.add_note(f"the smallest scenario so far is in {out}; shrink again to resume")
            raise
        if kind not in kinds_of(best.raw, best.seed)[0]:
            raise ArgumentError(
                f"{folder / CACHE} has cached results that do not reproduce; start over with "
                "--fresh (in Python, fresh=True)"
            )
        output = render_minimal(best, kind)
        files = {} if out is None else write_output(output, folder)
    before, after = asdict(size_of(case)), asdict(size_of(best))
    return ShrinkResult(
        kind,
        best.seed,
        output.texts[STORY].rstrip("\n"),
        output.raw,
        {name: (before[name], after[name]) for name in before},
        stopped_by=shrinker.stopped or None,
        runs=tries.made,
        candidates=tries.asked,
        files=files,
        test_source=output.texts[TEST],
        explanation=output.explanation,
    )


def _initial_case(source: RunResult | RunInputs, kind: str | None) -> tuple[Case, str]:
    """Return the starting point for shrinking, and the kind of failure to preserve.

    The starting point is the failing scenario with its randomly generated faults listed explicitly.
    """
    run, kind, time_us = find_failure(source, kind, "shrink")
    case, name = (
        Case(explicit_scenario(run, kind.split(": ")[0]), run.seed, time_us, run.scenario.raw),
        run.scenario.name,
    )
    if kind not in kinds_of(case.raw, case.seed)[0]:
        raise NoFailureError(
            f"{name}: the failure {kind!r} does not reproduce in the simulator when the "
            "run's faults are replayed as a fixed schedule, so the run cannot be shrunk"
        )
    # For backward compatibility, an in-memory run is accepted even if its seeded bug is irrelevant.
    if run is not source and fails_without_seeded_bug(case.raw, case.seed, kind):
        raise ArgumentError(
            f"{name} fails in the same way without the seeded bug "
            f"{case.raw['mistake']}, so that bug is not the cause; shrink it without "
            "the seeded bug"
        )
    return case, kind
