"""Reruns the failure of a program, which may depend on inputs that are not simulated.

Suppose that an asyncio server takes its request ids from a global counter of a library, and fails
with seed 1. The counter outlives the run, so the same seed will not give the same events again, and
the user could not debug the failure. Before we report it, we run the seed a second time and compare
the two runs. The failure stands either way, but a difference adds a warning:

    nondeterminism in store: seed 1 ran differently when repeated, so its failure may not replay;
    list libraries with global state in the parameter `isolate`, and look for C extensions and sets
    of objects
"""

from __future__ import annotations

from contextlib import suppress

from splitbrain._runtime import hash_seed
from splitbrain._runtime.example_tally import record_failed_program
from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.checks.violation_kinds import HUNG, failures
from splitbrain.scenarios.process.command_executables import has_traced_commands
from splitbrain.scenarios.process.nondeterminism import Finding
from splitbrain.scenarios.reruns.program_reruns import rerun_program
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.determinism import RunOutcome, run_in_new_process

_HASH_SEEDS = (hash_seed.DEFAULT, *range(1, 8))  # each one that is tried costs a new process


def confirm_failure(run: RunResult, *, new_process: bool = False) -> Finding | None:
    """Rerun a failed program, set ``run.replayable``, and return a finding if it is not.

    With ``new_process``, a run under a random hash seed is also compared with a run under the one
    that commands use.
    """
    if not run.scenario.kinds.has_asyncio or not (found := failures(run)) or found[0][0] == HUNG:
        return None
    record_failed_program(run)
    finding, subject = None, (f"seed {run.seed}", run.scenario.name)
    if run.digest is not None:
        # This reruns the program to locate its steps, so one rerun serves both. The faults are
        # tried later, if somebody asks for the explanation.
        explain(run, try_faults=False)
    if rerun_program(run) is None:
        finding = Finding(
            "traced-rerun" if has_traced_commands(run.scenario.raw) else "rerun", *subject
        )
    elif new_process and hash_seed.CURRENT is None and run.digest is not None:
        outcome = _run_with_hash_seed(run, hash_seed.DEFAULT)
        if outcome is not None and outcome.digest != run.digest:
            finding = Finding("hash-seed", *subject)
    run.replayable = finding is None
    run.nondeterminism += (finding,) if finding else ()
    return finding


def hash_seed_advice(run: RunResult) -> str:
    """Say which ``PYTHONHASHSEED`` replays a program's failure.

    Python does not reveal a hash seed that it has drawn, so in that case a few others are tried.
    """
    replays = f"seed {run.seed} of {run.scenario.name} fails with {hash_seed.VARIABLE}="
    if hash_seed.CURRENT is not None:
        return f"{replays}{hash_seed.CURRENT}"
    kind, _ = failures(run)[0]
    for candidate in () if kind == HUNG else _HASH_SEEDS:
        if (outcome := _run_with_hash_seed(run, candidate)) is None:
            break
        if kind in outcome.failure_kinds:
            is_other = run.digest not in (None, outcome.digest)
            return f"{replays}{candidate}" + (", but with other events" if is_other else "")
    return (
        "this run had a random hash seed, and no fixed one is known to replay it; set "
        f"{hash_seed.VARIABLE}={hash_seed.DEFAULT} so that later failures replay"
    )


def _run_with_hash_seed(run: RunResult, seed: int) -> RunOutcome | None:
    if (RunOutcome, seed) not in run.known:
        run.known[RunOutcome, seed] = None
        # A function that was defined in a test or a notebook cannot run in another process.
        # Pickling it may raise anything, and that must not replace the test's own failure.
        with suppress(Exception):
            run.known[RunOutcome, seed], _ = run_in_new_process(run.scenario, run.seed, seed)
    outcome: RunOutcome | None = run.known[RunOutcome, seed]
    return outcome
