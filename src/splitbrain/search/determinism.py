"""Check determinism by running one seed in two new interpreters and comparing the traces."""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
import warnings
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.nondeterminism import Finding
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.trace.diff import Divergence, diff
from splitbrain.sim.trace.read import Trace, read_trace

HASH_SEEDS = (1, 2)
"""Different values of PYTHONHASHSEED expose code that iterates over a set of strings."""
_TRACE, _OUTCOME = "trace.jsonl", "outcome.pickle"


@dataclass(frozen=True, slots=True)
class RunOutcome:
    """A run's trace digest, verdict (``"error"`` if the protocol raised), findings and warnings."""

    digest: str
    verdict: str
    why: str
    findings: tuple[Finding, ...]
    warnings: tuple[str, ...] = ()
    failure_kinds: tuple[str, ...] = ()


def run_twice(scenario: Scenario, seed: int) -> tuple[RunOutcome, RunOutcome, Divergence | None]:
    """Return the outcomes of two runs, and the first divergence of their traces, if any.

    Raises:
        ChildProcessError: If an interpreter exits without a result.
    """
    (a, first), (b, second) = (run_in_new_process(scenario, seed, one) for one in HASH_SEEDS)
    return a, b, diff(first, second)


def run_in_new_process(scenario: Scenario, seed: int, hash_seed: int) -> tuple[RunOutcome, Trace]:
    """Run a seed in a new interpreter. Raise ChildProcessError if it exits without a result."""
    variables = {"PYTHONHASHSEED": str(hash_seed), "PYTHONPATH": os.pathsep.join(sys.path)}
    with TemporaryDirectory(prefix="splitbrain-") as folder:
        child = subprocess.run(
            [sys.executable, "-P", "-c", f"from {__name__} import _main; _main()", folder],
            input=pickle.dumps((dict(scenario.for_seed(seed).raw), scenario.source, seed)),
            env=os.environ | variables,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            check=False,
        )
        if not Path(folder, _OUTCOME).exists():
            raise ChildProcessError(
                f"the run with PYTHONHASHSEED={hash_seed} exited with code {child.returncode} "
                f"and no result\n{child.stderr[-2000:].decode(errors='replace')}".rstrip()
            )
        return pickle.loads(Path(folder, _OUTCOME).read_bytes()), read_trace(Path(folder, _TRACE))


def _main() -> None:
    warnings.simplefilter("ignore")  # the parent reports the findings
    raw, source, seed = pickle.load(sys.stdin.buffer)
    run = run_scenario(from_value(raw, source), seed, raises=False)
    folder, recorder = Path(sys.argv[1]), run.cluster.recorder
    assert recorder is not None
    recorder.write(folder / _TRACE, run.end_us)
    verdict = run.verdict.verdict if run.error is None else "error"
    warned = tuple(run.cluster.warnings)
    why, kinds = run.verdict.why, tuple(kind for kind, _ in failures(run))
    outcome = RunOutcome(recorder.digest, verdict, why, run.nondeterminism, warned, kinds)
    (folder / _OUTCOME).write_bytes(pickle.dumps(outcome))
